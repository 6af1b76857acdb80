// A file system that stops working once another directory has taken the place of a given one. Otherwise, if a disk is
// mounted over the directory of a running member, the member would overwrite the files on that disk.
#pragma once

#include <sys/stat.h>

#include <optional>
#include <utility>

#include "files/file.hpp"

namespace flotilla::files {

/// It pins the directory when it first opens a file for writing. While the path leads to another directory, each call
/// fails with in_use. Open files keep working. Thread: any, once the directory is pinned.
class PinnedFileSystem final : public FileSystem {
 public:
  explicit PinnedFileSystem(std::string directory) : directory_(std::move(directory)) {}

  Result<std::unique_ptr<File>> open(const std::string& path, Mode mode) override {
    auto file = check().and_then([&] { return inner_.open(path, mode); });
    if (file && !pinned_ && (mode == Mode::open || mode == Mode::create)) pinned_ = find();
    return file;
  }
  Result<void> rename(const std::string& from, const std::string& to) override {
    return check().and_then([&] { return inner_.rename(from, to); });
  }
  Result<void> remove(const std::string& path) override {
    return check().and_then([&] { return inner_.remove(path); });
  }
  Result<void> sync_directory(const std::string& directory) override {
    return check().and_then([&] { return inner_.sync_directory(directory); });
  }
  Result<void> make_directory(const std::string& path) override {
    return check().and_then([&] { return inner_.make_directory(path); });
  }
  Result<void> make_link(const std::string& target, const std::string& path) override {
    return check().and_then([&] { return inner_.make_link(target, path); });
  }
  Result<std::string> read_link(const std::string& path) override {
    return check().and_then([&] { return inner_.read_link(path); });
  }
  Result<std::vector<std::string>> list(const std::string& directory) override {
    return check().and_then([&] { return inner_.list(directory); });
  }
  Result<bool> exists(const std::string& path) override {
    return check().and_then([&] { return inner_.exists(path); });
  }
  Result<std::uint64_t> free_bytes(const std::string& directory) override { return inner_.free_bytes(directory); }

 private:
  using Inode = std::pair<dev_t, ino_t>;

  std::optional<Inode> find() const {
    struct stat found {};
    if (::stat(directory_.c_str(), &found) != 0) return std::nullopt;
    return Inode(found.st_dev, found.st_ino);
  }
  Result<void> check() const {
    if (!pinned_ || find().value_or(*pinned_) == *pinned_) return {};
    return fail(
        Errc::in_use,
        directory_ +
            " is no longer the directory that this member has opened, so the member leaves it alone. "
            "If a disk was mounted or unmounted there, keep both directories, and see \"A disk was not mounted\" in "
            "docs/troubleshooting.md. If you have put a copy there, it may lack acknowledged commands, so move the "
            "original back before you start the member. If the original is gone, a member of a working cluster "
            "can start with an empty directory");
  }

  const std::string directory_;
  FileSystem& inner_ = posix_file_system();
  std::optional<Inode> pinned_;
};

}  // namespace flotilla::files
