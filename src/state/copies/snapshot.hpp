// Snapshots: a compacted copy of the database that is sent, and one that is received.
//
// A snapshot is an LMDB data file. Its length and hash are known before the first byte is sent. Its place in the log is
// read from the file itself.
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <string_view>

#include <xxhash.h>

#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "state/copies/content.hpp"
#include "state/values/applied.hpp"

namespace flotilla::state {

/// XXH3 hash (128 bits) of the whole file.
struct SnapshotHash {
  std::uint64_t high = 0;
  std::uint64_t low = 0;
  friend bool operator==(const SnapshotHash&, const SnapshotHash&) = default;
};

/// Returns `damaged` if a pair is wrong, or if no member could start from this database.
[[nodiscard]] Result<void> check_snapshot(const Content& content);

/// Hashes the bytes of a data file in the order in which they arrive.
class SnapshotHasher {
 public:
  SnapshotHasher();
  void add(std::string_view bytes);
  SnapshotHash hash() const;

 private:
  struct Free {
    void operator()(XXH3_state_t* state) const noexcept { XXH3_freeState(state); }
  };
  std::unique_ptr<XXH3_state_t, Free> state_;
};

/// A data file that was just written.
struct Copied {
  std::uint64_t bytes = 0;
  SnapshotHash hash;
};

/// A copy to be sent. Its file has no name, so it ends with this object. Thread: any.
class SnapshotCopy {
 public:
  /// Takes the copy that was just made at `path`, and removes the name.
  static Result<SnapshotCopy> take(const std::filesystem::path& path, const Copied& copied, files::FileSystem& files);

  const Applied& applied() const noexcept { return applied_; }
  std::uint64_t bytes() const noexcept { return copied_.bytes; }
  const SnapshotHash& hash() const noexcept { return copied_.hash; }
  /// Returns up to `bytes_max` bytes, fewer only at the end.
  Result<std::string> read(std::uint64_t offset, std::size_t bytes_max) const {
    return file_->read_at(offset, bytes_max);
  }
  /// Reads all pages. Returns `damaged` if the original was damaged, and another error if only this copy is unusable.
  Result<void> verify() const;

 private:
  SnapshotCopy(std::unique_ptr<files::File> file, Applied applied, const Copied& copied)
      : file_(std::move(file)), applied_(std::move(applied)), copied_(copied) {}
  std::unique_ptr<files::File> file_;
  Applied applied_;
  Copied copied_;
};

/// Writes a received snapshot into a new directory. Thread: one at a time.
class SnapshotWriter {
 public:
  struct Options {
    std::filesystem::path directory;
    std::uint64_t bytes = 0;
    SnapshotHash hash;
    bool sync = true;
    std::uint64_t reserve_bytes = 0;  ///< space of the disk that stays free
    files::FileSystem* files = &files::posix_file_system();
  };
  /// Replaces `directory`. Returns disk_full if there is no room for the whole snapshot. After an error there is no file.
  static Result<SnapshotWriter> create(const Options& options);
  /// Appends the next bytes of the file.
  [[nodiscard]] Result<void> write(std::string_view bytes);
  std::uint64_t written() const noexcept { return written_; }
  /// To be called after the last byte. Returns `damaged` unless length and hash are as announced and every page of the
  /// database is sound (read_content()), so LMDB never sees a wrong one. On success the database is durable, with a
  /// checkpoint of its own. This takes as long as reading and syncing the file.
  [[nodiscard]] Result<Applied> finish();

 private:
  static Result<SnapshotWriter> make(const Options& options);
  SnapshotWriter(Options options, std::unique_ptr<files::File> file)
      : options_(std::move(options)), file_(std::move(file)) {}
  Options options_;
  std::unique_ptr<files::File> file_;
  SnapshotHasher hasher_;
  std::uint64_t written_ = 0;
};

/// Reads the place in the log from a data file that no process has open.
Result<Applied> read_applied(const std::filesystem::path& data_file);

}  // namespace flotilla::state
