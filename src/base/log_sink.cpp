#include "base/log_sink.hpp"

#include <cstdio>

#include "base/output.hpp"
#include "base/printable.hpp"

namespace flotilla {

LogSink log_sink_or_default(LogSink sink) {
  if (sink) return sink;
  return [](LogLevel level, std::string_view line) {
    if (level < LogLevel::warning) return;
    const std::string text = fmt::format("flotilla: {}: {}\n", level == LogLevel::error ? "error" : "warning", line);
    print_without_blocking(stderr, text);
  };
}

void write_line(const LogSink& sink, LogLevel level, std::string_view line) {
  sink(level, printable(line));
}

}  // namespace flotilla
