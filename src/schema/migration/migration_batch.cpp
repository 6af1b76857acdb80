#include "schema/migration/migration_batch.hpp"

#include <algorithm>
#include <new>
#include <optional>
#include <stdexcept>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "base/log_sink.hpp"
#include "commands/declarations.hpp"
#include "schema/compatibility/rollout.hpp"
#include "schema/declared/declared.hpp"
#include "schema/declared/duplicates.hpp"
#include "schema/declared/schema_access.hpp"
#include "schema/migration/move.hpp"
#include "schema/migration/offenders.hpp"
#include "schema/migration/rule_steps.hpp"
#include "schema/tables/sorted_build.hpp"
#include "schema/tables/table_copy.hpp"
#include "state/txn/table_access.hpp"
#include "state/values/row_errors.hpp"

namespace flotilla::state {
namespace {

/// A row counts as one more row for each multiple of this size.
constexpr std::size_t bytes_per_row = 4096;
/// When indexes are compared, a row also counts as one more for each multiple of this number of index pairs.
constexpr std::size_t pairs_per_row = 16;

class MigrationBatch {
 public:
  MigrationBatch(WriteTxn& txn, const detail::Declarations& program, const std::string& name, StoredTable& table,
                 std::uint64_t rows)
      : txn_(txn), program_(program), name_(name), table_(table), step_(table.step.value()), budget_(rows) {}

  void run() {
    if (step_.phase == RunningStep::Phase::complete) return table_.step.reset();
    if (step_.phase == RunningStep::Phase::undoing) return drop_index();
    const bool compares = running_schema() != nullptr && running_schema()->notes().comparisons.contains(name_);
    if (compares || step_.kind == StepKind::index || step_.kind == StepKind::move || applies_rule(step_.kind))
      require_same_writes(*detail::running_command.state, name_, &table_);
    switch (step_.kind) {
      case StepKind::record: return check_rows();
      case StepKind::layout: return compares ? compare_indexes() : end_pass(convert_rows({}));
      case StepKind::rebuild: return compare_indexes();
      case StepKind::move: return copy_rows();
      case StepKind::index: return build_index();
      case StepKind::drop_index: return drop_index();
      case StepKind::drop_table: return drop_table();
      case StepKind::rule:
      case StepKind::recheck: return apply_rule();
      case StepKind::drop_rule: return;  // the entry that begins it also ends it
    }
  }

 private:
  void spend(std::uint64_t rows) { budget_ -= std::min(budget_, rows); }
  std::string text_of(std::string_view key) const { return key_text(table_.key_type, key); }
  void note_failure(std::string message) {
    if (!table_.failure) table_.failure = FailedStep{step_.kind, step_.name, std::move(message)};
  }
  void fail_at(std::string_view key, std::string_view problem) {
    note_failure(fmt::format("the row {} of {} {}", text_of(key), name_, problem));
  }

  /// Visits rows from the position on, until the budget is spent or the step has failed. Returns whether it has reached
  /// the end of the table. It moves the position only when the budget is spent, so in the other two cases the caller
  /// must end the step, or set the position itself.
  template <class Visit>
  bool scan(const Visit& visit) {
    return scan(name_, visit);
  }
  template <class Visit>
  bool scan(std::string_view table, const Visit& visit) {
    for (const auto [key, row] : txn_.table(table).range(step_.next)) {
      if (budget_ == 0) return step_.next = key, false;
      spend(1 + row.size() / bytes_per_row);
      visit(key, row);
      if (table_.failure) return false;
      ++step_.rows_done;
    }
    return true;
  }

  /// Runs a function of the application, and fails the step if that throws. The text of the exception may differ
  /// between members, so it is logged and not stored. Lack of memory and StopMember concern only this member, so they
  /// pass.
  template <class F>
  void call_user_function(std::string_view key, std::string_view problem, const F& function) {
    try {
      function();
    } catch (const std::bad_alloc&) {
      throw;
    } catch (const StopMember&) {
      throw;
    } catch (const detail::LostInLayout& lost) {
      fail_at(key, fmt::format("{}: {}", problem, lost.what()));
    } catch (const detail::LostInKey& lost) {
      fail_at(key, fmt::format("{}: {}", problem, lost.what()));
    } catch (const std::exception& thrown) {
      log_line(*detail::running_command.state->program().log_sink, LogLevel::warning, "the row {} of {} {}: {}",
               text_of(key), name_, problem, thrown.what());
      fail_at(key, fmt::format("{}: the program has thrown an exception, which each member has logged", problem));
    } catch (...) {
      fail_at(key, fmt::format("{}: the program has thrown something", problem));
    }
  }

