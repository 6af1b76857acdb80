// Empties a damaged data directory for Options::rejoin_if_damaged, and keeps its files in data/damaged.
#pragma once

#include <filesystem>
#include <functional>
#include <optional>

#include "datadir/identity.hpp"
#include "flotilla/error.hpp"

namespace flotilla::datadir {

/// Succeeds if the cluster works without this member, and returns the address of another one. The identity may be unreadable.
using Confirm = std::function<Result<Address>(const std::optional<Identity>&)>;

/// Locks the directory, and moves its files only if `confirm` succeeds. A crash leaves a directory that is empty, or that a start finds
/// damaged again. The empty member forms no cluster. Refuses a directory on which an operator has begun to work.
[[nodiscard]] Result<void> set_aside(const std::filesystem::path& data_dir, const Confirm& confirm);

}  // namespace flotilla::datadir
