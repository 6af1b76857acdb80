#include <cerrno>
#include <climits>
#include <cstring>

#include <algorithm>
#include <array>
#include <filesystem>
#include <vector>

#include <dirent.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "base/shortage.hpp"
#include "files/file.hpp"
#include "files/ownership.hpp"

namespace flotilla::files {
namespace {

Error failure(Errc code, std::string_view call, const std::string& path, int number) {
  const std::string why = number == EACCES ? why_denied(path) : "";
  return Error(
      code,
      fmt::format("{} {}: {}{}{}", call, path, std::generic_category().message(number), why.empty() ? "" : ". ", why),
      causes_of_errno(number));
}

Error failure(std::string_view call, const std::string& path, int number) {
  Errc code = Errc::io_error;
  if (is_shortage(number)) code = Errc::disk_full;
  if (number == ENOENT) code = Errc::not_found;
  return failure(code, call, path, number);
}

/// Without space too: what was to be synced may be gone, so space that comes back does not mend it.
Error sync_failure(std::string_view call, const std::string& path, int number) {
  return failure(Errc::io_error, call, path, number);
}

template <class Call>
auto retry_interrupted(Call call) {
  auto result = call();
  while (result < 0 && errno == EINTR) result = call();
  return result;
}

/// Drops `done` bytes from the front of parts[at..]; returns the first part that still has some.
std::size_t advance(std::vector<iovec>& parts, std::size_t at, std::size_t done) {
  while (at < parts.size() && done >= parts[at].iov_len) done -= parts[at++].iov_len;
  if (done > 0) {
    FLOTILLA_ASSERT(at < parts.size());
    parts[at].iov_base = static_cast<char*>(parts[at].iov_base) + done;
    parts[at].iov_len -= done;
  }
  return at;
}

/// Reads that do not use the page cache begin and end at multiples of this, in the file and in memory.
struct alignas(4096) Block {
  std::array<char, 4096> bytes;
};

class PosixFile final : public File {
 public:
  PosixFile(int descriptor, std::string path, bool directory, bool direct)
      : descriptor_(descriptor), path_(std::move(path)), directory_(directory), direct_(direct) {}
  ~PosixFile() override { ::close(descriptor_); }
  PosixFile(const PosixFile&) = delete;
  PosixFile& operator=(const PosixFile&) = delete;

  Result<void> write_at(std::uint64_t offset, const iovec* parts, int count) override {
    rest_.assign(parts, parts + count);
    std::size_t at = advance(rest_, 0, 0);
    while (at < rest_.size()) {
      const int batch = static_cast<int>(std::min<std::size_t>(rest_.size() - at, IOV_MAX));
      const ssize_t done =
          retry_interrupted([&] { return ::pwritev(descriptor_, &rest_[at], batch, static_cast<off_t>(offset)); });
      if (done < 0) return fail(failure("write", path_, errno));
      // No progress and no reason: the medium takes no more.
      if (done == 0) return fail(failure("write", path_, ENOSPC));
      offset += static_cast<std::uint64_t>(done);
      at = advance(rest_, at, static_cast<std::size_t>(done));
    }
    return {};
  }

  Result<std::string> read_at(std::uint64_t offset, std::size_t count) override {
    std::string bytes;
    if (!direct_) {
      bytes.resize(count);
      const auto have = read_into(bytes.data(), offset, count);
      if (!have) return fail(have.error());
      bytes.resize(*have);
      return bytes;
    }
    if (count == 0) return bytes;
    const std::size_t before = offset % sizeof(Block);
    blocks_.resize(std::max(blocks_.size(), (before + count + sizeof(Block) - 1) / sizeof(Block)));
    char* const blocks = blocks_.front().bytes.data();
    const auto have =
        read_into(blocks, offset - before, (before + count + sizeof(Block) - 1) / sizeof(Block) * sizeof(Block));
    if (!have) return fail(have.error());
    if (*have > before) bytes.assign(blocks + before, std::min(count, *have - before));
    return bytes;
  }

