#include "cli/serve/log_output.hpp"

#include <array>
#include <atomic>
#include <chrono>
#include <ctime>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "base/output.hpp"
#include "cli/common/report.hpp"
#include "cli/common/verb.hpp"
#include "encoding/text.hpp"

namespace flotilla::cli {
namespace {

std::atomic<bool> logs_json = false;

}  // namespace

void log_as_json(bool is_json) {
  logs_json = is_json;
}

void log_to_stderr(LogLevel level, std::string_view line) {
  constexpr std::array names{"debug", "info", "warning", "error"};
  if (level == LogLevel::debug) return;
  const char* const name = names.at(static_cast<std::size_t>(level));
  const auto now = std::chrono::system_clock::now();
  const auto microseconds = static_cast<std::uint64_t>(now.time_since_epoch() / std::chrono::microseconds(1));
  if (!logs_json)
    return print_without_blocking(stderr, fmt::format("{}  {}: {}\n", time_text(microseconds), name, line));
  print_without_blocking(stderr, fmt::format(R"({{"time":"{:%FT%T}.{:06}Z","level":"{}","message":{}}})"
                                             "\n",
                                             fmt::gmtime(std::chrono::system_clock::to_time_t(now)),
                                             microseconds % 1'000'000, name, encoding::json_text(line)));
}

void announce(std::FILE* to, std::string_view text) {
  if (!logs_json) return print_without_blocking(to, text);
  log_to_stderr(LogLevel::info, text.substr(0, text.find_last_not_of('\n') + 1));
}

int end_with(const Error& error) {
  if (!logs_json) return refuse(error);
  log_to_stderr(LogLevel::error, error.message());
  finish_printing();
  return Exit::refused;
}

}  // namespace flotilla::cli
