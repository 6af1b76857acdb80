// A batch that has run, but that nobody sees until a majority has confirmed it (docs/design.md, "Agreement").
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/buffer/pending_writes.hpp"
#include "engine/lmdb/catalog.hpp"
#include "state/rows/sessions.hpp"
#include "state/values/applied.hpp"
#include "state/values/event_list.hpp"

namespace flotilla::state {

/// Has all that publishing the batch shows to others. The objects are used again, so that a batch allocates little.
struct PendingBatch {
  Applied applied;
  buffer::PendingWrites writes;
  std::shared_ptr<const Nodes> nodes;      ///< nullptr if they have not changed
  std::shared_ptr<const Catalog> catalog;  ///< likewise
  std::uint64_t next_expiry = 0;           ///< see Requests
  // For the change feed:
  bool has_changes = false;
  EventList changes;
  std::vector<std::uint64_t> digests;
  // For the journal:
  std::shared_ptr<const StoredSchema> schema_before;
  std::optional<std::string> effects;
};

}  // namespace flotilla::state
