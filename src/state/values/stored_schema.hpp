// The stored schema: what the database knows about its declared tables (FORMAT.md#schema-rows).
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/status.hpp"
#include "flotilla/txn.hpp"
#include "flotilla/types.hpp"
#include "state/values/logged_findings.hpp"

namespace flotilla::state {

using StepKind = Status::Step::Kind;
using RuleKind = detail::RuleKind;

/// The scratch table that holds the sorted runs of an index while that is built.
inline constexpr std::string_view sorting_table = "flotilla:sorting";
/// The table with the entries for which unique indexes had no room (schema/declared/duplicates.hpp).
inline constexpr std::string_view duplicates_table = "flotilla:duplicates";

// The fields of the following structures are stored in this order, and the enumerators by their numbers.

struct StoredIndex {
  enum class Phase : std::uint8_t {
    building,
    ready,
    removing,
    unproven,  ///< a unique index that judges new writes, but cannot be read, because older rows may share a key
  };

  std::string name;
  std::string key_type;
  bool is_unique = false;
  bool has_one_per_row = false;
  Phase phase = Phase::building;
  std::optional<bool> is_log_structured = {};  ///< true or absent, so that other indexes are stored as in release 1.1

  /// Whether some of its entries may be in duplicates_table.
  bool may_have_duplicates() const { return is_unique && phase != Phase::ready; }

  friend bool operator==(const StoredIndex&, const StoredIndex&) = default;
};

/// See RuleDeclaration.
struct StoredRule {
  enum class Phase : std::uint8_t {
    building,
    ready,
    spoiled,  ///< a total that a write could not maintain; see also is_unproven()
  };

  std::string name;
  RuleKind kind = RuleKind::check;
  Phase phase = Phase::building;
  std::string key_type = {};
  std::string target = {};
  bool cascades = false;
  detail::ReferencePlace place = detail::ReferencePlace::anywhere;
  std::uint32_t sums = 0;

  /// Whether this check or reference judges new writes, although older rows may break it.
  bool is_unproven() const { return kind != RuleKind::total && phase == Phase::spoiled; }

  friend bool operator==(const StoredRule&, const StoredRule&) = default;
};

/// A migration step that has begun. A table has at most one. migration/migration_batch.hpp explains how it runs.
struct RunningStep {
  enum class Phase : std::uint8_t {
    working,
    /// Its work is done, and it ends with its next entry. The leader appends that entry only after it has applied the
    /// last batch. So when any member sees the end, the leader already admits the commands that need the step.
    complete,
    undoing,  ///< it has failed, and removes its index
  };

  StepKind kind = StepKind::record;
  std::string name;
  Phase phase = Phase::working;
  std::uint64_t begun_by = 0;  ///< the last entry that has begun it; the timers of earlier ones do nothing
  Bytes next = {};             ///< its position: it has visited the rows before this key
  std::uint64_t rows_done = 0;
  std::uint64_t rows_total = 0;

  friend bool operator==(const RunningStep&, const RunningStep&) = default;
};

struct FailedStep {
  StepKind kind = StepKind::record;
  std::string name;
  std::string message;

  friend bool operator==(const FailedStep&, const FailedStep&) = default;
};

struct StoredFormat {
  std::string layout;
  std::string row_type;

  friend bool operator==(const StoredFormat&, const StoredFormat&) = default;
};

struct StoredTable {
  enum class Phase : std::uint8_t {
    unrecorded,  ///< no step has recorded it, or that step has failed; it is like any table without a schema
    recorded,
    removing,
    dropped,  ///< like `unrecorded`, but not listed while it is empty
  };

  Phase phase = Phase::unrecorded;
  std::string key_type = {};
  StoredFormat format = {};                   ///< the format in which rows are written
  std::optional<StoredFormat> previous = {};  ///< set while some rows may still have the previous format
  std::vector<std::string> layouts = {};      ///< all layouts whose steps have ever begun
  std::vector<StoredIndex> indexes = {};
  std::optional<RunningStep> step = {};
  std::optional<FailedStep> failure = {};  ///< of the last step
  /// Absent instead of empty, so that a table without rules is stored as in release 1.1.
  std::optional<std::vector<StoredRule>> rule_list = {};
  std::optional<std::vector<FailedStep>> earlier_failures = {};  ///< of steps that have not begun again since

