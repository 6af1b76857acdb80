// Damages a file as a failing disk would.
#pragma once

#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>

#include "support/read_whole.hpp"

namespace flotilla::test {

/// Replaces these bytes wherever they are in the file. Returns how often that was.
inline int change_bytes(const std::filesystem::path& path, std::string_view from, std::string_view to) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  const std::string bytes = read_whole(path);
  int count = 0;
  for (std::size_t at = bytes.find(from); at != std::string::npos; at = bytes.find(from, at + 1), ++count) {
    file.seekp(static_cast<std::streamoff>(at));
    file.write(to.data(), static_cast<std::streamsize>(to.size()));
  }
  return count;
}

}  // namespace flotilla::test
