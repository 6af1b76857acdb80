#include "state/values/payload.hpp"

#include <utility>

#include "base/assert.hpp"
#include "base/codec.hpp"
#include "commands/command_label.hpp"
#include "flotilla/command.hpp"

namespace flotilla::state {
namespace {

constexpr std::size_t length_bytes = 4;
constexpr std::size_t call_header_bytes = 8 + 8 + 8;
constexpr std::size_t command_header_bytes = call_header_bytes + length_bytes + length_bytes;

constexpr std::size_t caller_head_bytes = 1 + 8;

/// No program can register such a name.
constexpr std::string_view strict_name = "strict call@2";

/// Returns what follows the header of a call, or its only argument if it is a strict one. It is empty if the call is malformed.
std::string_view body_of(std::string_view payload) {
  const std::string_view rest = payload.substr(std::min(payload.size(), call_header_bytes));
  Decoder in(rest);
  if (in.bytes() != strict_name) return rest;
  const std::string_view body = in.u32() == 1 ? in.bytes() : std::string_view();
  return in.done() ? body : std::string_view();
}

/// Wraps a call, so that its content, which a repeated request must have again, does not depend on the secret.
constexpr std::string_view secret_name = "named tokens@3";
constexpr std::size_t secret_head_bytes = 4 * length_bytes + secret_name.size() + 8;

template <class Out>
void encode_secret(BasicEncoder<Out>& encoder, std::uint64_t secret, std::size_t body_bytes) {
  encoder.bytes(secret_name).u32(2).u32(sizeof secret).u64(secret).u32(static_cast<std::uint32_t>(body_bytes));
}

/// Takes that wrapping off, if the body has it. A malformed body becomes empty.
std::optional<std::uint64_t> take_secret(std::string_view& body) {
  Decoder in(body);
  if (in.bytes() != secret_name) return std::nullopt;
  const bool has_both = in.u32() == 2 && in.u32() == sizeof(std::uint64_t);
  const std::uint64_t secret = in.u64();
  body = in.bytes();
  if (!has_both || !in.done()) body = {};
  return secret;
}

/// Wraps a call in the same way. So a repeated request may reach a member that needs no signature for it.
constexpr std::string_view signature_name = "caller types@2";

std::size_t signature_head_bytes(const CallerName& caller) {
  return caller.signature.empty() ? 0 : (4 * length_bytes) + signature_name.size() + caller.signature.size();
}

std::string_view take_signature(std::string_view& body) {
  Decoder in(body);
  if (in.bytes() != signature_name) return {};
  const bool has_both = in.u32() == 2;
  const std::string_view signature = in.bytes();
  body = in.bytes();
  if (!has_both || !in.done() || signature.empty()) body = {};
  return signature;
}

/// Writes the name and the arguments.
template <class Out>
void append_content(BasicEncoder<Out>& encoder, std::string_view name, std::span<const std::string_view> args,
                    const CallerName& caller = {}) {
  if (caller.name.empty()) {
    encoder.bytes(name).u32(static_cast<std::uint32_t>(args.size()));
  } else {
    encoder.bytes(envelope_name).u32(static_cast<std::uint32_t>(envelope_args + args.size()));
    encoder.u32(static_cast<std::uint32_t>(caller_head_bytes + caller.name.size()));
    encoder.u8(caller.is_confined ? 1 : 0).u64(caller.id).raw(caller.name).bytes(name);
  }
  for (const std::string_view arg : args) encoder.bytes(arg);
}

/// Returns false if it is malformed.
bool decode_caller(std::string_view bytes, CallerName& caller) {
  Decoder in(bytes);
  const std::uint8_t kind = in.u8();
  caller.id = in.u64();
  caller.name = in.rest();
  caller.is_confined = kind == 1;
  return in.ok() && kind <= 1 && !caller.name.empty();
}

// These bits say which numbers of a client follow the fields of a request.
constexpr std::uint8_t has_turn = 1;
constexpr std::uint8_t has_after = 2;
constexpr std::uint8_t has_repeats = 4;

template <class Out>
void append_request(BasicEncoder<Out>& encoder, const RequestName& request) {
  const auto& [id, memory, until, turn, repeats] = request;
  if (id.empty() && !turn && !repeats) return;
  encoder.bytes(id).u64(memory);
  if (until != 0 || turn || repeats) encoder.u64(until);
  if (!turn && !repeats) return;
  encoder.u8((turn ? has_turn : 0) | (turn && turn->after ? has_after : 0) | (repeats ? has_repeats : 0));
  if (turn) encoder.raw(turn->call.session.view()).u64(turn->call.number).u64(turn->answered_below);
  if (turn && turn->after) encoder.u64(*turn->after);
  if (repeats) encoder.raw(repeats->session.view()).u64(repeats->number);
}

/// Lets an encoder count its bytes.
struct ByteCount {
  std::size_t bytes = 0;
  void append(std::string_view text) { bytes += text.size(); }
  void append(const char* /*text*/, std::size_t count) { bytes += count; }
};

ClientCall decode_client_call(Decoder& in) {
  const std::string_view session = in.raw(sizeof(ClientSessionId));
  return in.ok() ? ClientCall{ClientSessionId::of(session), in.u64()} : ClientCall();
}

/// Returns false if it is malformed.
bool decode_request_name(Decoder& in, RequestName& request) {
  request.id = in.bytes();
  request.memory = in.u64();
  if (!in.ok() || request.id.size() > request_id_bytes_max) return false;
  if (in.done()) return !request.id.empty();
  request.until = in.u64();
  if (request.is_timer()) return false;
  if (in.done()) return !request.id.empty() && request.until != 0;
  const std::uint8_t parts = in.u8();
  if ((parts & has_turn) != 0) {
    request.turn = ClientTurn{decode_client_call(in), in.u64()};
    if ((parts & has_after) != 0) request.turn->after = in.u64();
  }
  if ((parts & has_repeats) != 0) request.repeats = decode_client_call(in);
  return in.done() && parts < 2 * has_repeats && (request.repeats ? request.id.empty() : request.turn.has_value());
}

}  // namespace

std::size_t encoded_command_bytes(std::string_view name, std::span<const std::string_view> args,
                                  const RequestName& request, const CallerName& caller) {
  std::size_t bytes =
      command_header_bytes + name.size() + (caller.secret ? secret_head_bytes : 0) + signature_head_bytes(caller);
  if (!caller.name.empty())
    bytes += envelope_name.size() + envelope_args * length_bytes + caller_head_bytes + caller.name.size();
  for (const std::string_view arg : args) bytes += length_bytes + arg.size();
  ByteCount tail;
  BasicEncoder counter(tail);
  append_request(counter, request);
  return bytes + tail.bytes;
}

SharedBytes encode_command(const CallId& call, std::uint64_t acknowledged_below, std::string_view name,
                           std::span<const std::string_view> args, const RequestName& request,
                           const CallerName& caller) {
  FLOTILLA_ASSERT(request.id.size() <= request_id_bytes_max);
  const std::size_t bytes = encoded_command_bytes(name, args, request, caller);
  return SharedBytes::of(bytes, [&](char* to) {
    Memory out(to);
    BasicEncoder encoder(out);
    encoder.u64(call.session).u64(call.sequence).u64(acknowledged_below);
    const std::size_t body_bytes = bytes - call_header_bytes - signature_head_bytes(caller);
    if (!caller.signature.empty())
      encoder.bytes(signature_name).u32(2).bytes(caller.signature).u32(static_cast<std::uint32_t>(body_bytes));
    if (caller.secret) encode_secret(encoder, *caller.secret, body_bytes - secret_head_bytes);
    append_content(encoder, name, args, caller);
    append_request(encoder, request);
    FLOTILLA_ASSERT(out.end() == to + bytes);
  });
}

std::string encode_content(std::string_view name, std::span<const std::string_view> args) {
  std::string out;
  Encoder encoder(out);
  append_content(encoder, name, args);
  return out;
}

SharedBytes encode_timer(std::string_view id, std::string_view content) {
  std::string out(call_header_bytes, '\0');
  Encoder(out).raw(content).bytes(id).u64(0);
  return SharedBytes(std::move(out));
}

bool decode_command(std::string_view payload, CommandPayload& command) {
  Decoder header(payload);
  command.call.session = header.u64();
  command.call.sequence = header.u64();
  command.acknowledged_below = header.u64();
  std::string_view body = body_of(payload);
  command.has_strict_wrapper = body.size() != header.remaining();
  const std::string_view signature = take_signature(body);
  command.caller = {.secret = take_secret(body), .signature = signature};
  Decoder in(body);
  command.name = in.bytes();
  std::size_t count = in.u32();
  // Checked before memory is reserved, because a malformed payload may claim any count.
  if (!in.ok() || count > args_max || count > in.remaining() / length_bytes) return false;
  if (command.caller.secret && command.name != envelope_name) return false;
  if (command.name == envelope_name) {
    if (count < envelope_args || !decode_caller(in.bytes(), command.caller)) return false;
    command.name = in.bytes();
    count -= envelope_args;
  }
  if (command.name.empty() || command.name.size() > Commands::name_bytes_max) return false;
  command.args.clear();
  command.args.reserve(count);
  for (std::size_t i = 0; i < count; ++i) command.args.push_back(in.bytes());
  command.request = {};
  if (in.done()) return true;
  command.content = body.substr(0, body.size() - in.remaining());
  return decode_request_name(in, command.request);
}

std::optional<CommandPayload> decode_command(std::string_view payload) {
  CommandPayload command;
  if (!decode_command(payload, command)) return std::nullopt;
  return command;
}

std::string_view command_name(std::string_view payload) {
  std::string_view body = body_of(payload);
  take_signature(body);
  take_secret(body);
  Decoder in(body);
  const std::string_view name = in.bytes();
  if (name != envelope_name) return name;
  static_cast<void>(in.u32());
  static_cast<void>(in.bytes());
  return in.bytes();
}

void encode_names(std::string& out, const std::vector<std::string>& names) {
  Encoder encoder(out);
  encoder.u32(static_cast<std::uint32_t>(names.size()));
  for (const std::string& name : names) encoder.bytes(name);
}

std::optional<std::vector<std::string>> decode_names(Decoder& in) {
  const std::size_t count = in.u32();
  if (!in.ok() || count > Commands::commands_max || count > in.remaining() / length_bytes) return std::nullopt;
  std::vector<std::string> names;
  names.reserve(count);
  for (std::size_t i = 0; i < count; ++i) {
    const std::string_view name = in.bytes();
    if (name.empty() || parse_label(name).name.size() > Commands::name_bytes_max) return std::nullopt;
    if (!names.empty() && names.back() >= name) return std::nullopt;
    names.emplace_back(name);
  }
  return names;
}

void encode_shapes(std::string& out, const Shapes& shapes) {
  for (const auto& [label, shape] : shapes) Encoder(out).bytes(label).bytes(shape);
}

std::optional<Shapes> decode_shapes(Decoder& in) {
  Shapes shapes;
  while (!in.done()) {
    const std::string_view label = in.bytes();
    const std::string_view shape = in.bytes();
    if (!in.ok() || shapes.size() == Commands::commands_max) return std::nullopt;
    if (!shapes.empty() && shapes.rbegin()->first >= label) return std::nullopt;
    shapes.emplace(label, shape);
  }
  return shapes;
}

std::string encode_session(const SessionPayload& session) {
  std::string out;
  Encoder(out).u64(session.node_id.value).u64(session.incarnation).u64(session.session);
  encode_names(out, session.commands);
  encode_shapes(out, session.shapes);
  return out;
}

std::optional<SessionPayload> decode_session(std::string_view payload) {
  Decoder in(payload);
  SessionPayload session;
  session.node_id.value = in.u64();
  session.incarnation = in.u64();
  session.session = in.u64();
  auto commands = decode_names(in);
  auto shapes = decode_shapes(in);
  if (!commands || !shapes) return std::nullopt;
  session.commands = std::move(*commands);
  session.shapes = std::move(*shapes);
  return session;
}

bool is_readable(const raft::Entry& entry, CommandPayload& command) {
  if (!entry.has_known_rules()) return false;
  switch (entry.type) {
    case raft::EntryType::noop: return true;
    case raft::EntryType::configuration: return true;  // the core checks it
    case raft::EntryType::command: return decode_command(entry.payload.view(), command);
    case raft::EntryType::session: return decode_session(entry.payload.view()).has_value();
  }
  return false;
}

}  // namespace flotilla::state
