// Changes a restored database before its first start.
#pragma once

#include <filesystem>
#include <functional>

#include "base/digest_at.hpp"
#include "files/file.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::repair {

/// Makes one batch of changes, and returns whether another one follows.
using Amendment = std::function<Result<bool>(WriteTxn& txn)>;

/// Runs each batch as a command, which keeps the checksums of the tables right. The entries of these commands are made up
/// here, and are in no log. `database` is the directory of the database in `data_dir`. Returns the last entry.
[[nodiscard]] Result<DigestAt> amend(files::FileSystem& files, const std::filesystem::path& data_dir,
                                     const std::filesystem::path& database, const Amendment& next_batch);

}  // namespace flotilla::repair
