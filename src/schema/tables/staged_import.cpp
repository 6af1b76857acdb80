#include "schema/tables/staged_import.hpp"

#include <algorithm>
#include <array>
#include <optional>

#include <fmt/format.h>

#include "flotilla/model/errors.hpp"
#include "flotilla/model/import.hpp"
#include "schema/declared/schema_access.hpp"
#include "schema/tables/references.hpp"
#include "state/txn/table_access.hpp"

namespace flotilla::state {
namespace {

/// A row in detail::imports_table. The fields are stored in this order.
struct StoredStagedRow {
  std::string table;
  unsigned version = 1;  ///< of the table's import command, which all voters had
  std::string caller;
  StagedRow row;
};

class StagedImport {
 public:
  StagedImport(WriteTxn& txn, const Args& args)
      : txn_(txn), args_(args), imports_(txn.table(detail::imports_table)), prefix_(fmt::format("{} row ", args[0])) {}

  Result<Bytes> stage(std::string_view table, unsigned version) {
    std::vector<StagedRow> rows;
    if (!decode_value(args_[5], rows)) return malformed();
    for (const StagedRow& row : rows)
      imports_.put(key_of(row.number), encode_value(StoredStagedRow{std::string(table), version, caller(), row}));
    return done();
  }

  Result<Bytes> commit() {
    StagedRange range;
    if (!decode_value(args_[5], range)) return malformed();
    if (imports_.get(args_[0]).value_or("") != args_[1]) return overtaken();
    UnfinishedCycle progress;
    for (std::uint64_t at = 0; at < range.count; ++at) {
      StoredStagedRow staged;
      if (!decode_value(imports_.get(key_of(range.first + at)).value_or(""), staged) || staged.caller != caller())
        return at == 0 ? overtaken() : fail(Errc::command_failed, "another import has discarded the staged rows");
      imports_.remove(key_of(range.first + at));
      if (auto stored = store(staged, at + 1); !stored) return stored;
      if (!lacks_targets()) progress.complete_rows = at + 1;
    }
    // Otherwise, the check at the end of each command names a row whose target is missing.
    if (!range.is_last && progress.complete_rows > 0 && progress.complete_rows < range.count)
      return model::reject(progress);
    imports_.put(args_[0], args_[2]);
    return done();
  }

  Result<Bytes> discard() {
    constexpr std::size_t rows_max = 10'000;
    std::vector<Bytes> keys;
    for (const KeyValue pair : imports_.prefix(prefix_)) {
      if (keys.size() == rows_max) break;
      keys.emplace_back(pair.first);
    }
    for (const Bytes& key : keys) imports_.remove(key);
    return keys.size() == rows_max ? overtaken() : done();
  }

  static Result<Bytes> malformed() { return fail(Errc::invalid_argument, "this command is for `flotilla import`"); }

 private:
  // These are the results of the standard command `batch`, whose condition 0 checks the position.
  static Result<Bytes> done() { return Bytes(1, '\1'); }
  static Result<Bytes> overtaken() { return Bytes{'\0', '0'}; }

  static std::string caller() { return std::string(detail::running_command.state->caller()); }
  std::string key_of(std::uint64_t number) const { return fmt::format("{}{:016x}", prefix_, number); }

  /// Runs the import command of the row's table. No import has the position `prefix_`, so that command leaves ours alone.
  Result<Bytes> store(const StoredStagedRow& staged, std::uint64_t number) {
    const CommandFn* const command =
        detail::running_command.state->program().commands->find(detail::import_command(staged.table), staged.version);
    if (command == nullptr) return fail(Errc::command_failed, "the program has changed during the import");
    const std::vector<std::string_view> args{
        prefix_, "", "", staged.table, staged.row.replaces ? "replace" : "insert", staged.row.key, staged.row.value};
    auto stored = (*command)(txn_, Args(args));
    const auto refused = stored ? std::nullopt : model::error_as<detail::RefusedRow>(stored.error());
    if (refused) return model::reject(detail::RefusedRow{number, refused->why});
    return stored;
  }

  /// Whether a row so far refers to one that is still missing. It forgets the targets that it finds, so each is found once.
  bool lacks_targets() {
    for (auto& [names, targets] : DeferredReferences::of_command().by_rule) {
      if (targets.empty()) continue;
      const Table target = txn_.table(running_schema()->find(names.first)->stored.rule(names.second)->target);
      while (!targets.empty() && target.contains(targets.begin()->first)) targets.erase(targets.begin());
      if (!targets.empty()) return true;
    }
    return false;
  }

  WriteTxn& txn_;
  const Args& args_;
  WriteTable imports_;
  const std::string prefix_;
};

}  // namespace
}  // namespace flotilla::state

namespace flotilla {

std::optional<Result<Bytes>> detail::run_staged_import(WriteTxn& txn, const Args& args, std::string_view table,
                                                       unsigned version) {
  // An ordinary call has an odd number of arguments.
  constexpr std::size_t argument_count = 6;
  if (args.size() != argument_count || !rules_in_force().stages_imports) return std::nullopt;
  state::StagedImport staged(txn, args);
  if (args[4] == state::stage_action) return staged.stage(table, version);
  if (args[4] == state::commit_action) return staged.commit();
  return args[4] == state::discard_action ? staged.discard() : state::StagedImport::malformed();
}

}  // namespace flotilla
