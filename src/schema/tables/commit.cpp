#include "schema/tables/commit.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "commands/command_label.hpp"
#include "flotilla/detail/row_writer.hpp"
#include "flotilla/encoding.hpp"
#include "schema/declared/schema_access.hpp"
#include "schema/tables/read_checks.hpp"
#include "schema/tables/references.hpp"
#include "schema/tables/unique_claims.hpp"
#include "state/txn/write_txn_state.hpp"
#include "state/values/row_errors.hpp"

namespace flotilla::state {
namespace {

struct StoredEnding {
  std::uint16_t code = 0;  ///< of the error; 0 if there is a result
  Bytes bytes;             ///< the result, or the message
};

/// The permissions of the command's caller. They apply to the tables that the transaction names, whereas the rules read others too.
class CallerRights {
 public:
  explicit CallerRights(detail::WriteTxnState& command)
      : caller_(command.caller()), rights_(command.take_confinement()) {}

  Result<void> may_read(std::string_view table) const { return require(model::Permission::Kind::read, table); }
  Result<void> may_write(const detail::RowWrite& write) {
    if (!rights_) return {};
    return write.row ? require(model::Permission::Kind::write, write.table) : may_remove_from(write.table);
  }

 private:
  Result<void> require(model::Permission::Kind kind, std::string_view table) const {
    return rights_ ? permit(caller_, *rights_, {kind, table}, running_schema()) : Result<void>();
  }
  /// A removal also writes to the tables into which it cascades.
  Result<void> may_remove_from(std::string_view table) {
    if (!removed_from_.insert(table).second) return {};
    Result<void> allowed = require(model::Permission::Kind::write, table);
    for (const auto& [name, rule] : running_schema()->referrers(table)) {
      if (allowed && rule->cascades) allowed = may_remove_from(name);
    }
    return allowed;
  }

  const std::string_view caller_;
  const std::optional<model::Rights> rights_;
  std::set<std::string_view> removed_from_;
};

Result<void> store(WriteTxn& txn, const detail::RowWrite& write) {
  const detail::RowWriter table(txn, write.table);
  if (write.omits_fields && table.contains(write.key)) {
    return fail(Errc::invalid_argument,
                fmt::format("the new row {} of {} omits fields, so it would erase their present values. Change the row "
                            "that you have read, or give each field, with null for an empty one",
                            key_text(running_schema()->find(write.table)->stored.key_type, write.key), write.table));
  }
  table.store(write.key, write.row);
  return {};
}

Result<void> store_in_order(WriteTxn& txn, const std::vector<detail::RowWrite>& writes) {
  for (const detail::RowWrite& write : writes) {
    if (auto stored = store(txn, write); !stored) return stored;
  }
  return {};
}

/// Gives the same rows for each order of the writes. The new rows come first, so that cascades follow the final references. Their
/// unique keys come last, because any write or cascade may free them.
Result<void> store_together(WriteTxn& txn, const std::vector<detail::RowWrite>& writes) {
  UniqueClaims claims;
  const bool has_removal = std::ranges::any_of(writes, [](const detail::RowWrite& write) { return !write.row; });
  for (const bool are_rows : {true, false}) {
    for (const detail::RowWrite& write : writes) {
      if (write.row.has_value() != are_rows) continue;
      if (auto stored = store(txn, write); !stored) return stored;
      if (are_rows && has_removal) DeferredReferences::of_command().kept_rows.emplace(write.table, write.key);
    }
  }
  claims.settle();
  return {};
}

/// It does not ask which tables are writable, because the programs of the voters may differ in that.
Result<Bytes> run_commit(WriteTxn& txn, const Args& args) {
  std::vector<detail::ReadCheck> checks;
  std::vector<detail::RowWrite> writes;
  StoredEnding ending;
  const auto has_schema = [](const detail::RowWrite& write) { return write.schema != 0; };
  if (args.size() != 4 || !decode_value(args[1], checks) || !decode_value(args[2], writes) ||
      !decode_value(args[3], ending) || !are_valid(checks) || !std::ranges::all_of(writes, has_schema))
    return fail(Errc::invalid_argument, "these are not the arguments of a transaction");

  CallerRights rights(*detail::running_command.state);
  const auto may_read = [&rights](std::string_view table) { return rights.may_read(table); };
  if (auto same = compare(txn, running_schema(), txn.index(), checks, may_read); !same) return fail(same.error());
  if (ending.code != 0) return fail(static_cast<Errc>(ending.code), std::move(ending.bytes));
  for (const detail::RowWrite& write : writes) {
    if (write.schema != schema_hash(running_schema(), write.table))
      return fail(schema_conflict(write.table, txn.index()));
    if (auto allowed = rights.may_write(write); !allowed) return fail(allowed.error());
  }
  const bool judges_final_state = detail::rules_in_force().judges_final_state;
  if (auto stored = judges_final_state ? store_together(txn, writes) : store_in_order(txn, writes); !stored)
    return fail(stored.error());
  return std::move(ending.bytes);
}

}  // namespace

detail::Commit commit_call(std::string_view label, const std::vector<detail::ReadCheck>& checks,
                           const std::vector<detail::RowWrite>& writes, const Result<Bytes>& ending) {
  const bool adds_data = std::ranges::any_of(writes, [](const auto& write) { return write.row.has_value(); });
  const StoredEnding stored =
      ending ? StoredEnding{0, *ending}
             : StoredEnding{static_cast<std::uint16_t>(ending.error().errc()), ending.error().message()};
  return {adds_data ? transaction_command : transaction_removal_command,
          {Bytes(label), encode_value(checks), encode_value(writes), encode_value(stored)}};
}

}  // namespace flotilla::state

void flotilla::detail::add_writable(Commands& commands, std::string_view table) {
  Declarations::to_change(commands).writable.emplace(table);
  commands.add(std::string(transaction_command), 1, state::run_commit);
  commands.add_removing(std::string(transaction_removal_command), state::run_commit);
}
