// The write buffer of a random test.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "base/random.hpp"
#include "flotilla/options.hpp"

namespace flotilla::test {

/// None, one that most batches fill, or one that only checkpoints flush.
inline std::optional<std::size_t> random_buffer_bytes(std::uint64_t seed) {
  constexpr std::array<std::optional<std::size_t>, 8> sizes{
      0, Options::automatic, Options::automatic, Options::automatic, 4 << 10, 16 << 10, 100'000, 1 << 20};
  return sizes.at(Random(seed).below(sizes.size()));
}

}  // namespace flotilla::test
