// Standard error of a running member. If nobody reads it, or if its disk hangs, the member must go on.
#pragma once

#include <string_view>

namespace flotilla::cli {

/// Lets another thread write `text`, and waits for that unless it takes long. Drops it if too much is waiting. Thread: any.
void print_without_blocking(std::string_view text);
/// Waits for a few seconds at most, until everything is written.
void finish_printing();

}  // namespace flotilla::cli
