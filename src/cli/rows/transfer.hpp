// What `import` and `export` share.
#pragma once

#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "cli/common/verb.hpp"
#include "flotilla/detail/row_files.hpp"

namespace flotilla::cli {

using RowFormat = detail::rows::Format;

/// With `is_sqlite`, the option also takes the name sqlite, which sets that instead of `format`.
inline CLI::Option* add_row_format(CLI::App& subcommand, std::optional<RowFormat>& format, bool reads,
                                   const std::string& description, bool* is_sqlite = nullptr) {
  std::map<std::string, RowFormat> names{{"jsonl", RowFormat::json_lines},
                                         {"ndjson", RowFormat::json_lines},
                                         {"csv", RowFormat::csv},
                                         {"exact-csv", RowFormat::exact_csv},
                                         {"plain-csv", RowFormat::plain_csv}};
  if (reads) names["postgres"] = RowFormat::postgres;
  if (is_sqlite != nullptr) names["sqlite"] = {};
  const auto set = [&format, names, is_sqlite](const std::string& name) {
    name == "sqlite" ? void(*is_sqlite = true) : void(format = names.at(name));
  };
  return subcommand.add_option_function<std::string>("--format", set, description)
      ->option_text("NAME")
      ->check(CLI::IsMember(names));
}

inline void remark_on_rows(const std::string& sentence) {
  print(stderr, printable(sentence) + "\n");
}

inline std::string count_of_rows(std::uint64_t count) {
  return fmt::format("{} row{}", count, count == 1 ? "" : "s");
}

/// Shows the number of rows so far. On a terminal, it overwrites one line. Any other output gets a new line every five
/// seconds.
class RowProgress {
 public:
  RowProgress() = default;
  RowProgress(const RowProgress&) = delete;
  RowProgress& operator=(const RowProgress&) = delete;
  ~RowProgress() {
    if (on_terminal_) print(stderr, "\r\033[K");
  }

  /// `part` of `whole` bytes were read. `whole` is 0 if it is not known.
  void show(std::uint64_t rows, std::uint64_t part = 0, std::uint64_t whole = 0) {
    const auto now = std::chrono::steady_clock::now();
    if (now - shown_ < std::chrono::milliseconds(on_terminal_ ? 250 : 5000)) return;
    shown_ = now;
    print(stderr, fmt::format("{} so far{}{}", count_of_rows(rows),
                              whole == 0 ? "" : fmt::format(", {} %", 100 * part / whole), on_terminal_ ? '\r' : '\n'));
  }

 private:
  const bool on_terminal_ = ::isatty(STDERR_FILENO) != 0;
  std::chrono::steady_clock::time_point shown_ = std::chrono::steady_clock::now();
};

}  // namespace flotilla::cli
