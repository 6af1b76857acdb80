// The forks that have led to a database. Its data directory and its chains each have a file with them. FORMAT.md#lineage
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "files/file.hpp"
#include "flotilla/types.hpp"

namespace flotilla::journal {

inline constexpr std::string_view lineage_name = "lineage";

struct Fork {
  enum class Kind : std::uint8_t { restore, replay, recover, old_copy, changed_replay };
  Kind kind = Kind::restore;
  ClusterId parent;
  Index index;             ///< both histories share the entries up to this one
  std::uint64_t time = 0;  ///< up to this log time, the parent's history counts

  /// Words such as "restore after entry 17 of the cluster ...".
  std::string text() const;
  friend bool operator==(const Fork&, const Fork&) = default;
};

/// The oldest fork comes first.
using Lineage = std::vector<Fork>;

std::string lineage_text(const Lineage& lineage);
/// Returns nullopt if the text is damaged.
std::optional<Lineage> parse_lineage(std::string_view text);

/// A folder without the file has no forks. Errors: damaged, io_error.
[[nodiscard]] Result<Lineage> read_lineage(files::FileSystem& files, const std::string& folder);
[[nodiscard]] Result<void> write_lineage(files::FileSystem& files, const std::string& folder, const Lineage& lineage);

/// The lineage of a data directory. Thread: any.
class OwnLineage {
 public:
  OwnLineage(files::FileSystem& files, std::string folder) : files_(files), folder_(std::move(folder)) {}

  /// After `damaged`, it is empty and can be used.
  [[nodiscard]] Result<void> load();
  /// Never waits for the disk.
  Lineage forks() const;
  /// These do nothing if they are repeated.
  [[nodiscard]] Result<void> add(const Fork& fork);
  /// Adds the changed replays of another member, whose data this one has. Other forks concern only one directory.
  [[nodiscard]] Result<void> learn(const Lineage& other);
  [[nodiscard]] Result<void> remove_if(const std::function<bool(const Fork&)>& is_void);

 private:
  Result<void> replace(Lineage changed);

  files::FileSystem& files_;
  const std::string folder_;
  std::mutex change_mutex_;
  mutable std::mutex mutex_;
  Lineage forks_;  ///< changed under both
};

/// Adds a fork to the directory of a member that does not run.
[[nodiscard]] Result<void> record_fork(files::FileSystem& files, const std::string& data_dir, const Fork& fork);

}  // namespace flotilla::journal
