// What a command must write to get back to one of its savepoints. savepoints.cpp fills and uses it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "engine/lmdb/lmdb.hpp"
#include "flotilla/txn.hpp"
#include "flotilla/types.hpp"

namespace flotilla::state {

/// The opposite of one write.
struct UndoStep {
  enum class Target : std::uint8_t {
    pair,   ///< of a table, as it is stored
    row,    ///< of the reserved table
    entry,  ///< that the command has added to a log-structured index, and that is still in memory
  };
  Target target = Target::pair;
  bool removes = false;
  TableKind kind = TableKind::plain;
  MDB_dbi dbi = 0;
  Bytes key = {};
  Bytes value = {};
};

/// Invariant: it is empty unless a savepoint is open.
struct UndoLog {
  unsigned depth = 0;  ///< the number of open savepoints
  std::vector<UndoStep> steps = {};
  std::size_t bytes = 0;              ///< see savepoint_bytes_max
  std::vector<MDB_dbi> created = {};  ///< such a table stays, and is empty again

  bool is_open() const noexcept { return depth > 0; }
};

}  // namespace flotilla::state
