// Reads the options of a verb from a TOML file.
#pragma once

#include <string>
#include <vector>

#include "cli/common/verb.hpp"

namespace flotilla::cli {

/// Sets the options that the command line has not set. Throws a CLI::ParseError if any part of the file is not understood,
/// because that part may be the secret. CLI11's own parser would skip it. Returns a warning for each list that the command
/// line replaces as a whole.
std::vector<std::string> read_config(CLI::App& verb, const std::string& path);

}  // namespace flotilla::cli
