#include "state/lmdb/file_claim.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <map>
#include <mutex>
#include <utility>

#include <fmt/format.h>

#include "state/lmdb/lmdb.hpp"

namespace flotilla::state {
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
