// Bytes as texts that fit into a URL, such as the cursors of pages.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "flotilla/types.hpp"

namespace flotilla::encoding {

/// Returns a text for any bytes that needs no escaping in JSON or in a URL: "~b64~" and their base64url.
std::string opaque_text(std::string_view bytes);

/// Whether the text begins like an opaque_text() or like {"base64": "..."}.
bool looks_like_cursor_text(std::string_view text);
/// Decodes either of these forms; nullopt for any other text.
std::optional<Bytes> bytes_of_cursor_text(std::string_view text);

/// Accepts both alphabets of RFC 4648, with or without padding.
std::optional<Bytes> decode_any_base64(std::string_view text);

}  // namespace flotilla::encoding
