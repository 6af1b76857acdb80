// What the workers of rows.py share. A worker fills its database, and then answers each line of its input with one line:
//
//   WORK IN_FLIGHT WARM_UP SECONDS   ->   RATE COUNT
//
// The rate is that of the seconds after the warm-up, and the count includes the warm-up. The work `settle` writes out what is pending.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstring>
#include <functional>
#include <iostream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>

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

inline void expect(bool holds, const char* otherwise) {
  if (!holds) throw std::runtime_error(otherwise);
}

struct Turn {
  std::string work;
  unsigned in_flight = 0;
  std::uint64_t seed = 0;
  std::atomic<bool> is_over = false;
  std::atomic<std::uint64_t> done = 0;

  /// Calls step(random) on this thread until the turn is over.
  template <class Step>
  void repeat(Step step) {
    constexpr unsigned counted_together = 64;
    for (Random random(seed); !is_over; done += counted_together) {
      for (unsigned i = 0; i < counted_together; ++i) step(random);
    }
  }
};

inline void serve(const std::function<void(Turn&)>& run) {
  using Seconds = std::chrono::duration<double>;
  for (Random seeds(std::chrono::steady_clock::now().time_since_epoch().count());;) {
    Turn turn;
    turn.seed = seeds.next();
    double warm_up = 0;
    double seconds = 0;
    if (!(std::cin >> turn.work >> turn.in_flight >> warm_up >> seconds)) return;
    std::thread runner([&] { run(turn); });  // an exception ends the process with its message
    std::this_thread::sleep_for(Seconds(warm_up));
    const auto begin = std::chrono::steady_clock::now();
    const std::uint64_t before = turn.done;
    seconds < 0 ? runner.join() : std::this_thread::sleep_for(Seconds(seconds));  // such a work ends by itself
    const double rate =
        static_cast<double>(turn.done - before) / Seconds(std::chrono::steady_clock::now() - begin).count();
    turn.is_over = true;
    if (runner.joinable()) runner.join();
    std::cout << rate << " " << turn.done << std::endl;
  }
}

}  // namespace flotilla::bench
