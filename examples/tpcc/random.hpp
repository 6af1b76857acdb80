// The random numbers and texts of TPC-C. A seed gives the same ones with every compiler, so commands may use them.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>

#include "rows.hpp"

namespace tpcc {

class Random {
 public:
  explicit Random(std::uint64_t seed) : state_(seed) {}

  /// SplitMix64.
  std::uint64_t next() {
    std::uint64_t z = state_ += 0x9e3779b97f4a7c15;
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
    z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
    return z ^ (z >> 31);
  }
  Id between(Id low, Id high) { return low + static_cast<Id>(next() % (static_cast<std::uint64_t>(high - low) + 1)); }
  bool percent(Id chance) { return between(1, 100) <= chance; }
  /// The function NURand of the specification.
  Id skewed(Id mask, Id low, Id high, Id shift) {
    const Id bits = between(0, mask);
    return ((bits | between(low, high)) + shift) % (high - low + 1) + low;
  }
  std::string text(Id least, Id most, char from = 'a', char to = 'z') {
    std::string made(between(least, most), ' ');
    for (char& letter : made) letter = static_cast<char>(between(from, to));
    return made;
  }

 private:
  std::uint64_t state_;
};

/// How many different last names there are. Each of them occurs in each district.
inline Id name_count(const Scale& scale) {
  return std::clamp(scale.customers / 3, 1, 1000);
}

inline std::string last_name(Id number) {
  constexpr std::array parts{"BAR", "OUGHT", "ABLE", "PRI", "PRES", "ESE", "ANTI", "CALLY", "ATION", "EING"};
  return std::string(parts.at(number / 100)) + parts.at(number / 10 % 10) + parts.at(number % 10);
}

}  // namespace tpcc
