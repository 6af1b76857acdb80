#include "cli/offline/old_rows.hpp"

#include <algorithm>
#include <utility>

#include "base/printable.hpp"
#include "cli/common/bytes.hpp"
#include "cli/common/report.hpp"
#include "cli/common/verb.hpp"
#include "datadir/layout.hpp"
#include "flotilla/detail/row_files.hpp"

namespace flotilla::cli {
namespace {

/// Whether the JSON of the earlier type means the same in the later one, which may have more fields at its end.
bool reads_alike(const detail::TypeTree& earlier, const detail::TypeTree& later) {
  return earlier.field == later.field && earlier.kind == later.kind && earlier.number == later.number &&
         earlier.scale == later.scale &&
         std::ranges::mismatch(earlier.parts, later.parts, reads_alike).in1 == earlier.parts.end();
}

}  // namespace

Result<std::unique_ptr<OldRows>> OldRows::open(const repair::ArchiveRestore& moment, const std::string& table) {
  auto directory = files::ScratchDirectory::make();
  if (!directory) return fail(directory.error());
  repair::ArchiveRestore wanted = moment;
  wanted.is_only_read = true;
  if (const auto restored = repair::restore_moment(surroundings(), wanted, directory->path()); !restored) {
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
  auto recorded = model::recorded_tables(*txn, table);
  if (!recorded) return fail(recorded.error());
  return std::unique_ptr<OldRows>(
      new OldRows(std::move(*directory), std::move(*store), std::move(*txn), table, std::move(*recorded)));
}

OldRows::OldRows(files::ScratchDirectory directory, std::unique_ptr<state::Store> store, ReadTxn txn,
                 const std::string& table, std::vector<model::RecordedTable> recorded)
    : directory_(std::move(directory)),
      store_(std::move(store)),
      txn_(std::move(txn)),
      name_(table),
      table_(txn_.table(table)),
      has_duplicates_(table_.kind() == TableKind::sorted_duplicates),
      recorded_(std::move(recorded)),
      order_(recorded_, table) {}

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

bool OldRows::fit(const std::optional<model::RecordedTable>& types) const {
  if (rows_.empty()) return true;
  if (!types_ || !types) return !types_ && !types;
  return types_->tagged({}) == types->tagged({}) && reads_alike(types_->key_type(), types->key_type()) &&
         reads_alike(types_->row_type(), types->row_type());
}

Result<void> OldRows::undo(const model::DurableEvent& event, const model::StoredRange& keys,
                           const std::optional<model::RecordedTable>& types) {
  const std::set<Bytes> changed = keys_changed_by(event, keys);
  const bool puts = event.operation == Write::Operation::put;
  const bool is_one_pair = has_duplicates_ && (puts || event.operation == Write::Operation::remove_pair);
  for (const Bytes& key : changed) {
    for (const Bytes& value : values_of(key)) {
      if ((is_one_pair && value != event.value) || !kept_.emplace(key, has_duplicates_ ? value : "").second) continue;
      if (!fit(types)) {
        return fail(
            Errc::invalid_argument,
            fmt::format("a migration changed the table's types between these changes, and one file cannot have both. "
                        "Add --to {} for the earlier rows, and search again from the end of that migration",
                        event.index.previous().value));
      }
      types_ = types;
      rows_.emplace_back(key, value);
    }
  }
  // A row that this event creates must not be printed as the old row of a later event.
  if (puts) kept_.emplace(event.key, has_duplicates_ ? event.value : "");
  apply(event);
  last_undone_ = event.index;
  for (const Bytes& key : changed) {
    if (!has_duplicates_) left_by_undone_[key] = values_of(key);
  }
  return txn_.error() ? Result<void>(fail(*txn_.error())) : Result<void>();
}

std::string OldRows::change_text(const Bytes& key) {
  const std::set<Bytes>& values = values_of(key);
  const auto value = values.empty() ? std::nullopt : std::optional<std::string_view>(*values.begin());
  if (!types_)
    return fmt::format("{} is now {}", in_quotes(key), value ? in_quotes(*value, shown_bytes_max) : "removed");
  const model::JsonRow row = types_->json(key, value);
  return fmt::format("{} is now {}", without_controls(row.key),
                     value ? cut_json(without_controls(row.value), shown_bytes_max, value->size()) : "removed");
}

Result<void> OldRows::print_kept(bool include_changed) {
  std::string lines;
  std::string left_out;
  const auto write = detail::rows::begin_writing({.recorded = types_, .has_duplicates = has_duplicates_}, lines);
  for (const auto& [key, value] : rows_) {
    if (!include_changed && !has_duplicates_ && left_by_undone_.at(key) != values_of(key)) {
      left_out += fmt::format("  {}\n", change_text(key));
      continue;
    }
    const std::size_t line_start = lines.size();
    auto written = write(key, value, lines);
    if (written && !has_duplicates_) {
      // The database may be ahead of the archive, so the import must check that the row is still as it is here.
      const std::set<Bytes>& now = values_of(key);
      lines.insert(lines.rfind('}'), fmt::format(R"(,"{}":{})", detail::rows::condition_field,
                                                 now.empty() ? "null" : json_bytes(*now.begin())));
    }
    if (written) written = order_.add(name_, {key, value}, lines, line_start);
    if (!written) return written;
  }
  if (!left_out.empty()) {
    print(stderr,
          "warning: these rows have changed again since, so they are left out. To overwrite those changes too, "
          "add --include-changed\n" +
              left_out);
  }
  for (const std::string& index : order_.indexes()) {
    for (const KeyValue pair : txn_.table(index).all()) {
      if (const auto added = order_.add(index, pair, lines, lines.size()); !added) return fail(added.error());
    }
  }
  if (txn_.error()) return fail(*txn_.error());
  const auto flush = [&lines] {
    print(stdout, std::exchange(lines, {}));
    return Result<void>();
  };
  return order_.finish(lines, flush).and_then(flush).map([this] { print(stderr, order_.warning()); });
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
