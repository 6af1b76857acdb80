#include "db/open/preload.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <system_error>

#include "datadir/layout.hpp"
#include "engine/lmdb/read_ahead.hpp"

namespace flotilla::db {

std::unique_ptr<Preload> Preload::start(const Options& options, std::uint64_t (*memory_bytes)()) try {
  const std::filesystem::path file = options.data_dir / datadir::state_name / "data.mdb";
  std::error_code missing;
  const std::uint64_t bytes = std::filesystem::file_size(file, missing);
  const bool is_read_anyway = bytes <= options.verify_bytes_max;
  if (!options.preload || missing || is_read_anyway || bytes > memory_bytes() / 2) return nullptr;
  return std::make_unique<Preload>(file, bytes);
} catch (const std::system_error&) {  // the thread could not be started
  return nullptr;
}

Preload::Preload(const std::filesystem::path& file, std::uint64_t bytes)
    : thread_("flotilla-load", [this, file, bytes] { read(file, bytes); }) {}

/// Asks the system to read the file in small ranges. Plain reads would leave it in large folios of the page cache,
/// which are slow to write to later; see Environment::extend().
void Preload::read(const std::filesystem::path& file, std::uint64_t bytes) const noexcept {
  constexpr off_t step = state::read_ahead_bytes;
  // This limit keeps the disk's queue short, because the syncs of the log wait in it too.
  constexpr off_t in_flight = 16 * step;
  const int descriptor = ::open(file.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return;
  ::posix_fadvise(descriptor, 0, 0, POSIX_FADV_RANDOM);
  for (off_t at = 0; at < static_cast<off_t>(bytes) && !is_stopped_; at += step) {
    ::posix_fadvise(descriptor, at, step, POSIX_FADV_WILLNEED);
    // Reading one byte waits until an earlier range has arrived.
    if (char byte = 0; at >= in_flight && ::pread(descriptor, &byte, 1, at - in_flight) != 1) break;
  }
  ::close(descriptor);
}

}  // namespace flotilla::db
