// Declares tables in JSON instead of C++. docs/transactions.md describes the file.
//
//   commands.add(model::table_file(R"({"users": {"key": "i64", "row": {"email": "text"}}})").value());
//
// The tables have the same bytes as those of model::table() with the same types and parts.
#pragma once

#include <string_view>

#include "flotilla/command.hpp"
#include "flotilla/error.hpp"

namespace flotilla::model {

/// Returns the tables of a file with this text. Transactions, imports and corrections may write to all of them.
/// Error: invalid_argument, with the line.
[[nodiscard]] Result<Commands> table_file(std::string_view text);

}  // namespace flotilla::model
