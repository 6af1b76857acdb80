// Pairs for the workloads of the simulators, with the sizes that LMDB alone cannot always split (engine/lmdb/splits.hpp).
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "base/random.hpp"

namespace flotilla::test {

/// Tiny pairs, and then large ones that fill about one page of 4 KiB with them. The keys are the same for each seed. In an
/// empty table, and in this order, most seeds meet a lopsided page.
inline std::vector<std::pair<std::string, std::string>> skewed_pairs(std::uint64_t seed) {
  Random random(seed);
  std::vector<std::pair<std::string, std::string>> pairs;
  for (char key = 'a'; key <= 'p'; ++key) pairs.emplace_back(std::string(1, key), std::string(random.below(2), '1'));
  for (int number = 10; number < 26; ++number) {
    pairs.emplace_back("z" + std::to_string(number), std::string(227 + random.below(4), 'x'));
  }
  pairs.emplace_back("z0", std::string(236 + random.below(8), 'x'));
  return pairs;
}

}  // namespace flotilla::test
