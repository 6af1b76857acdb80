// Reads the result of a SQL statement in parts, and writes it in the formats of `export`.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cli/common/pipes.hpp"
#include "flotilla/client.hpp"
#include "flotilla/detail/row_files.hpp"
#include "flotilla/sql.hpp"

namespace flotilla::cli {

struct WantedResult {
  std::string statement;
  std::vector<sql::Value> parameters = {};
  model::QueryOptions options = {.consistency = Consistency::linearizable};
};

/// Passes at least one part to `take`. All come from one snapshot, whose index is returned. After an error, the
/// result is not complete.
Result<Index> read_result(Client& client, const WantedResult& wanted,
                          const std::function<Result<void>(const sql::DescribedRows&)>& take);
/// Writes the whole result, and returns a sentence about it.
Result<std::string> write_result(Client& client, const WantedResult& wanted, const detail::rows::Writing& how,
                                 const OpenFile& file);

}  // namespace flotilla::cli
