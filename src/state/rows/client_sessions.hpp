// The sessions of remote clients: which of their calls have run, and with what result (docs/design.md, "Sessions of clients").
//
// Invariant: a session that has lost its row never gets one again. Its id says when it expires, and a caller that has lost a session
// to its quota can only begin one that expires later. So a call cannot run twice, however late its copy arrives.
//
// All decisions depend only on the entries before, and not on how a member has divided them into batches.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "flotilla/error.hpp"
#include "state/rows/rows.hpp"
#include "state/rows/sessions.hpp"
#include "state/values/effects.hpp"
#include "state/values/entry_rules.hpp"
#include "state/values/payload.hpp"

namespace flotilla::state {

struct ClientSession {
  struct Kept {
    StoredResult result;        ///< its sequence is the number of the call
    std::uint64_t content = 0;  ///< see hash_of_content()
  };

  std::uint64_t last = 0;  ///< the highest number that has had its turn
  std::uint64_t answered_below = 0;
  std::deque<Kept> results = {};  ///< in ascending order; none is below answered_below
  std::size_t bytes = 0;          ///< that they take in the row

  static bool is_key(std::string_view key);
  static std::optional<ClientSession> decode(std::string_view row);
  std::string encode() const;
  const Kept* find(std::uint64_t number) const;
  /// Returns what `bytes` becomes when the results below this number are forgotten.
  std::size_t bytes_from(std::uint64_t number) const;
  /// Adds what one call has changed.
  void merge(ClientSession change);
};

/// It belongs to one batch, and keeps the rows that the batch uses until write(). Functions that return an int return LMDB's code.
/// Thread: apply.
class ClientSessions {
 public:
  /// Beyond this, a caller loses the sessions that expire first.
  static constexpr std::uint64_t quota_bytes = std::uint64_t{32} << 20U;
  /// What a session counts besides its results.
  static constexpr std::uint64_t session_bytes = 256;
  /// With so many bytes of results, a call waits for the earlier ones. If there are none, its result is not kept.
  static constexpr std::size_t result_bytes_max = std::size_t{4} << 20U;
  static constexpr std::uint64_t hour = 3'600'000'000;
  static constexpr std::uint64_t usual_lifetime = 25 * hour;
  static constexpr std::uint64_t lifetime_max = 48 * hour;

  /// `effects` may be nullptr.
  ClientSessions(const Rows& rows, EffectRecorder* effects) : rows_(rows), effects_(effects) {}

  /// Returns why the call must not run now, if it has not run before. Requires: the request has a turn.
  Result<std::optional<Error>> refusal(const CommandPayload& call, std::uint64_t time);
  /// Works like Requests::find(). Requires: the request is in_session().
  Result<std::optional<Result<Bytes>>> find(const CommandPayload& call, std::uint64_t time, const EntryRules& rules);
  /// Requires: neither refusal() nor find() has objected.
  int store(const CommandPayload& call, std::uint64_t time, StoredResult result);
  /// Lets the next call of the session run. Requires: refusal() has not objected.
  int end_turn(const CommandPayload& call, std::uint64_t time, const Result<Bytes>& result, bool replicated_text);
  /// Repeats one of these changes from its record. Returns lmdb::wrong_row if that is malformed.
  int redo(const EffectOp& op, std::uint64_t time);
  int write() const;

 private:
  struct Quota {
    std::uint64_t bytes = 0;
    std::uint64_t evicted = 0;  ///< the latest expiry of a session that the caller has lost
  };
  struct Loaded {
    std::optional<ClientSession> session;
    bool is_changed = false;
  };

  int load(std::string_view caller, const ClientSessionId& id, Loaded*& loaded);
  int load(std::string_view caller, Quota*& quota);
  /// `session` becomes nullptr if it has ended.
  int open(std::string_view caller, const ClientSessionId& id, std::uint64_t time, const ClientSession*& session);
  int change(std::string_view caller, const ClientSessionId& id, ClientSession change, std::uint64_t time);
  int remove(std::string_view caller, const ClientSessionId& id);
  int remove_expired(std::uint64_t time);
  int evict(std::string_view caller, Quota& quota);

  const Rows rows_;
  EffectRecorder* const effects_;
  std::map<std::string, Loaded> sessions_;  ///< by the keys of their rows
  std::map<std::string, Quota, std::less<>> quotas_;
  std::string key_;
};

}  // namespace flotilla::state
