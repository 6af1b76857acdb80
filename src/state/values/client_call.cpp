#include "state/values/client_call.hpp"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <random>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "flotilla/model/errors.hpp"

namespace flotilla::state {
namespace {

constexpr std::string_view client_id_prefix = "flotilla.";
constexpr std::string_view hex_digits = "0123456789abcdef";
constexpr std::size_t expiry_bytes = 5;
constexpr std::uint64_t micros_per_second = 1'000'000;
constexpr std::string_view out_of_turn_name = "flotilla_out_of_turn";
constexpr std::string_view session_ended_name = "flotilla_session_ended";

bool take_text(std::string_view& rest, std::string_view wanted) {
  if (!rest.starts_with(wanted)) return false;
  rest.remove_prefix(wanted.size());
  return true;
}

/// Takes a dot and the number after it.
std::optional<std::uint64_t> take_dotted(std::string_view& rest) {
  if (!rest.starts_with('.')) return std::nullopt;
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(rest.data() + 1, rest.data() + rest.size(), number);
  if (error != std::errc() || number >= UINT64_MAX / 2) return std::nullopt;
  rest.remove_prefix(static_cast<std::size_t>(end - rest.data()));
  return number;
}

std::optional<ClientCall> take_client_call(std::string_view& rest) {
  ClientCall call;
  if (!take_text(rest, client_id_prefix) || rest.size() < 2 * call.session.bytes.size()) return std::nullopt;
  for (unsigned char& byte : call.session.bytes) {
    if (std::from_chars(rest.data(), rest.data() + 2, byte, 16).ptr != rest.data() + 2) return std::nullopt;
    rest.remove_prefix(2);
  }
  call.number = take_dotted(rest).value_or(0);
  return call.number == 0 ? std::nullopt : std::optional(call);
}

std::optional<ClientTurn> take_client_turn(std::string_view& id) {
  std::string_view rest = id;
  const auto call = take_client_call(rest);
  const auto answered_below = call ? take_dotted(rest) : std::nullopt;
  if (!answered_below) return std::nullopt;
  const ClientTurn turn{*call, *answered_below, take_dotted(rest)};
  if (!rest.empty() && (!take_text(rest, "/") || rest.empty())) return std::nullopt;
  id = rest;
  return turn;
}

}  // namespace

ClientSessionId ClientSessionId::random(std::uint64_t expires) {
  ClientSessionId id;
  std::random_device device;
  std::ranges::generate(id.bytes, [&] { return static_cast<unsigned char>(device()); });
  for (std::uint64_t at = expiry_bytes, seconds = expires / micros_per_second; at > 0; seconds >>= 8U)
    id.bytes[--at] = static_cast<unsigned char>(seconds);
  return id;
}

ClientSessionId ClientSessionId::of(std::string_view stored) {
  ClientSessionId id;
  FLOTILLA_ASSERT(stored.size() == id.bytes.size());
  std::ranges::copy(stored, id.bytes.begin());
  return id;
}

std::uint64_t ClientSessionId::expires() const {
  std::uint64_t seconds = 0;
  for (std::size_t at = 0; at < expiry_bytes; ++at) seconds = seconds << 8U | bytes[at];
  return seconds * micros_per_second;
}

RequestParts RequestParts::of(std::string_view id) {
  RequestParts parts{.turn = take_client_turn(id)};
  std::string_view rest = id;
  const auto call = take_client_call(rest);
  // A transaction that is repeated with an id adds the number of each commit. Its first one repeats the commit in question.
  if (call && (rest.empty() || rest == "/1")) {
    parts.repeats = call;
  } else {
    parts.name = id;
  }
  return parts;
}

std::string request_id_of(const ClientTurn& turn, std::string_view name) {
  constexpr std::size_t usual_bytes = 80;
  std::string id;
  id.reserve(usual_bytes + name.size());
  id += client_id_prefix;
  for (const unsigned char byte : turn.call.session.bytes) id += {hex_digits[byte >> 4U], hex_digits[byte & 15U]};
  const auto append = [&](std::uint64_t number) { id.append(1, '.').append(fmt::format_int(number).c_str()); };
  append(turn.call.number);
  append(turn.answered_below);
  if (turn.after) append(*turn.after);
  if (!name.empty()) id.append(1, '/').append(name);
  return id;
}

Error out_of_turn() {
  return detail::typed_error(out_of_turn_name, encode_value(std::tuple<>()),
                             "an earlier call of this session must end first");
}

bool is_out_of_turn(const Error& error) {
  return detail::fields_of_error(error, out_of_turn_name).has_value();
}

Error session_ended(std::uint64_t expires) {
  return detail::typed_error(session_ended_name, encode_value(std::tuple(expires / micros_per_second)),
                             "the client's session has expired, or its caller has begun too many newer ones");
}

std::optional<std::uint64_t> expiry_after_session_ended(const Error& error) {
  const auto fields = detail::fields_of_error(error, session_ended_name);
  std::tuple<std::uint64_t> seconds;
  if (!fields || !decode_value(*fields, seconds)) return std::nullopt;
  return std::get<0>(seconds) * micros_per_second;
}

}  // namespace flotilla::state
