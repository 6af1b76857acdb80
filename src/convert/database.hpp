// Replaces the database of a data directory with a converted copy. FORMAT.md says what a crash leaves after each step.
//
// All functions require that this process has locked the directory.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>

#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "state/checkpoints/directory.hpp"

namespace flotilla::convert {

struct DatabaseOptions {
  std::filesystem::path data_dir;
  LogSink log_sink = {};
  bool accepts_damage = false;  ///< see CopyOptions
  std::function<void(unsigned percent)> progress = {};
};

/// A converted copy, and the original beside it.
class Conversion {
 public:
  /// Makes the copy, but does not put it in force. Returns nullopt if the database needs no conversion. After an error, nothing has
  /// changed.
  static Result<std::optional<Conversion>> prepare(files::FileSystem& files, const DatabaseOptions& options);

  /// Puts the copy in force. The original stays until a start has succeeded.
  [[nodiscard]] Result<void> publish();
  /// Returns to the original after a start has failed, so that the earlier release can open the directory again. Does nothing if the
  /// copy has taken on any entry since. Returns whether the original is in force.
  bool undo();
  /// Removes the files that only earlier releases read. Call it when a start has succeeded.
  void remove_earlier_files() const;

 private:
  Conversion(state::Directory directory, std::uint64_t number, Index index);

  state::Directory directory_;
  state::Directory::Staged original_;
  Index index_;  ///< of the checkpoint
};

/// Calls Conversion::prepare() and publish().
[[nodiscard]] Result<std::optional<Conversion>> convert_database(files::FileSystem& files,
                                                                 const DatabaseOptions& options);

}  // namespace flotilla::convert
