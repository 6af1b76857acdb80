// Reads the log that one disk would return after a power loss. The real recovery reads it from a copy of the disk.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "flotilla/error.hpp"
#include "log/log.hpp"
#include "raft/ready.hpp"
#include "testing/files/memory_file.hpp"

namespace flotilla::sim {

struct DiskLog {
  struct Stamp {
    Term term;
    std::uint32_t crc = 0;  ///< of the whole record
    friend bool operator==(const Stamp&, const Stamp&) = default;
  };
  raft::HardState hard_state;
  Index commit_index;
  Index first_index{1};
  Term base_term;              ///< term of the entry before first_index, if `entries` is empty
  std::vector<Stamp> entries;  ///< from first_index on

  Index last_index() const { return Index{first_index.value + entries.size() - 1}; }
  Term last_term() const { return entries.empty() ? base_term : entries.back().term; }
  std::optional<Term> term_at(Index index) const;
};

/// Returns the log that a power loss would leave now if nothing unsynced survived. Does not change the disk. Returns an
/// empty log if the disk has none.
Result<DiskLog> read_disk_log(const files::MemoryFileSystem& files, const std::string& directory);

/// The places of the log's blocks, oldest first. A crash can damage only the last of them.
struct Place {
  std::string path;
  std::size_t offset = 0;
  std::size_t bytes = 0;
  bool holds_entries = false;
};
std::vector<Place> blocks(files::MemoryFileSystem& files, const std::string& directory);

}  // namespace flotilla::sim
