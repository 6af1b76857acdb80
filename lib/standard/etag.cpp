#include "standard/etag.hpp"

#include "common/sha.hpp"
#include "flotilla/detail/hex.hpp"

namespace flotilla::http {

std::string etag(std::string_view value) {
  return '"' + detail::hex_of(sha256(value).substr(0, 16)) + '"';
}

}  // namespace flotilla::http
