// Limits a log line that would otherwise repeat forever, for example in a loop that tries again, or because another host
// causes it at will.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/executor.hpp"
#include "base/log_sink.hpp"

namespace flotilla {

/// The first line is written at once. The pause before the next one is `first_pause`, and doubles with each line. After a
/// long time without an occasion, the pauses begin again. Each line needs an object of its own. Thread: one.
class RareLine {
 public:
  static constexpr Duration first_pause = std::chrono::seconds(5);
  static constexpr Duration longest_pause = std::chrono::hours(1);
  static constexpr Duration forgotten_after = std::chrono::minutes(10);

  /// Writes the line, or leaves it out. To be called on each occasion.
  template <class... A>
  void write(Duration now, const LogSink& sink, LogLevel level, fmt::format_string<A...> format, A&&... args) {
    if (const auto end = next(now)) {
      log_line(sink, level, "{}{}", fmt::format(format, std::forward<A>(args)...), *end);
    }
  }
  /// Does the same for a caller that writes the line itself. Returns the end of the line, which says how many were left
  /// out before it; nullopt if the line must be left out, too.
  std::optional<std::string> next(Duration now) {
    if (now - std::exchange(last_occasion_, now) > forgotten_after) pause_ = Duration{};
    if (pause_ > Duration{} && now - written_ < pause_) {
      ++left_out_;
      return std::nullopt;
    }
    written_ = now;
    pause_ = std::clamp(2 * pause_, first_pause, longest_pause);
    const unsigned others = std::exchange(left_out_, 0);
    return others == 0 ? std::string() : fmt::format(" ({} more since the last such line)", others);
  }

 private:
  Duration last_occasion_{};
  Duration written_{};
  Duration pause_{};
  unsigned left_out_ = 0;
};

}  // namespace flotilla