  const detail::TableDeclaration& declared() const {
    const detail::TableDeclaration* const table = find_table(program_, name_);
    if (table == nullptr || table->formats.empty()) throw StopMember("it needs the declaration of the table " + name_);
    return *table;
  }

  /// The step `record` checks that the existing rows have the declared types.
  void check_rows() {
    const AdoptionCheck check(name_, table_);
    Offenders misfits = earlier_offenders();
    const bool is_done = scan([&](std::string_view key, std::string_view row) {
      check.add_row(key, row, misfits);
      if (misfits.count > 0 && !running_rules().lists_offenders) note_failure(misfits.first);
    });
    if (is_done && misfits.count > 0) note_failure(check.failure_text(misfits));
    if (running_rules().lists_offenders && misfits.count > 0) keep_offenders(misfits);
    if (table_.failure) table_ = StoredTable{.failure = table_.failure};
    if (is_done) table_.step.reset();
  }

  /// These two carry the offenders that a step has found from one batch to the next.
  Offenders earlier_offenders() const {
    if (step_.next.empty() || !running_schema()->findings().offenders.contains(name_)) return {};
    return running_schema()->findings().offenders.at(name_);
  }
  void keep_offenders(const Offenders& offenders) const {
    change_findings([&](LoggedFindings& all) {
      all.offenders.erase(name_);
      if (offenders.count > 0 && !table_.failure) all.offenders.emplace(name_, offenders);
    });
  }

  /// Converts the next rows to the new layout, and compares each with `indexes`. A row that is already in that layout
  /// was written by a command, or by an earlier attempt. Returns whether it has reached the end of the table.
  bool convert_rows(const std::vector<std::string>& indexes) {
    const auto& convert = find_format(declared(), step_.name)->convert;
    const std::uint32_t tag = detail::tag_of_layout(step_.name);
    std::vector<std::pair<std::string_view, Bytes>> converted;
    const bool is_done = scan([&](std::string_view key, std::string_view row) {
      const std::string_view stored = row;
      if (detail::take_tag(row) == tag) return compare_row(indexes, key, stored);
      Bytes bytes;
      call_user_function(key, "cannot be converted", [&] { bytes = detail::with_tag(tag, convert(row)); });
      if (bytes.size() > value_bytes_max) fail_at(key, "would be too large in the new layout");
      spend(bytes.size() / bytes_per_row);
      if (!table_.failure && table_.rule_list) apply_rules_to(key, bytes);
      if (!table_.failure) compare_row(indexes, key, bytes);
      if (!table_.failure) converted.emplace_back(key, std::move(bytes));
    });
    WriteTable rows = table_for_step(txn_, name_);
    for (const auto& [key, row] : converted) rows.put(key, row);
    return is_done;
  }

  void apply_rules_to(std::string_view key, std::string_view row) {
    call_user_function(key, "cannot be checked", [&] {
      if (auto broken = apply_rules(txn_, name_, table_, key, row)) note_failure(std::move(*broken));
    });
  }

  void apply_rule() {
    const bool counts = running_rules().keeps_failed_rules && table_.rule(step_.name)->kind != RuleKind::total;
    const bool is_done = counts ? count_offenders()
                                : scan([&](std::string_view key, std::string_view row) { apply_rules_to(key, row); });
    if (is_done || table_.failure) end_rule_step(txn_, name_, table_);
  }

  /// Applies a check or a reference to the next rows. The step fails only after the last row, with the number of those
  /// that break the rule. Returns whether it has reached the end of the table.
  bool count_offenders() {
    Offenders offenders = earlier_offenders();
    const bool is_done = scan([&](std::string_view key, std::string_view row) {
      call_user_function(key, "cannot be checked", [&] {
        auto broken = apply_rules(txn_, name_, table_, key, row);
        if (broken && offenders.count++ == 0) offenders.first = std::move(*broken);
      });
    });
    if (StoredRule rule = *table_.rule(step_.name); offenders.count > 0 && rule.phase == StoredRule::Phase::building) {
      rule.phase = StoredRule::Phase::spoiled;
      table_.set_rule(std::move(rule));
    }
    if (is_done && offenders.count > 0) {
      note_failure(offenders.count == 1
                       ? offenders.first + ". No other row breaks that rule"
                       : fmt::format("{}. In all, {} rows break that rule", offenders.first, offenders.count));
    }
    keep_offenders(offenders);
    return is_done;
  }

