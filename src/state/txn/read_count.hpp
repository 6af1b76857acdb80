// Counts what a command reads, against its ReadBudget.
//
// Members read ahead by different amounts, so only the rows that the command has seen count. A range adds them a few rows late. So
// members may throw at different rows, but they agree on whether the sum at the end is too large, and only that decides the result.
#pragma once

#include <cstdint>
#include <stdexcept>

#include "flotilla/command.hpp"

namespace flotilla::state {

/// Thread: that of the transaction.
class ReadCount {
 public:
  ReadCount() = default;
  explicit ReadCount(const ReadBudget& budget) : budget_(budget) {}

  const ReadBudget& budget() const noexcept { return budget_; }
  bool is_over() const noexcept { return rows_ > budget_.rows || bytes_ > budget_.bytes; }
  void add(std::uint64_t rows, std::uint64_t bytes) noexcept {
    rows_ += rows;
    bytes_ += bytes;
  }
  void add_or_throw(std::uint64_t rows, std::uint64_t bytes) {
    add(rows, bytes);
    if (is_over()) [[unlikely]]
      throw_over();
  }

 private:
  [[noreturn, gnu::noinline]] static void throw_over() {
    throw std::runtime_error("the command has read more than its budget allows");
  }

  ReadBudget budget_{.rows = UINT64_MAX, .bytes = UINT64_MAX};
  std::uint64_t rows_ = 0;
  std::uint64_t bytes_ = 0;
};

}  // namespace flotilla::state
