// Reads a file for a test.
#pragma once

#include <filesystem>
#include <fstream>
#include <string>

namespace flotilla::test {

/// Returns the bytes of a file, or none if it cannot be read. Tests are not optimised, so this reads blocks, not characters.
inline std::string read_whole(const std::filesystem::path& path) {
  std::ifstream file(path, std::ios::binary);
  std::string bytes;
  std::string block(64 << 10, '\0');
  while (file.read(block.data(), static_cast<std::streamsize>(block.size())).gcount() > 0)
    bytes.append(block, 0, static_cast<std::size_t>(file.gcount()));
  return bytes;
}

}  // namespace flotilla::test
