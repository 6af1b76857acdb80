#include "datadir/directory_lock.hpp"

#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "datadir/identity.hpp"
#include "datadir/layout.hpp"
#include "datadir/lock_holder.hpp"
#include "files/ownership.hpp"
#include "state/checkpoints/directory.hpp"

namespace flotilla::datadir {
namespace {

static_assert(lock_name == files::lock_file_name);

/// Explains the errno of a lock that was refused.
Error not_locked(const std::filesystem::path& data_dir) {
  if (const int reason = errno; reason != EWOULDBLOCK) {
    return {Errc::io_error,
            fmt::format("{} cannot be locked: {}. Nothing was changed. Use a file system that has locks",
                        data_dir.string(), std::generic_category().message(reason))};
  }
  return {Errc::in_use,
          fmt::format("{} is in use by {}; nothing was changed", data_dir.string(), describe_holder(data_dir))};
}

std::vector<std::filesystem::path> paths_in(const std::filesystem::path& directory) {
  std::vector<std::filesystem::path> paths;
  for (const std::string& name : files::posix_file_system().list(directory).value_or(std::vector<std::string>())) {
    paths.push_back(directory / name);
  }
  return paths;
}

/// A copy or a damaged directory may lack some of the signs.
bool holds_member(const std::filesystem::path& directory) {
  std::error_code unknown;
  const int signs =
      std::filesystem::is_regular_file(identity_path(directory), unknown) +
      std::filesystem::is_regular_file(lock_path(directory), unknown) +
      state::Directory::is_database(std::filesystem::read_symlink(state_path(directory), unknown).string());
  return signs >= 2 || read_identity(files::posix_file_system(), identity_path(directory));
}

/// The lock does not cover what a link leads to, and `cp -a` makes a copy that shares it with the original.
Result<void> check_not_linked(const std::filesystem::path& data_dir) {
  std::error_code unknown;
  if (std::filesystem::is_symlink(lock_path(data_dir), unknown)) {
    return fail(Errc::invalid_argument,
                fmt::format("{}/LOCK is a link, and nothing was changed. Remove it", data_dir.string()));
  }
  for (const std::filesystem::path& part : paths_in(data_dir)) {
    const std::string name = part.filename();
    if (name != log_name && !state::Directory::is_database(name)) continue;
    std::vector<std::filesystem::path> paths = paths_in(part);
    paths.insert(paths.begin(), part);
    for (const std::filesystem::path& path : paths) {
      if (!std::filesystem::is_symlink(path, unknown)) continue;
      return fail(Errc::invalid_argument,
                  fmt::format("{} is a link, so this directory may share data with another one. Nothing was changed. "
                              "In the original directory, replace the link with what it leads to. If this is a copy, "
                              "then make it again. To use another disk, move the whole data directory",
                              path.string()));
    }
  }
  return {};
}

}  // namespace

Result<void> check_not_nested(const std::filesystem::path& data_dir) {
  std::error_code unknown;
  auto path = std::filesystem::weakly_canonical(std::filesystem::absolute(data_dir, unknown), unknown);
  for (; path.has_relative_path(); path = path.parent_path()) {
    const std::string name = path.filename();
    if (name != log_name && name != state_name && !state::Directory::is_database(name)) continue;
    const std::filesystem::path outer = path.parent_path();
    if (!holds_member(outer)) continue;
    return fail(Errc::invalid_argument,
                fmt::format("{} belongs to the member in {}, and nothing was changed. To use that member, name its "
                            "directory. For a new member, name a directory elsewhere",
                            data_dir.string(), outer.string()));
  }
  return {};
}

pid_t DirectoryLock::holder(const std::filesystem::path& data_dir) {
  const auto text = files::read_file(files::posix_file_system(), lock_path(data_dir));
  pid_t pid = 0;
  if (text) std::from_chars(text->data(), text->data() + text->size(), pid);
  return pid;
}

Result<DirectoryLock> DirectoryLock::share(const std::filesystem::path& data_dir) {
  if (auto real = check_not_linked(data_dir); !real) return fail(real.error());
  files::FileSystem& files = files::posix_file_system();
  auto lock = open(files, data_dir, files.open(lock_path(data_dir), files::FileSystem::Mode::read));
  if (lock && !lock->try_lock(LOCK_SH)) return fail(not_locked(data_dir));
  return lock;
}

Result<DirectoryLock> DirectoryLock::take(const std::filesystem::path& data_dir, files::FileSystem& files) {
  if (auto real = check_not_linked(data_dir); !real) return fail(real.error());
  auto lock = open(files, data_dir, files::open_or_create(files, lock_path(data_dir)));
  if (!lock) return lock;
  if (!lock->try_lock(LOCK_EX)) {
    // A member takes an exclusive lock. Tools that only examine the directory share theirs.
    if (!lock->try_lock(LOCK_SH)) return fail(not_locked(data_dir));
    return fail(Errc::in_use, fmt::format("`flotilla doctor` is examining {}. Start the member again when it has ended",
                                          data_dir.string()));
  }
  if (auto written = lock->file_->write_at(0, holder_lines()); !written) return fail(written.error());
  return lock;
}

Result<DirectoryLock> DirectoryLock::open(files::FileSystem& files, const std::filesystem::path& data_dir,
                                          Result<std::unique_ptr<files::File>> file) {
  if (!file) return fail(file.error());
  auto directory = files.open(data_dir, files::FileSystem::Mode::directory);
  if (!directory) return fail(directory.error());
  return DirectoryLock(std::move(*file), std::move(*directory));
}

DirectoryLock::DirectoryLock(std::unique_ptr<files::File> file, std::unique_ptr<files::File> directory)
    : file_(std::move(file)),
      directory_(std::move(directory)),
      taker_(::getpid()),
      file_not_inherited_(file_->descriptor()),
      directory_not_inherited_(directory_->descriptor()) {}

DirectoryLock::DirectoryLock(DirectoryLock&& other) noexcept
    : file_(std::move(other.file_)),
      directory_(std::move(other.directory_)),
      taker_(other.taker_),
      file_not_inherited_(std::move(other.file_not_inherited_)),
      directory_not_inherited_(std::move(other.directory_not_inherited_)) {}

DirectoryLock& DirectoryLock::operator=(DirectoryLock&& other) noexcept {
  std::swap(file_, other.file_);
  std::swap(directory_, other.directory_);
  std::swap(taker_, other.taker_);
  std::swap(file_not_inherited_, other.file_not_inherited_);
  std::swap(directory_not_inherited_, other.directory_not_inherited_);
  return *this;
}

DirectoryLock::~DirectoryLock() {
  if (file_ == nullptr) return;
  if (::getpid() != taker_) {
    // A forked child has closed its copies of the descriptors, so it must not close them again.
    static_cast<void>(file_.release());
    static_cast<void>(directory_.release());
    return;
  }
  file_not_inherited_.end();
  directory_not_inherited_.end();
  ::flock(file_->descriptor(), LOCK_UN);
  ::flock(directory_->descriptor(), LOCK_UN);
}

bool DirectoryLock::try_lock(int how) const {
  if (::flock(file_->descriptor(), how | LOCK_NB) != 0) return false;
  // Some file systems, such as NFS, cannot lock a directory. There, data/LOCK has to be enough.
  return ::flock(directory_->descriptor(), how | LOCK_NB) == 0 || errno != EWOULDBLOCK;
}

}  // namespace flotilla::datadir
