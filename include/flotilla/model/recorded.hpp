// Reads declared tables without their C++ types, as `flotilla ls` and the HTTP server do. The stored schema has all that
// this needs. docs/http.md#typed-rows says how values look in JSON.
//
//   #include <iostream>
//   #include <flotilla/flotilla.hpp>
//   #include <flotilla/model/recorded.hpp>
//
//   auto db = flotilla::DB::open(options, {}).value();
//   const flotilla::ReadTxn txn = db.read().value();
//   const auto tables = flotilla::model::recorded_tables(txn).value();
//   for (const flotilla::model::RecordedTable& table : tables) {
//     for (const auto& [key, row] : txn.table(table.name()).all()) std::cout << table.json(key, row).object() << "\n";
//   }
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/client.hpp"
#include "flotilla/detail/type_tree.hpp"

namespace flotilla::detail {

/// Reads the stored schema. The result has two elements for each recorded table: its name and its encoded schema row. `only` selects
/// one table, unless it is empty.
struct SchemaRows {
  static std::vector<std::string> of(const ReadTxn& txn, std::string_view only);
  static Result<std::vector<std::string>> of(Client& client, std::string_view only, Consistency consistency);
};

}  // namespace flotilla::detail

namespace flotilla::model {

/// A row as JSON. A key or a value that is not of the stored type is {"base64": "..."} of its bytes, or a string of them.
struct JsonRow {
  std::string key;
  std::string value = {};            ///< empty if only the key was asked for
  bool has_previous_layout = false;  ///< the migration has not converted the row yet, so it has the old fields
  std::string error = {};            ///< a string in JSON that says what is not of the stored type; otherwise empty

  /// Returns {"key": ..., "value": ...}, with "previous_layout" and "error" if they are set.
  std::string object() const;
};

/// The pairs with low <= key < high in `table`, which is a recorded table or one of its indexes.
struct StoredRange {
  std::string table;
  Bytes low = {};
  std::optional<Bytes> high = {};  ///< nullopt: to the end
  bool is_one_row = false;         ///< `low` is the whole key of a row
  bool is_index = false;
  bool is_unique = false;

  bool contains(std::string_view key) const { return key >= low && (!high || key < *high); }
  /// Returns the key of the row to which one of the pairs belongs.
  std::string_view row_key(std::string_view key, std::string_view value) const;
};

/// What the stored schema said about a table at one moment. Copies are cheap. Thread: any.
class RecordedTable {
 public:
  /// For the library. Error: version_unsupported.
  static Result<RecordedTable> make(std::string name, std::string_view stored);

  const std::string& name() const;
  /// Whether the keys, or the rows, are plain strings.
  bool has_text_keys() const;
  bool has_text_rows() const;
  // For the library:
  const detail::TypeTree& key_type() const;
  const detail::TypeTree& row_type() const;
  /// Returns the text, with notes, of the tuple of the key and the value that json() has shown.
  std::string type_of(const JsonRow& row) const;
  bool has_index_table(std::string_view table) const;
  struct Reference {
    std::string name;
    std::string target;
    bool has_index = false;
    bool is_in_key = false;
  };
  std::vector<Reference> references() const;
  /// Adds the tag of the present layout to an encoded row.
  Bytes tagged(Bytes row) const;

  /// Returns the object that GET /schema has for this table.
  std::string description() const;

  JsonRow json(std::string_view key, std::optional<std::string_view> row) const;
  /// Selects the rows with a key, or with the first parts of one; without `key`, all rows. With an `index`, the key is one of
  /// that index. A key of several parts is a JSON array, an object with the names of its fields, or its first part alone.
  /// A text that stands alone has no quotes. Error: invalid_argument.
  [[nodiscard]] Result<StoredRange> select(std::optional<std::string_view> key, std::string_view index = {}) const;
  /// For the library: the same for a key that is valid JSON.
  [[nodiscard]] Result<StoredRange> select_json(std::optional<std::string_view> key, std::string_view index = {}) const;

 private:
  struct Parts;
  Result<StoredRange> select_key(std::optional<std::string_view> key, std::string_view index, bool is_json) const;
  explicit RecordedTable(std::shared_ptr<const Parts> parts);
  std::shared_ptr<const Parts> parts_;
};

/// These return the tables that DB::migrate() has recorded, in order of their names; with `only`, at most that one.
[[nodiscard]] Result<std::vector<RecordedTable>> recorded_tables(const ReadTxn& txn, std::string_view only = {});
[[nodiscard]] Result<std::vector<RecordedTable>> recorded_tables(Client& client, std::string_view only = {},
                                                                 Consistency consistency = Consistency::linearizable);

}  // namespace flotilla::model
