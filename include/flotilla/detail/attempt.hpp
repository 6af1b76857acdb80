// One run of a transaction's function, and how it reaches the log. Applications must not use this.
//
// An attempt reads one snapshot, and collects the rows to write. Each range of keys that it has read becomes a ReadCheck. A built-in
// command reads those ranges again in log order, and writes the rows unless one differs. See docs/design.md#transactions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/caller.hpp"
#include "flotilla/completion.hpp"
#include "flotilla/detail/declaration.hpp"
#include "flotilla/txn.hpp"

namespace flotilla {
class DB;
struct CallOptions;
}  // namespace flotilla

namespace flotilla::detail {

class TransactionHost;

// The fields of the next three structures are in the log or its results, in this order (src/state/FORMAT.md#transactions).

/// The keys with low <= key < high, whether they existed or not.
struct ReadCheck {
  std::string table;
  std::uint64_t schema =
      0;  ///< the hash of the stored schema of the table, or of the one that owns this index or total
  Bytes low;
  std::optional<Bytes> high;  ///< nullopt: to the end. Empty: only `low`
  std::uint64_t weight = 0;   ///< of the pairs. It bounds the work of reading them again
  Bytes digest = {};
};

struct RowWrite {
  std::string table;
  Bytes key;
  std::optional<Bytes> row;   ///< nullopt removes it
  bool omits_fields = false;  ///< so it must not replace a row
  std::uint64_t schema = 0;   ///< for which the bytes were made
};

/// The error of an attempt whose reads are out of date.
struct Conflict {
  std::string what;
  std::uint64_t index = 0;  ///< the log entry at which this was found
  static constexpr std::string_view error_name = "transaction_conflict";
};

/// A call of one of the two commands that commit.
struct Commit {
  std::string_view command;
  std::vector<Bytes> args;
};

/// Thread: that of its snapshot, which may end once run() has returned.
class Attempt {
 public:
  /// What a member's program and options allow.
  struct Member {
    const Declarations& program;
    std::size_t entry_bytes_max;

    /// Requires: `db` was not moved from.
    static Member of(DB& db);
  };
  /// Returns the reason if the function must stop now.
  using StopReason = std::function<std::optional<Error>()>;

  /// `earlier` has the checks of this attempt's reads in other snapshots.
  Attempt(const ReadTxn& txn, const Member& member, model::Caller caller = {}, std::vector<ReadCheck> earlier = {});
  Attempt(const Attempt&) = delete;
  Attempt& operator=(const Attempt&) = delete;
  ~Attempt();

  /// Succeeds if the checks hold in this snapshot. Otherwise the error is a Conflict, unless the caller or a check is invalid.
  [[nodiscard]] Result<void> compare() const;
  /// Runs the function, and records what it reads. An exception or an exceeded limit becomes its ending. This fails only for
  /// reasons that the log must not remember: a fault of this member, a missing permission, or `stop_reason`.
  [[nodiscard]] Result<void> run(const std::function<Result<Bytes>()>& function, const StopReason& stop_reason = {});

  // For that function. These throw Rejected.

  /// Throws after the first write.
  const ReadTxn& snapshot() const;
  /// Throws unless the table is writable and recorded, and the caller may write it.
  void check_writable(std::string_view table);
  /// `write` has the bytes that the table stores now. This sets its `schema`.
  void write(RowWrite write);
  /// Makes an exception the ending, even if the function catches it. The other writes would otherwise commit without this one.
  void fail_with(std::exception_ptr refusal) noexcept;
  /// Also works after a write, but only for opening tables.
  const ReadTxn& snapshot_for_schema() const noexcept;

  // After run():

  const Result<Bytes>& ending() const noexcept;
  const std::vector<ReadCheck>& checks() const noexcept;
  /// False if the function has failed.
  bool has_writes() const noexcept;
  /// All calls with one request id must have the same name and the same arguments, which may be any bytes.
  Commit commit(std::string_view name, std::string_view arguments) const;

 private:
  struct Parts;
  const std::unique_ptr<Parts> parts_;
};

/// Throws model::NotReady.
[[noreturn]] void refuse_until_migrated(std::string_view table);
/// The error for checks that no Attempt has made.
Error invalid_basis();

/// Implements DB::transact(). An empty `name` stands for a transaction that cannot be repeated.
[[nodiscard]] Result<Bytes> transact(DB& db, std::string_view name, std::string_view arguments,
                                     const std::function<Result<Bytes>(Attempt&)>& function,
                                     const CallOptions& options);

/// The same for a database of flotilla/testing.hpp.
[[nodiscard]] Result<Bytes> transact(TransactionHost& host, std::string_view name, std::string_view arguments,
                                     const std::function<Result<Bytes>(Attempt&)>& function,
                                     const CallOptions& options);

// These two serve clients that send an attempt in several requests.

/// Runs `read` in the newest local state, on a thread for queries, and gives its result to `done`.
void start_attempt_read(DB& db, bool is_sql,
                        std::function<Result<Bytes>(const ReadTxn&, const Attempt::StopReason&)> read,
                        CompletionOf<Bytes> done);
/// DB::command() refuses such a call, because the command relies on the checks of Attempt::write().
void start_commit(DB& db, const Commit& commit, CompletionOf<Bytes> done, const CallOptions& options);

}  // namespace flotilla::detail
