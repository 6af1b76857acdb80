// How a command ends with an error for its client.
#pragma once

#include <string>
#include <string_view>

namespace flotilla::redis {

/// Thrown by a command: the client gets `text` as an error. What the command wrote before remains, so commands check
/// everything before they write.
struct Refusal {
  std::string text;  ///< begins with its code, such as "ERR"
};

[[noreturn]] inline void refuse(std::string_view text) {
  throw Refusal{std::string(text)};
}

}  // namespace flotilla::redis
