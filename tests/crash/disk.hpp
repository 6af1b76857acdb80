// A model of a disk that can lose power. It knows what is on the medium and what is only in the page cache, and makes
// every image that a power loss may leave.
//
// Each file and each directory has a durable state, a visible state, and the pending operations between the two, in
// order. A sync makes the pending operations of one file or directory durable. It does not make a file's name durable.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace crash {

inline constexpr std::uint64_t sector_bytes = 512;

using InodeId = std::uint32_t;
inline constexpr InodeId root_inode = 0;

enum class InodeType : std::uint8_t { file, directory, link };

/// Events that a workload records: what it has begun, and promises that every later start must keep.
enum class MarkKind : std::uint8_t {
  starting,      ///< datadir::start() is called
  started,       ///< it succeeded. value: incarnation; second: the newest block that it recovered
  promised,      ///< every block of the log so far is durable
  acknowledged,  ///< value: index of a command whose caller knows that it succeeded
  committed,     ///< value: index, which may be applied from now on
  installing,    ///< a snapshot is being installed. value: index; second: term
  installed,     ///< a snapshot is in force. value: index
};

struct Operation {
  enum class Kind : std::uint8_t { make, unlink, rename, write, resize, sync, mark };
  Kind kind{};
  InodeId inode = 0;         ///< what is made, written, resized or synced
  InodeId directory = 0;     ///< the directory in which a name changes
  std::string name;          ///< in that directory
  std::string new_name;      ///< rename, in the same directory
  InodeType type{};          ///< make
  std::uint64_t offset = 0;  ///< write; resize: the new size
  std::string bytes;         ///< write; make: the target of a link
  bool durable = false;      ///< write through an O_DSYNC descriptor: on the medium when it returns
  bool failed = false;       ///< sync: the pending writes are lost, although they stay visible
  MarkKind mark{};
  std::uint64_t value = 0;
  std::uint64_t second = 0;
};
using OperationPtr = std::shared_ptr<const Operation>;

/// What a power loss does to one pending operation.
struct Fate {
  enum class Kind : std::uint8_t {
    lost,
    whole,
    torn,   ///< only some sectors of a write survive
    zeros,  ///< a write leaves its length, filled with zeros
    stale,  ///< a write leaves its length, filled with the old content of another file
  };
  Kind kind = Kind::lost;
  std::function<bool(std::uint64_t sector)> sector = {};  ///< torn: whether this sector of the write survives
  InodeId donor = 0;                                      ///< stale: the file whose old content appears
};

/// The files and directories that a power loss leaves.
struct Image {
  struct Node {
    InodeType type = InodeType::file;
    InodeId inode = 0;
    std::shared_ptr<const std::string> content;  ///< file
    std::string target;                          ///< link
  };
  std::map<std::string, Node> nodes;  ///< by path relative to the root; parents sort before their contents

  std::uint64_t hash() const;
  void write_to(const std::filesystem::path& root) const;
};

/// Whether `name` matches the shell pattern `pattern`.
bool matches(const std::string& name, const std::string& pattern);

class Disk {
 public:
  Disk();
  /// Makes a disk on which everything in `image` is durable.
  explicit Disk(const Image& image);

  /// Applies the next operation. If it is `in_flight`, nothing about it is guaranteed yet.
  void apply(const OperationPtr& operation, bool in_flight = false);

  struct Pending {
    OperationPtr operation;
    InodeId of = 0;
  };
  /// The pending operations, in order within each file or directory. Completed O_DSYNC writes are not pending.
  std::vector<Pending> pending() const;
  /// Returns the image after a power loss. Requires: `fates` has one element for each operation of pending().
  Image crash(const std::vector<Fate>& fates) const;
  /// Returns the files as a running process sees them.
  Image visible() const;

  /// Finds a file by its visible path. Follows links, but the last one only if `follow_last`. nullopt if it is missing.
  std::optional<InodeId> find(std::string_view path, bool follow_last = false) const;
  InodeId inode_count() const { return static_cast<InodeId>(inodes_.size()); }
  InodeType type(InodeId inode) const { return inodes_[inode]->type; }
  /// The newest name of a file or directory.
  const std::string& name(InodeId inode) const { return inodes_[inode]->name; }
  const std::string& content(InodeId inode) const { return *inodes_[inode]->visible; }
  std::uint64_t durable_size(InodeId inode) const { return inodes_[inode]->durable->size(); }
  /// The visible entries of a directory.
  const std::map<std::string, InodeId>& names(InodeId inode) const { return inodes_[inode]->visible_names; }
  bool exists(InodeId inode) const { return inode < inodes_.size() && inodes_[inode] != nullptr; }

 private:
  using Content = std::shared_ptr<std::string>;
  using Names = std::map<std::string, InodeId>;
  struct Waiting {
    OperationPtr operation;
    bool durable = false;
  };
  struct Inode {
    InodeType type = InodeType::file;
    std::string name;
    std::string target;
    Content durable = std::make_shared<std::string>();
    Content visible = std::make_shared<std::string>();
    Names durable_names;
    Names visible_names;
    std::vector<Waiting> waiting;
  };

  Inode& change(InodeId inode);
  static void change_content(Content& content, const Operation& operation, const Fate& fate, const Disk& disk);
  static void change_names(Names& names, const Operation& operation);
  Image image(const std::function<Names(InodeId)>& names_of,
              const std::function<std::shared_ptr<const std::string>(InodeId)>& content_of) const;

  std::vector<std::shared_ptr<Inode>> inodes_;  // shared between copies until one changes
};

}  // namespace crash
