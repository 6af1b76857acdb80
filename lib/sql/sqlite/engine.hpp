// Runs one SELECT in one read transaction. SQLite parses, plans and computes, but stores nothing.
#pragma once

#include <span>
#include <string_view>

#include "sql/sqlite/session.hpp"

namespace flotilla::sql {

struct Request {
  std::string_view text;
  std::span<const Value> parameters;
  Limits limits = {};
  bool checks_permissions = false;  ///< see catalogue_of()
};

/// Receives the rows of a statement. Its functions may throw, which ends the statement.
class Receiver {
 public:
  virtual ~Receiver() = default;
  virtual void begin(Prepared& prepared) = 0;
  virtual void add(sqlite3_stmt* row, Budget& budget) = 0;
  /// Follows the last row, unless the statement has failed.
  virtual void end(Budget&) {}
};

/// Runs a statement on a connection from the database's pool. After an error, the receiver may already have got some
/// rows.
[[nodiscard]] Result<void> execute(const ReadTxn& txn, const Request& request, Receiver& receiver);

}  // namespace flotilla::sql
