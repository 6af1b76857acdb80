// What `flotilla serve` prints, as text or as one JSON object for each line. Thread: any.
#pragma once

#include <cstdio>
#include <string_view>

#include "flotilla/error.hpp"
#include "flotilla/options.hpp"

namespace flotilla::cli {

/// Applies to the whole process, as its standard error does.
void log_as_json(bool is_json);
void log_to_stderr(LogLevel level, std::string_view line);
/// Prints sentences for the operator. As JSON, they are a log line of the level `info`.
void announce(std::FILE* to, std::string_view text);
/// Prints why the program ends. Returns Exit::refused.
int end_with(const Error& error);

}  // namespace flotilla::cli
