#include "schema/compatibility/verify.hpp"

#include <algorithm>
#include <optional>
#include <vector>

#include <fmt/format.h>

#include "commands/declarations.hpp"
#include "flotilla/model.hpp"
#include "schema/compatibility/retyping.hpp"
#include "schema/compatibility/rule_check.hpp"
#include "schema/compatibility/type_check.hpp"
#include "schema/declared/declared.hpp"
#include "schema/declared/duplicates.hpp"
#include "schema/declared/schema_access.hpp"
#include "state/rows/rows.hpp"
#include "state/txn/database.hpp"
#include "state/txn/table_access.hpp"
#include "state/values/row_errors.hpp"

namespace flotilla::state {
namespace {

/// The scrubber counts a lookup as this many bytes, because it may read a page.
constexpr std::uint64_t lookup_bytes = 1024;

using Difference = std::optional<std::string>;

class IndexCheck {
 public:
  /// With `skips_unreadable`, it passes over the rows that cannot be read.
  IndexCheck(const ReadTxn& txn, const std::string& name, const StoredTable& table, const StoredIndex& index,
             const detail::IndexDeclaration& declared, bool skips_unreadable)
      : name_(name),
        table_(table),
        index_(index),
        declared_(declared),
        skips_unreadable_(skips_unreadable),
        rows_(txn.table(name)),
        pairs_(txn.table(index_table(name, index.name))) {
    if (stored_schema_of(txn)->notes().sorts(name, index.name))
      waiting_ = detail::TableAccess::as_runs(txn.table(sorting_table));
  }

  Difference run() {
    const auto check_all = [this](const Table& pairs, bool is_index) -> Difference {
      for (const auto [key, value] : pairs.all()) {
        if (Difference found = check(is_index, key, value)) return found;
      }
      return std::nullopt;
    };
    Difference found = check_all(rows_, false);
    if (!found) found = check_all(pairs_, true);
    return found || !waiting_ ? found : check_all(*waiting_, true);
  }
  const Table& table(bool of_pairs) const { return of_pairs ? pairs_ : rows_; }
  Difference check(bool is_pair, std::string_view key, std::string_view value) try {
    return is_pair ? check_pair(key, value) : check_row(key, value);
  } catch (const std::exception& thrown) {
    if (skips_unreadable_) return std::nullopt;
    return fmt::format("the index {}.{} cannot be verified: {}", name_, index_.name, thrown.what());
  } catch (...) {
    if (skips_unreadable_) return std::nullopt;
    throw;
  }

 private:
  std::vector<std::pair<Bytes, Bytes>> entries_of(std::string_view key, std::string_view row) const {
    if (!table_.covers(index_, key)) return {};
    return index_pairs(declared_, key, row);
  }
  std::string difference(std::string_view what, std::string_view key) const {
    return fmt::format("the index {}.{} {} the row {}", name_, index_.name, what, key_text(table_.key_type, key));
  }

  Difference check_row(std::string_view key, std::string_view row) {
    for (const auto& [entry, value] : entries_of(key, row)) {
      if (pairs_.contains(entry, value) || (waiting_ && waiting_->contains(entry))) continue;
      if (index_.may_have_duplicates() && Duplicates(rows_, index_table(name_, index_.name)).contains({entry, value}))
        continue;
      return difference("lacks a key that this program computes for", key);
    }
    return std::nullopt;
  }
  Difference check_pair(std::string_view entry, std::string_view value) {
    const std::string_view key = row_key_of_entry(index_.is_unique, entry, value);
    const auto row = rows_.get(key);
    if (row && std::ranges::count(entries_of(key, *row), std::pair<Bytes, Bytes>(entry, value)) > 0)
      return std::nullopt;
    return difference(row ? "has a key that this program does not compute for" : "has a key for what is no longer",
                      key);
  }

  const std::string& name_;
  const StoredTable& table_;
  const StoredIndex& index_;
  const detail::IndexDeclaration& declared_;
  const bool skips_unreadable_;
  const Table rows_;
  const Table pairs_;
  std::optional<Table> waiting_;  ///< see SortedBuild
};

}  // namespace

Result<std::shared_ptr<const StoredSchema>> exact_schema(const ReadTxn& txn) {
  detail::ReadTxnState& state = detail::ReadTxnState::of(txn);
  return read_schema(state.rows());
}

Difference first_difference(const ReadTxn& txn, const std::string& name, const StoredTable& table,
                            const StoredIndex& index, const detail::IndexDeclaration& declared) {
  return IndexCheck(txn, name, table, index, declared, true).run();
}

Result<void> verify_indexes(const ReadTxn& txn, const detail::Declarations& program) {
  if (stored_schema_of(txn) == nullptr) return {};
  const auto schema = exact_schema(txn);
  if (!schema) return fail(schema.error());
  const TableNames retyped = retyped_tables(txn, program);
  if (auto compatible = check_compatible(program, schema->get(), retyped); !compatible) return compatible;
  Difference found;
  for (const auto& [name, known] : (*schema)->tables()) {
    if (retyped.contains(name)) continue;
    const detail::TableDeclaration* const table = find_table(program, name);
    for (const StoredIndex& index : known->stored.indexes) {
      const auto* const own = table == nullptr ? nullptr : find_index(*table, index.name);
      if (!found && own != nullptr && own->add_keys && index.phase != StoredIndex::Phase::removing)
        found = IndexCheck(txn, name, known->stored, index, *own, false).run();
    }
  }
  if (!found) found = verify_rules(txn, **schema, program);
  if (txn.error()) return fail(*txn.error());
  if (found) return fail(Errc::diverged, *found);
  return {};
}

IndexScrubber::Step IndexScrubber::step(const ReadTxn& txn, const detail::Declarations& program, std::uint64_t bytes) {
  if (left_.empty()) {
    for (const auto& [name, table] : program.tables) {
      for (const auto& index : table->indexes) left_.emplace(name, index.name);
    }
  }
  Step done;
  for (; !left_.empty() && !done.difference; is_at_pairs_ = !is_at_pairs_, from_.clear()) {
    const auto& [name, index] = *left_.begin();
    const KnownTable* const known = stored_schema_of(txn) == nullptr ? nullptr : stored_schema_of(txn)->find(name);
    const StoredIndex* const stored =
        known != nullptr && known->stored.offers(index) ? known->stored.index(index) : nullptr;
    const detail::IndexDeclaration& own = *find_index(*find_table(program, name), index);
    if (stored != nullptr && own.add_keys && !known->doubt_about(*stored)) {
      IndexCheck check(txn, name, known->stored, *stored, own, true);
      for (const auto [key, value] : check.table(is_at_pairs_).range(from_)) {
        if (done.bytes > bytes) return from_ = key, done;
        done.bytes += key.size() + value.size() + lookup_bytes;
        done.difference = check.check(is_at_pairs_, key, value);
        if (done.difference) break;
      }
      if (txn.error()) done.difference.reset();
      if (done.difference) known->doubt_about(*stored) = true;
    }
    if (is_at_pairs_) left_.erase(left_.begin());
  }
  done.is_last = left_.empty();
  return done;
}

}  // namespace flotilla::state

flotilla::Result<void> flotilla::model::verify(const ReadTxn& txn, const Commands& commands) {
  return state::verify_indexes(txn, detail::Declarations::of(commands));
}
