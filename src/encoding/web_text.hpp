// The texts of values in the JSON and the URLs of routes (docs/routes.md#the-webs-json).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "encoding/scalar.hpp"

namespace flotilla::encoding {

/// Returns a text for any bytes that needs no escaping in JSON or in a URL: "~b64~" and their base64url.
std::string opaque_text(std::string_view bytes);

/// Whether the text begins like an opaque_text() or like {"base64": "..."}.
bool looks_like_cursor_text(std::string_view text);
/// Decodes either of these forms; nullopt for any other text.
std::optional<Bytes> bytes_of_cursor_text(std::string_view text);

/// Like Scalar::expectation(), for the style `web`, which takes no numbers for enumerators.
std::string web_expectation(const Scalar& scalar);

/// Like Scalar::read(), for the style `route` or `web`.
[[nodiscard]] Result<void> read_for_route(const Scalar& scalar, std::string_view text, detail::JsonStyle style,
                                          ValueWriter& out);

}  // namespace flotilla::encoding
