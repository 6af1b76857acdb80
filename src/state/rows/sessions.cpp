#include "state/rows/sessions.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "base/codec.hpp"
#include "base/error_codec.hpp"
#include "commands/command_label.hpp"
#include "state/values/programs.hpp"

namespace flotilla::state {
namespace {

constexpr auto full_code = static_cast<std::uint16_t>(Errc::session_full);
constexpr std::size_t result_header_bytes = 8 + 2 + 4;

bool sequence_below(const StoredResult& result, std::uint64_t sequence) {
  return result.sequence < sequence;
}

bool contains(const raft::Configuration& configuration, NodeId id) {
  const auto is_it = [id](const MemberInfo& member) { return member.id == id; };
  return std::ranges::any_of(configuration.members, is_it) || std::ranges::any_of(configuration.outgoing, is_it);
}

}  // namespace

StoredResult StoredResult::of(std::uint64_t sequence, const Result<Bytes>& result, bool replicated_text, bool whole) {
  StoredResult stored;
  stored.sequence = sequence;
  if (result && result->size() > bytes_max && !whole) {
    stored.code = static_cast<std::uint16_t>(Errc::already_applied);
  } else if (result) {
    stored.bytes = *result;
  } else {
    stored.code = static_cast<std::uint16_t>(result.error().code().value());
    if (replicated_text) stored.bytes = result.error().message();
  }
  return stored;
}

Result<Bytes> StoredResult::result() const {
  if (code == 0) return bytes;
  const auto errc = static_cast<Errc>(code);
  if (bytes.empty()) return fail(Error(errc));
  return fail(ErrorHead{errc}.with(bytes));
}

const StoredResult* Session::find(std::uint64_t sequence) const {
  const auto at = std::lower_bound(results.begin(), results.end(), sequence, sequence_below);
  return at != results.end() && at->sequence == sequence ? &*at : nullptr;
}

const StoredResult& Session::store(StoredResult result) {
  FLOTILLA_ASSERT(result.sequence >= acknowledged_below);
  if (result.code != full_code) {
    ++count;
    bytes += result.bytes.size();
  }
  // This is nearly always the end, because calls reach the log in order unless one is sent again.
  const auto at = std::lower_bound(results.begin(), results.end(), result.sequence, sequence_below);
  FLOTILLA_ASSERT(at == results.end() || at->sequence != result.sequence);
  const auto place = static_cast<std::size_t>(at - results.begin());
  results.insert(place, std::move(result));
  return results[place];
}

void Session::acknowledge(std::uint64_t below) {
  FLOTILLA_ASSERT(below > acknowledged_below);
  acknowledged_below = below;
  while (!results.empty() && results.front().sequence < acknowledged_below) {
    if (results.front().code != full_code) {
      FLOTILLA_ASSERT(count > 0 && bytes >= results.front().bytes.size());
      --count;
      bytes -= results.front().bytes.size();
    }
    results.pop_front();
  }
}

std::string encode(const Session& session) {
  std::string out;
  out.reserve(8 + 8 + 8 + 4 + session.results.size() * result_header_bytes + session.bytes);
  Encoder encoder(out);
  encoder.u64(session.node_id.value).u64(session.incarnation).u64(session.acknowledged_below);
  encoder.u32(static_cast<std::uint32_t>(session.results.size()));
  for (const StoredResult& result : session.results) {
    encoder.u64(result.sequence).u16(result.code).bytes(result.bytes);
  }
  return out;
}

std::optional<Session> decode_session_row(std::string_view bytes) {
  Decoder in(bytes);
  Session session;
  session.node_id.value = in.u64();
  session.incarnation = in.u64();
  session.acknowledged_below = in.u64();
  const std::size_t count = in.u32();
  if (!in.ok() || count > in.remaining() / result_header_bytes) return std::nullopt;
  for (std::size_t i = 0; i < count; ++i) {
    StoredResult result;
    result.sequence = in.u64();
    result.code = in.u16();
    result.bytes = in.bytes();
    if (!in.ok() || result.sequence < session.acknowledged_below) return std::nullopt;
    if (i > 0 && result.sequence <= session.results.back().sequence) return std::nullopt;
    session.store(std::move(result));
  }
  if (!in.done()) return std::nullopt;
  return session;
}

std::optional<RecordedSignature> decode_signature_row(std::string_view bytes) {
  Decoder in(bytes);
  RecordedSignature recorded{static_cast<FunctionKind>(in.u8()), std::string(in.bytes()),
                             TypeSignature(std::string(in.bytes()))};
  return in.done() && recorded.kind <= FunctionKind::query ? std::optional(std::move(recorded)) : std::nullopt;
}

bool Sessions::load(const Rows& rows, int& code, bool& is_intact) {
  bool whole = true;
  code = rows.each_stored(session_prefix, session_prefix, [&](const StoredRow& row) {
    if (!row.is_intact()) is_intact = false;
    const auto id = id_of_key(row.key, session_prefix);
    auto session = decode_session_row(row.value());
    whole = id && session;
    if (whole) sessions_.insert_or_assign(*id, std::move(*session));
    return whole;
  });
  if (code != 0 || !whole) return whole;
  code = rows.each(node_prefix, [&](std::string_view key, std::string_view value) {
    const auto id = id_of_key(key, node_prefix);
    const auto node = decode_node(value);
    whole = id && node;
    if (whole) set_node(*id, node);
    return whole;
  });
  if (code != 0 || !whole) return whole;
  RecordedSignatures signatures;
  code = rows.each(signature_prefix, [&](std::string_view /*key*/, std::string_view value) {
    const auto recorded = decode_signature_row(value);
    if (recorded) signatures.emplace(recorded->id(), *recorded);
    return whole = recorded.has_value();
  });
  signatures_ = std::make_shared<const RecordedSignatures>(std::move(signatures));
  return whole;
}

const Session* Sessions::find(std::uint64_t session) const {
  const auto at = sessions_.find(session);
  return at == sessions_.end() ? nullptr : &at->second;
}

Session* Sessions::find(std::uint64_t session) {
  const auto at = sessions_.find(session);
  return at == sessions_.end() ? nullptr : &at->second;
}

void Sessions::end(std::uint64_t session) {
  if (sessions_.erase(session) > 0) changed_.insert(session);
}

void Sessions::set_node(std::uint64_t id, std::optional<MemberRow> row) {
  nodes_version_ = std::make_shared<const bool>();
  nodes_.erase(id);
  if (row) nodes_.emplace(id, std::move(*row));
}

const Shapes* Sessions::shapes_of(NodeId member) const {
  const auto at = nodes_.find(member.value);
  return at == nodes_.end() ? nullptr : &at->second.shapes;
}

Result<Bytes> Sessions::open(const SessionPayload& payload) {
  const auto at = nodes_.find(payload.node_id.value);
  if (at != nodes_.end()) {
    const MemberRow& newest = at->second;
    if (newest == MemberRow::removed()) return fail(Errc::proposal_dropped, "the member was removed from the cluster");
    // A second copy of an entry gets the same answer as the first.
    const bool again = newest.incarnation == payload.incarnation && newest.session == payload.session;
    if (again && sessions_.contains(payload.session)) return Bytes();
    if (payload.incarnation <= newest.incarnation) {
      return fail(Errc::proposal_dropped, fmt::format("incarnation {} of the member is not above the recorded {}",
                                                      payload.incarnation, newest.incarnation));
    }
  }
  if (payload.session == 0 || sessions_.contains(payload.session)) {
    return fail(Errc::proposal_dropped, "the session's number is already in use");
  }
  if (at != nodes_.end()) end(at->second.session);
  Session session;
  session.node_id = payload.node_id;
  session.incarnation = payload.incarnation;
  sessions_.emplace(payload.session, std::move(session));
  set_node(payload.node_id.value, MemberRow{payload.incarnation, payload.session, payload.commands, payload.shapes});
  changed_.insert(payload.session);
  changed_nodes_.insert(payload.node_id.value);
  record_signatures(payload.shapes);
  return Bytes();
}

void Sessions::record_signatures(const Shapes& shapes) {
  RecordedSignatures added;
  const auto add = [&](FunctionKind kind, std::string_view name, const std::string& text) {
    const RecordedSignature recorded{kind, std::string(name), TypeSignature(text)};
    if (!signatures_->contains(recorded.id())) added.emplace(recorded.id(), recorded);
  };
  const ProgramSignatures program = signatures_in(shapes);
  for (const auto& [label, text] : program.commands) add(FunctionKind::command, parse_label(label).name, text);
  for (const auto& [name, text] : program.queries) add(FunctionKind::query, name, text);
  if (added.empty()) return;
  for (const auto& [id, recorded] : added) new_signatures_.insert(id);
  added.insert(signatures_->begin(), signatures_->end());
  signatures_ = std::make_shared<const RecordedSignatures>(std::move(added));
}

void Sessions::end_removed(const raft::Configuration& before, const raft::Configuration& after) {
  const auto end_if_gone = [&](const MemberInfo& member) {
    if (contains(after, member.id)) return;
    if (const auto at = nodes_.find(member.id.value); at != nodes_.end()) end(at->second.session);
    set_node(member.id.value, MemberRow::removed());
    changed_nodes_.insert(member.id.value);
  };
  std::ranges::for_each(before.members, end_if_gone);
  std::ranges::for_each(before.outgoing, end_if_gone);
}

Nodes Sessions::nodes() const {
  Nodes known;
  known.signatures = signatures_;
  for (const auto& [id, newest] : nodes_) {
    if (newest == MemberRow::removed()) {
      known.removed.insert(NodeId{id});
    } else {
      known.runs.emplace(NodeId{id}, Run{newest.incarnation, newest.session});
      known.commands.emplace(NodeId{id}, newest.commands);
      known.shapes.emplace(NodeId{id}, newest.shapes);
    }
  }
  return known;
}

std::optional<Result<Bytes>> Sessions::admit(const CommandPayload& command) {
  if (command.call.session == 0) return std::nullopt;
  Session* const session = find(command.call.session);
  if (session == nullptr) return fail(Errc::proposal_dropped, "the call's session is not open");
  if (command.acknowledged_below > session->acknowledged_below) {  // a late copy may carry a lower number
    session->acknowledge(command.acknowledged_below);
    changed_.insert(command.call.session);
  }
  if (command.call.sequence < session->acknowledged_below) {
    return fail(Errc::proposal_dropped, "the call was already acknowledged");
  }
  if (const StoredResult* const seen = session->find(command.call.sequence)) return seen->result();
  if (session->count >= results_max || session->bytes >= result_bytes_max) return refuse_full(command.call);
  return std::nullopt;
}

bool Sessions::fits(std::uint64_t session, std::size_t bytes, bool whole) const {
  if (session == 0 || (bytes > StoredResult::bytes_max && !whole)) return true;
  const auto at = sessions_.find(session);
  FLOTILLA_ASSERT(at != sessions_.end());
  FLOTILLA_ASSERT(at->second.bytes <= result_bytes_max);
  return bytes <= result_bytes_max - at->second.bytes;
}

const StoredResult* Sessions::store(const CallId& call, const Result<Bytes>& result, bool replicated_text, bool whole) {
  if (call.session == 0) return nullptr;
  Session* const session = find(call.session);
  FLOTILLA_ASSERT(session != nullptr);
  StoredResult stored = StoredResult::of(call.sequence, result, replicated_text, whole);
  if (session->bytes + stored.bytes.size() > result_bytes_max) {
    FLOTILLA_ASSERT(!result);
    stored.bytes.clear();
  }
  return store(call.session, std::move(stored));
}

const StoredResult* Sessions::store(std::uint64_t session, StoredResult stored) {
  changed_.insert(session);
  return &sessions_.at(session).store(std::move(stored));
}

Result<Bytes> Sessions::refuse_full(const CallId& call) {
  // The refusal is remembered, because it tells the caller that the call will never take effect. A second copy of the
  // call may arrive after an acknowledgement has made room, and must be refused as well.
  Session* const session = find(call.session);
  FLOTILLA_ASSERT(session != nullptr);
  if (session->results.size() >= answers_max) {
    end(call.session);
  } else {
    session->store({call.sequence, full_code, {}});
    changed_.insert(call.session);
  }
  return fail(Error(Errc::session_full));
}

int Sessions::write(const Rows& rows) const {
  for (const std::uint64_t id : changed_) {
    const auto at = sessions_.find(id);
    const int code =
        at == sessions_.end() ? rows.remove(session_key(id)) : rows.put(session_key(id), encode(at->second));
    if (code != 0) return code;
  }
  for (const std::uint64_t id : changed_nodes_) {
    const int code = rows.put(node_key(NodeId{id}), encode(nodes_.at(id)));
    if (code != 0) return code;
  }
  for (const std::uint64_t id : new_signatures_) {
    const RecordedSignature& recorded = signatures_->at(id);
    std::string row;
    Encoder(row).u8(static_cast<std::uint8_t>(recorded.kind)).bytes(recorded.name).bytes(recorded.signature.text);
    if (const int code = rows.put(signature_key(id), row); code != 0) return code;
  }
  return 0;
}

std::size_t Sessions::changed_bytes() const {
  std::size_t bytes = 0;
  for (const std::uint64_t id : changed_) {
    if (const Session* const session = find(id))
      bytes += session->bytes + session->results.size() * sizeof(StoredResult);
  }
  return bytes;
}

bool Sessions::roll_back(const Rows& rows, int& code) {
  for (const std::uint64_t id : changed_) {
    sessions_.erase(id);
    std::string_view bytes;
    code = rows.get(session_key(id), bytes);
    if (code == MDB_NOTFOUND) continue;
    if (code != 0) return true;
    auto session = decode_session_row(bytes);
    if (!session) return false;
    sessions_.emplace(id, std::move(*session));
  }
  for (const std::uint64_t id : changed_nodes_) {
    set_node(id, std::nullopt);
    std::string_view bytes;
    code = rows.get(node_key(NodeId{id}), bytes);
    if (code == MDB_NOTFOUND) continue;
    if (code != 0) return true;
    const auto node = decode_node(bytes);
    if (!node) return false;
    set_node(id, node);
  }
  if (!new_signatures_.empty()) {
    RecordedSignatures kept = *signatures_;
    for (const std::uint64_t id : new_signatures_) kept.erase(id);
    signatures_ = std::make_shared<const RecordedSignatures>(std::move(kept));
  }
  code = 0;
  committed();
  return true;
}

}  // namespace flotilla::state
