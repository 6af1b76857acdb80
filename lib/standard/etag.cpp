#include "standard/etag.hpp"

#include "flotilla/detail/hex.hpp"
#include "flotilla/detail/sha.hpp"

namespace flotilla::http {

std::string etag(std::string_view value) {
  return '"' + detail::hex_of(detail::sha256(value).substr(0, 16)) + '"';
}

}  // namespace flotilla::http
