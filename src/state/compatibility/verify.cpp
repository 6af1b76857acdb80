#include "state/compatibility/verify.hpp"

#include <algorithm>
#include <limits>
#include <optional>
#include <vector>

#include <fmt/format.h>

#include "base/declarations.hpp"
#include "flotilla/model.hpp"
#include "state/compatibility/retyping.hpp"
#include "state/compatibility/rule_check.hpp"
#include "state/compatibility/type_check.hpp"
#include "state/rows/rows.hpp"
#include "state/schema/declared.hpp"
#include "state/schema/schema_access.hpp"
#include "state/txn/database.hpp"
#include "state/txn/table_access.hpp"
#include "state/txn/verification.hpp"
#include "state/values/row_errors.hpp"

namespace flotilla::state {
namespace {

// A start reads so many rows at each end of a table. Indexes are most often edited together with a drop or a layout.
constexpr std::size_t sample_rows = 32;
constexpr std::size_t index_sample_rows = 1000;
constexpr std::size_t rule_sample_rows = 10'000;
constexpr std::size_t changing_sample_rows = 50'000;
constexpr std::size_t all_rows = std::numeric_limits<std::size_t>::max();
/// In a sample, a large row counts as one more for each so many bytes.
constexpr std::size_t sampled_row_bytes = 4096;
/// The scrubber counts a lookup as this many bytes, because it may read a page.
constexpr std::uint64_t lookup_bytes = 1024;

using Difference = std::optional<std::string>;

/// Returns the first thing that `check` finds in about so many pairs at each end of a table.
template <class Check>
Difference sample(const Table& table, std::size_t count, const Check& check) {
  for (int pass = 0; pass < 2; ++pass) {
    std::size_t left = count;
    for (const auto [key, value] : pass == 0 ? table.all() : table.all_backward()) {
      if (Difference found = check(key, value)) return found;
      left -= std::min({left, 1 + value.size() / sampled_row_bytes, count / sample_rows});
      if (left == 0) break;
    }
    if (left > 0) break;
  }
  return std::nullopt;
}

class IndexCheck {
 public:
  /// With `is_sample`, it passes over the rows that cannot be read.
  IndexCheck(const ReadTxn& txn, const std::string& name, const StoredTable& table, const StoredIndex& index,
             const detail::IndexDeclaration& declared, bool is_sample)
      : name_(name),
        table_(table),
        index_(index),
        declared_(declared),
        is_sample_(is_sample),
        rows_(txn.table(name)),
        pairs_(txn.table(index_table(name, index.name))) {
    if (stored_schema_of(txn)->notes().sorts(name, index.name))
      waiting_ = detail::TableAccess::as_runs(txn.table(sorting_table));
  }

