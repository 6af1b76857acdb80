// Tells one build of a program from another.
#pragma once

#include <cstdint>
#include <string_view>

namespace flotilla {

/// Returns a hash of `named`, which is Options::build_id, and of the program and the shared
/// libraries that were loaded at the first call. The result is never 0. Thread: any.
std::uint64_t build_id(std::string_view named);

}  // namespace flotilla
