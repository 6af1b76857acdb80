// Orders the lines of `export` so that each row comes after those to which it refers.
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

/// The lines of tables with references wait in a temporary file. Only tables whose references lead back to themselves need memory
/// for each row.
class ReferenceOrder {
 public:
  /// `tables` must live as long as this. Unless `only` is empty, the export has only that table.
  ReferenceOrder(const std::vector<model::RecordedTable>& tables, std::string_view only);

  /// The tables of the indexes whose pairs add() needs.
  std::vector<std::string> indexes() const;
  /// To be called for each pair of the database, table by table. If its line must wait, this takes it from the end of `text`,
  /// where it begins at `line_start`.
  Result<void> add(std::string_view table, KeyValue pair, std::string& text, std::size_t line_start);
  /// Appends the lines that have waited to `text`, which `flush` writes and clears.
  Result<void> finish(std::string& text, const std::function<Result<void>()>& flush);
  /// Returns a line about the references that the order may violate; empty if there are none.
  std::string warning() const;

 private:
  /// One row of a table in a cycle, or all rows of another one.
  struct Lines {
    struct Need {
      Lines* target;
      const std::string* reference;
    };
    std::uint64_t offset = 0;
    std::uint64_t bytes = 0;
    std::vector<Need> needs = {};
    std::size_t depth = 0;  ///< of the longest chain of needs; 0 until it is visited
    bool is_on_path = false;
  };
  struct Waiting {
    const model::RecordedTable* table;
    std::set<std::string> reaches = {};  ///< through one or more references
    std::map<Bytes, Lines> rows = {};    ///< by their keys as an index has them

    bool is_in_cycle() const { return reaches.contains(table->name()); }
    Lines& lines_of(std::string_view key);
  };
  /// A reference within a cycle of tables.
  struct Link {
    Waiting* from;
    Waiting* to;
    bool is_in_key;
  };

  void find_depth(Lines& first);
  std::vector<const Lines*> in_order();

  std::map<std::string, Waiting, std::less<>> waiting_;
  std::map<std::string, Link, std::less<>> links_;  ///< by "table.reference"
  std::set<std::string> unordered_;
  std::shared_ptr<std::FILE> spool_;
  std::uint64_t spooled_bytes_ = 0;
};

}  // namespace flotilla::cli
