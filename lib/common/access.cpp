#include "common/access.hpp"

#include <cstddef>

namespace flotilla {

bool is_equal_secret(std::string_view left, std::string_view right) {
  unsigned difference = left.size() == right.size() ? 0 : 1;
  for (std::size_t i = 0; i < left.size(); ++i) {
    difference |= static_cast<unsigned char>(left[i]) ^ static_cast<unsigned char>(i < right.size() ? right[i] : 0);
  }
  return difference == 0;
}

}  // namespace flotilla
