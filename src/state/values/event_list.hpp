// The changes of some commands, in one piece of memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/feed.hpp"
#include "flotilla/types.hpp"
#include "flotilla/write.hpp"

namespace flotilla::state {

/// Changes in memory that something else owns.
class EventSpan {
 public:
  struct Item {
    Index index;
    std::uint64_t time;
    std::size_t table_at, table_size;  ///< in the bytes
    std::size_t at;                    ///< of the key, which the value follows
    std::size_t key_size, value_size;
    Write::Operation operation;
  };
  EventSpan() = default;
  EventSpan(std::span<const Item> items, std::string_view bytes) : items_(items), bytes_(bytes) {}

  std::size_t size() const noexcept { return items_.size(); }
  Event operator[](std::size_t position) const {
    const Item& item = items_[position];
    return {.index = item.index,
            .time = LogTime(std::chrono::microseconds(static_cast<std::int64_t>(item.time))),
            .operation = item.operation,
            .table = bytes_.substr(item.table_at, item.table_size),
            .key = bytes_.substr(item.at, item.key_size),
            .value = bytes_.substr(item.at + item.key_size, item.value_size)};
  }
  /// The bytes that copy_to() needs. Another copy may follow them.
  std::size_t copy_bytes() const noexcept {
    return items_.size_bytes() + (bytes_.size() / alignof(Item) + 1) * alignof(Item);
  }
  EventSpan copy_to(char* memory) const {
    std::memcpy(memory, items_.data(), items_.size_bytes());
    char* const bytes = memory + items_.size_bytes();
    return {{reinterpret_cast<const Item*>(memory), size()}, {bytes, bytes_.copy(bytes, bytes_.size())}};
  }

 private:
  std::span<const Item> items_;
  std::string_view bytes_;
};

class EventList {
 public:
  [[gnu::noinline]] void add(Index index, std::uint64_t time, Write::Operation operation, std::string_view table,
                             std::string_view key, std::string_view value) {
    // Most commands write to one table several times.
    const bool same = !items_.empty() && table == table_of(items_.back());
    const std::size_t table_at = same ? items_.back().table_at : bytes_.size();
    if (!same) bytes_ += table;
    const std::size_t at = bytes_.size();
    bytes_ += key;
    bytes_ += value;
    items_.push_back({index, time, table_at, table.size(), at, key.size(), value.size(), operation});
  }

  std::size_t size() const noexcept { return items_.size(); }
  bool empty() const noexcept { return items_.empty(); }
  /// Removes all changes from position `size` on.
  void cut(std::size_t size) {
    if (size >= items_.size()) return;
    // What they have in bytes_ stays, as a later change may share its table.
    items_.resize(size);
    if (items_.empty()) bytes_.clear();
  }
  /// Valid until the next call of a function that is not const.
  EventSpan span() const { return {items_, bytes_}; }
  /// Gives back the memory that was reserved for further changes.
  void shrink() {
    bytes_.shrink_to_fit();
    items_.shrink_to_fit();
  }
  std::size_t memory() const noexcept { return sizeof(*this) + bytes_.capacity() + items_.capacity() * sizeof(Item); }

 private:
  using Item = EventSpan::Item;
  std::string_view table_of(const Item& item) const {
    return std::string_view(bytes_).substr(item.table_at, item.table_size);
  }

  std::string bytes_;
  std::vector<Item> items_;
};

}  // namespace flotilla::state