  /// Ends a batch of a layout or a rebuild. `is_done`: the step has no work left.
  void end_pass(bool is_done) {
    if (table_.failure) return table_.step.reset();  // both layouts stay readable
    if (!is_done) return;
    if (step_.kind == StepKind::layout) table_.previous.reset();
    step_.phase = RunningStep::Phase::complete;
  }

  /// Takes each index out of use that differs from its rows, and then removes those indexes. The next plan finds them
  /// missing, and builds them again. Pass 0 looks up the pairs of each row, and each further pass looks for surplus
  /// pairs in one index. Each pass starts the position anew.
  void compare_indexes() {
    SchemaNotes notes = stored_notes();
    IndexComparisons& work = notes.comparisons.at(name_);
    for (; work.pass <= work.indexes.size() && compare(work); ++work.pass) step_.next.clear();
    const bool is_compared = work.pass > work.indexes.size();
    for (const std::string& index : work.indexes) {
      if (!table_.offers(index)) notes.retired.insert(index_table(name_, index));
      const KnownTable& known = *running_schema()->find(name_);
      if (!is_compared || !table_.offers(index)) continue;
      known.doubt_about(*known.stored.index(index)) = false;
      change_findings([&](LoggedFindings& all) { all.indexes.erase({name_, index}); });
    }
    const bool is_done = is_compared && remove_retired();
    if (is_done || table_.failure) notes.comparisons.erase(name_);
    store_notes(notes);
    end_pass(is_done);
  }

  /// Continues the current pass, and returns whether it is complete.
  bool compare(const IndexComparisons& work) {
    if (work.pass > 0) return compare_pairs(work.indexes[work.pass - 1]);
    if (step_.kind == StepKind::layout) return convert_rows(work.indexes);
    // A reference has the name of its index. Rebuilding that index also checks the reference again.
    const bool is_reference = table_.rule(step_.name) != nullptr;
    if (!table_.offers(step_.name) && !is_reference) return true;
    return scan([&](std::string_view key, std::string_view row) {
      if (is_reference) apply_rules_to(key, row);
      compare_row(work.indexes, key, row);
    });
  }

  std::vector<std::pair<Bytes, Bytes>> pairs_of(const std::string& index, std::string_view key, std::string_view row) {
    std::vector<std::pair<Bytes, Bytes>> pairs;
    call_user_function(key, "cannot be indexed",
                       [&] { pairs = index_pairs(*find_index(declared(), index), key, row); });
    spend(pairs.size() / pairs_per_row);
    return pairs;
  }

  void compare_row(const std::vector<std::string>& indexes, std::string_view key, std::string_view row) {
    for (const std::string& index : indexes) {
      if (!table_.offers(index)) continue;
      const Table stored = txn_.table(index_table(name_, index));
      for (const auto& [entry, value] : pairs_of(index, key, row)) {
        if (!stored.contains(entry, value)) table_.retire(index);
      }
    }
  }

  /// Looks for pairs that belong to no row. Pass 0 has found the pairs of all rows, so an index with one pair for each
  /// row only needs to have the size of the table.
  bool compare_pairs(const std::string& index) {
    if (!table_.offers(index)) return true;
    const StoredIndex& stored = *table_.index(index);
    const std::string name = index_table(name_, index);
    const Table rows = txn_.table(name_);
    if (stored.has_one_per_row) return txn_.table(name).size() == rows.size() || table_.retire(index);
    return scan(name, [&](std::string_view entry, std::string_view value) {
      const std::string_view key = row_key_of_entry(stored.is_unique, entry, value);
      const auto row = rows.get(key);
      const bool is_right =
          row && std::ranges::count(pairs_of(index, key, *row), std::pair<Bytes, Bytes>(entry, value)) > 0;
      if (!is_right && !table_.failure) table_.retire(index);
    });
  }