  Difference run(std::size_t count) {
    for (const bool is_pair : {false, true}) {
      const auto one = [&](std::string_view key, std::string_view value) { return check(is_pair, key, value); };
      if (Difference found = sample(table(is_pair), count, one)) return found;
    }
    const auto pair = [&](std::string_view key, std::string_view value) { return check(true, key, value); };
    return waiting_ ? sample(*waiting_, count, pair) : std::nullopt;
  }
  const Table& table(bool of_pairs) const { return of_pairs ? pairs_ : rows_; }
  Difference check(bool is_pair, std::string_view key, std::string_view value) try {
    return is_pair ? check_pair(key, value) : check_row(key, value);
  } catch (const std::exception& thrown) {
    if (is_sample_) return std::nullopt;
    return fmt::format("the index {}.{} cannot be verified: {}", name_, index_.name, thrown.what());
  } catch (...) {
    if (is_sample_) return std::nullopt;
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
  const bool is_sample_;
  const Table rows_;
  const Table pairs_;
  std::optional<Table> waiting_;  ///< see SortedBuild
};

/// Reads the schema from its rows. Readers get no new catalog when only a step advances, so the catalog's schema may
/// have an old position.
auto exact_schema(const ReadTxn& txn) {
  detail::ReadTxnState& state = detail::ReadTxnState::of(txn);
  return read_schema(Rows(state.pairs(), state.database().environment().reserved()));
}

/// Calls `compare` for each declared index that is not being removed, and returns the first difference.
template <class Compare>
Result<Difference> compare_indexes(const ReadTxn& txn, const detail::Declarations& program, const Compare& compare) {
  if (stored_schema_of(txn) == nullptr) return Difference();
  const auto schema = exact_schema(txn);
  if (!schema) return fail(schema.error());
  const TableNames retyped = retyped_tables(txn, program);
  if (auto compatible = check_compatible(program, schema->get(), retyped); !compatible) return fail(compatible.error());
  for (const auto& [name, known] : (*schema)->tables()) {
    if (retyped.contains(name)) continue;
    const detail::TableDeclaration* const table = find_table(program, name);
    for (const StoredIndex& index : known->stored.indexes) {
      const auto* const declared = table == nullptr ? nullptr : find_index(*table, index.name);
      if (declared == nullptr || index.phase == StoredIndex::Phase::removing) continue;
      Difference found = compare(*table, known->stored, *declared, index);
      if (txn.error()) return fail(*txn.error());
      if (found) return found;
    }
  }
  return Difference();
}

/// Converts a row through all later layouts, and its key as model::was() says. Returns a message if that loses data
/// although it is not declared to, and adds the lossy layouts that do lose some to `losing`. If a function of a layout
/// refuses the row, this leaves it to the migration step to report that.
Difference loss_in(const detail::Declarations& program, const detail::TableDeclaration& table, KeyValue pair,
                   TableParts& losing) {
  const auto lost_in_row = [&](const std::exception& lost) {
    return fmt::format("for the row {} of {}, {}", key_text(table.key_type, pair.first), table.name, lost.what());
  };
  try {
    const detail::TableDeclaration* const target = find_table(program, table.moves_to);
    if (target != nullptr && target->was->new_key) target->was->new_key(pair.first);
  } catch (const std::exception& thrown) {
    // No new key would find the row, so this program could not even correct it.
    return lost_in_row(thrown) +
           ". If model::was() cannot convert that key, start the previous program here, and remove the row";
  }
  const std::uint32_t tag = detail::take_tag(pair.second);
  auto format =
      std::ranges::find_if(table.formats, [&](const auto& one) { return detail::tag_of_layout(one.layout) == tag; });
  if (format == table.formats.end()) return std::nullopt;
  try {
    for (Bytes row(pair.second); ++format != table.formats.end(); row = format->convert(row)) {
      if (format->is_lossy && format->loses(row)) losing.emplace(table.name, format->layout);
    }
    return std::nullopt;
  } catch (const detail::LostInLayout& lost) {
    return lost_in_row(lost);
  } catch (const std::exception&) {
    return std::nullopt;
  }
}

/// Whether a layout for which `matches` is true has not converted all rows yet.
template <class Is>
bool awaits_layout(const detail::TableDeclaration& table, const StoredTable* stored, const Is& matches) {
  return std::ranges::any_of(table.formats, [&](const detail::FormatDeclaration& format) {
    const bool is_done = stored != nullptr && stored->offers(format.layout) &&
                         !(stored->previous && stored->format.layout == format.layout);
    return format.convert && !is_done && std::invoke(matches, format);
  });
}

Difference sample_layouts(const ReadTxn& txn, const detail::Declarations& program, TableParts& losing) {
  for (const auto& named : program.tables) {
    const detail::TableDeclaration& table = *named.second;
    if (table.formats.size() < 2 && table.moves_to.empty()) continue;
    const KnownTable* const known =
        stored_schema_of(txn) == nullptr ? nullptr : stored_schema_of(txn)->find(table.name);
    const bool is_risky = !table.moves_to.empty() || awaits_layout(table, known == nullptr ? nullptr : &known->stored,
                                                                   &detail::FormatDeclaration::is_lossy);
    const auto convert = [&](std::string_view key, std::string_view row) {
      return loss_in(program, table, {key, row}, losing);
    };
    if (Difference loss = sample(txn.table(table.name), is_risky ? changing_sample_rows : sample_rows, convert))
      return loss;
  }
  return std::nullopt;
}

/// A sample can miss that a sum has changed, so this reads all rows where the program is likely to read them differently.
Result<Sampled> check_rules(const ReadTxn& txn, const detail::Declarations& program, bool accepts_changes,
                            Sampled sampled) {
  if (stored_schema_of(txn) == nullptr) return sampled;
  const auto schema = exact_schema(txn);
  if (!schema) return fail(schema.error());
  for (const auto& [name, known] : (*schema)->tables()) {
    if (!known->stored.rule_list) continue;
    const detail::TableDeclaration& table = *find_table(program, name);
    const bool is_changing = accepts_changes || !table.moves_to.empty() ||
                             awaits_layout(table, &known->stored, [](const auto&) { return true; });
    const auto problems = sample_rules(txn, known->stored, table, is_changing ? all_rows : rule_sample_rows);
    if (txn.error()) return fail(*txn.error());
    sampled.broken_rules.insert(sampled.broken_rules.end(), problems.begin(), problems.end());
    if (problems.empty() || accepts_changes) continue;
    if (const auto intact = verify_tables(txn, [] { return false; }); !intact) return fail(intact.error());
    return fail(incompatibility_error(
        problems[0] +
        ". To change a rule, give it a new name, and drop the old one with functions that give its old "
        "results. Or stop all members, start them with the option accept_changed_schema, and migrate, "
        "which applies the rule again"));
  }
  return sampled;
}

}  // namespace

Result<void> verify_indexes(const ReadTxn& txn, const detail::Declarations& program) {
  const auto compared =
      compare_indexes(txn, program, [&](const auto& table, const auto& stored, const auto& own, const auto& index) {
        return own.add_keys ? IndexCheck(txn, table.name, stored, index, own, false).run(all_rows) : Difference();
      });
  if (!compared) return fail(compared.error());
  if (const Difference& difference = *compared) return fail(Errc::diverged, *difference);
  if (stored_schema_of(txn) == nullptr) return {};
  const auto broken = exact_schema(txn).map([&](const auto& schema) { return verify_rules(txn, *schema, program); });
  if (!broken || txn.error()) return fail(broken ? *txn.error() : broken.error());
  if (const Difference& problem = *broken) return fail(Errc::diverged, *problem);
  return {};
}

Result<Sampled> check_program(const ReadTxn& txn, const detail::Declarations& program, bool accepts_changes,
                              const TableParts& were_losing) {
  Sampled sampled;
  const auto compare = [&](const detail::TableDeclaration& table, const StoredTable& stored,
                           const detail::IndexDeclaration& own, const StoredIndex& index) -> Difference {
    const bool is_dropped = own.is_dropped || table.is_dropped;
    const bool is_changing = is_dropped || awaits_layout(table, &stored, [](const auto&) { return true; });
    const std::size_t count = is_changing ? changing_sample_rows : index_sample_rows;
    Difference found = own.add_keys ? IndexCheck(txn, table.name, stored, index, own, true).run(count) : "";
    if (!found) return found;
    const KnownTable& known = *stored_schema_of(txn)->find(table.name);
    known.doubt_about(*known.stored.index(index.name)) = true;
    if (is_dropped) return sampled.unmaintained.emplace(table.name, index.name), std::nullopt;
    // A write that leaves the converted keys as they are does not remove the stored ones.
    for (const auto& layout : were_losing) {
      const auto is_it = [&](const auto& format) { return format.is_lossy && format.layout == layout.second; };
      if (layout.first == table.name && awaits_layout(table, &stored, is_it)) sampled.losing.insert(layout);
    }
    const bool will_be_rebuilt = accepts_changes || stored_schema_of(txn)->notes().comparisons.contains(table.name) ||
                                 std::ranges::count(sampled.losing, table.name, &TableParts::value_type::first) > 0;
    if (will_be_rebuilt) sampled.differences.push_back(*std::exchange(found, std::nullopt));
    return found;
  };
  if (const Difference loss = sample_layouts(txn, program, sampled.losing)) return fail(incompatibility_error(*loss));
  const auto compared = compare_indexes(txn, program, compare);
  if (!compared) return fail(compared.error());
  const Difference& difference = *compared;
  if (!difference) return check_rules(txn, program, accepts_changes, std::move(sampled));
  if (const auto intact = verify_tables(txn, [] { return false; }); !intact) return fail(intact.error());
  return fail(incompatibility_error(
      *difference +
      ". To change an index, give it a new name, and drop the old one. Or stop all members, start "
      "them with the option accept_changed_schema, and migrate, which builds the index again"));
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
