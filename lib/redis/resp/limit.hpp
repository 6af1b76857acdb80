// How a command ends that has reached a limit of this server.
#pragma once

#include <stdexcept>

namespace flotilla::redis {

/// Its text is meant for the client. Unlike that of other exceptions, it is the same on all members.
struct LimitReached : std::length_error {
  using std::length_error::length_error;
};

}  // namespace flotilla::redis
