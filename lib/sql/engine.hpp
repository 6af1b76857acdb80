// Runs one SELECT in one read transaction. SQLite parses, plans and computes, but stores nothing.
#pragma once

#include <span>
#include <string_view>

#include "sql/session.hpp"

namespace flotilla::sql {

struct Request {
  std::string_view text;
  std::span<const Value> parameters;
  Limits limits = {};
  bool checks_rights = false;  ///< see catalogue_of()
};

/// Its functions may throw, which ends the statement.
class Receiver {
 public:
  virtual ~Receiver() = default;
  virtual void begin(Prepared& prepared) = 0;
  virtual void add(sqlite3_stmt* row, Budget& budget) = 0;
};

/// Takes a connection from those that the database keeps. After an error, the receiver may have got some rows.
[[nodiscard]] Result<void> execute(const ReadTxn& txn, const Request& request, Receiver& receiver);

}  // namespace flotilla::sql
