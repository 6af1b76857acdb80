// Errors on their way to another process. net/PROTOCOL.md#errors
#pragma once

#include <optional>
#include <string_view>

#include "base/codec.hpp"
#include "flotilla/error.hpp"

namespace flotilla {

/// What travels besides the message.
struct ErrorHead {
  Errc code = {};  ///< 0: there is no error
  /// Releases before 1.2 send none, and a stored result has none.
  std::optional<detail::CauseSet> causes = {};

  /// Without `causes`, they follow from the start of the message. No other code classifies a text.
  Error with(std::string_view message) const;
};

/// `with_causes`: the reader is known to understand them.
void encode_error_head(Encoder& out, const Error& error, bool with_causes);
ErrorHead decode_error_head(Decoder& in);

/// For formats whose older readers ignore further bytes. Returns nullopt at the end of `in`.
std::optional<detail::CauseSet> decode_trailing_causes(Decoder& in);

}  // namespace flotilla
