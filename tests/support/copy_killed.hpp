// Copies of the data directory of a member that runs.
#pragma once

#include <filesystem>

namespace flotilla::test {

/// The copy is what a killed member leaves. It has no temporary files, because even an idle member may rename one
/// during the copy, for example its next log segment.
inline void copy_killed(const std::filesystem::path& from, const std::filesystem::path& to) {
  std::filesystem::create_directory(to, from);
  // The member may write a block meanwhile, and this file must not name one that the copy lacks.
  const std::filesystem::path synced = from / "synced";
  if (std::filesystem::exists(std::filesystem::symlink_status(synced)))
    std::filesystem::copy(synced, to / "synced", std::filesystem::copy_options::copy_symlinks);
  for (const auto& entry : std::filesystem::directory_iterator(from)) {
    if (entry.path().extension() == ".tmp" || entry.path() == synced) continue;
    const std::filesystem::path copy = to / entry.path().filename();
    if (entry.is_directory() && !entry.is_symlink()) {
      copy_killed(entry.path(), copy);
    } else {
      std::filesystem::copy(entry.path(), copy, std::filesystem::copy_options::copy_symlinks);
    }
  }
}

}  // namespace flotilla::test
