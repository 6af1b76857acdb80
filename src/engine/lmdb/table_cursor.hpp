// A cursor that remembers its last search. A typed write often searches for one key three times: for contains(), for the
// old row, and for the write itself. And sorted batches ask for one key after the other.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/lmdb/lmdb.hpp"
#include "engine/lmdb/mapped_pages.hpp"

namespace flotilla::state {

/// Invariant: unless `last_` is `unknown`, LMDB's cursor stands where a search for the last key ends, and `last_` tells
/// whether the table has that key. So whoever writes to the table must call inserted() or close(), except after replacing
/// the value of that key. Thread: that of the transaction.
class TableCursor {
 public:
  /// Opens the cursor unless it is open. Returns LMDB's code.
  int open(MDB_txn* txn, MDB_dbi dbi) noexcept { return lmdb::ensure_cursor(txn, dbi, cursor_); }
  void close() noexcept {
    cursor_.reset();
    last_ = Last::unknown;
  }
  /// Returns nullptr unless it is open.
  MDB_cursor* get() const noexcept { return cursor_.get(); }

  /// Does what MDB_SET does. Requires: the cursor is open, and its table is plain.
  int find(std::string_view key, MDB_val& value) noexcept {
    const std::uint64_t tail = tail_of(key);
    const std::uint64_t distance = has_last_head(key) ? tail - tail_ : UINT64_MAX;
    if (distance == 0 && last_ == Last::missing) return MDB_NOTFOUND;
    MDB_val wanted = lmdb::to_val(key);
    if (distance == 0) return mdb_cursor_get(get(), &wanted, &value, MDB_GET_CURRENT);
    int code = last_ == Last::found && distance <= steps_max ? step_to(key, distance, value) : MDB_NOTFOUND;
    if (code == MDB_NOTFOUND) code = mdb_cursor_get(get(), &wanted, &value, MDB_SET);
    const std::string_view head = head_of(key);
    last_ = head.size() > head_.size() ? Last::unknown : outcome_of(code);
    key_bytes_ = key.size();
    head.copy(head_.data(), head_.size());
    tail_ = tail;
    return code;
  }
  /// Call this after a put of the key that find() has missed.
  void inserted() noexcept { last_ = Last::unknown; }

 private:
  enum class Last : std::uint8_t { unknown, found, missing };
  /// A search costs about as much as so many steps.
  static constexpr std::uint64_t steps_max = 4;

  static Last outcome_of(int code) noexcept {
    return code == 0 ? Last::found : code == MDB_NOTFOUND ? Last::missing : Last::unknown;
  }
  // The tail of a key is the number in its last eight bytes, and the head is what comes before them.
  static std::string_view head_of(std::string_view key) noexcept {
    return {key.data(), key.size() - std::min(key.size(), sizeof tail_)};
  }
  static std::uint64_t tail_of(std::string_view key) noexcept {
    if (key.size() >= sizeof tail_) return __builtin_bswap64(at<std::uint64_t>(key, key.size() - sizeof tail_));
    std::uint64_t tail = 0;
    for (const char byte : key) tail = tail << 8 | static_cast<unsigned char>(byte);
    return tail;
  }
  bool has_last_head(std::string_view key) const noexcept {
    const std::string_view head = head_of(key);
    return last_ != Last::unknown && key.size() == key_bytes_ && compare_keys(head, {head_.data(), head.size()}) == 0;
  }
  /// Looks for the key among the next pairs. MDB_NOTFOUND says only that it is not among those.
  int step_to(std::string_view key, std::uint64_t steps, MDB_val& value) const noexcept {
    MDB_val next{};
    for (; steps > 0; --steps) {
      if (const int code = mdb_cursor_get(get(), &next, &value, MDB_NEXT); code != 0) return code;
      if (compare_keys(lmdb::to_view(next), key) == 0) return 0;
    }
    return MDB_NOTFOUND;
  }

  lmdb::CursorOwner cursor_;
  Last last_ = Last::unknown;
  // The last key:
  std::size_t key_bytes_ = 0;
  std::uint64_t tail_ = 0;
  std::array<char, 56> head_{};  ///< a key with a longer one is not remembered
};

}  // namespace flotilla::state
