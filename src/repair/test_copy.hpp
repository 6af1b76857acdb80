// Turns the directory of a stopped member into a test copy (datadir/test_copy.hpp).
#pragma once

#include <filesystem>

#include "flotilla/error.hpp"

namespace flotilla::repair {

/// Succeeds if it is one already. Errors: in_use, if its member runs; invalid_argument, if its cluster has other
/// members, because the copy would contact them; not_found, if it holds no member.
[[nodiscard]] Result<void> make_test_copy(const std::filesystem::path& data_dir);

}  // namespace flotilla::repair