  // Not repeated on any error: what a second call would report as synced may be gone.
  Result<void> sync() override {
    // The names in a directory may be metadata, which fdatasync leaves out.
    const int done = directory_ ? ::fsync(descriptor_) : ::fdatasync(descriptor_);
    if (done != 0) return fail(sync_failure("sync", path_, errno));
    return {};
  }

  Result<std::uint64_t> size() override {
    struct stat status;
    if (::fstat(descriptor_, &status) != 0) return fail(failure("stat", path_, errno));
    return static_cast<std::uint64_t>(status.st_size);
  }

  Result<void> allocate(std::uint64_t bytes) override {
    // Where the file system cannot do it, glibc writes to each block.
    int reason = EINTR;
    while (reason == EINTR) reason = ::posix_fallocate(descriptor_, 0, static_cast<off_t>(bytes));
    if (reason == 0 || reason == EOPNOTSUPP || reason == ENOSYS || reason == EINVAL) return {};
    return fail(failure("reserve space for", path_, reason));
  }

  int descriptor() const override { return descriptor_; }

 private:
  /// Returns how many bytes there were.
  Result<std::size_t> read_into(char* to, std::uint64_t offset, std::size_t count) const {
    std::size_t have = 0;
    while (have < count) {
      const ssize_t done = retry_interrupted(
          [&] { return ::pread(descriptor_, to + have, count - have, static_cast<off_t>(offset + have)); });
      if (done < 0) return fail(failure("read", path_, errno));
      have += static_cast<std::size_t>(done);
      if (done == 0 || (direct_ && have % sizeof(Block) != 0)) break;  // the end of the file
    }
    return have;
  }

  int descriptor_;
  std::string path_;
  bool directory_;
  bool direct_;
  std::vector<Block> blocks_;
  std::vector<iovec> rest_;
};

class PosixFileSystem final : public FileSystem {
 public:
  Result<std::unique_ptr<File>> open(const std::string& path, Mode mode) override {
    const int descriptor = retry_interrupted([&] { return ::open(path.c_str(), flags_of(mode), 0600); });
    if (descriptor < 0 && errno == EINVAL && mode == Mode::read_once) return open(path, Mode::read);
    if (descriptor < 0 && errno == ELOOP && mode == Mode::open) {
      return fail(Errc::invalid_argument,
                  path +
                      " is a link, and Flotilla does not write through links. Put the file itself there. To use "
                      "another disk, move the whole data directory");
    }
    if (descriptor < 0) return fail(failure("open", path, errno));
    auto file = std::make_unique<PosixFile>(descriptor, path, mode == Mode::directory, mode == Mode::read_once);
    if (mode == Mode::create) give_to_owner(path);
    struct stat found {};
    if (mode == Mode::read && ::fstat(descriptor, &found) == 0 && !S_ISREG(found.st_mode)) {
      return fail(Errc::invalid_argument, path + " is not a file");
    }
    return std::unique_ptr<File>(std::move(file));
  }

  Result<void> rename(const std::string& from, const std::string& to) override {
    if (::rename(from.c_str(), to.c_str()) != 0) return fail(failure("rename to " + to + ":", from, errno));
    return {};
  }

  Result<void> remove(const std::string& path) override {
    if (::unlink(path.c_str()) == 0) return {};
    if (errno != EISDIR) return fail(failure("unlink", path, errno));
    std::error_code code;
    std::filesystem::remove_all(path, code);
    if (code) return fail(failure("remove", path, code.value()));
    return {};
  }

  Result<void> sync_directory(const std::string& directory) override {
    const auto names = open(directory, Mode::directory);
    if (!names) return fail(names.error());
    return (*names)->sync();
  }

  Result<void> make_directory(const std::string& path) override {
    if (::mkdir(path.c_str(), 0700) == 0) {
      give_to_owner(path);
      return {};
    }
    const int reason = errno;
    struct stat status;
    if (reason == EEXIST && ::stat(path.c_str(), &status) == 0 && S_ISDIR(status.st_mode)) return {};
    return fail(failure("mkdir", path, reason));
  }

