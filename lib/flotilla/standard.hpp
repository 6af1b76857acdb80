// The standard commands: put, compare and swap, remove, and others. Each works on one plain table, which the first
// write creates. They refuse to change the tables of the Redis server, whose names begin with "redis:".
//
//   #include <iostream>
//   #include <flotilla/flotilla.hpp>
//   #include <flotilla/standard.hpp>
//
//   auto db = flotilla::DB::open(options, flotilla::standard_commands()).value();
//   flotilla::StandardDB tables(db);
//   if (auto put = tables.put("accounts", "alice", "90"); !put) std::cout << put.error().message() << "\n";
//   const flotilla::Swap swap = tables.compare_and_swap("accounts", "alice", "90", "70").value();
//   std::cout << "swapped: " << swap.swapped << ", now " << swap.value.value() << "\n";
//
// Name, arguments and result of each command, for callers of DB::command():
//
//   put                 table key value          -> empty
//   put_if_absent       table key value          -> 0x01 if it inserted the value, 0x00 if the key exists
//   cas                 table key expected new   -> the value after the call. Swaps if the key has the value `expected`
//                       table key new            -> the value after the call. Swaps if the key does not exist
//   compare_and_swap    as cas                   -> 0x01 and the new value, if it swapped; 0x00 and the present value,
//                                                   if it did not; 0x02 alone, if the key does not exist but a value
//                                                   was expected
//   compare_and_remove  table key expected       -> 0x01 if it removed the key, 0x00 if the key does not exist or has
//                                                   another value
//   remove              table key                -> 0x01 if it removed the key, 0x00 if the key does not exist
//   batch               steps                    -> 0x01 if all steps took effect; 0x00 and the position of a step, such
//                                                   as "2", if its condition does not hold
//   remove_batch        steps without `put`      -> as batch. It works even if the database is full
//   noop                                         -> empty
//
// With another number of arguments, a command fails with invalid_argument. If a comparison does not hold, nothing
// changes.
//
// A batch is a list of steps, which take effect together or not at all. Each step is a word and its arguments:
//
//   put table key value, remove table key        change a key
//   equals table key value, absent table key     conditions: the key has this value, or does not exist
//   match table key etags, no_match ...          conditions: as If-Match and If-None-Match of HTTP (docs/http.md)
//
// All conditions are about the database as it was before the batch. This moves 20 from alice to bob:
//
//   db.command("batch", {"equals", "accounts", "alice", "90", "equals", "accounts", "bob", "0",
//                        "put", "accounts", "alice", "70", "put", "accounts", "bob", "20"});
//
// Prefer compare_and_swap to cas. The result of `cas` does not tell whether it swapped: if two callers both change 5 to
// 6, both get 6. If a value is expected and the key does not exist, `cas` fails with not_found.
//
// For values above 64 KiB, use a batch with `equals` and `put`. Both `cas` and compare_and_swap return the value, and
// a retry cannot get back a result that large.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/command.hpp"
#include "flotilla/db.hpp"
#include "flotilla/error.hpp"
#include "flotilla/types.hpp"

namespace flotilla {

/// Returns the standard commands. Add your own commands to them, then pass them all to DB::open().
Commands standard_commands();

/// What compare_and_swap did.
struct Swap {
  bool swapped = false;
  /// The value after the call: the new one if it was swapped, else the present one. nullopt: the key does not exist.
  std::optional<Bytes> value;

  friend bool operator==(const Swap&, const Swap&) = default;
};

/// The steps of a batch.
class Batch {
 public:
  Batch& put(std::string_view table, std::string_view key, std::string_view value) {
    changes_only_by_removing_ = false;
    return add({"put", table, key, value});
  }
  Batch& remove(std::string_view table, std::string_view key) { return add({"remove", table, key}); }
  /// Only if the key has this value or, for std::nullopt, does not exist.
  Batch& expect(std::string_view table, std::string_view key, std::optional<std::string_view> value) {
    return value ? add({"equals", table, key, *value}) : add({"absent", table, key});
  }
  /// Only if If-Match or If-None-Match with these ETags holds.
  Batch& expect_match(std::string_view table, std::string_view key, std::string_view etags) {
    return add({"match", table, key, etags});
  }
  Batch& expect_no_match(std::string_view table, std::string_view key, std::string_view etags) {
    return add({"no_match", table, key, etags});
  }

