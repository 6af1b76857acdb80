// Digests: two members whose commands did the same up to an entry have the same digest there. FORMAT.md#digest
#pragma once

#include <cstdint>
#include <string_view>

#include <xxhash.h>

#include "flotilla/txn.hpp"
#include "flotilla/types.hpp"
#include "flotilla/write.hpp"

namespace flotilla::state {

/// What one entry did.
struct Effect {
  std::uint16_t code = 0;    ///< 0: success; otherwise the Errc of its outcome
  std::uint64_t writes = 0;  ///< WrittenHash::value(); 0 if it changed nothing
};

/// Returns the digest after the entry at `index`. `previous` is the digest before it.
inline std::uint64_t next_digest(std::uint64_t previous, Index index, const Effect& effect) noexcept {
  const std::uint64_t parts[] = {previous, index.value, effect.code, effect.writes};
  return XXH3_64bits(parts, sizeof parts);
}

/// The hashes of a key and of its value.
struct HashedPair {
  HashedPair(std::string_view key_bytes = {}, std::string_view value_bytes = {}) noexcept
      : key(XXH3_64bits(key_bytes.data(), key_bytes.size())),
        value(XXH3_64bits(value_bytes.data(), value_bytes.size())) {}

  std::uint64_t key;
  std::uint64_t value;
};

/// A hash of the writes of one command that changed something, in their order.
class WrittenHash {
 public:
  using Operation = Write::Operation;

  /// Identifies a table on all members. Its LMDB handle may differ between them.
  static std::uint64_t table(std::string_view name, TableKind kind) noexcept {
    return XXH3_64bits_withSeed(name.data(), name.size(), static_cast<XXH64_hash_t>(kind));
  }
  void add(Operation operation, std::uint64_t table, const HashedPair& pair) noexcept {
    const std::uint64_t parts[] = {value_, static_cast<std::uint64_t>(operation), table, pair.key, pair.value};
    value_ = XXH3_64bits(parts, sizeof parts);
  }
  std::uint64_t value() const noexcept { return value_; }

 private:
  std::uint64_t value_ = 0;
};

}  // namespace flotilla::state