  /// Removes the indexes that are out of use. Returns whether all of them are gone now.
  bool remove_retired() {
    for (;;) {
      const auto index = std::ranges::find(table_.indexes, StoredIndex::Phase::removing, &StoredIndex::phase);
      if (index == table_.indexes.end()) return true;
      if (!remove_index(index->name)) return false;
    }
  }

  void copy_rows() {
    const TableCopy copy(txn_.table(name_), step_.name);
    const bool is_done = scan([&](std::string_view key, std::string_view row) {
      call_user_function(key, "cannot be moved", [&] {
        try {
          copy.write(key, row);
        } catch (const model::Rejected& refused) {
          fail_at(key, fmt::format("cannot be moved: {}", refused.what()));
        }
      });
      spend(table_.indexes.size() / 2);
    });
    if (is_done || table_.failure) end_move(txn_, name_, table_);
  }

  /// Computes the index entries of the next rows. Returns whether it has reached the end of the table.
  bool read_entries(bool is_unique, runs::Entries& entries) {
    const auto& add_keys = find_index(declared(), step_.name)->add_keys;
    std::vector<Bytes> keys;
    Bytes entry, value;
    return scan([&](std::string_view key, std::string_view row) {
      keys.clear();
      call_user_function(key, "cannot be indexed", [&] { add_keys(key, row, keys); });
      spend(keys.size() - std::min<std::size_t>(keys.size(), 1));
      for (const Bytes& one : keys) {
        std::tie(entry, value) = index_entry(is_unique, std::move(entry.assign(one)), key);  // keeps its memory
        if (entry.size() <= key_bytes_max) {
          entries.add(entry, value);
        } else if (!(is_unique && set_aside({entry, value}))) {
          note_failure(long_entry_error(name_, step_.name, text_of(key), entry.size()).what());
        }
      }
    });
  }
  /// Keeps an entry of a unique index that the index cannot have. Returns false if the step must fail instead.
  bool set_aside(KeyValue entry) {
    if (!running_rules().lists_offenders || !Duplicates::make_room(txn_)) return false;
    return duplicates().add(entry), true;
  }
  Duplicates duplicates() const { return {txn_.table(name_), index_table(name_, step_.name)}; }
  void note_duplicate(std::string_view other, std::string_view key) {
    note_failure(duplicate_error(name_, step_.name, text_of(key), text_of(other)).what());
  }

  // An index is built in one of these two ways (see sorted_build.hpp). Both return whether it is complete.

  bool insert_entries(WriteTable& index, bool is_unique) {
    runs::Entries entries;
    const bool is_done = read_entries(is_unique, entries);
    KeyValue last;
    for (const runs::Entry& entry : entries.sorted()) {
      if (table_.failure) break;
      if (std::exchange(last, entry.pair()) == entry.pair()) continue;
      const auto other = is_unique ? index.get(entry.key()) : std::nullopt;
      if (!other) {
        index.put(entry.key(), entry.value());
      } else if (const Bytes holder(*other); !set_aside(entry.pair())) {
        note_duplicate(holder, entry.value());
      }
    }
    return is_done;
  }
  bool sort_entries(WriteTable& index, bool is_unique) {
    SortedBuild build(index);
    SortedBuild::Conflict conflict;
    budget_ *= 2;  // each row is counted twice: when it is read, and when its entry is appended
    // A position that is longer than any key means that all rows have been read.
    const bool has_read_all = step_.next.size() > key_bytes_max;
    if (has_read_all) {
      conflict = build.append_to(index, is_unique, budget_, step_.rows_done);
      // Commands remove waiting entries too, so the progress also follows from how many are left.
      const std::uint64_t waiting = std::min(build.waiting().size(), step_.rows_total);
      step_.rows_done = std::max(step_.rows_done, 2 * step_.rows_total - waiting);
    } else {
      runs::Entries entries;
      if (read_entries(is_unique, entries)) step_.next.assign(key_bytes_max + 1, '\xff');
      if (!table_.failure) conflict = build.collect(entries);
    }
    if (conflict && running_rules().lists_offenders) {
      // Sorted runs cannot hold a key twice, so the build begins again without them.
      build.end();
      index.clear();
      duplicates().clear();
      step_.next.clear();
      step_.rows_done = 0;
      return false;
    }
    if (conflict) note_duplicate(conflict->first, conflict->second);
    const bool is_done = has_read_all && build.waiting().empty();
    if (is_done) step_.rows_done = step_.rows_total;
    if (is_done || table_.failure) build.end();
    return is_done;
  }

