// Internal: the hashes of secrets and of long keys. Applications must not use this header.
#pragma once

#include <string>
#include <string_view>

namespace flotilla::detail {

/// Returns 20 bytes.
std::string sha1(std::string_view bytes);
/// Returns 32 bytes.
std::string sha256(std::string_view bytes);

}  // namespace flotilla::detail
