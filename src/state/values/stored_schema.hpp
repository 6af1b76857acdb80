// The stored schema: what the database knows about its declared tables (FORMAT.md#schema-rows).
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/status.hpp"
#include "flotilla/types.hpp"

namespace flotilla::state {

using StepKind = Status::Step::Kind;

// The fields of the following structures are stored in this order, and the enumerators by their numbers.

struct StoredIndex {
  enum class Phase : std::uint8_t { building, ready, removing };

  std::string name;
  std::string key_type;
  bool is_unique = false;
  bool has_one_per_row = false;
  Phase phase = Phase::building;

  friend bool operator==(const StoredIndex&, const StoredIndex&) = default;
};

/// The step that runs. A table has at most one.
struct RunningStep {
  enum class Phase : std::uint8_t {
    working,
    /// Its work is done, and it ends with its next entry. The leader appends that only after it has applied this one. So when
    /// any member sees the end, the leader already chooses the commands that need the step.
    complete,
    undoing,  ///< it has failed, and removes its index
  };

  StepKind kind = StepKind::record;
  std::string name;
  Phase phase = Phase::working;
  std::uint64_t begun_by = 0;  ///< the newest entry that has begun it. The timers of earlier ones do nothing
  Bytes next = {};             ///< the first key that it has not visited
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
    unrecorded,  ///< its first step has failed, so it is like any table without a schema
    recorded,
    removing,
    dropped,  ///< like `unrecorded`, but not listed while it is empty
  };

  Phase phase = Phase::unrecorded;
  std::string key_type = {};
  StoredFormat format = {};                   ///< in which rows are written
  std::optional<StoredFormat> previous = {};  ///< set while rows may still have this one
  std::vector<std::string> layouts = {};      ///< all that have begun
  std::vector<StoredIndex> indexes = {};
  std::optional<RunningStep> step = {};
  std::optional<FailedStep> failure = {};  ///< of the last step

  bool is_guarded() const { return phase == Phase::recorded || phase == Phase::removing; }
  const StoredIndex* index(std::string_view name) const;
  /// Whether the index has the keys of this row. While it is built, it has those of the rows that its step has visited.
  bool covers(const StoredIndex& index, std::string_view key) const;
  /// Whether a command that needs this index or layout may run.
  bool offers(std::string_view name) const;
  /// Whether the two differ only in how far their step is.
  bool is_like(const StoredTable& other) const;

  friend bool operator==(const StoredTable&, const StoredTable&) = default;
};
std::string encode(const StoredTable& table);
std::optional<StoredTable> decode_stored_table(std::string_view bytes);

/// A StoredTable with what is derived from it.
struct KnownTable {
  KnownTable(std::string_view name, StoredTable table);

  const StoredTable stored;
  std::vector<std::string> index_tables;  ///< in the order of the indexes
  /// The fingerprint of the last declaration that was found to fit. Thread: any.
  mutable std::atomic<std::uint64_t> accepted = 0;
};

/// All of them as of one transaction. Copies share their tables.
class StoredSchema {
 public:
  using Tables = std::map<std::string, std::shared_ptr<const KnownTable>, std::less<>>;

  const Tables& tables() const noexcept { return tables_; }
  const KnownTable* find(std::string_view name) const;
  /// Returns the table whose declaration alone may write to `name`, which may be one of its indexes; nullptr if there is none.
  const std::string* owner_of(std::string_view name) const;
  void set(const std::string& name, StoredTable table);

 private:
  Tables tables_;
  std::map<std::string, std::string, std::less<>> owners_;
};

/// The pair that a row has in an index, given its key there.
std::pair<Bytes, Bytes> index_entry(bool is_unique, Bytes index_key, std::string_view row_key);
/// Returns the key of the row in such a pair; empty if the pair is malformed.
std::string_view row_key_of_entry(bool is_unique, std::string_view key, std::string_view value);

}  // namespace flotilla::state
