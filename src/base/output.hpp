// What a running member prints. If nobody reads it, or if its disk hangs, the member must go on.
#pragma once

#include <cstdio>
#include <string_view>

namespace flotilla {

/// Lets another thread write `text` to stdout or stderr, and waits for that unless it takes long. Drops it if too much is waiting. Thread: any.
void print_without_blocking(std::FILE* to, std::string_view text);
/// Waits for a few seconds at most, until everything is written.
void finish_printing();
void finish_printing(std::FILE* to);

}  // namespace flotilla
