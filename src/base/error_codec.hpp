// Encodes and decodes errors for other processes (net/PROTOCOL.md#errors).
#pragma once

#include <optional>
#include <string_view>

#include "base/codec.hpp"
#include "flotilla/error.hpp"

namespace flotilla {

/// The part of an encoded error that precedes its message.
struct ErrorHead {
  Errc code = {};  ///< 0: there is no error
  /// A stored result has none.
  std::optional<detail::CauseSet> causes = {};

  /// Returns the whole error. If `causes` is not set, this derives them from the start of the message. No other code may classify a
  /// message.
  Error with(std::string_view message) const;
};

void encode_error_head(Encoder& out, const Error& error);
ErrorHead decode_error_head(Decoder& in);

/// Reads causes that follow the message, in formats whose older readers ignore further bytes. Returns nullopt at the end of `in`.
std::optional<detail::CauseSet> decode_trailing_causes(Decoder& in);

}  // namespace flotilla
