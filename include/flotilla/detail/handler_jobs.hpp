// Internal: the threads on which the handlers of an application's routes may block. Applications must not use this header.
#pragma once

#include <functional>
#include <string_view>

#include "flotilla/detail/long_jobs.hpp"

namespace flotilla::detail {

/// Sets how many handlers may run at a time, and how many may wait. Call it before the first run_handler().
void limit_handlers(DB& db, unsigned threads_max, unsigned waiting_max);

/// Like run_long_read(), with a queue of its own. A job that does not begin within Options::command_timeout ends with `timeout`.
/// The jobs of visitors, which are clients without a token, get at most half of the threads and of the queue.
void run_handler(DB& db, bool is_visitor, std::function<void()> work, CompletionOf<void> done, Abandoned abandoned);

/// Gives a line to Options::log_sink.
void log_handler_error(DB& db, std::string_view line, LogLevel level = LogLevel::error);

}  // namespace flotilla::detail
