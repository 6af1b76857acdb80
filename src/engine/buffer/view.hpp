// The layers of the write buffer as one transaction sees them.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "engine/buffer/layer.hpp"

namespace flotilla::state::buffer {

/// A view can be merged with any LMDB transaction that includes all older layers, and no commit newer than the view.
/// LMDB may already include some of the view's writes, because seeing a write in both does no harm.
struct View {
  struct Part {
    std::shared_ptr<Layer> layer;  ///< may be nullptr
    Commit commit = 0;             ///< the newest one that this view sees
  };
  static constexpr std::size_t active = 0;  ///< takes the writes
  static constexpr std::size_t sealed = 1;  ///< waits for its flush

  std::array<Part, 2> parts;
  std::uint64_t generation = 0;  ///< changes with the layers
  bool is_of_batch = false;      ///< the running batch reads its own writes through it
  /// Cursors add how often they had to merge a layer with LMDB; nullptr if that is of no interest.
  std::atomic<std::uint64_t>* merged_steps = nullptr;

  bool empty() const noexcept { return !parts[active].layer && !parts[sealed].layer; }
  /// Requires: the view is not empty.
  const Part& newest() const noexcept { return parts[parts[active].layer ? active : sealed]; }
  bool has_table(MDB_dbi dbi) const noexcept {
    const auto has = [dbi](const Part& part) { return part.layer && !part.layer->order(dbi).empty(); };
    return has(parts[active]) || has(parts[sealed]);
  }
  /// Whether all buffered keys of the table are before this one. Thread: apply.
  bool ends_before(const LookupKey& lookup) const noexcept {
    const auto ends = [&](const Part& part) {
      return !part.layer || part.layer->order(lookup.table).ends_before(part.layer->arena(), lookup.sort_key);
    };
    return ends(parts[active]) && ends(parts[sealed]);
  }
  /// The active layer is read first, so whoever sees one of its commits sees all of the sealed one.
  void see_published() noexcept {
    for (Part& part : parts) part.commit = part.layer ? part.layer->published() : 0;
  }
  /// Thread: apply.
  void see_pending() noexcept {
    for (Part& part : parts) part.commit = part.layer ? part.layer->committed() : 0;
  }
  bool has_pending() const noexcept {
    const auto has = [](const Part& part) { return part.layer && part.layer->has_pending(); };
    return has(parts[active]) || has(parts[sealed]);
  }
  /// Returns the newest visible version, or nullptr if there is none and LMDB must be asked.
  const Version* find(const LookupKey& lookup) const noexcept {
    if (parts[sealed].layer) parts[sealed].layer->prefetch_slot(lookup);
    for (const auto& [layer, commit] : parts) {
      const Node* const node = layer ? layer->find(lookup) : nullptr;
      if (node == nullptr) continue;
      layer->prefetch_version(*node);
      if (const Version* const version = layer->version_of(*node, commit)) return version;
    }
    return nullptr;
  }
};

/// Visits, in order, each sort key of one table that either layer of the view has.
class ViewCursor {
 public:
  ViewCursor(const View& view, MDB_dbi dbi) noexcept : view_(view), dbi_(dbi) {}

  /// See KeyOrder::Cursor::seek(). Later steps go in the same direction.
  void seek(const SortKey* sort_key, bool forward) noexcept {
    forward_ = forward;
    for (std::size_t i = 0; i < cursors_.size(); ++i) {
      if (const auto& layer = view_.parts[i].layer)
        cursors_[i].seek(layer->arena(), layer->order(dbi_), sort_key, forward);
    }
    select_cursors();
  }
  void step() noexcept {
    for (std::size_t i = first_; i <= last_; ++i) cursors_[i].step(forward_);
    select_cursors();
  }
  bool is_forward() const noexcept { return forward_; }
  /// nullptr at the end.
  const Node* node() const noexcept { return cursors_[first_].node(); }

  struct Visible {
    const Version* version = nullptr;  ///< nullptr if the view sees no write of this key
    const Layer* layer = nullptr;
  };
  Visible visible() const noexcept {
    for (std::size_t i = first_; i <= last_; ++i) {
      const auto& [layer, commit] = view_.parts[i];
      if (const Version* const version = layer->version_of(*cursors_[i].node(), commit)) return {version, layer.get()};
    }
    return {};
  }

 private:
  /// Finds out which of the two cursors is at the next sort key. Both are if the layers share that key.
  void select_cursors() noexcept {
    const Node* const newer = cursors_[View::active].node();
    const Node* const older = cursors_[View::sealed].node();
    const int order = older == nullptr   ? -1
                      : newer == nullptr ? 1
                                         : (forward_ ? 1 : -1) * compare(newer->sort_key(), older->sort_key());
    first_ = order <= 0 ? View::active : View::sealed;
    last_ = order >= 0 ? View::sealed : View::active;
  }

  const View& view_;
  const MDB_dbi dbi_;
  bool forward_ = true;
  std::size_t first_ = 0;  ///< the cursors from first_ through last_ are at the current sort key
  std::size_t last_ = 0;
  std::array<KeyOrder::Cursor, 2> cursors_;
};

}  // namespace flotilla::state::buffer
