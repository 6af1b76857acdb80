// Checks the Options of a database.
#pragma once

#include <filesystem>

#include "flotilla/error.hpp"
#include "flotilla/options.hpp"

namespace flotilla::db {

/// Returns `invalid_argument` with the name of a wrong option and its allowed values. A very large number means "never"
/// or "no limit". It is lowered, so that no calculation overflows.
[[nodiscard]] Result<void> check_options(Options& options);

/// Whether `path` is `directory` or inside it, also if they are written differently.
bool is_inside(const std::filesystem::path& path, const std::filesystem::path& directory);

/// Whether nothing would keep strangers out of a port that other machines can reach.
bool must_stay_local(const Options& options);

}  // namespace flotilla::db
