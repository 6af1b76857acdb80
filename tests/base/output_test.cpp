// The default log sink, in forked children whose standard error is a pipe.
#include "base/output.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <functional>
#include <string>

#include <doctest/doctest.h>

#include "base/log_sink.hpp"

using namespace flotilla;

namespace {

/// Returns what `child` prints. The pipe is read only after `child` has returned, and then the child calls `end`.
std::string printed_by(const std::function<void(const LogSink&)>& child, void (*end)(int)) {
  std::array<int, 2> lines{};
  std::array<int, 2> returned{};
  REQUIRE(::pipe(lines.data()) == 0);
  REQUIRE(::pipe(returned.data()) == 0);
  REQUIRE(std::fflush(nullptr) == 0);
  const pid_t process = ::fork();
  REQUIRE(process >= 0);
  if (process == 0) {
    ::alarm(30);
    ::dup2(lines[1], STDERR_FILENO);
    child(log_sink_or_default({}));
    ::close(returned[1]);
    end(0);
  }
  ::close(lines[1]);
  ::close(returned[1]);
  std::array<char, 4096> part{};
  CHECK(::read(returned[0], part.data(), 1) == 0);
  std::string text;
  for (ssize_t count = 0; (count = ::read(lines[0], part.data(), part.size())) > 0;)
    text.append(part.data(), static_cast<std::size_t>(count));
  ::close(lines[0]);
  ::close(returned[0]);
  int status = 0;
  REQUIRE(::waitpid(process, &status, 0) == process);
  CHECK(WIFEXITED(status));
  return text;
}

void fill_the_pipe(const LogSink& sink, int lines) {
  for (int line = 0; line < lines; ++line) sink(LogLevel::warning, std::string(10'000, 'x'));
}

}  // namespace

TEST_SUITE_BEGIN("base.output");

TEST_CASE("a line of the default sink is written before a crash can follow") {
  const auto crash = [](const LogSink& sink) {
    sink(LogLevel::info, "hidden");
    sink(LogLevel::error, "last words");
    ::_exit(0);
  };
  CHECK(printed_by(crash, ::_exit) == "flotilla: error: last words\n");
}

TEST_CASE("the default sink drops lines while standard error blocks, and exit() writes the rest") {
  const std::string text = printed_by([](const LogSink& sink) { fill_the_pipe(sink, 300); }, std::exit);
  CHECK(text.size() > 1'000'000);
  CHECK(text.find("Lines that were dropped") != std::string::npos);
}

#ifndef __SANITIZE_THREAD__  // it allows no new thread in the child of a process that has threads
TEST_CASE("a forked child prints its own lines, and none that its parent has left") {
  const auto parent = [](const LogSink& sink) {
    fill_the_pipe(sink, 20);
    const std::string text = printed_by([](const LogSink& own) { own(LogLevel::error, "of the child"); }, ::_exit);
    sink(LogLevel::error, text == "flotilla: error: of the child\n" ? "right" : "wrong");
  };
  CHECK(printed_by(parent, std::exit).ends_with("flotilla: error: right\n"));
}
#endif

TEST_SUITE_END();
