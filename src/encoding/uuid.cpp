#include "flotilla/model/uuid.hpp"

#include <charconv>

namespace flotilla::model {
namespace {

bool follows_hyphen(std::size_t byte) {
  return byte == 4 || byte == 6 || byte == 8 || byte == 10;
}

}  // namespace

Result<Uuid> Uuid::parse(std::string_view text) {
  const bool has_hyphens = text.size() == 36;
  bool fits = has_hyphens || text.size() == 32;
  Octets bytes{};
  const char* next = text.data();
  for (std::size_t at = 0; fits && at < bytes.size(); ++at, next += 2) {
    if (has_hyphens && follows_hyphen(at)) fits = *next++ == '-';
    fits = fits && std::from_chars(next, next + 2, bytes[at], 16).ptr == next + 2;
  }
  if (fits) return Uuid(bytes);
  return fail(Errc::invalid_argument, "must be a UUID such as 123e4567-e89b-12d3-a456-426614174000");
}

std::string Uuid::text() const {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text(36, '-');
  for (std::size_t at = 0, next = 0; at < bytes_.size(); ++at) {
    if (follows_hyphen(at)) ++next;
    text[next++] = digits[bytes_[at] >> 4];
    text[next++] = digits[bytes_[at] & 15];
  }
  return text;
}

}  // namespace flotilla::model
