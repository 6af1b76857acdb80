// What a caller gets for a command or a session entry once it is applied.
#pragma once

#include "flotilla/error.hpp"
#include "flotilla/types.hpp"
#include "state/values/payload.hpp"

namespace flotilla::state {

struct Outcome {
  CallId call;  ///< the sequence of a session entry is 0
  Index index;
  Term term;
  Result<Bytes> result;
};

}  // namespace flotilla::state
