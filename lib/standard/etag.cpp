#include "standard/etag.hpp"

#include "common/sha.hpp"

namespace flotilla::http {

std::string etag(std::string_view value) {
  const std::string digest = sha256(value);
  std::string name = "\"";
  for (std::size_t i = 0; i < 16; ++i) {
    name += "0123456789abcdef"[static_cast<unsigned char>(digest[i]) >> 4];
    name += "0123456789abcdef"[static_cast<unsigned char>(digest[i]) & 15];
  }
  return name + '"';
}

}  // namespace flotilla::http
