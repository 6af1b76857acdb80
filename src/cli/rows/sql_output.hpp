// Formats the results of SQL statements as text.
#pragma once

#include <string>

#include "flotilla/sql.hpp"

namespace flotilla::cli {

std::string aligned_text(const sql::Rows& found);
/// Whether this is the result of EXPLAIN QUERY PLAN.
bool is_plan(const sql::Rows& found);
std::string plan_text(const sql::Rows& found);

}  // namespace flotilla::cli
