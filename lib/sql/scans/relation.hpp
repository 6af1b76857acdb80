// A table, an index or a total as SQL sees it: its columns, and the orders in which its rows can be found.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "flotilla/detail/open_table.hpp"
#include "sql/values/key_part.hpp"

namespace flotilla::sql {

/// One way to find rows: through the key-value pairs of the table itself, or through those of one of its indexes.
struct AccessPath {
  const detail::IndexDeclaration* index = nullptr;
  std::vector<KeyPart> parts = {};         ///< the leading key parts that a scan can seek by
  bool is_complete = true;                 ///< `parts` select at most one pair
  std::vector<KeyPart> entry = {};         ///< the columns that an index gives without the row
  std::vector<std::size_t> required = {};  ///< the index lacks the rows in which one of these cells is NULL
};

/// A relation is valid for one detail::CatalogView::version(). Its cells are those of the key, then those of the row, and
/// then those of an index.
struct Relation {
  enum class Kind : std::uint8_t { table, index, total, plain, listing };
  using Lister = std::function<std::vector<Bytes>(const ReadTxn&)>;

  // These throw model::NotReady if the stored schema does not have the table, index or total ready.
  static Relation of_table(const ReadTxn& txn, const detail::TableDeclaration& table);
  static Relation of_index(const ReadTxn& txn, const detail::TableDeclaration& table,
                           const detail::IndexDeclaration& index);
  static Relation of_total(const ReadTxn& txn, const detail::TableDeclaration& table,
                           const detail::RuleDeclaration& total);
  static Relation of_plain(const ReadTxn& txn, const std::string& table);
  /// Describes the columns of a declared table, but cannot be scanned.
  static Relation of_types(const TypeTree& key, const TypeTree& row);
  /// `list` returns the encoded rows.
  static Relation of_listing(std::string_view row_type, Lister list);

  /// Returns the number of rows, without making a live query depend on it.
  std::uint64_t size(const ReadTxn& txn) const;
  /// Whether a path is ordered by this cell, perhaps after others.
  bool is_in_path(std::size_t cell) const;
  /// Requires: `declared` is set.
  detail::OpenTable open(const ReadTxn& txn) const;
  /// Returns a stored row in the newest layout, without its tag.
  std::string_view newest(std::string_view stored, Bytes& storage) const {
    if (tags.empty()) return stored;
    const std::uint32_t tag = detail::take_tag(stored);
    return tag == tags.back() ? stored : converted(tag, stored, storage);
  }
  std::string_view converted(std::uint32_t tag, std::string_view stored, Bytes& storage) const;

  Kind kind = Kind::plain;
  std::string table = {};  ///< the table that has the rows; during a move, the old one
  std::string pairs = {};  ///< the table that has one pair for each row of this relation
  const detail::TableDeclaration* declared = nullptr;
  std::string total = {};
  Lister list = {};
  bool has_old_keys = false;  ///< model::was() must convert them
  bool has_duplicates = false;
  bool may_be_dropped = false;  ///< it exists only if it has rows

  std::vector<KeyPart> key = {};
  std::optional<Record> row = {};
  std::vector<std::uint32_t> tags = {};  ///< one for each declared layout; empty if the rows are raw bytes
  std::size_t cells = 0;
  std::vector<Column> columns = {};  ///< one for each cell, and then the hidden ones
  std::vector<AccessPath> paths = {};
  /// The cells of the further hidden columns that say whether a cell is NULL. They follow `columns`.
  std::vector<std::size_t> null_markers = {};
};

}  // namespace flotilla::sql
