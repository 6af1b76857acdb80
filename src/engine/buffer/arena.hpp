// The memory of one layer of the write buffer, and the records in it. A record never moves, and is freed only with the
// whole arena, so views of it stay valid.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <new>
#include <string_view>
#include <utility>

#include "base/assert.hpp"
#include "base/stripe.hpp"
#include "engine/buffer/spare_memory.hpp"
#include "engine/lmdb/mapped_pages.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::state::buffer {

/// A position in an arena, in units of four bytes. 0 means none.
using Offset = std::uint32_t;
/// The number of a batch within one layer. The first is 1.
using Commit = std::uint32_t;

/// What orders the pairs of a table: the key and, in a table with duplicates, the value. In a plain table, `second` is
/// empty.
using SortKey = KeyValue;

inline SortKey sort_key_of(TableKind kind, const KeyValue& pair) noexcept {
  return {pair.first, kind == TableKind::plain ? std::string_view() : pair.second};
}

inline int compare(const SortKey& left, const SortKey& right) noexcept {
  const int order = compare_keys(left.first, right.first);
  return order != 0 ? order : compare_keys(left.second, right.second);
}

/// The result of one write to a sort key. In a plain table, the value follows this header. A version never changes once
/// readers can see it.
struct Version {
  Offset older;        ///< the last version of an earlier commit
  Offset older_epoch;  ///< the same for an earlier epoch of 256 commits, so that old readers can skip ahead
  Commit commit;
  std::uint32_t value_bytes : 31;
  std::uint32_t is_removed : 1;

  std::string_view value() const noexcept { return {reinterpret_cast<const char*>(this + 1), value_bytes}; }
};

/// A sort key that was written, with the head of its list of versions. The bytes of the sort key follow this header.
struct Node {
  std::atomic<Offset> newest;  ///< 0 if all its writes were undone
  std::uint32_t table : 14;
  std::uint32_t key_bytes : 9;
  std::uint32_t duplicate_bytes : 9;

  SortKey sort_key() const noexcept {
    const char* const bytes = reinterpret_cast<const char*>(this + 1);
    return {{bytes, key_bytes}, {bytes + key_bytes, duplicate_bytes}};
  }
  TableKind kind() const noexcept { return duplicate_bytes == 0 ? TableKind::plain : TableKind::sorted_duplicates; }
  KeyValue pair(const Version& version) const noexcept {
    return duplicate_bytes == 0 ? KeyValue(sort_key().first, version.value()) : sort_key();
  }
};
static_assert(key_bytes_max < 512 && duplicate_bytes_max < 512);

/// Records are allocated upwards from its beginning, and tree pages, which are whole cache
/// lines, downwards from its end. Thread: any for at(), and the writer for the rest.
class Arena {
 public:
  static constexpr std::size_t unit_bytes = 4;
  static constexpr std::size_t line_bytes = 64;

  /// Throws std::bad_alloc.
  Arena(std::size_t bytes, std::shared_ptr<SpareMemory> spare)
      : bytes_(bytes / line_bytes * line_bytes), spare_(std::move(spare)), memory_(spare_->take(bytes_, is_zeroed_)) {}
  Arena(const Arena&) = delete;
  Arena& operator=(const Arena&) = delete;
  ~Arena() { spare_->give_back(std::move(memory_)); }

  template <class T>
  T* at(Offset offset) const noexcept {
    return reinterpret_cast<T*>(memory_.get() + std::size_t{offset} * unit_bytes);
  }
  Offset add_record(std::size_t bytes) {
    FLOTILLA_ASSERT(bytes <= free_bytes());
    const auto offset = static_cast<Offset>(low_ / unit_bytes);
    low_ += (bytes + unit_bytes - 1) / unit_bytes * unit_bytes;
    prefetch(at<char>(offset) + 16 * line_bytes, 2 * line_bytes);
    return offset;
  }
  Offset add_zeros(std::size_t bytes) {
    const Offset offset = add_record(bytes);
    if (!is_zeroed_) std::memset(at<char>(offset), 0, bytes);
    return offset;
  }
  Offset add_page(std::size_t bytes) {
    FLOTILLA_ASSERT(bytes <= free_bytes());
    high_ -= bytes;
    return static_cast<Offset>(high_ / unit_bytes);
  }
  std::size_t free_bytes() const noexcept { return high_ - low_; }
  std::size_t used_bytes() const noexcept { return bytes_ - free_bytes(); }

 private:
  const std::size_t bytes_;
  const std::shared_ptr<SpareMemory> spare_;
  bool is_zeroed_ = false;
  Mapping memory_;
  // The writer's fields have a cache line of their own. The first line of the memory stays unused, so no offset is 0.
  alignas(stripe_alignment) std::size_t low_ = line_bytes;
  std::size_t high_ = bytes_;
};

}  // namespace flotilla::state::buffer
