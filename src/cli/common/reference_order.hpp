// Orders the lines of `export` so that each row comes after the rows that it refers to, which is what `import` needs.
//
// Tables without references are written at once. The lines of all other tables are deferred to a temporary file, and
// written at the end in topological order. If a table is not in a cycle of references, it is enough to order it as a
// whole. If it is in one, as with employees who refer to their managers, each row is ordered by the length of its
// longest chain of references. Rows that form a cycle themselves are written next to each other, so that `import` can
// store them in one command.
#pragma once

#include <cstdint>
#include <cstdio>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/model/recorded.hpp"

namespace flotilla::cli {

/// Only tables in a cycle of references need memory for each row.
class ReferenceOrder {
 public:
  /// `tables` must live as long as this. Unless `only` is empty, the export has only that table.
  ReferenceOrder(const std::vector<model::RecordedTable>& tables, std::string_view only);

  /// Returns the names of the index tables from which add() learns which row refers to which.
  std::vector<std::string> indexes() const;
  /// Must be called for each pair of the database, table by table. If the pair's line must be deferred, this removes it
  /// from the end of `text`, where it begins at `line_start`.
  Result<void> add(std::string_view table, KeyValue pair, std::string& text, std::size_t line_start);
  /// Appends the deferred lines to `text`, which `flush` writes and clears.
  Result<void> finish(std::string& text, const std::function<Result<void>()>& flush);
  /// Returns a line about the references that the order may violate; empty if there are none.
  std::string warning() const;

 private:
  /// A range of the temporary file. It has one row of a table that is in a cycle, or all rows of any other table.
  struct Lines {
    std::uint64_t offset = 0;
    std::uint64_t bytes = 0;
    std::vector<Lines*> dependencies = {};
    std::size_t depth = 0;     ///< the length of the longest chain of dependencies, in which a cycle counts as one row
    std::size_t visit = 0;     ///< its number in the depth-first search; 0 until it is visited
    std::size_t earliest = 0;  ///< the lowest such number that it is known to reach within its cycle
    const Lines* cycle = nullptr;  ///< the same for all rows of a cycle; nullptr until the search has left that
  };
  struct DeferredTable {
    const model::RecordedTable* table;
    std::set<std::string> reaches = {};  ///< the tables that it refers to, directly or indirectly
    std::map<Bytes, Lines> rows = {};    ///< by their keys, encoded as in an index

    bool is_in_cycle() const { return reaches.contains(table->name()); }
    Lines& lines_of(std::string_view key);
  };
  /// A reference within a cycle of tables.
  struct Link {
    DeferredTable* from;
    DeferredTable* to;
    bool is_in_key;
  };

  void find_depth(Lines& first);
  std::vector<const Lines*> in_order();

  std::map<std::string, DeferredTable, std::less<>> deferred_;
  std::map<std::string, Link, std::less<>> links_;  ///< by "table.reference"
  std::set<std::string> unordered_;                 ///< the references in a cycle of tables that have no index
  std::shared_ptr<std::FILE> file_;
  std::uint64_t file_bytes_ = 0;
  std::size_t visits_ = 0;
};

}  // namespace flotilla::cli