  void build_index() {
    StoredIndex& stored = *std::ranges::find(table_.indexes, step_.name, &StoredIndex::name);
    WriteTable index = table_for_step(txn_, index_table(name_, step_.name));
    const bool sorts = running_schema()->notes().sorts(name_, step_.name);
    const bool is_done = stored.phase == StoredIndex::Phase::unproven ? true
                         : sorts                                      ? sort_entries(index, stored.is_unique)
                                                                      : insert_entries(index, stored.is_unique);
    // A build that has ended, in either way, has released the scratch table.
    FLOTILLA_ASSERT(!(is_done || table_.failure) || !running_schema()->notes().sorts(name_, step_.name));
    if (table_.failure) {
      stored.phase = StoredIndex::Phase::removing;
      step_.phase = RunningStep::Phase::undoing;
      step_.rows_done = 0;
      step_.rows_total = index.size();
    } else if (is_done) {
      const auto list = stored.is_unique ? list_of_duplicates(txn_, name_, table_, step_.name) : std::nullopt;
      stored.phase = list ? StoredIndex::Phase::unproven : StoredIndex::Phase::ready;
      step_.phase = RunningStep::Phase::complete;
      if (!list) return;
      note_failure(*list);
      table_.step.reset();
    }
  }

  /// Removes as many pairs with this prefix as the budget allows. Returns whether none is left.
  bool remove_pairs(std::string_view name, std::string_view prefix = {}) {
    WriteTable table = table_for_step(txn_, name);
    for (const auto [key, value] : table.prefix(prefix)) {
      if (budget_ == 0) return false;
      spend(1 + value.size() / bytes_per_row);
      table.kind() == TableKind::plain ? table.remove(key) : table.remove(key, value);
      ++step_.rows_done;
    }
    return true;
  }

  /// Returns whether the index is gone now.
  bool remove_index(const std::string& index) {
    const std::string name = index_table(name_, index);
    if (running_schema()->notes().sorts(name_, index)) SortedBuild(txn_.table(name)).end();
    if (running_schema()->has_runs(name))
      table_for_step(txn_, name).clear();  // each single removal would search all runs
    if (table_.index(index)->is_unique && !remove_pairs(duplicates_table, Duplicates::prefix_of(name))) return false;
    if (!remove_pairs(name)) return false;
    store_table(name, {.phase = StoredTable::Phase::dropped});
    change_findings([&](LoggedFindings& all) { all.indexes.erase({name_, index}); });
    table_.indexes.erase(std::ranges::find(table_.indexes, index, &StoredIndex::name));
    return true;
  }

  void drop_index() {
    if (remove_index(step_.name)) table_.step.reset();
  }

  void drop_table() {
    while (!table_.indexes.empty()) {
      if (!remove_index(table_.indexes.back().name)) return;
    }
    if (remove_pairs(name_)) table_ = {.phase = StoredTable::Phase::dropped};
  }

  WriteTxn& txn_;
  const detail::Declarations& program_;
  const std::string& name_;
  StoredTable& table_;
  RunningStep& step_;     ///< dangles once the step has ended
  std::uint64_t budget_;  ///< how many more rows this batch may visit
};

}  // namespace

void run_migration_batch(WriteTxn& txn, const detail::Declarations& program, const std::string& name,
                         StoredTable& table, std::uint64_t rows) {
  using enum RunningStep::Phase;
  FLOTILLA_ASSERT(table.step.has_value());
  const auto [kind, phase, begun_by] = std::tuple(table.step->kind, table.step->phase, table.step->begun_by);
  const bool had_failed = table.failure.has_value();
  MigrationBatch(txn, program, name, table, rows).run();
  if (!table.step) return;
  FLOTILLA_ASSERT(table.step->kind == kind && table.step->begun_by == begun_by);
  FLOTILLA_ASSERT(phase != complete);
  FLOTILLA_ASSERT(phase != undoing || table.step->phase == undoing);
  FLOTILLA_ASSERT(had_failed || !table.failure || table.step->phase == undoing);
}

}  // namespace flotilla::state
