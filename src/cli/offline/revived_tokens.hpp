// Going back in time also takes back revocations.
#pragma once

#include <string>

#include "flotilla/types.hpp"

namespace flotilla::cli {

/// Names the tokens that work in a new data directory. With the archive from which it came, it also says which of them had been withdrawn.
void name_revived_tokens(const std::string& data_dir, const std::string& archive = {}, const ClusterId& cluster = {},
                         Index restored = {});

}  // namespace flotilla::cli
