#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>

#include "engine/buffer/limits.hpp"
#include "files/file.hpp"
#include "flotilla/options.hpp"

namespace flotilla::state {

struct StoreOptions {
  std::filesystem::path directory;            ///< see state::Directory; created if missing
  std::size_t map_size = Options().map_size;  ///< limit for the contents; the file may need map_reserve() more
  unsigned readers_max = Options().readers_max;
  std::size_t feed_bytes_max = Options().feed_bytes_max;
  bool sync = true;  ///< checkpoints are durable; tests of pure logic turn this off
  /// Files up to this size are verified: every page of the checkpoint is checked before LMDB opens the file, because
  /// LMDB follows damaged pages wherever they lead. This reads the whole contents. A copy that this process has just
  /// made does not need it.
  std::uint64_t verify_bytes_max = Options().verify_bytes_max;
  LogSink log_sink;
  files::FileSystem* files = &files::posix_file_system();
  /// If the process lacks the address space for map_size, the store takes a part of what is left. See Disk::map_bytes().
  bool may_map_less = false;
  Durability durability = Durability::every_commit;  ///< of the log; faults say what it may have lost
  buffer::Limits buffer = {};
  bool checks_meanings = false;  ///< see ReadersProgram
};

}  // namespace flotilla::state
