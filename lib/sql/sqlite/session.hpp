// What an engine shares with the functions that SQLite calls.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sql/scans/catalogue.hpp"
#include "sql/scans/scan.hpp"
#include "sql/typing/typing.hpp"
#include "sql/values/notation.hpp"
#include "sql/values/number.hpp"

struct sqlite3;
struct sqlite3_stmt;

namespace flotilla::sql {

struct Prepared {
  /// Whether a plan may use an IN list on a column that is not a number. It may not if the statement has both COLLATE
  /// and OR, because SQLite 3.40 offers `a = 1 COLLATE x OR a = 2 COLLATE x` as an IN without that collation.
  bool allows_in_lists = true;
  bool reads_json = false;
  std::string text;                                ///< the text that SQLite has prepared
  bool is_rewritten = false;                       ///< it comes from the typing pass, and may call internal functions
  std::optional<std::uint64_t> typed_for;          ///< a hash of the classes of the parameters, and of the samples
  std::deque<Plan> plans;                          ///< every plan that SQLite has asked for
  std::map<const Relation*, std::uint64_t> sizes;  ///< the numbers of rows when those plans were made
  std::shared_ptr<sqlite3_stmt> statement;
  std::vector<std::string> columns;
  // See TypedStatement:
  std::vector<std::string> types;
  std::vector<ResultForm> forms;
  std::set<StoredCell> doubles;
  /// The last type whose fields select() has matched, and the column of each.
  const Record* matched = nullptr;
  std::vector<int> positions;
};

struct Session {
  sqlite3* connection = nullptr;
  // These two are set during a statement.
  Run* run = nullptr;
  Prepared* prepared = nullptr;
  bool is_declaring = false;  ///< SQLite also asks the authorizer about the definition of a virtual table
  Notations collations;
  /// The virtual tables that statements have used, by their names in lowercase.
  std::map<std::string, const Relation*, std::less<>> relations;
  std::vector<Number> formula_stack;         ///< kept between calls for its memory
  std::shared_ptr<sqlite3_stmt> time_probe;  ///< see formats_time()
};

/// Registers a relation as a virtual table. Its columns are declared when it is first used.
void add_virtual_table(sqlite3* connection, Session& session, CatalogueEntry entry);
/// Forbids everything on a connection that a statement must not do, and sets its limits.
void confine(sqlite3* connection, Session& session);
/// Has no effect if the connection has this collation already.
void add_collation(sqlite3* connection, Session& session, const std::shared_ptr<const Notation>& notation);
/// These register the functions that functions.hpp describes.
void add_number_functions(sqlite3* connection, Session& session);
void add_conversion_functions(sqlite3* connection, Session& session);
void add_spelling_functions(sqlite3* connection, Session& session);
void add_blob_functions(sqlite3* connection, Session& session);
void add_text_functions(sqlite3* connection, Session& session);
/// Whether strftime() takes this format and this modifier. SQLite itself is asked, because its versions keep adding some.
bool formats_time(Session& session, std::string_view format, std::string_view modifier);

/// Throws unless a function of SQLite has succeeded.
void require_ok(int code);

/// The largest size of one value, and also of the whole result of a query.
inline constexpr int value_bytes_limit = 4 << 20;
inline constexpr std::string_view only_reads = "SQL can only read, with SELECT. Change data with commands";

}  // namespace flotilla::sql
