// What the commands of this member's clients have taken: SLOWLOG, LATENCY, and the counts in INFO.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>

#include "redis/table/entry.hpp"

namespace flotilla::redis {

/// Returns the words of a command without its passwords.
Words redacted(std::span<const std::string_view> words);

/// Thread: any.
class CommandCounts {
 public:
  explicit CommandCounts(const CommandTable& table);

  /// `name`: as the table or the catalogue has it.
  void count(std::string_view name, std::chrono::nanoseconds time, bool failed);
  /// Counts a call that did not run.
  void reject(std::string_view name);
  /// `reply`: an error in the protocol.
  void count_error(std::string_view reply);
  void reset();

  // Lines for INFO.
  std::string command_lines() const;
  std::string error_lines() const;
  std::uint64_t errors() const { return error_count_; }
  /// Answers LATENCY HISTOGRAM.
  void write_histograms(std::span<const std::string_view> names, Writer& out) const;

 private:
  struct Counts {
    std::array<std::atomic<std::int64_t>, 28> by_time;  ///< position N: less than 2^N microseconds
    std::atomic<std::int64_t> nanoseconds, failed, rejected;
    std::int64_t calls() const;
  };

  std::unordered_map<std::string_view, Counts> commands_;  ///< only the constructor adds names
  std::atomic<std::uint64_t> error_count_ = 0;
  mutable std::mutex mutex_;
  std::map<std::string, std::uint64_t> errors_;  ///< guarded by mutex_
};

/// Thread: any.
class SlowLog {
 public:
  std::atomic<std::int64_t> threshold_us = 0;  ///< negative: nothing is logged
  std::atomic<std::int64_t> length_max = 0;

  bool wants(std::chrono::microseconds time) const { return threshold_us >= 0 && time.count() >= threshold_us; }
  void add(std::span<const std::string_view> words, std::chrono::microseconds time, std::string_view address,
           std::string_view name);
  /// Answers SLOWLOG.
  void answer(const Words& words, Writer& out);

 private:
  std::mutex mutex_;
  // Guarded by mutex_:
  std::deque<std::string> replies_;  ///< the newest comes first
  std::int64_t next_id_ = 0;
};

/// The slowest command of each second in which one was slow. Thread: any.
class LatencyLog {
 public:
  std::atomic<std::int64_t> threshold_ms = 0;  ///< 0: nothing is logged

  void add(std::chrono::microseconds time);
  /// Answers LATENCY, except for HISTOGRAM.
  void answer(const Words& words, Writer& out);

 private:
  std::string report() const;

  std::mutex mutex_;
  // Guarded by mutex_:
  std::map<std::int64_t, std::int64_t> samples_;  ///< seconds since 1970, and milliseconds
  std::int64_t slowest_ms_ = 0;
};

}  // namespace flotilla::redis
