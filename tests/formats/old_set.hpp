// The directories that version 0.1.0 wrote; see README.md.
#pragma once

#include <algorithm>
#include <array>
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
  static const bool is_unpacked = std::ranges::all_of(std::array{"0.1.0.tar.xz", "api_0.tar.xz"}, [](const char* file) {
    const std::string archive = std::filesystem::canonical("/proc/self/exe").parent_path() / file;
    return std::system(fmt::format("python3 -m tarfile -e '{}' '{}'", archive, unpacked.path().string()).c_str()) == 0;
  });
  if (!is_unpacked) throw std::runtime_error("the golden files could not be unpacked");
  return unpacked / name;
}

inline std::string text_of(const std::filesystem::path& file) {
  return files::read_file(files::posix_file_system(), file).value();
}

/// Without with_rules_of_0_1(), only the mark of an entry can make a command follow the old rules.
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
