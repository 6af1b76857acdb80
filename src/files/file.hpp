// The one seam to the file system, under everything that the library writes: posix, in memory, faulty.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/error.hpp"

struct iovec;

namespace flotilla::files {

/// One open file. Thread: one at a time. Short reads and writes, and EINTR, are handled inside.
class File {
 public:
  virtual ~File() = default;
  [[nodiscard]] virtual Result<void> write_at(std::uint64_t offset, const iovec* parts, int count) = 0;
  [[nodiscard]] Result<void> write_at(std::uint64_t offset, std::string_view bytes);
  /// Returns up to `count` bytes, fewer only at the end of the file.
  [[nodiscard]] virtual Result<std::string> read_at(std::uint64_t offset, std::size_t count) = 0;
  /// Makes data and length durable; of a directory, the names in it. After a failure nothing may be written to this file
  /// again.
  [[nodiscard]] virtual Result<void> sync() = 0;
  [[nodiscard]] virtual Result<std::uint64_t> size() = 0;
  /// Reserves space for the first `bytes` bytes, and makes the file at least that long. What was not written reads as
  /// zeros. So disk_full comes now rather than in the middle of a write. Has no effect where the file system cannot
  /// reserve.
  [[nodiscard]] virtual Result<void> allocate(std::uint64_t bytes) = 0;
  /// The descriptor of the real file, for LMDB and for locks; -1 if there is no real file.
  virtual int descriptor() const { return -1; }
};

/// Thread: any, but only one at a time uses a path. New files and directories are accessible to their owner alone.
/// Errors: disk_full (no space, quota, descriptors or memory), not_found (the path does not exist), otherwise io_error.
/// The message has the call, the path and the system's reason. A sync that fails is io_error whatever the reason.
class FileSystem {
 public:
  virtual ~FileSystem() = default;
  enum class Mode : std::uint8_t {
    open,    ///< for reading and writing
    create,  ///< the same, of a file that does not exist yet
    read,    ///< for reading, also without permission to write
    /// For reading a large file once. If the system can do that, the data do not go through the page cache, where they
    /// would displace what others need.
    read_once,
    directory,  ///< only for sync(), which then cannot fail for lack of descriptors
  };
  [[nodiscard]] virtual Result<std::unique_ptr<File>> open(const std::string& path, Mode mode) = 0;
  /// Renames a file, link or directory within its directory. Replaces a file or link that has the new name.
  [[nodiscard]] virtual Result<void> rename(const std::string& from, const std::string& to) = 0;
  /// Removes a file, a link, or a directory with everything in it.
  [[nodiscard]] virtual Result<void> remove(const std::string& path) = 0;
  /// Makes creations, renames and removals in `directory` durable.
  [[nodiscard]] virtual Result<void> sync_directory(const std::string& directory) = 0;
  [[nodiscard]] virtual Result<void> make_directory(const std::string& path) = 0;  ///< no error if it exists
  /// Makes a symbolic link. A relative `target` begins at the directory of the link.
  [[nodiscard]] virtual Result<void> make_link(const std::string& target, const std::string& path) = 0;
  /// Returns where a symbolic link leads; io_error if `path` is something else.
  [[nodiscard]] virtual Result<std::string> read_link(const std::string& path) = 0;
  /// Returns the names in it, sorted; not_found if it does not exist.
  [[nodiscard]] virtual Result<std::vector<std::string>> list(const std::string& directory) = 0;
  /// Follows links.
  [[nodiscard]] virtual Result<bool> exists(const std::string& path) = 0;
  /// Returns how many bytes the file system of `directory` still has room for.
  [[nodiscard]] virtual Result<std::uint64_t> free_bytes(const std::string& directory) = 0;
};

/// The real one. Process-wide, stateless.
FileSystem& posix_file_system();

/// Writes a part of a file from the page cache to the disk, and waits for that. Only sync() makes it durable. io_error:
/// data may be lost, and a later sync() may not report it again.
[[nodiscard]] Result<void> write_out(const File& file, std::uint64_t offset, std::uint64_t bytes);
/// Lets the system use the page cache of the first `bytes` of a file for other data. Requires: these bytes are durable.
void release_cache(const File& file, std::uint64_t bytes) noexcept;

/// Prepares a file for being mapped for writing. A copy-on-write file system needs new space for each change of such a file, and ends the
/// process with SIGBUS if it has none. So this turns that off where it can, which may empty the file.
void forbid_copy_on_write(const File& file) noexcept;

/// The directory that holds `path`: "." if it names none.
std::string directory_of(const std::string& path);

/// Replaces a whole file, or creates it: writes `path`.tmp, syncs it, renames it and syncs the directory. After disk_full
/// the file is as it was. After any other error it may have the old or the new contents.
[[nodiscard]] Result<void> write_file_durably(FileSystem& files, const std::string& path, std::string_view bytes);
/// The same; without `sync` the new contents are visible, but not durable.
[[nodiscard]] Result<void> replace_file(FileSystem& files, const std::string& path, std::string_view bytes, bool sync);
/// Opens a file for reading and writing, or creates it. Another process may do the same at the same time.
[[nodiscard]] Result<std::unique_ptr<File>> open_or_create(FileSystem& files, const std::string& path);
/// Reads a whole file.
[[nodiscard]] Result<std::string> read_file(FileSystem& files, const std::string& path);
/// FileSystem::remove() without an error for a path that does not exist.
[[nodiscard]] Result<void> remove_if_exists(FileSystem& files, const std::string& path);
/// Returns disk_full unless the file system of `directory` has room for `bytes` and another `reserve_bytes`.
[[nodiscard]] Result<void> check_room(FileSystem& files, const std::string& directory, std::uint64_t bytes,
                                      std::uint64_t reserve_bytes);

}  // namespace flotilla::files
