// The pairs of an index in memory, on their way into a sorted run or out of one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory_resource>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/codec.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::state::runs {

/// A view of a key and of the value that follows it in memory. It also holds the first 16 bytes of the key as two
/// integers, which decide most comparisons without a cache miss.
class Entry {
 public:
  Entry() = default;
  Entry(std::string_view key, std::size_t value_bytes) noexcept
      : high_(word(key, 0)),
        low_(word(key, 8)),
        at_(key.data()),
        key_bytes_(static_cast<std::uint32_t>(key.size())),
        value_bytes_(static_cast<std::uint32_t>(value_bytes)) {}

  std::string_view key() const noexcept { return {at_, key_bytes_}; }
  std::string_view value() const noexcept { return {at_ + key_bytes_, value_bytes_}; }
  std::string_view bytes() const noexcept { return {at_, std::size_t{key_bytes_} + value_bytes_}; }
  KeyValue pair() const noexcept { return {key(), value()}; }
  /// The first and the second eight bytes of the key, as integers that sort as the bytes do.
  std::uint64_t high() const noexcept { return high_; }
  std::uint64_t low() const noexcept { return low_; }
  bool has_key_of(const Entry& other) const noexcept {
    return high_ == other.high_ && low_ == other.low_ && key() == other.key();
  }
  /// Values decide between equal keys, so that the order does not depend on the standard library.
  friend bool operator<(const Entry& left, const Entry& right) noexcept {
    if (left.high_ != right.high_) return left.high_ < right.high_;
    return left.low_ != right.low_ ? left.low_ < right.low_ : left.pair() < right.pair();
  }

 private:
  /// Returns eight bytes of the key as a big-endian integer, padded with zeros.
  static std::uint64_t word(std::string_view key, std::size_t at) noexcept {
    if (key.size() >= at + 8) return __builtin_bswap64(get_fixed<std::uint64_t>(key.data() + at));
    std::uint64_t bits = 0;
    for (int shift = 56; at < key.size(); shift -= 8)
      bits |= std::uint64_t{static_cast<unsigned char>(key[at++])} << shift;
    return bits;
  }

  std::uint64_t high_ = 0;
  std::uint64_t low_ = 0;
  const char* at_ = nullptr;
  std::uint32_t key_bytes_ = 0;
  std::uint32_t value_bytes_ = 0;
};

/// Owns copies of pairs, whose bytes stay valid as long as this object. add() only appends. The map by key is built on
/// demand, so a command that never reads its new entries does not pay for it.
class Entries {
 public:
  using Positions = std::map<std::string_view, std::size_t>;

  /// Requires: the key is not empty.
  void add(std::string_view key, std::string_view value);
  /// Removes the entry with this key, but if `value` is given, only if it has that value. Returns whether it did.
  bool remove(std::string_view key, std::optional<std::string_view> value);
  void clear();

  std::size_t size() const { return entries_.size() - removed_; }
  /// Maps each key to its position in all().
  const Positions& by_key();
  /// The entries in the order of add(), or of the last sorted(). A removed entry stays in place with an empty key.
  std::span<const Entry> all() const { return entries_; }
  /// Drops the removed entries, and sorts the others in place.
  std::span<const Entry> sorted();

 private:
  std::pmr::monotonic_buffer_resource bytes_;
  std::vector<Entry> entries_;
  std::size_t removed_ = 0;
  Positions positions_;
  std::size_t positioned_ = 0;  ///< how many of the first entries by_key() has added to `positions_`
};

}  // namespace flotilla::state::runs