  std::span<const StoredRule> rules() const { return rule_list ? *rule_list : std::span<const StoredRule>(); }
  const StoredRule* rule(std::string_view name) const;
  /// Adds a rule, or replaces the one of its name.
  void set_rule(StoredRule rule);
  void remove_rule(std::string_view name);
  /// Whether the rule is known to hold for this row. While it is added, it holds for those that its step has visited.
  bool covers(const StoredRule& rule, std::string_view key) const;
  /// Returns nullptr unless the last attempt at this step has failed.
  const FailedStep* failure_of(StepKind kind, std::string_view name) const;
  /// Whether only its declaration may write to the table.
  bool is_guarded() const { return phase == Phase::recorded || phase == Phase::removing; }
  const StoredIndex* index(std::string_view name) const;
  /// Whether the index has the keys of this row. While it is built, it has those of the rows that its step has visited.
  bool covers(const StoredIndex& index, std::string_view key) const;
  /// Whether a command that needs this index or layout may run.
  bool offers(std::string_view name) const;
  bool is_moving() const { return phase == Phase::recorded && step && step->kind == StepKind::move; }
  /// The row that stays under the old name of a table. `old_key_type` is empty unless the move has converted the keys.
  static StoredTable moved(std::string to, std::string old_key_type) {
    return {.phase = Phase::dropped, .key_type = std::move(old_key_type), .format = {std::move(to), {}}};
  }
  bool is_moved() const { return phase == Phase::dropped && !format.layout.empty(); }
  /// Takes an index or a total out of use. Its pairs stay until a step removes them. Returns whether it was in use.
  bool retire(std::string_view name);
  bool equals_except_step(const StoredTable& other) const;

  friend bool operator==(const StoredTable&, const StoredTable&) = default;
};
std::string encode(const StoredTable& table);
std::optional<StoredTable> decode_stored_table(std::string_view bytes);

/// The meanings of a table's key and rows. A meaning is the text of a type with notes, such as the names of its
/// enumerators (FORMAT.md#meanings).
struct TableMeaning {
  std::string key;
  std::map<std::string, std::string, std::less<>> rows = {};  ///< by layout

  friend bool operator==(const TableMeaning&, const TableMeaning&) = default;
};

struct Meanings {
  std::map<std::string, TableMeaning, std::less<>> tables;
  std::set<std::string> sequences;

  friend bool operator==(const Meanings&, const Meanings&) = default;
};

/// The state of a running step that compares indexes with their rows.
struct IndexComparisons {
  std::vector<std::string> indexes;
  std::uint32_t pass = 0;  ///< pass 0 visits the rows, and pass n the pairs of indexes[n - 1]

  friend bool operator==(const IndexComparisons&, const IndexComparisons&) = default;
};

/// The parts of the schema that are stored apart from the StoredTable rows.
struct SchemaNotes {
  /// The notes are stored as a dropped table of this name.
  static constexpr std::string_view row_name = "flotilla:schema notes";

  Meanings meanings;
  std::map<std::string, IndexComparisons, std::less<>> comparisons;  ///< by table
  std::set<std::string, std::less<>> retired;  ///< index tables that were ever taken out of use without a drop step
  std::optional<std::pair<std::string, std::string>> sorted = {};  ///< the table and the index that use sorting_table

  bool sorts(std::string_view table, std::string_view index) const {
    return sorted && sorted->first == table && sorted->second == index;
  }
  StoredTable as_row() const;
  friend bool operator==(const SchemaNotes&, const SchemaNotes&) = default;
};

/// A StoredTable with what is derived from it.
struct KnownTable {
  KnownTable(std::string_view name, StoredTable table);

  /// `index` is one of `stored`.
  std::atomic<bool>& doubt_about(const StoredIndex& index) const { return *doubts[&index - stored.indexes.data()]; }
  std::atomic<bool>& doubt_about(const StoredRule& rule) const { return *rule_doubts[&rule - stored.rules().data()]; }

