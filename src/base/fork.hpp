// Detects a fork of this process without a system call for each check.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

namespace flotilla {

namespace detail {
inline std::atomic<std::uint64_t> forks{0};  ///< see fork_generation()
}

/// A number that differs between a process and its forked children. Thread: any.
std::uint64_t fork_generation() noexcept;
/// Whether fork_generation() has another value than `generation`, which it returned before. Takes a single comparison.
/// Thread: any.
inline bool forked_since(std::uint64_t generation) noexcept {
  return detail::forks.load(std::memory_order_relaxed) != generation;
}
/// Keeps an object alive forever. A forked child must not destroy what threads of its parent were using.
template <class T>
void abandon(std::shared_ptr<T> object) {
  static_cast<void>(new std::shared_ptr<T>(std::move(object)));
}

}  // namespace flotilla
