// An undo log for one command: the writes that revert its writes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <new>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/pairs/pairs.hpp"

namespace flotilla::state {

/// Thread: apply.
class UndoRecord {
 public:
  /// Beyond this size, the record is abandoned. Undoing the command then means restarting its batch.
  static constexpr std::size_t bytes_max = 16U << 20;

  void begin() noexcept {
    steps_.clear();
    bytes_.clear();
    is_complete_ = true;
  }
  /// Records nothing more until begin().
  void discard() noexcept { is_complete_ = false; }
  bool is_complete() const noexcept { return is_complete_; }

  /// Adds the removal of a new pair, or the put of an old one.
  [[gnu::flatten]] void add(MDB_dbi dbi, TableKind kind, bool removes, const KeyValue& pair) noexcept {
    const std::string_view value = removes && kind == TableKind::plain ? std::string_view() : pair.second;
    if (bytes_.size() + steps_.size() * sizeof(Step) + value.size() > bytes_max) discard();
    if (!is_complete_) return;
    try {
      bytes_.append(pair.first).append(value);
      steps_.push_back({dbi, static_cast<std::uint32_t>(value.size()), static_cast<std::uint16_t>(pair.first.size()),
                        kind, removes});
    } catch (const std::bad_alloc&) {
      discard();
    }
  }

  /// Calls write(dbi, kind, PairWrite) for each step from the last to the first. Returns whether all writes are undone.
  template <class Write>
  bool revert(Write write) {
    if (!is_complete_) return false;
    discard();
    std::size_t offset = bytes_.size();
    for (auto step = steps_.rbegin(); step != steps_.rend(); ++step) {
      offset -= step->key_bytes + step->value_bytes;
      const std::string_view bytes = std::string_view(bytes_).substr(offset);
      const KeyValue pair{bytes.substr(0, step->key_bytes), bytes.substr(step->key_bytes, step->value_bytes)};
      if (write(step->dbi, step->kind, PairWrite::of(step->kind, step->removes, pair)) != 0) return false;
    }
    return true;
  }

 private:
  struct Step {
    MDB_dbi dbi;
    std::uint32_t value_bytes;
    std::uint16_t key_bytes;
    TableKind kind;
    bool removes;
  };
  std::vector<Step> steps_;
  std::string bytes_;  ///< the key and the value of each step
  bool is_complete_ = false;
};

}  // namespace flotilla::state
