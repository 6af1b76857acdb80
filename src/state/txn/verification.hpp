// Verifies the checksums of an open database.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "files/cancellable_file.hpp"
#include "flotilla/error.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::state {

struct VerifiedTable {
  std::string name;
  std::uint64_t pairs = 0;
  std::uint64_t hash = 0;  ///< see ContentHash
};

/// Reads all tables, including the reserved one, and returns those of the application. Errors: damaged, which
/// Disk::damage() then returns too; closed if it was cancelled; or an error of LMDB. Thread: any.
[[nodiscard]] Result<std::vector<VerifiedTable>> verify_tables(const ReadTxn& txn, const files::Cancelled& cancelled);

}  // namespace flotilla::state
