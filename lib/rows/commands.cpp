// The commands of flotilla/model/import.hpp.
#include <new>

#include "flotilla/model/errors.hpp"
#include "flotilla/model/import.hpp"

namespace flotilla {
namespace {

/// The arguments are: the import's key in imports_table, its expected position, its next position (empty at the end),
/// the table, the mode, and then the key and the value of each row. The mode "replace" overwrites rows. With "swap", a third
/// argument for each row says which one it may overwrite.
constexpr std::size_t first_imported_row = 5;

Result<bool> store_or_explain(const detail::StoreRow& store, const detail::HasRow& has_row, const Args& args,
                              std::size_t at) try {
  const bool swaps = args[4] == "swap";
  if (swaps && !(has_row && has_row(args[at], args[at + 2]))) return false;
  return store(args[at], args[at + 1], swaps || args[4] == "replace");
} catch (const std::bad_alloc&) {
  throw;
} catch (const StopMember&) {
  throw;
} catch (const std::exception& thrown) {
  return fail(Errc::command_failed, thrown.what());
}

}  // namespace

Result<Bytes> detail::run_import(WriteTxn& txn, const Args& args, const StoreRow& store, const HasRow& has_row) {
  constexpr std::size_t reason_bytes_max = 500;  // keeps the whole error from being truncated
  const std::size_t stride = args.size() >= first_imported_row && args[4] == "swap" ? 3 : 2;
  if (args.size() < first_imported_row || (args.size() - first_imported_row) % stride != 0)
    return fail(Errc::invalid_argument, "this command is for `flotilla import`");
  WriteTable positions = txn.table(imports_table);
  if (positions.get(args[0]).value_or("") != args[1]) return Bytes{'\0', '0'};
  for (std::size_t at = first_imported_row; at < args.size(); at += stride) {
    const Result<bool> stored = store_or_explain(store, has_row, args, at);
    if (stored.value_or(false)) continue;
    return model::reject(RefusedRow{(at - first_imported_row) / stride + 1,
                                    stored ? "" : stored.error().message().substr(0, reason_bytes_max)});
  }
  args[2].empty() ? void(positions.remove(args[0])) : void(positions.put(args[0], args[2]));
  return Bytes(1, '\1');
}

Commands detail::import_sequences() {
  return Commands().add(std::string(sequences_import), [](WriteTxn& txn, const Args& args) {
    return run_import(txn, args, [&](std::string_view name, std::string_view value, bool) -> Result<bool> {
      WriteTable sequences = txn.table("flotilla:sequences");
      std::int64_t wanted = 0, last = 0;
      const auto stored = sequences.get(name);
      if (!decode_value(value, wanted) || (stored && !decode_value(*stored, last)))
        return fail(Errc::invalid_argument, "the value of this sequence is no number");
      if (wanted > last) sequences.put(name, encode_value(wanted));
      return true;
    });
  });
}

Commands model::import_duplicates() {
  return Commands().add(std::string(detail::duplicates_import), [](WriteTxn& txn, const Args& args) {
    return detail::run_import(txn, args,
                              [&](std::string_view key, std::string_view value, bool replaces) -> Result<bool> {
                                if (args[3].starts_with("redis:") || args[3].starts_with("flotilla:"))
                                  return fail(Errc::invalid_argument, "this table belongs to the library");
                                return txn.duplicates_table(args[3]).insert(key, value) || replaces;
                              });
  });
}

}  // namespace flotilla
