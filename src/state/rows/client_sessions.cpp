#include "state/rows/client_sessions.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "base/codec.hpp"
#include "state/rows/requests.hpp"

namespace flotilla::state {
namespace {

using KeptResult = ClientSession::Kept;

std::size_t bytes_in_row(const KeptResult& kept) {
  return 8 + 8 + 2 + 4 + kept.result.bytes.size();
}

std::uint64_t call_number(const KeptResult& kept) {
  return kept.result.sequence;
}

/// The keys of a caller's sessions begin with this. They are sorted by expiry.
void set_caller_prefix(std::string& key, std::string_view caller) {
  key = client_prefix;
  Encoder(key).bytes(caller);
}

std::string client_expiry_key(std::string_view caller, const ClientSessionId& id) {
  return std::string(client_expiry_prefix).append(id.view()).append(caller);
}

std::string client_quota_key(std::string_view caller) {
  return std::string(client_quota_prefix).append(caller);
}

/// Returns why the session cannot take this number.
std::optional<Error> outside_window(std::uint64_t number, std::uint64_t answered_below) {
  if (number < answered_below)
    return Error(Errc::invalid_argument,
                 "the client of this session has had its answer to this call. Nothing was done now");
  if (number - answered_below < ClientTurn::window) return std::nullopt;
  return Error(Errc::invalid_argument,
               fmt::format("a session has at most {} calls without an answer. Nothing was done", ClientTurn::window));
}

}  // namespace

bool ClientSession::is_key(std::string_view key) {
  Decoder in(key.substr(client_prefix.size()));
  static_cast<void>(in.bytes());
  return in.remaining() == sizeof(ClientSessionId);
}

std::optional<ClientSession> ClientSession::decode(std::string_view row) {
  Decoder in(row);
  ClientSession session{.last = in.u64(), .answered_below = in.u64()};
  session.bytes = in.remaining();
  while (in.ok() && !in.done()) {
    Kept kept{{in.u64(), in.u16(), std::string(in.bytes())}, in.u64()};
    if (!session.results.empty() && call_number(kept) <= call_number(session.results.back())) return std::nullopt;
    session.results.push_back(std::move(kept));
  }
  return in.ok() ? std::optional(std::move(session)) : std::nullopt;
}

std::string ClientSession::encode() const {
  std::string row;
  row.reserve(sizeof last + sizeof answered_below + bytes);
  Encoder out(row);
  out.u64(last).u64(answered_below);
  for (const auto& [result, content] : results)
    out.u64(result.sequence).u16(result.code).bytes(result.bytes).u64(content);
  return row;
}

const KeptResult* ClientSession::find(std::uint64_t number) const {
  if (results.empty() || number > call_number(results.back())) return nullptr;
  const auto at = std::ranges::lower_bound(results, number, {}, call_number);
  return call_number(*at) == number ? &*at : nullptr;
}

std::size_t ClientSession::bytes_from(std::uint64_t number) const {
  std::size_t left = bytes;
  for (auto at = results.begin(); at != results.end() && call_number(*at) < number; ++at) left -= bytes_in_row(*at);
  return left;
}

void ClientSession::merge(ClientSession change) {
  last = std::max(last, change.last);
  answered_below = std::max(answered_below, change.answered_below);
  for (Kept& kept : change.results) {
    if (find(call_number(kept)) != nullptr) continue;
    bytes += bytes_in_row(kept);
    const auto place = std::ranges::lower_bound(results, call_number(kept), {}, call_number);
    results.insert(place, std::move(kept));
  }
  for (; !results.empty() && call_number(results.front()) < answered_below; results.pop_front())
    bytes -= bytes_in_row(results.front());
}

int ClientSessions::load(std::string_view caller, const ClientSessionId& id, Loaded*& loaded) {
  set_caller_prefix(key_, caller);
  auto at = sessions_.find(key_.append(id.view()));
  if (at == sessions_.end()) {
    std::string_view row;
    int code = rows_.get(key_, row);
    if (code == MDB_NOTFOUND) code = check_neighbors(rows_, key_);
    if (code != 0 && code != MDB_NOTFOUND) return code;
    auto session = code == 0 ? ClientSession::decode(row) : std::nullopt;
    if (code == 0 && !session) return lmdb::wrong_row;
    at = sessions_.emplace(key_, Loaded{std::move(session)}).first;
  }
  loaded = &at->second;
  return 0;
}

int ClientSessions::load(std::string_view caller, Quota*& quota) {
  auto at = quotas_.find(caller);
  if (at == quotas_.end()) {
    std::string_view row;
    const int code = rows_.get(client_quota_key(caller), row);
    if (code != 0 && code != MDB_NOTFOUND) return code;
    Decoder in(row);
    at = quotas_.emplace(caller, Quota{in.u64(), in.u64()}).first;
    if (code == 0 && !in.done()) return lmdb::wrong_row;
  }
  quota = &at->second;
  return 0;
}

int ClientSessions::open(std::string_view caller, const ClientSessionId& id, std::uint64_t time,
                         const ClientSession*& session) {
  session = nullptr;
  Loaded* loaded = nullptr;
  if (const int code = load(caller, id, loaded); code != 0 || id.expires() <= time) return code;
  if (loaded->session) {
    session = &*loaded->session;
    return 0;
  }
  Quota* quota = nullptr;
  if (const int code = load(caller, quota); code != 0) return code;
  static const ClientSession unused;
  if (id.expires() > quota->evicted && id.expires() <= std::max(time, quota->evicted) + lifetime_max) session = &unused;
  return 0;
}

Result<std::optional<Error>> ClientSessions::refusal(const CommandPayload& call, std::uint64_t time) {
  FLOTILLA_ASSERT(call.request.turn.has_value());
  const ClientTurn& turn = *call.request.turn;
  const ClientSession* session = nullptr;
  Quota* quota = nullptr;
  int code = open(call.caller.name, turn.call.session, time, session);
  if (code == 0 && session == nullptr) code = load(call.caller.name, quota);
  if (code != 0) return fail(lmdb::error_of(code, "read the session of a client"));
  if (session == nullptr) return session_ended(std::max(time, quota->evicted) + usual_lifetime);
  const std::uint64_t answered_below = std::max(session->answered_below, turn.answered_below);
  if (auto outside = outside_window(turn.call.number, answered_below); outside || !turn.after) return outside;
  if (const KeptResult* const kept = session->find(turn.call.number); kept != nullptr && kept->result.code != 0)
    return kept->result.result().error();
  if (turn.call.number <= session->last)
    return Error(Errc::timeout, "a later call of its client has overtaken the command, so it did not run");
  if (*turn.after > session->last || (*turn.after != 0 && session->bytes_from(answered_below) >= result_bytes_max))
    return out_of_turn();
  return std::nullopt;
}

Result<std::optional<Result<Bytes>>> ClientSessions::find(const CommandPayload& call, std::uint64_t time,
                                                          const EntryRules& rules) {
  using Answer = std::optional<Result<Bytes>>;
  const ClientCall* const wanted = call.request.in_session();
  FLOTILLA_ASSERT(wanted != nullptr);
  const ClientSession* session = nullptr;
  if (const int code = open(call.caller.name, wanted->session, time, session); code != 0)
    return fail(lmdb::error_of(code, "read the session of a client"));
  if (const KeptResult* const kept = session == nullptr ? nullptr : session->find(wanted->number))
    return Answer(repeated_result(kept->content, kept->result, call, rules));
  if (!call.request.repeats) return Answer();
  if (session == nullptr) {
    return Answer(fail(Errc::invalid_argument,
                       "the session of this request id has expired, so the cluster no longer knows whether the call "
                       "has taken effect. Nothing was done now. Read the data before you call it with a new id"));
  }
  // The session may not have heard of the client's latest answers, so the window says nothing about a high number.
  const bool is_outside = wanted->number < session->answered_below || session->results.size() >= 2 * ClientTurn::window;
  const auto outside = is_outside ? outside_window(wanted->number, session->answered_below) : std::nullopt;
  return outside ? Answer(fail(*outside)) : Answer();
}

int ClientSessions::store(const CommandPayload& call, std::uint64_t time, StoredResult result) {
  const ClientCall& own = *call.request.in_session();
  Loaded* loaded = nullptr;
  if (const int code = load(call.caller.name, own.session, loaded); code != 0) return code;
  ClientSession added;
  if (!call.request.repeats) {
    added.last = call.request.turn->after ? own.number : 0;
    added.answered_below = call.request.turn->answered_below;
  }
  if (result.code == 0 && loaded->session && loaded->session->bytes_from(added.answered_below) >= result_bytes_max)
    result = {.code = static_cast<std::uint16_t>(Errc::already_applied)};
  result.sequence = own.number;
  added.results.push_back({std::move(result), hash_of_content(call)});
  return change(call.caller.name, own.session, std::move(added), time);
}

int ClientSessions::end_turn(const CommandPayload& call, std::uint64_t time, const Result<Bytes>& result,
                             bool replicated_text) {
  const ClientTurn& turn = *call.request.turn;
  const ClientSession* session = nullptr;
  if (const int code = open(call.caller.name, turn.call.session, time, session); code != 0) return code;
  // store() may have done it, or may have cost the caller this session.
  if (!turn.after || session == nullptr || session->last >= turn.call.number) return 0;
  ClientSession added{turn.call.number, turn.answered_below};
  // Some failures leave a request open. Another copy must get the same one, because it would run after later calls.
  if (!result)
    added.results.push_back({StoredResult::of(turn.call.number, result, replicated_text), hash_of_content(call)});
  return change(call.caller.name, turn.call.session, std::move(added), time);
}

int ClientSessions::redo(const EffectOp& op, std::uint64_t time) {
  constexpr std::size_t id_bytes = sizeof(ClientSessionId);
  auto added = ClientSession::decode(op.value);
  if (!added || op.key.size() < id_bytes) return lmdb::wrong_row;
  return change(op.key.substr(id_bytes), ClientSessionId::of(op.key.substr(0, id_bytes)), std::move(*added), time);
}

int ClientSessions::change(std::string_view caller, const ClientSessionId& id, ClientSession change,
                           std::uint64_t time) {
  if (effects_ != nullptr)
    effects_->add(EffectOp::Kind::client_call, key_.assign(id.view()).append(caller), change.encode());
  Loaded* loaded = nullptr;
  Quota* quota = nullptr;
  int code = load(caller, id, loaded);
  if (code == 0) code = load(caller, quota);
  if (code == 0 && !loaded->session) {
    // The rows are written now, because removals look for them.
    code = rows_.put(key_, loaded->session.emplace().encode());
    if (code == 0) code = rows_.put(client_expiry_key(caller, id), {});
    if (code == 0) code = remove_expired(time);
    quota->bytes += session_bytes;
  }
  if (code != 0 || !loaded->session) return code;
  quota->bytes -= loaded->session->bytes;
  loaded->session->merge(std::move(change));
  loaded->is_changed = true;
  quota->bytes += loaded->session->bytes;
  return evict(caller, *quota);
}

int ClientSessions::remove(std::string_view caller, const ClientSessionId& id) {
  Loaded* loaded = nullptr;
  Quota* quota = nullptr;
  int code = load(caller, quota);
  if (code == 0) code = load(caller, id, loaded);
  if (code != 0 || !loaded->session) return code != 0 ? code : lmdb::wrong_row;
  quota->bytes -= session_bytes + loaded->session->bytes;
  *loaded = {};
  code = rows_.remove(key_);
  return code != 0 ? code : rows_.remove(client_expiry_key(caller, id));
}

/// Each new session removes more than one, so expired ones cannot pile up.
int ClientSessions::remove_expired(std::uint64_t time) {
  constexpr std::size_t removed_max = 4;
  constexpr std::size_t id_bytes = sizeof(ClientSessionId);
  std::vector<std::pair<std::string, ClientSessionId>> expired;
  int code = rows_.each(client_expiry_prefix, [&](std::string_view key, std::string_view /*value*/) {
    key.remove_prefix(client_expiry_prefix.size());
    const auto id = ClientSessionId::of(key.substr(0, id_bytes));
    if (id.expires() <= time) expired.emplace_back(key.substr(id_bytes), id);
    return id.expires() <= time && expired.size() < removed_max;
  });
  for (const auto& [caller, id] : expired) code = code == 0 ? remove(caller, id) : code;
  return code;
}

int ClientSessions::evict(std::string_view caller, Quota& quota) {
  while (quota.bytes > quota_bytes) {
    std::string prefix;
    set_caller_prefix(prefix, caller);
    std::optional<ClientSessionId> first;
    int code = rows_.each(prefix, [&](std::string_view key, std::string_view /*value*/) {
      first = ClientSessionId::of(key.substr(prefix.size()));
      return false;
    });
    if (code == 0) code = first ? remove(caller, *first) : lmdb::wrong_row;
    if (code != 0) return code;
    quota.evicted = std::max(quota.evicted, first->expires());
  }
  return 0;
}

int ClientSessions::write() const {
  for (const auto& [key, loaded] : sessions_) {
    if (const int code = loaded.is_changed ? rows_.put(key, loaded.session->encode()) : 0; code != 0) return code;
  }
  for (const auto& [caller, quota] : quotas_) {
    std::string row;
    Encoder(row).u64(quota.bytes).u64(quota.evicted);
    // A caller without sessions has lost the last one by its expiry, so all evicted ones have expired too.
    const int code =
        quota.bytes == 0 ? rows_.remove(client_quota_key(caller)) : rows_.put(client_quota_key(caller), row);
    if (code != 0) return code;
  }
  return 0;
}

}  // namespace flotilla::state
