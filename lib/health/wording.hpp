// Parts of the sentences that describe a cluster's health.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "flotilla/error.hpp"

namespace flotilla::wording {

inline std::string count(std::uint64_t number, std::string_view singular, std::string_view plural) {
  return fmt::format("{} {}", number, number == 1 ? singular : plural);
}

/// Returns "3 hours" or "20 minutes".
inline std::string about(std::chrono::milliseconds time) {
  const auto minutes = std::chrono::round<std::chrono::minutes>(time).count();
  if (minutes < 90) return count(std::max<std::int64_t>(minutes, 1), "minute", "minutes");
  return count(std::chrono::round<std::chrono::hours>(time).count(), "hour", "hours");
}

/// Returns the message of an error as a sentence.
inline std::string sentence(const Error& error) {
  const std::string& text = error.message();
  return text.ends_with(".") ? text : text + ".";
}

}  // namespace flotilla::wording
