// What the tests of the limits share: a database, and a cap on the memory of the process.
#pragma once

#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <fstream>
#include <iostream>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <doctest/doctest.h>

#include "flotilla/flotilla.hpp"
#include "flotilla/standard.hpp"
#include "support/temp_dir.hpp"

namespace flotilla::limits {

inline constexpr std::size_t kib = 1024;
inline constexpr std::size_t mib = 1024 * kib;
inline constexpr std::size_t gib = 1024 * mib;

inline Bytes filler(std::size_t size) {
  Bytes bytes(size, 'x');
  return bytes;
}

inline void not_reached(std::string_view row, std::string_view why) {
  std::cout << "NOT REACHED: " << row << ": " << why << "\n";
}

/// Returns the value, or fails the test with the message of the error.
template <class T>
T must(Result<T> result, int line = __builtin_LINE()) {
  if (!result) FAIL("line ", line, ": ", result.error().message());
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

template <class T>
void check_error(const Result<T>& result, Errc code, int line = __builtin_LINE()) {
  CAPTURE(line);
  REQUIRE_FALSE(result.has_value());
  CHECK_MESSAGE(result.error() == code, result.error().message());
}

/// While this exists, the process can allocate only `bytes` more than it had. The mapped database does not count.
class MemoryCap {
 public:
  explicit MemoryCap(std::size_t bytes) {
    std::ifstream status("/proc/self/status");
    std::size_t used_kib = 0;
    for (std::string word; status >> word;) {
      if (word == "VmData:") status >> used_kib;
    }
    REQUIRE(used_kib > 0);
    REQUIRE(::getrlimit(RLIMIT_DATA, &before_) == 0);
    const rlimit cap{std::min<rlim_t>(used_kib * kib + bytes, before_.rlim_cur), before_.rlim_max};
    REQUIRE(::setrlimit(RLIMIT_DATA, &cap) == 0);
  }
  MemoryCap(const MemoryCap&) = delete;
  MemoryCap& operator=(const MemoryCap&) = delete;
  ~MemoryCap() { ::setrlimit(RLIMIT_DATA, &before_); }

 private:
  rlimit before_{};
};

/// A test adds to `commands` and `options`, and then calls open(). From then on, it runs under a MemoryCap.
class Subject {
 public:
  Subject() {
    options.data_dir = directory / "data";
    options.command_timeout = std::chrono::minutes(8);
  }

  /// Opens the database, or closes it and opens it again. The reference stays valid.
  DB& open(std::size_t memory_bytes = 768 * mib) {
    db_.reset();
    cap_.reset();
    DB& db = db_.emplace(must(DB::open(options, commands)));
    cap_.emplace(memory_bytes);
    check_works();
    return db;
  }

  /// Checks the error of a call beyond a limit, and that the next command works.
  template <class T>
  void refuses(const Result<T>& result, Errc code, int line = __builtin_LINE()) {
    check_error(result, code, line);
    check_works();
  }

  void check_works() {
    DB& db = db_.value();
    const std::string value = std::to_string(++checks_);
    must(db.command("put", {"next", "key", value}).get());
    CHECK(must(db.get("next", "key")) == value);
  }

  test::TempDir directory;
  Commands commands = standard_commands();
  Options options;

 private:
  std::optional<MemoryCap> cap_;
  std::optional<DB> db_;
  int checks_ = 0;
};

}  // namespace flotilla::limits
