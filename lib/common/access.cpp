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

bool is_this_machine(const Address& remote) {
  const std::string_view address = remote;
  const std::string_view host =
      address.starts_with('[') ? address.substr(0, address.find(']') + 1) : address.substr(0, address.rfind(':'));
  return host.starts_with("127.") || host == "[::1]" || host == "[::ffff:127.0.0.1]" || remote.starts_with("unix");
}

}  // namespace flotilla
