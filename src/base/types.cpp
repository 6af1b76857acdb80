#include <charconv>
#include <ostream>

#include <fmt/format.h>

#include "flotilla/types.hpp"

namespace flotilla {

std::string to_string(NodeId id) {
  return fmt::format("{:016x}", id.value);
}

std::ostream& operator<<(std::ostream& out, NodeId id) {
  return out << to_string(id);
}

std::ostream& operator<<(std::ostream& out, Index index) {
  return out << index.value;
}

std::ostream& operator<<(std::ostream& out, Term term) {
  return out << term.value;
}

std::string ClusterId::text() const {
  return fmt::format("{:016x}{:016x}", high, low);
}

std::optional<ClusterId> ClusterId::parse(std::string_view text) {
  constexpr std::size_t digits = 16;
  const auto read = [](std::string_view half, std::uint64_t& value) {
    return std::from_chars(half.data(), half.data() + digits, value, 16).ptr == half.data() + digits;
  };
  ClusterId id;
  if (text.size() != 2 * digits || !read(text, id.high) || !read(text.substr(digits), id.low)) return std::nullopt;
  return id;
}

}  // namespace flotilla
