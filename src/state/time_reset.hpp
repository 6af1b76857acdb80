// Sets the log time of a database back. Only a database that no log continues yet may be changed in this way.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <string_view>

#include "files/file.hpp"
#include "flotilla/error.hpp"

namespace flotilla::state {

/// Subtracts `span` microseconds from the time of the database in `directory`, from the expiry of its request ids, and from
/// the timers whose command `moves` accepts. Such a timer gets another id, because an id begins with its time. Ends with a
/// checkpoint. After an error, the database must be discarded.
[[nodiscard]] Result<void> set_time_back(files::FileSystem& files, const std::filesystem::path& directory,
                                         std::size_t map_bytes, std::uint64_t span,
                                         const std::function<bool(std::string_view command)>& moves);

}  // namespace flotilla::state
