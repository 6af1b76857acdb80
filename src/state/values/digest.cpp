#include "state/values/digest.hpp"

namespace flotilla::state {
namespace {

std::uint64_t hash_in_library(std::string_view bytes) noexcept {
  return XXH3_64bits(bytes.data(), bytes.size());
}

}  // namespace
}  // namespace flotilla::state

// Each write takes four hashes of a few bytes. Inline, they need half of the instructions. From here on, the names of
// xxHash stand for inline copies, so this file must be the last of a unity build.
#define XXH_INLINE_ALL
#include <xxhash.h>  // NOLINT(readability-duplicate-include)

namespace flotilla::state {
namespace {

std::uint64_t hash_of_bytes(std::string_view bytes) noexcept {
  constexpr std::size_t short_bytes_max = 128;
  return bytes.size() <= short_bytes_max ? XXH3_64bits(bytes.data(), bytes.size()) : hash_in_library(bytes);
}

}  // namespace

[[gnu::flatten]] HashedPair::HashedPair(std::string_view key_bytes, std::string_view value_bytes) noexcept
    : key(hash_of_bytes(key_bytes)), value(hash_of_bytes(value_bytes)) {}

[[gnu::flatten]] std::uint64_t checksum_of(const HashedPair& pair) noexcept {
  const std::uint64_t parts[] = {pair.key, pair.value};
  return XXH3_64bits(parts, sizeof parts);
}

[[gnu::flatten]] void WrittenHash::add(Operation operation, std::uint64_t table, const HashedPair& pair) noexcept {
  const std::uint64_t parts[] = {value_, static_cast<std::uint64_t>(operation), table, pair.key, pair.value};
  value_ = XXH3_64bits(parts, sizeof parts);
}

}  // namespace flotilla::state
