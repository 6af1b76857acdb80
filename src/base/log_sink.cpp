#include "base/log_sink.hpp"

#include <cstdio>

#include "base/printable.hpp"

namespace flotilla {

LogSink log_sink_or_default(LogSink sink) {
  if (sink) return sink;
  return [](LogLevel level, std::string_view line) {
    if (level < LogLevel::warning) return;
    const std::string text = fmt::format("flotilla: {}: {}\n", level == LogLevel::error ? "error" : "warning", line);
    std::fputs(text.c_str(), stderr);  // fmt::print() would throw if standard error is closed or full
  };
}

void write_line(const LogSink& sink, LogLevel level, std::string_view line) {
  sink(level, printable(line));
}

}  // namespace flotilla
