#include "flotilla/types.hpp"

#include <ostream>

#include <fmt/format.h>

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

}  // namespace flotilla
