// The writes of a batch that has ended in the write buffer, but that readers and flushes do not see yet.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "engine/buffer/layer.hpp"

namespace flotilla::state::buffer {

/// One write of a batch.
struct Written {
  Layer::Change change;
  MDB_dbi dbi;
  int added_pairs;  ///< how the write has changed the size of the table
};

struct PendingWrites {
  std::shared_ptr<Layer> layer;
  Commit commit = 0;
  std::vector<Written> written;

  /// Requires: all earlier batches are published. Thread: any.
  void publish() noexcept {
    std::exchange(layer, nullptr)->publish(commit);
    written.clear();
  }
};

}  // namespace flotilla::state::buffer
