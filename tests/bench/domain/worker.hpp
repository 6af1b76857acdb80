// What the workers of rows.py share. Their arguments are KEYS [NAME=VALUE...]. A worker fills a database in its working directory,
// unless that has one, and then answers each line of its input when the work is done:
//
//   WORK COUNT IN_FLIGHT SEED   ->   COUNT
//
// The work `settle` writes out what is pending, and `check` verifies the data. An exception ends the process with its message.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <cstring>
#include <functional>
#include <iostream>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

#include "random.hpp"

namespace flotilla::bench {

inline constexpr std::uint64_t scanned_rows = 100;

template <class T>
std::string_view bytes_of(const T& value) {
  return {reinterpret_cast<const char*>(&value), sizeof value};
}

/// Sixteen bytes that sort as the two numbers do.
struct Key {
  explicit Key(std::uint64_t first = 0, std::uint64_t second = 0)
      : parts{__builtin_bswap64(first), __builtin_bswap64(second)} {}
  std::array<std::uint64_t, 2> parts;
};

/// A hundred bytes that cannot be compressed.
struct Value {
  explicit Value(Random& random) {
    for (std::size_t at = 0; at < bytes.size(); at += sizeof(std::uint64_t)) {
      const std::uint64_t bits = random.next();
      std::memcpy(&bytes[at], &bits, std::min(sizeof bits, bytes.size() - at));
    }
  }
  std::array<char, 100> bytes;
};

inline constexpr std::size_t pair_bytes = sizeof(Key) + sizeof(Value);

inline void expect(bool holds, const char* otherwise) {
  if (!holds) throw std::runtime_error(otherwise);
}

struct Setup {
  Setup(int count, char** words) {
    expect(count >= 2, "the arguments are KEYS [NAME=VALUE...]");
    keys = std::stoull(words[1]);
    for (int i = 2; i < count; ++i) {
      const std::string word = words[i];
      settings[word.substr(0, word.find('='))] = word.substr(word.find('=') + 1);
    }
  }
  bool is_on_sqlite() const { return settings.contains("on") && settings.at("on") == "sqlite"; }
  std::optional<std::size_t> write_buffer_bytes() const {
    if (!settings.contains("write_buffer_bytes")) return std::nullopt;
    return std::stoull(settings.at("write_buffer_bytes"));
  }

  std::uint64_t keys = 0;
  std::map<std::string, std::string> settings;
};

struct Turn {
  std::string work;
  std::atomic<std::uint64_t> count;
  unsigned in_flight;
  std::uint64_t seed;
  std::atomic<std::uint64_t> begun = 0;

  /// Returns whether another operation may begin. Thread: any.
  bool take() { return begun++ < count; }
  /// Calls step(random) on this thread for all operations.
  template <class Step>
  void repeat(Step step) {
    Random random(seed);
    for (std::uint64_t left = count; left > 0; --left) step(random);
  }
};

inline void serve(const std::function<void(Turn&)>& run) {
  std::string work;
  std::uint64_t count = 0;
  std::uint64_t seed = 0;
  for (unsigned in_flight = 0; std::cin >> work >> count >> in_flight >> seed;) {
    Turn turn{work, count, in_flight, Random(seed).next()};
    run(turn);
    std::cout << turn.count << std::endl;
  }
}

}  // namespace flotilla::bench
