// Advice that error messages of several parts give.
#pragma once

#include <string_view>

namespace flotilla {

/// What to do with a data directory from which a member must not start. Continues a sentence.
inline constexpr std::string_view replace_directory =
    "move the data directory away. If a majority of the voters still works, start this one again with an empty "
    "directory. "
    "Otherwise, keep the directory. If its log is intact, `flotilla replay DIR NEW --include-uncertain` rebuilds all "
    "data, with "
    "`--backup FILE` if the log was trimmed. If not, try `flotilla recover`. As a last resort, restore a backup with "
    "`flotilla restore FILE DIR`";

/// Where to read about a database with a wrong checksum.
inline constexpr std::string_view damage_page = "\"After a value has changed on the disk\" in docs/recovery.md";

}  // namespace flotilla