  /// The command and its arguments, for DB::command() and Client::command().
  std::string_view command() const { return changes_only_by_removing_ ? "remove_batch" : "batch"; }
  const std::vector<std::string>& args() const { return args_; }

 private:
  Batch& add(std::initializer_list<std::string_view> step) {
    args_.insert(args_.end(), step.begin(), step.end());
    return *this;
  }
  std::vector<std::string> args_;
  bool changes_only_by_removing_ = true;
};

/// What a batch did.
struct BatchResult {
  bool done = false;  ///< all steps took effect; false: none did
  /// If not done: the position of a step whose condition does not hold, counted from 0.
  std::size_t failed_step = 0;

  friend bool operator==(const BatchResult&, const BatchResult&) = default;
};

/// Whether a call changed something, or its error. This is a Result<bool> without a conversion to bool. Otherwise, it
/// would be easy to write `if (!tables.remove(...))` and to overlook that only an error is false.
///
///   const flotilla::Changed removed = tables.remove("accounts", "alice");
///   if (!removed.has_value()) std::cout << removed.error().message() << "\n";
///   else if (!removed.value()) std::cout << "there was no such account\n";
class [[nodiscard]] Changed : public Result<bool> {
 public:
  explicit Changed(Result<bool> result) : Result<bool>(std::move(result)) {}

  /// If this existed, `Result<bool> copy(changed)` would also hold whether the call succeeded, instead of its value.
  explicit operator bool() const = delete;
};

/// Decode the results of standard commands that were called by DB::command(). decode_swap() is for compare_and_swap,
/// decode_batch() for batches, and decode_flag() for the commands that return 0x01 or 0x00. If the call failed, they return its error. If the bytes
/// are not such a result, for example because the application replaced the command, they return command_failed.
Changed decode_flag(Result<Bytes> result);
[[nodiscard]] Result<Swap> decode_swap(Result<Bytes> result);
[[nodiscard]] Result<BatchResult> decode_batch(Result<Bytes> result);

/// The standard commands as functions. Each blocks until the call has ended, at most until its deadline. Promises and
/// errors are those of DB::command(). To have many calls in progress at the same time, use DB::command() instead.
///
/// A StandardDB holds a reference to the DB, which must outlive it. Any thread may use it.
class StandardDB {
 public:
  explicit StandardDB(DB& db) : db_(db) {}

  [[nodiscard]] Result<void> put(std::string_view table, std::string_view key, std::string_view value,
                                 CallOptions call = CallOptions());
  /// Replaces the value by `desired` if it is `expected`. If `expected` is std::nullopt, inserts `desired` if the key
  /// does not exist.
  [[nodiscard]] Result<Swap> compare_and_swap(std::string_view table, std::string_view key,
                                              std::optional<std::string_view> expected, std::string_view desired,
                                              CallOptions call = CallOptions());
  /// Inserts the value unless the key exists. Returns whether it inserted.
  Changed put_if_absent(std::string_view table, std::string_view key, std::string_view value,
                        CallOptions call = CallOptions());
  /// Removes the key if it has the value `expected`. Returns whether it removed the key.
  Changed compare_and_remove(std::string_view table, std::string_view key, std::string_view expected,
                             CallOptions call = CallOptions());
  /// Removes the key. Returns whether it existed.
  Changed remove(std::string_view table, std::string_view key, CallOptions call = CallOptions());
  [[nodiscard]] Result<BatchResult> batch(const Batch& steps, CallOptions call = CallOptions());
  /// Runs a command that changes nothing. When it returns, this member has applied every command that was reported
  /// successful on any member before the call.
  [[nodiscard]] Result<void> noop(CallOptions call = CallOptions());
  /// See DB::get().
  [[nodiscard]] Result<std::optional<Bytes>> get(std::string_view table, std::string_view key,
                                                 Consistency consistency = Consistency::local,
                                                 CallOptions call = CallOptions());

 private:
  DB& db_;
};

}  // namespace flotilla
