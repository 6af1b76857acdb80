#include "engine/lmdb/lock_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "engine/lmdb/lmdb.hpp"
#include "files/file.hpp"

namespace flotilla::state {
namespace {

/// Tools such as `flotilla doctor` open the database for a moment, so this is worth waiting for.
constexpr std::chrono::milliseconds lock_patience{2000};
constexpr std::chrono::milliseconds lock_poll{10};

/// Creates the lock file with all its space, and LMDB keeps the length that it finds. LMDB itself would create a sparse
/// file and map it. If the disk were full when a reader first uses its slot, the system would kill the process. Writes
/// nothing into the file, because another process may just have opened it.
Result<void> make_lock_file(const std::filesystem::path& path, unsigned slots) {
  constexpr std::uint64_t head_bytes = 4096;
  constexpr std::uint64_t slot_bytes = 64;
  // Always on the real file system, like LMDB itself: a start does not need what an earlier run left in this file.
  const auto file = files::open_or_create(files::posix_file_system(), path);
  if (!file) return fail(file.error());
  files::forbid_copy_on_write(**file);
  return (*file)->allocate(head_bytes + slots * slot_bytes);
}

}  // namespace

Result<pid_t> lock_holder(const std::filesystem::path& lock_path) {
  if (std::error_code unknown; std::filesystem::is_directory(lock_path, unknown)) {
    return fail(Errc::io_error, fmt::format("{} is a directory. No data was changed. Move it away: a start creates the "
                                            "lock file again",
                                            lock_path.string()));
  }
  // Closing the file drops this process's locks on it. It has none.
  const auto file = files::posix_file_system().open(lock_path, files::FileSystem::Mode::read);
  if (!file && file.error() == Errc::not_found) return 0;
  if (!file) return fail(file.error());
  struct flock lock {};
  lock.l_type = F_WRLCK;
  lock.l_whence = SEEK_SET;
  lock.l_start = 0;  // LMDB locks the first byte as long as the environment is open
  lock.l_len = 1;
  if (::fcntl((*file)->descriptor(), F_GETLK, &lock) != 0) {
    return fail(lmdb::error_of(errno, fmt::format("look for locks on {}", lock_path.string())));
  }
  if (lock.l_type == F_UNLCK) return 0;
  return lock.l_pid > 0 ? lock.l_pid : -1;
}

Result<void> renew_lock_file(const std::filesystem::path& directory, unsigned slots) {
  FLOTILLA_ASSERT(slots > 0);
  const std::filesystem::path path = directory / "lock.mdb";
  const auto until = std::chrono::steady_clock::now() + lock_patience;
  // If a process still used the old lock file, the two processes would not see each other's readers.
  for (;;) {
    const auto holder = lock_holder(path);
    if (!holder) return fail(holder.error());
    if (*holder == 0) break;
    if (std::chrono::steady_clock::now() >= until) {
      return fail(Errc::in_use, fmt::format("{} is open in {}; nothing was changed. End that process, then try again",
                                            directory.string(),
                                            *holder > 0 ? fmt::format("process {}", *holder) : "another process"));
    }
    std::this_thread::sleep_for(lock_poll);
  }
  std::error_code code;
  std::filesystem::remove(path, code);
  if (code) return fail(lmdb::error_of(code.value(), fmt::format("remove {}", path.string())));
  return make_lock_file(path, slots);
}

namespace {

/// The claimed files, each with the process that claimed it. A forked child inherits the map, but not the claims.
struct Registry {
  std::mutex mutex;
  std::map<FileId, pid_t> claims;
};
Registry& registry() {
  static auto* const instance = new Registry;  // never destroyed, because environments may outlive static objects
  return *instance;
}

}  // namespace

Result<FileClaim> FileClaim::of(const std::filesystem::path& file) {
  // O_PATH: closing such a descriptor drops no locks.
  const int descriptor = ::open(file.c_str(), O_PATH | O_CLOEXEC);
  struct stat info {};
  if (descriptor < 0 || ::fstat(descriptor, &info) != 0) {
    const int code = errno;
    if (descriptor >= 0) ::close(descriptor);
    return fail(lmdb::error_of(code, fmt::format("open {}", file.string())));
  }
  const FileId id{info.st_dev, info.st_ino};
  const std::lock_guard lock(registry().mutex);
  const auto [at, added] = registry().claims.try_emplace(id, ::getpid());
  if (!added && at->second == ::getpid()) {
    ::close(descriptor);
    return fail(Errc::in_use,
                fmt::format("this process still has {} open: a ReadTxn of a DB that was closed keeps it. End that "
                            "transaction, then open the directory again; nothing was changed",
                            file.string()));
  }
  at->second = ::getpid();
  return FileClaim(id, descriptor);
}

FileClaim::FileClaim(FileClaim&& other) noexcept
    : id_(other.id_), descriptor_(std::exchange(other.descriptor_, -1)), held_(std::exchange(other.held_, false)) {}

FileClaim::~FileClaim() {
  if (held_) {
    const std::lock_guard lock(registry().mutex);
    registry().claims.erase(id_);
  }
  if (descriptor_ >= 0) ::close(descriptor_);
}

}  // namespace flotilla::state
