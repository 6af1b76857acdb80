// Collects a few puts, so that their lookups can run together. Each put needs the old value, for its table's checksum
// and size, and its position in the layer. On large data, both searches mostly wait for memory, and several interleaved
// searches take little longer than one.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "engine/buffer/layer.hpp"
#include "engine/lmdb/tree_search.hpp"

namespace flotilla::state::buffer {

/// Only for plain tables. Thread: apply.
class PutQueue {
 public:
  static constexpr std::size_t pair_bytes_max = 1024;
  struct Put {
    LookupKey lookup;
    std::string_view value;
  };

  std::span<const Put> puts() const noexcept { return {puts_.data(), count_}; }
  std::size_t bytes() const noexcept { return used_; }
  bool is_full() const noexcept { return count_ == puts_.size(); }
  /// These two may return true wrongly, but never false.
  bool may_have(MDB_dbi dbi) const noexcept { return (tables_ >> dbi % 64 & 1) != 0; }
  bool may_have(const LookupKey& lookup) const noexcept {
    return may_have(lookup.table) &&
           std::ranges::any_of(puts(), [&](const Put& put) { return put.lookup.hash == lookup.hash; });
  }
  /// How many of the first puts belong to commands before the running one.
  std::size_t earlier() const noexcept { return earlier_; }

  /// Copies the pair. Requires: it has at most pair_bytes_max, and the queue is not full.
  void add(LookupKey lookup, std::string_view value, std::string_view suffix) noexcept {
    lookup.sort_key.first = copy(lookup.sort_key.first);
    const char* const joined = copy(value).data();
    puts_[count_++] = {lookup, {joined, value.size() + copy(suffix).size()}};
    tables_ |= std::uint64_t{1} << lookup.table % 64;
  }
  void begin_command() noexcept {
    earlier_ = count_;
    earlier_bytes_ = used_;
  }
  void undo_command() noexcept {
    count_ = earlier_;
    used_ = earlier_bytes_;
  }
  /// Empties the queue. The puts that puts() has returned stay valid until the next add().
  void clear() noexcept { tables_ = count_ = used_ = earlier_ = earlier_bytes_ = 0; }

 private:
  std::string_view copy(std::string_view bytes) noexcept {
    char* const to = bytes_.data() + used_;
    std::ranges::copy(bytes, to);
    used_ += bytes.size();
    return {to, bytes.size()};
  }

  std::size_t count_ = 0;
  std::size_t used_ = 0;
  std::size_t earlier_ = 0;
  std::size_t earlier_bytes_ = 0;
  std::uint64_t tables_ = 0;  ///< one bit for each table with a put, by its handle modulo 64
  std::array<Put, searches_max> puts_;
  std::array<char, searches_max * pair_bytes_max> bytes_;
};

}  // namespace flotilla::state::buffer
