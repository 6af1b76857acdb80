// Internal: the SQLite files of `flotilla export`, which docs/sql.md describes. Applications must not use this header.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "flotilla/model/recorded.hpp"
#include "flotilla/sql.hpp"

namespace flotilla::detail {

/// Writes one table after the other into a new file. After an error, the file must be removed. Thread: one at a time.
class SqliteFile {
 public:
  using Remark = std::function<void(const std::string&)>;
  /// The file must exist and be empty. `remark` gets a sentence about each decision that the user should see.
  [[nodiscard]] static Result<std::unique_ptr<SqliteFile>> open(const std::string& path, Remark remark);

  SqliteFile() = default;
  SqliteFile(const SqliteFile&) = delete;
  SqliteFile& operator=(const SqliteFile&) = delete;
  virtual ~SqliteFile() = default;

  /// Creates a table with the columns that SQL shows.
  [[nodiscard]] virtual Result<void> create(const model::RecordedTable& table) = 0;
  /// Adds a stored pair to a table of create().
  [[nodiscard]] virtual Result<void> add(std::string_view table, std::string_view key, std::string_view row) = 0;
  /// Adds a part of the result of a statement to the table `result`, which the first call creates.
  [[nodiscard]] virtual Result<void> add(const sql::DescribedRows& part) = 0;
  /// Writes all that is still in memory. It does not sync the file.
  [[nodiscard]] virtual Result<void> finish() = 0;
};

}  // namespace flotilla::detail
