// A file system in memory that loses power on request. For tests and the simulator.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "files/file.hpp"

namespace flotilla::files {

/// At a power loss each of these survives or is lost by itself, in any combination: each 512-byte sector of each write
/// since the file's last sync, each change of length, and each creation, rename and removal since the last sync of its
/// directory. Synced data and names always survive. Thread: any.
///
/// LMDB maps its files, so it needs a real directory. A file system that is made with one keeps every file and name
/// there, too, and rewrites the directory at a power loss. What LMDB writes there past this seam is found by comparison.
/// It survives or is lost like any other write, and sync() makes it durable. Names that are made past the seam (LMDB's
/// lock file) are lost.
class MemoryFileSystem final : public FileSystem {
 public:
  MemoryFileSystem();
  /// Requires: `directory` is an absolute path to an empty directory that nothing else writes to.
  explicit MemoryFileSystem(std::string directory);

  Result<std::unique_ptr<File>> open(const std::string& path, Mode mode) override;
  Result<void> rename(const std::string& from, const std::string& to) override;
  Result<void> remove(const std::string& path) override;
  Result<void> sync_directory(const std::string& directory) override;
  Result<void> make_directory(const std::string& path) override;
  Result<void> make_link(const std::string& target, const std::string& path) override;
  Result<std::string> read_link(const std::string& path) override;
  Result<std::vector<std::string>> list(const std::string& directory) override;
  Result<bool> exists(const std::string& path) override;
  Result<std::uint64_t> free_bytes(const std::string& directory) override;

  /// Called once for each sector, length or name that was not synced, oldest first within a file. Returns whether it
  /// survives.
  using Survives = std::function<bool()>;
  /// Loses power. Files that are open fail from now on. If LMDB still has one of the real directory open, it keeps the old
  /// file, which has no name any more.
  void crash(const Survives& survives);
  /// Models a failed sync: readers still see every write, but no later sync brings it to the medium. Without `path`, this
  /// holds for all files.
  void forget_unsynced(const std::string& path = {});
  /// From now on, readers of the files that LMDB maps see what the medium has: the system may read a page again that a
  /// failed sync has lost. Otherwise, a later write of the same bytes could not be found by comparison. Requires: the
  /// member does not run.
  void read_again();
  /// Returns how often crash() would ask.
  std::size_t unsynced() const;

  /// Returns the same disk without a real directory, to try several crashes from one state. Files that are open here are
  /// not open there.
  std::unique_ptr<MemoryFileSystem> clone() const;
  /// Replaces everything on this disk by what `other` holds. Files that are open fail from now on.
  void become(const MemoryFileSystem& other);
  /// Returns what a reader sees. The file must exist.
  std::string contents(const std::string& path) const;
  /// Changes the medium itself: creates the file if necessary, and its name and contents are durable.
  void set_contents(const std::string& path, std::string_view bytes);
  void erase(const std::string& path);
  /// Limits the size of all files together. Beyond it, calls fail with disk_full.
  void set_capacity(std::uint64_t bytes);

 private:
  class Handle;
  using Inode = std::uint64_t;
  using Names = std::map<std::string, Inode, std::less<>>;
  struct Write {
    std::uint64_t offset = 0;
    std::string bytes;  ///< empty: the file became at least `offset` long
  };
  enum class Type : std::uint8_t { file, directory, link };
  struct Node {
    Type type = Type::file;
    std::string now;  ///< what readers see; of a link, where it leads
    std::string durable;
    std::vector<Write> unsynced;
    Names names;  ///< of a directory, what readers see
    Names durable_names;
    bool mapped = false;  ///< LMDB writes to it
  };
  /// One change of names: `from` disappears, `to` appears (either may be empty).
  struct Change {
    Inode directory = 0;
    std::string from;
    std::string to;
    Inode inode = 0;
  };
  struct Disk {
    std::map<Inode, Node> nodes;
    std::vector<Change> changes;  ///< that are not durable
    Inode next_inode = 2;
    std::uint64_t capacity = ~std::uint64_t{0};
  };
  struct Place {
    Inode directory = 0;
    std::string name;
  };

  static void apply(Names& names, const Change& change);
  static void put(std::string& file, const Write& write);
  static void find_writes(Node& node, const std::string& real);

  Node& node(Inode inode) { return disk_.nodes.at(inode); }
  const Node& node(Inode inode) const { return disk_.nodes.at(inode); }
  std::optional<Inode> find(std::string_view path, bool follow_last = true, Inode from = root) const;
  /// Returns nullopt if the directory of `path` does not exist.
  std::optional<Place> place_of(const std::string& path) const;
  /// Gives a new node this name. Fails if there is one.
  Result<Inode> make(const std::string& path, Node node);
  /// Makes directories that are missing on the way to `path`, at once durable.
  Inode make_durably(std::string_view path);
  void change(Change what);
  void remove_names(Inode directory);
  void sync_names(Inode directory);
  std::set<Inode> reachable() const;
  std::uint64_t bytes_used() const;

  bool is_real() const { return !directory_.empty(); }
  void find_writes_below(Inode inode, const std::string& path);
  void read_again_below(Inode inode, const std::string& path);
  void rewrite_directory() const;
  void write_below(Inode directory, const std::string& path) const;

  static constexpr Inode root = 1;
  mutable std::mutex mutex_;
  const std::string directory_;  ///< the real one; empty: none
  Disk disk_;
  std::uint64_t power_ons_ = 0;
};

}  // namespace flotilla::files
