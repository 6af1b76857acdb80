// Says what waits for the operator after `restore` or `replay`.
#pragma once

#include <string>

namespace flotilla::cli {

/// Prints the suspended tokens and the consumers of a new data directory, with the commands that let them go on.
void print_next_steps(const std::string& data_dir);

}  // namespace flotilla::cli
