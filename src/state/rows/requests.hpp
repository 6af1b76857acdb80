// Named requests (CallOptions::request_id): which ones have run, and with what result.
//
// A session remembers the calls of one run of one member. A named request is remembered across sessions, so its caller
// may repeat it after a crash or on another member. Its row is written in the same transaction as the changes of its
// command, so either both exist or neither does.
//
// Whether a request is still remembered depends only on the time of the log, not on whether its row was already
// removed. So all members decide in the same way, although each removes expired rows at its own pace.
//
// The rows are stored in the order of their expiry, so that new ones share pages whatever their ids look like. A RequestIndex finds them.
//
// Thread: apply.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/error.hpp"
#include "flotilla/types.hpp"
#include "state/rows/request_index.hpp"
#include "state/rows/rows.hpp"
#include "state/rows/sessions.hpp"
#include "state/values/effects.hpp"
#include "state/values/entry_rules.hpp"
#include "state/values/payload.hpp"

namespace flotilla::state {

/// A request that has run.
struct Request {
  std::uint64_t expires = 0;  ///< log time at which it is forgotten
  Index index;                ///< entry that ran it
  std::uint64_t content = 0;  ///< hash of the command and its arguments
  StoredResult result;        ///< its sequence is 0
};
std::string encode(const Request& request);
std::optional<Request> decode_request(std::string_view bytes);

/// A repetition must have the same hash.
std::uint64_t hash_of_content(const CommandPayload& command);
/// Returns the answer to a call that repeats a request with this hash and this result.
Result<Bytes> repeated_result(std::uint64_t content, const StoredResult& stored, const CommandPayload& command,
                              const EntryRules& rules);
/// A row whose key was damaged keeps its place, so a search for the right key ends beside it. Returns lmdb::wrong_row then, and
/// otherwise MDB_NOTFOUND or another code of LMDB.
int check_neighbors(const Rows& rows, std::string_view key);

class Requests {
 public:
  /// Largest number of expired requests that are removed for each applied entry. An entry adds at most one, so a
  /// backlog always shrinks.
  static constexpr std::size_t removed_per_entry = 4;
  /// How many extra requests an empty entry removes. An idle leader appends such entries to clear a backlog.
  static constexpr std::size_t removed_per_sweep = 256;

  /// Returns the result of an earlier call of the same request, or `timeout` after RequestName::until. Returns nullopt
  /// if the command must run.
  /// `time` is the log time of the entry. Errors: damaged, or an error of LMDB. Requires: the request has a name.
  Result<std::optional<Result<Bytes>>> find(const Rows& rows, const CommandPayload& command, std::uint64_t time,
                                            const EntryRules& rules = {});
  /// Remembers an earlier call for as long as other copies of this retry may arrive. Returns LMDB's code. Requires: find()
  /// returned a result.
  int prolong(const Rows& rows, const RequestName& name, std::uint64_t time);
  /// Remembers the result of the command. Returns LMDB's code. Requires: find() returned nullopt.
  int store(const Rows& rows, const CommandPayload& command, Index index, std::uint64_t time,
            const Result<Bytes>& result, bool replicated_text);
  /// Stores a request in place of any other with this id. Returns LMDB's code.
  int put(const Rows& rows, std::string_view id, const Request& request, std::uint64_t time);
  /// Creates the index, unless it exists. Without this, the first request creates one whose seed is 0. Returns LMDB's code.
  int create_index(const Rows& rows, const RequestIndex::Head& head);
  /// Where put() records what it stores; nullptr: nowhere.
  void record_to(EffectRecorder* effects) noexcept { effects_ = effects; }
  /// To be called at the end of each batch. Completes the index, and removes at most `count` expired requests.
  /// Returns LMDB's code.
  int end_batch(const Rows& rows, std::uint64_t time, std::size_t count);
  // One of these two must follow each batch.
  void committed(std::uint64_t time);
  void aborted();
  /// No request expires before this log time; 0 if unknown.
  std::uint64_t next_expiry() const noexcept { return next_expiry_; }

 private:
  int load(const Rows& rows);
  /// Finds the row of an id, which may have expired. Its key is valid until the next call.
  int locate(const Rows& rows, std::string_view id, std::uint64_t time, StoredRow& row);
  /// Requires: the id has no row that has not expired.
  int insert(const Rows& rows, std::string_view id, const Request& request);
  int remove_expired(const Rows& rows, std::uint64_t time, std::size_t& count);

  bool is_loaded_ = false;  ///< whether the index is that of the database
  std::optional<RequestIndex> index_;
  std::string key_;
  std::vector<std::uint64_t> candidates_;
  std::uint64_t next_expiry_ = 0;
  EffectRecorder* effects_ = nullptr;
};

}  // namespace flotilla::state
