// What a running member prints. If nobody reads it, or if its disk hangs, the member must go on.
#pragma once

#include <cstdio>
#include <string_view>

namespace flotilla {

/// Lets another thread write `text` to stdout or stderr, and waits for that unless the output blocks. So a crash right
/// afterwards loses nothing. Drops the text if too much is waiting. A forked child does not print what its parent has
/// left. Thread: any.
void print_without_blocking(std::FILE* to, std::string_view text);
/// Waits for a few seconds at most, until everything is written. exit() does that too.
void finish_printing();
void finish_printing(std::FILE* to);

}  // namespace flotilla
