#include "base/log_sink.hpp"

#include <string>

#include <doctest/doctest.h>

using namespace flotilla;

TEST_SUITE_BEGIN("base.log_sink");

TEST_CASE("text from another host cannot forge a log line") {
  std::string lines;
  const LogSink sink = [&](LogLevel, std::string_view line) { lines += std::string(line) + "\n"; };
  log_line(sink, LogLevel::info, "link to {}: closed", "a:1\nerror: forged\r\x1b[2J\x7f");
  log_line(sink, LogLevel::info, "{}", "\t");
  log_line(sink, LogLevel::info, "directory {}", "/d\xc3\xa4ta \\x");
  CHECK(lines == "link to a:1\\x0aerror: forged\\x0d\\x1b[2J\\x7f: closed\n\\x09\ndirectory /d\xc3\xa4ta \\x\n");
}

TEST_CASE("the control characters above ASCII are escaped, too") {
  std::string logged;
  const LogSink sink = [&](LogLevel, std::string_view line) { logged = line; };
  log_line(sink, LogLevel::info, "{}", "\xc2\x9bJ \xc2\x85 \xc2\xa7 \xc3\x9b");
  CHECK(logged == "\\xc2\\x9bJ \\xc2\\x85 \xc2\xa7 \xc3\x9b");
}

TEST_SUITE_END();
