// The directories that version 0.1.0 wrote; see README.md.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <stdexcept>
#include <string>

#include <fmt/format.h>

#include "files/file.hpp"
#include "formats/0.1.0/commands.hpp"
#include "support/temp_dir.hpp"

namespace flotilla::golden {

/// A file or directory of the set. It must not be changed.
inline std::filesystem::path recorded(const std::string& name) {
  static const test::TempDir unpacked;
  static const std::string archive = std::filesystem::canonical("/proc/self/exe").parent_path() / "0.1.0.tar.xz";
  static const int status =
      std::system(fmt::format("python3 -m tarfile -e '{}' '{}'", archive, unpacked.path().string()).c_str());
  if (status != 0) throw std::runtime_error(archive + " could not be unpacked");
  return unpacked / name;
}

inline std::string text_of(const std::filesystem::path& file) {
  return files::read_file(files::posix_file_system(), file).value();
}

/// These tests do not use FLOTILLA_API=0. So only the mark of an entry can make a command follow the old rules.
inline Commands todays_commands() {
  return commands("draw@2@");
}

inline Options options_for(const std::filesystem::path& directory) {
  return {.data_dir = directory,
          .disk_reserve_bytes = 0,
          .segment_bytes = 64u << 10,
          .map_size = 256u << 20,
          .log_sink = [](LogLevel, std::string_view) {}};
}

}  // namespace flotilla::golden
