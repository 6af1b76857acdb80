// Registers C++ functions with SQLite, through which no exception may unwind.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include <sqlite3.h>

#include "sql/sqlite/session.hpp"

namespace flotilla::sql {

using Arguments = std::span<sqlite3_value* const>;

inline Session& session_of(sqlite3_context* context) {
  return *static_cast<Session*>(sqlite3_user_data(context));
}

inline void give_text(sqlite3_context* to, std::string_view text) {
  sqlite3_result_text64(to, text.empty() ? "" : text.data(), text.size(), SQLITE_TRANSIENT, SQLITE_UTF8);
}

/// Returns nullopt for NULL. Throws for a text that is not wholly a number, and for a blob that holds no number of ours.
std::optional<Number> number_of(sqlite3_value* value);

/// `count` is the number of arguments, or -1 for any. `flags` are those of sqlite3_create_function().
template <void (*Function)(sqlite3_context*, Arguments)>
void add_function(sqlite3* connection, Session& session, const char* name, int count, int flags = 0) {
  const auto call = [](sqlite3_context* to, int given, sqlite3_value** values) {
    if (!session_of(to).run->budget.guard([&] { Function(to, Arguments(values, given)); }))
      sqlite3_result_error_code(to, SQLITE_ERROR);
  };
  require_ok(sqlite3_create_function(connection, name, count, SQLITE_UTF8 | SQLITE_DETERMINISTIC | flags, &session,
                                     call, nullptr, nullptr));
}

/// SQLite lets no collation report an error. So a failure is recorded in the budget, and ends the statement at its next
/// check or row.
template <int (*Compare)(std::string_view, std::string_view)>
void add_plain_collation(sqlite3* connection, Session& session, const char* name) {
  const auto call = [](void* given, int left_size, const void* left, int right_size, const void* right) {
    int order = 0;
    static_cast<Session*>(given)->run->budget.guard([&] {
      order = Compare(std::string_view(static_cast<const char*>(left), left_size),
                      std::string_view(static_cast<const char*>(right), right_size));
    });
    return order;
  };
  require_ok(sqlite3_create_collation(connection, name, SQLITE_UTF8, &session, call));
}

}  // namespace flotilla::sql