  Result<void> make_link(const std::string& target, const std::string& path) override {
    if (::symlink(target.c_str(), path.c_str()) != 0) return fail(failure("symlink", path, errno));
    give_to_owner(path);
    return {};
  }

  Result<std::string> read_link(const std::string& path) override {
    std::error_code code;
    std::string target = std::filesystem::read_symlink(path, code);
    if (code) return fail(failure("readlink", path, code.value()));
    return target;
  }

  Result<std::vector<std::string>> list(const std::string& directory) override {
    DIR* const stream = ::opendir(directory.c_str());
    if (stream == nullptr) return fail(failure("open", directory, errno));
    std::vector<std::string> names;
    errno = 0;
    while (const dirent* const item = ::readdir(stream)) {
      const std::string_view name = item->d_name;
      if (name != "." && name != "..") names.emplace_back(name);
      errno = 0;
    }
    const int reason = errno;
    ::closedir(stream);
    if (reason != 0) return fail(failure("read directory", directory, reason));
    std::sort(names.begin(), names.end());
    return names;
  }

  Result<bool> exists(const std::string& path) override {
    struct stat status;
    if (::stat(path.c_str(), &status) == 0) return true;
    if (errno == ENOENT) return false;
    return fail(failure("stat", path, errno));
  }

  Result<std::uint64_t> free_bytes(const std::string& directory) override {
    std::error_code code;
    const auto space = std::filesystem::space(directory, code);
    if (code) return fail(failure("look for free space at", directory, code.value()));
    // ramfs and some file systems in user space count no blocks. A write then finds out whether there is room.
    constexpr std::uint64_t unknown = std::uint64_t{1} << 50;
    return space.capacity == 0 || space.capacity == UINTMAX_MAX ? unknown : space.available;
  }

 private:
  static int flags_of(Mode mode) {
    switch (mode) {
      case Mode::open: return O_RDWR | O_CLOEXEC | O_NOFOLLOW;
      case Mode::create: return O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC;
      case Mode::read: return O_RDONLY | O_CLOEXEC | O_NONBLOCK;  // opening a pipe would wait for a writer
      case Mode::read_once: return O_RDONLY | O_DIRECT | O_CLOEXEC;
      case Mode::directory: break;
    }
    return O_RDONLY | O_DIRECTORY | O_CLOEXEC;
  }
};

}  // namespace

Result<void> write_out(const File& file, std::uint64_t offset, std::uint64_t bytes) {
  constexpr unsigned whole = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
  const int done = ::sync_file_range(file.descriptor(), static_cast<off_t>(offset), static_cast<off_t>(bytes), whole);
  // The system reports a failed write only once for each open file. Other errors mean that nothing was done.
  if (done == 0 || (errno != EIO && errno != ENOSPC && errno != EDQUOT)) return {};
  return fail(Errc::io_error, fmt::format("write to the disk: {}", std::generic_category().message(errno)));
}

void forbid_copy_on_write(const File& file) noexcept {
  const int descriptor = file.descriptor();
  struct statfs system {};
  int flags = 0;
  // Only btrfs knows the flag, and it ignores it for a file that is not empty.
  if (::fstatfs(descriptor, &system) != 0 || system.f_type != BTRFS_SUPER_MAGIC) return;
  if (::ioctl(descriptor, FS_IOC_GETFLAGS, &flags) != 0 || (flags & FS_NOCOW_FL) != 0) return;
  flags |= FS_NOCOW_FL;
  if (::ftruncate(descriptor, 0) == 0) ::ioctl(descriptor, FS_IOC_SETFLAGS, &flags);
}

void release_cache(const File& file, std::uint64_t bytes) noexcept {
  if (file.descriptor() >= 0) ::posix_fadvise(file.descriptor(), 0, static_cast<off_t>(bytes), POSIX_FADV_DONTNEED);
}

FileSystem& posix_file_system() {
  static auto& files = *new PosixFileSystem;  // never destroyed, because threads may outlive static objects
  return files;
}

}  // namespace flotilla::files