  const StoredTable stored;
  std::vector<std::string> index_tables;  ///< in the order of the indexes
  /// In the same order: whether this member has seen the index differ from its rows. That keeps it from readers at
  /// once, and from commands as soon as it is among the LoggedFindings. Thread: any.
  std::vector<std::shared_ptr<std::atomic<bool>>> doubts;
  // The same for the rules, of which only totals have such a table:
  std::vector<std::string> rule_tables;
  std::vector<std::shared_ptr<std::atomic<bool>>> rule_doubts;
  std::uint64_t hash = 0;  ///< of the name and all fields except the step
  /// The fingerprint of the last declaration that was found compatible. Thread: any.
  mutable std::atomic<std::uint64_t> accepted = 0;
  /// A reader has found that the program gives the stored values their meaning. Thread: any.
  mutable std::atomic<bool> is_understood = false;
};

/// The schema rows of all tables, as of one transaction. Copies share their KnownTable objects.
class StoredSchema {
 public:
  using Tables = std::map<std::string, std::shared_ptr<const KnownTable>, std::less<>>;

  const Tables& tables() const noexcept { return tables_; }
  const KnownTable* find(std::string_view name) const;
  /// Returns the table whose declaration alone may write to `name`, which is that table or one of its indexes or
  /// totals. Returns nullptr if there is none.
  const std::string* owner_of(std::string_view name) const;
  /// Returns the new name of a table that has moved, or nullptr.
  const std::string* moved_to(std::string_view name) const;
  /// Returns the old name of such a table, or nullptr.
  const std::string* moved_from(std::string_view name) const;
  /// Whether the rows of any table have a field of this name, at any depth.
  bool has_field(std::string_view name) const;
  /// Whether a move is copying rows to this table.
  bool is_being_filled(std::string_view name) const;
  /// Whether this is the table of a log-structured index.
  bool has_runs(std::string_view name) const { return run_tables_.contains(name); }
  /// A reference, with the table that has it.
  struct Referrer {
    std::string table;
    const StoredRule* rule;
  };
  /// Returns the references to a table, ordered by their tables.
  std::span<const Referrer> referrers(std::string_view target) const;
  void set(const std::string& name, StoredTable table);
  const SchemaNotes& notes() const noexcept { return *notes_; }
  const LoggedFindings& findings() const noexcept { return *findings_; }
  /// Returns a hash that differs after each change of the schema that can give a query another result.
  std::uint64_t revision() const;

 private:
  Tables tables_;
  std::shared_ptr<const SchemaNotes> notes_ = std::make_shared<const SchemaNotes>();
  std::shared_ptr<const LoggedFindings> findings_ = std::make_shared<const LoggedFindings>();
  std::map<std::string, std::string, std::less<>> owners_;
  std::map<std::string, std::string, std::less<>> new_names_;
  std::set<std::string, std::less<>> run_tables_;
  std::map<std::string, std::vector<Referrer>, std::less<>> referrers_;
};

/// Whether the rows of a table with model::was() are in the new table. `schema` may be nullptr.
bool has_moved(const StoredSchema* schema, std::string_view from, std::string_view to);

/// Returns the message that refuses the old name of a table.
std::string moved_text(std::string_view from, std::string_view to);

/// Returns the pair that a row has in an index, given its index key (FORMAT.md#rows-and-indexes).
std::pair<Bytes, Bytes> index_entry(bool is_unique, Bytes index_key, std::string_view row_key);
/// The same pair, without an allocation. It may refer to both keys. Requires: the key of the pair has at most key_bytes_max bytes.
class IndexEntry {
 public:
  IndexEntry(bool is_unique, std::string_view index_key, std::string_view row_key);
  IndexEntry(const IndexEntry&) = delete;
  IndexEntry& operator=(const IndexEntry&) = delete;

  std::string_view key;
  std::string_view value;

 private:
  std::array<char, key_bytes_max + sizeof(std::uint16_t)> bytes_;
};
/// Returns the key of the row in such a pair; empty if the pair is malformed.
std::string_view row_key_of_entry(bool is_unique, std::string_view key, std::string_view value);

}  // namespace flotilla::state
