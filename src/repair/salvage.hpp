// Saves what is left of a damaged log: the entries that follow the checkpoint without a gap. The vote and later entries
// are lost, so only `flotilla recover` may do this, which makes a new cluster.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "log/log.hpp"
#include "repair/doctor.hpp"

namespace flotilla::repair {

// All functions require an examination that has found the identity.

/// Returns where replace_log() keeps the damaged log. Each recovery uses another name.
std::string damaged_log_path(const Examination& found);

struct UsableLog {
  /// The newest undamaged part that continues from the checkpoint, for reading; nullptr if no part does.
  std::unique_ptr<log::Log> log;
  std::pair<Term, Index> end_of_last_part;  ///< even if that part is not usable
};
[[nodiscard]] Result<UsableLog> usable_log(files::FileSystem& files, const Examination& found);

/// Replaces the log with one that has the entries of usable_log() after the checkpoint. It can be repeated after an
/// interruption. Requires: no member can start in the directory.
[[nodiscard]] Result<void> replace_log(files::FileSystem& files, const Examination& found);

}  // namespace flotilla::repair
