#include "cli/offline/old_rows.hpp"

#include <algorithm>
#include <utility>

#include "cli/common/verb.hpp"
#include "datadir/layout.hpp"
#include "flotilla/row_files.hpp"

namespace flotilla::cli {

Result<std::unique_ptr<OldRows>> OldRows::open(const repair::ArchiveRestore& moment, const std::string& table) {
  auto directory = files::ScratchDirectory::make();
  if (!directory) return fail(directory.error());
  if (const auto restored = repair::restore_moment(surroundings(), moment, directory->path()); !restored) {
    return fail(restored.error().errc(),
                "the old rows need a restore of the moment before the first change, but " + restored.error().message(),
                restored.error());
  }
  auto store = state::Store::open({.directory = datadir::state_path(directory->path()),
                                   .map_size = moment.map_bytes,
                                   .verify_bytes_max = 0,
                                   .log_sink = {},
                                   .may_map_less = true},
                                  {});
  if (!store) return fail(store.error());
  auto txn = (*store)->read();
  if (!txn) return fail(txn.error());
  if (std::ranges::count(txn->tables(), table) == 0)
    return fail(Errc::not_found,
                "the table did not exist before the first of these changes. Use --since, --from or --removals");
  return std::unique_ptr<OldRows>(new OldRows(std::move(*directory), std::move(*store), std::move(*txn), table));
}

OldRows::OldRows(files::ScratchDirectory directory, std::unique_ptr<state::Store> store, ReadTxn txn,
                 const std::string& table)
    : directory_(std::move(directory)),
      store_(std::move(store)),
      txn_(std::move(txn)),
      table_(txn_.table(table)),
      has_duplicates_(table_.kind() == TableKind::sorted_duplicates) {}

std::set<Bytes>& OldRows::values_of(std::string_view key) {
  const auto [at, is_new] = changed_.try_emplace(Bytes(key));
  if (is_new && !is_cleared_) {
    const Bytes end = at->first + '\0';
    for (const auto [same, value] : table_.range(key, end)) at->second.emplace(value);
  }
  return at->second;
}

std::set<Bytes> OldRows::keys_changed_by(const Event& event, const model::StoredRange& keys) const {
  if (event.operation != Write::Operation::clear) return {Bytes(event.key)};
  std::set<Bytes> all;
  for (const auto [key, value] : table_.range(keys.low, keys.high)) all.emplace(key);
  for (const auto& [key, values] : changed_) {
    if (keys.contains(key)) all.insert(key);
  }
  return all;
}

Result<void> OldRows::keep_before(const Event& event, const model::StoredRange& keys,
                                  const std::optional<model::RecordedTable>& types) {
  const auto write = detail::rows::begin_writing({.recorded = types, .has_duplicates = has_duplicates_}, lines_);
  const bool puts = event.operation == Write::Operation::put;
  const bool is_one_pair = has_duplicates_ && (puts || event.operation == Write::Operation::remove_pair);
  for (const Bytes& key : keys_changed_by(event, keys)) {
    for (const Bytes& value : values_of(key)) {
      if ((is_one_pair && value != event.value) || !kept_.emplace(key, has_duplicates_ ? value : "").second) continue;
      if (auto written = write(key, value, lines_); !written) return written;
    }
  }
  if (puts) kept_.emplace(event.key, has_duplicates_ ? event.value : "");  // a new row is never an old one
  return txn_.error() ? Result<void>(fail(*txn_.error())) : Result<void>();
}

void OldRows::apply(const Event& event) {
  if (event.operation == Write::Operation::clear) {
    is_cleared_ = true;
    return changed_.clear();
  }
  std::set<Bytes>& values = values_of(event.key);
  if (event.operation == Write::Operation::remove || !has_duplicates_) values.clear();
  if (event.operation == Write::Operation::remove_pair) values.erase(Bytes(event.value));
  if (event.operation == Write::Operation::put) values.emplace(event.value);
}

}  // namespace flotilla::cli
