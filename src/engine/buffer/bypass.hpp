// Decides how many batches bypass the write buffer after it could not be used, and tells the operator why.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "base/log_sink.hpp"

namespace flotilla::state::buffer {

/// Thread: apply.
class Bypass {
 public:
  enum class Reason : std::uint8_t { space, readers, large_commands };

  Bypass(const LogSink& log_sink, LogLevel level) noexcept : log_sink_(log_sink), level_(level) {}

  /// Counts a batch, and returns whether it must bypass the buffer.
  bool bypasses_next_batch() {
    if (pause_ == 0) return false;
    if (pause_-- == pause_max && next_pause_ == pause_max) report(Reason::large_commands);
    return true;
  }
  /// The number of bypassing batches doubles with each consecutive fallback to LMDB.
  void batch_fell_back() noexcept { pause_ = std::exchange(next_pause_, std::min(2 * next_pause_ + 1, pause_max)); }
  void batch_fitted() noexcept { next_pause_ = 0; }

  void report(Reason reason) {
    constexpr std::array reasons{"the disk or the map has too little room for its flush",
                                 "long read transactions keep its memory, or the process has too little",
                                 "commands keep creating tables, or change more than it holds"};
    if (reason == Reason::space) {
      pause_ = pause_max;
      next_pause_ = 0;
    }
    const auto position = static_cast<std::size_t>(reason);
    const std::uint64_t count = ++occasions_.at(position);
    if (!std::has_single_bit(count) || std::countr_zero(count) % 3 != 0) return;  // logs occasions 1, 8, 64, and so on
    log_line(
        log_sink_, level_,
        "the write buffer is bypassed for a while, because {} (occasion {}). This only costs speed; see docs/tuning.md",
        reasons.at(position), count);
  }

 private:
  static constexpr unsigned pause_max = 255;

  const LogSink& log_sink_;
  const LogLevel level_;
  unsigned pause_ = 0;  ///< how many more batches bypass the buffer
  unsigned next_pause_ = 0;
  std::array<std::uint64_t, 3> occasions_{};
};

}  // namespace flotilla::state::buffer
