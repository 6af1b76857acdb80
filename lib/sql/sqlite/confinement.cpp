// Restricts a connection to what a statement may do: read tables and call harmless functions.
#include <array>

#include <fmt/format.h>
#include <sqlite3.h>

#include "flotilla/detail/value_text.hpp"
#include "sql/sqlite/session.hpp"
#include "sql/typing/functions.hpp"
#include "sql/typing/tokens.hpp"

namespace flotilla::sql {
namespace {

/// This is an allowlist, because SQLite's builds and the application may add functions that access files or memory.
constexpr std::string_view allowed_functions =
    "abs char coalesce concat concat_ws format glob hex if ifnull iif instr length like likelihood likely lower ltrim "
    "max"
    " min nullif octet_length printf quote random randomblob replace round rtrim sign soundex sqlite_version substr"
    " substring trim typeof unhex unicode unistr unistr_quote unlikely upper zeroblob"
    " avg count group_concat median percentile percentile_cont percentile_disc string_agg sum total"
    " cume_dist dense_rank first_value lag last_value lead nth_value ntile percent_rank rank row_number"
    " current_date current_time current_timestamp date datetime julianday strftime time timediff unixepoch"
    " acos acosh asin asinh atan atan2 atanh ceil ceiling cos cosh degrees exp floor ln log log10 log2 mod pi pow power"
    " radians sin sinh sqrt tan tanh trunc"
    " -> ->> json json_array json_array_length json_error_position json_extract json_group_array json_group_object"
    " json_insert json_object json_patch json_pretty json_quote json_remove json_replace json_set json_type json_valid"
    " json_array_insert jsonb jsonb_array jsonb_array_insert jsonb_extract jsonb_group_array jsonb_group_object"
    " jsonb_insert jsonb_object jsonb_patch jsonb_remove jsonb_replace jsonb_set"
    " caller";

constexpr int steps_between_checks = 1000;

void check_action(int action, const char* first, const char* second, bool is_rewritten) {
  constexpr std::string_view listings = "The tables flotilla_tables and flotilla_columns describe the database";
  if (action == SQLITE_FUNCTION) {
    if (!(is_rewritten && std::string_view(second).starts_with(internal_prefix)) &&
        !is_among(detail::in_lowercase(second), allowed_functions))
      refuse(fmt::format("the function {}() is not allowed", second));
  } else if (action == SQLITE_READ) {
    const std::string table = detail::in_lowercase(first);
    if (table == "sqlite_master" || table == "sqlite_schema")
      refuse(fmt::format("there is no {}. {}", table, listings));
  } else if (action != SQLITE_SELECT && action != SQLITE_RECURSIVE) {
    refuse(fmt::format("{}. {}", only_reads, listings));
  }
}

int authorize(void* given, int action, const char* first, const char* second, const char*, const char*) {
  const Session& session = *static_cast<Session*>(given);
  return session.is_declaring ||
                 session.run->budget.guard([&] { check_action(action, first, second, session.prepared->is_rewritten); })
             ? SQLITE_OK
             : SQLITE_DENY;
}

int must_stop(void* session) {
  Budget& budget = static_cast<Session*>(session)->run->budget;
  return budget.guard([&] { budget.check(); }) ? 0 : 1;
}

}  // namespace

void confine(sqlite3* connection, Session& session) {
  // The JSON tables are used once before the authorizer is set, because it would refuse what their first use does.
  require_ok(sqlite3_exec(connection, "PRAGMA temp_store = MEMORY; SELECT 1 FROM json_each(1), json_tree(1)", nullptr,
                          nullptr, nullptr));
  if (sqlite3_libversion_number() >= 3'051'000)
    require_ok(sqlite3_exec(connection, "SELECT 1 FROM jsonb_each(1), jsonb_tree(1)", nullptr, nullptr, nullptr));
  // The other modules go. For example, sqlite_stmt would show other callers' statements.
  std::array<const char*, 5> kept{"json_each", "json_tree", "jsonb_each", "jsonb_tree", nullptr};
  require_ok(sqlite3_drop_modules(connection, kept.data()));
  require_ok(sqlite3_db_config(connection, SQLITE_DBCONFIG_DEFENSIVE, 1, nullptr));
  sqlite3_limit(connection, SQLITE_LIMIT_LENGTH, value_bytes_limit);
  sqlite3_limit(connection, SQLITE_LIMIT_LIKE_PATTERN_LENGTH, 1024);
  sqlite3_limit(connection, SQLITE_LIMIT_ATTACHED, 0);
  sqlite3_limit(connection, SQLITE_LIMIT_WORKER_THREADS, 0);
  // Some builds allow more than our stacks have room for.
  sqlite3_limit(connection, SQLITE_LIMIT_EXPR_DEPTH, 1000);
  require_ok(sqlite3_set_authorizer(connection, authorize, &session));
  sqlite3_progress_handler(connection, steps_between_checks, must_stop, &session);
}

}  // namespace flotilla::sql
