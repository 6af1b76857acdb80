// Warns about tokens after `restore` or `replay`. Restoring an earlier state also undoes the revocations since then.
#pragma once

#include <string>

#include "flotilla/types.hpp"

namespace flotilla::cli {

/// Prints the tokens that work in a new data directory. If it was restored from `archive` up to the entry `restored`,
/// this also says which of them were revoked or replaced later.
void name_revived_tokens(const std::string& data_dir, const std::string& archive = {}, const ClusterId& cluster = {},
                         Index restored = {}, const std::string& branch = {});

}  // namespace flotilla::cli
