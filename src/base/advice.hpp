// Advice that error messages of several parts give.
#pragma once

#include <string_view>

namespace flotilla {

/// What to do with a data directory from which a member must not start. Continues a sentence.
/// It names only `flotilla recover`, because the right way depends on what the other members have.
inline constexpr std::string_view replace_directory =
    "move the data directory away. If a majority of the voters works or can be started, start this one again with an "
    "empty directory. Otherwise, stop all members that are left, and run `flotilla recover` with their directories "
    "and the moved one. It shows how to save the most data";

/// Returns the sentences of a message before the one with replace_directory.
inline std::string_view without_advice(std::string_view message) {
  const std::size_t advice = message.find(replace_directory);
  return advice == std::string_view::npos ? message : message.substr(0, message.rfind(". ", advice));
}

/// Where to read about a database with a wrong checksum.
inline constexpr std::string_view damage_page = "\"After a value has changed on the disk\" in docs/recovery.md";

}  // namespace flotilla
