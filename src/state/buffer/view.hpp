// The layers of the write buffer as one transaction sees them.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "state/buffer/layer.hpp"

namespace flotilla::state::buffer {

/// It fits each transaction of LMDB that has all earlier layers and no later commit, because a write that is in both does no harm.
struct View {
  struct Part {
    std::shared_ptr<Layer> layer;  ///< may be nullptr
    Commit commit = 0;
  };
  static constexpr std::size_t active = 0;  ///< takes the writes
  static constexpr std::size_t sealed = 1;  ///< waits for its flush

  std::array<Part, 2> parts;
  std::uint64_t generation = 0;  ///< changes with the layers

  bool empty() const noexcept { return !parts[active].layer && !parts[sealed].layer; }
  /// Requires: the view is not empty.
  const Part& newest() const noexcept { return parts[parts[active].layer ? active : sealed]; }
  bool has_table(MDB_dbi dbi) const noexcept {
    const auto has = [dbi](const Part& part) { return part.layer && !part.layer->order(dbi).empty(); };
    return has(parts[active]) || has(parts[sealed]);
  }
  /// Thread: apply.
  bool ends_before(const Sought& sought) const noexcept {
    const auto ends = [&](const Part& part) {
      return !part.layer || part.layer->order(sought.table).ends_before(part.layer->arena(), sought.place);
    };
    return ends(parts[active]) && ends(parts[sealed]);
  }
  void see_newest_commit() noexcept {
    for (Part& part : parts) part.commit = part.layer ? part.layer->committed() : 0;
  }
  /// nullptr if LMDB has the answer.
  const Version* find(const Sought& sought) const noexcept {
    if (parts[sealed].layer) parts[sealed].layer->prefetch_slot(sought);
    for (const auto& [layer, commit] : parts) {
      const Node* const node = layer ? layer->find(sought) : nullptr;
      if (node == nullptr) continue;
      layer->prefetch_version(*node);
      if (const Version* const version = layer->version_of(*node, commit)) return version;
    }
    return nullptr;
  }
};

/// Visits each place that a layer of the view has for one table.
class ViewCursor {
 public:
  ViewCursor(const View& view, MDB_dbi dbi) noexcept : view_(view), dbi_(dbi) {}

  /// See KeyOrder::Cursor::seek(). Later steps go in the same direction.
  void seek(const Place* place, bool forward) noexcept {
    forward_ = forward;
    for (std::size_t i = 0; i < cursors_.size(); ++i) {
      if (const auto& layer = view_.parts[i].layer)
        cursors_[i].seek(layer->arena(), layer->order(dbi_), place, forward);
    }
    arrive();
  }
  void step() noexcept {
    for (std::size_t i = first_; i <= last_; ++i) cursors_[i].step(forward_);
    arrive();
  }
  bool is_forward() const noexcept { return forward_; }
  /// nullptr at the end.
  const Node* node() const noexcept { return cursors_[first_].node(); }

  struct Seen {
    const Version* version = nullptr;  ///< nullptr if the view has no write of this place
    const Layer* layer = nullptr;
  };
  Seen seen() const noexcept {
    for (std::size_t i = first_; i <= last_; ++i) {
      const auto& [layer, commit] = view_.parts[i];
      if (const Version* const version = layer->version_of(*cursors_[i].node(), commit)) return {version, layer.get()};
    }
    return {};
  }

 private:
  void arrive() noexcept {
    const Node* const newer = cursors_[View::active].node();
    const Node* const older = cursors_[View::sealed].node();
    const int order = older == nullptr   ? -1
                      : newer == nullptr ? 1
                                         : (forward_ ? 1 : -1) * compare(newer->place(), older->place());
    first_ = order <= 0 ? View::active : View::sealed;
    last_ = order >= 0 ? View::sealed : View::active;
  }

  const View& view_;
  const MDB_dbi dbi_;
  bool forward_ = true;
  std::size_t first_ = 0;  ///< the cursors from this one to last_ are at the present place
  std::size_t last_ = 0;
  std::array<KeyOrder::Cursor, 2> cursors_;
};

}  // namespace flotilla::state::buffer
