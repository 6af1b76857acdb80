#include "base/error_codec.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>

#include "flotilla/detail/cause.hpp"

namespace flotilla {
namespace {

using detail::Cause;

/// This bit of the encoded error code says that the causes follow it.
constexpr std::uint32_t causes_follow = 1U << 31;

struct KnownStart {
  Cause cause;
  Errc code;
  /// `#` stands for a text without ": ", `*` for any text, and `$` for the end.
  std::string_view pattern;
};

/// Stored errors have no causes, so these patterns recognise their messages.
constexpr std::array known_starts{
    KnownStart{Cause::unknown_token, Errc::invalid_argument, "the named token is unknown or revoked$"},
    KnownStart{Cause::unknown_token, Errc::invalid_argument, "the named token has expired$"},
    KnownStart{Cause::unknown_token, Errc::invalid_argument, "the sign-in is unknown or revoked$"},
    KnownStart{Cause::unknown_token, Errc::invalid_argument, "the sign-in has expired$"},
    KnownStart{Cause::missing_right, Errc::invalid_argument, "the named token lacks a right: * may not "},
    KnownStart{Cause::missing_right, Errc::invalid_argument, "command #: the named token lacks a right: * may not "},
    KnownStart{Cause::quotes_data, Errc::invalid_argument, "the row * of * has a key of * bytes in the index "},
    KnownStart{Cause::quotes_data, Errc::invalid_argument, "the row * of * has a group of * bytes in the total "},
    KnownStart{Cause::quotes_data, Errc::invalid_argument, "the row * of * update_many() "},
    KnownStart{Cause::quotes_data, Errc::command_failed, "a sum of the total * does not fit into 64 bits"},
    KnownStart{Cause::quotes_data, Errc::command_failed, "the command * threw an exception: "},
    KnownStart{Cause::quotes_data, Errc::command_failed, "command #: "},
    KnownStart{Cause::quotes_data, Errc::invalid_argument, "command #: "},
    KnownStart{Cause::not_text, Errc::invalid_argument,
               "argument # does not fit the type of its parameter. *must be text$"},
};

bool matches_start(std::string_view text, std::string_view pattern) {
  for (char wildcard = '\0'; wildcard != '$';) {
    const std::string_view literal = pattern.substr(0, pattern.find_first_of("#*$"));
    const std::size_t latest = wildcard == '*'   ? text.size()
                               : wildcard == '#' ? std::min(text.find(": "), text.size())
                                                 : 0;
    const std::size_t at = text.substr(0, latest + literal.size()).find(literal);
    if (at == std::string_view::npos) return false;
    if (literal.size() == pattern.size()) return true;
    text.remove_prefix(at + literal.size());
    wildcard = pattern[literal.size()];
    pattern.remove_prefix(literal.size() + 1);
  }
  return text.empty();
}

detail::CauseSet decode_causes(Decoder& in) {
  detail::CauseSet causes;
  causes.bits = in.u64();
  return causes;
}

}  // namespace

Error ErrorHead::with(std::string_view message) const {
  if (causes) return {code, std::string(message), *causes};
  detail::CauseSet found;
  for (const KnownStart& known : known_starts) {
    if (known.code == code && matches_start(message, known.pattern)) found = found | known.cause;
  }
  return {code, std::string(message), found};
}

void encode_error_head(Encoder& out, const Error& error) {
  out.u32(static_cast<std::uint32_t>(error.code().value()) | causes_follow).u64(detail::CauseSet(error).bits);
}

ErrorHead decode_error_head(Decoder& in) {
  const std::uint32_t number = in.u32();
  return {static_cast<Errc>(number & ~causes_follow),
          (number & causes_follow) != 0 ? std::optional(decode_causes(in)) : std::nullopt};
}

std::optional<detail::CauseSet> decode_trailing_causes(Decoder& in) {
  return in.remaining() == 0 ? std::nullopt : std::optional(decode_causes(in));
}

}  // namespace flotilla
