// Writes the rows of a declared table without its C++ types. Applications must not use this.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/detail/open_table.hpp"

namespace flotilla::detail {

/// Maintains indexes and rules through the table's registered declaration. Its functions throw as those of DeclaredRows do.
/// Runs in a command.
class RowWriter {
 public:
  /// Throws if the program has not registered the table.
  RowWriter(WriteTxn& txn, std::string_view table);

  // These three take a key as the recorded table stores it, even while the rows are still in its origin.

  bool contains(std::string_view key) const;
  /// `row` has the tag of any declared format, and is converted to the stored one.
  void put(std::string_view key, std::string_view row) const;
  /// Returns whether the row existed.
  bool remove(std::string_view key) const;

  /// Stores these very bytes, or removes the row. Returns false if there was none to remove.
  bool store(std::string_view key, std::optional<std::string_view> row) const;

 private:
  /// Returns no bytes if the table that has the rows now cannot have this key.
  Bytes present_key(std::string_view key) const;

  const TableDeclaration& declared_;
  OpenTable open_;
};

/// Lets transactions write a table, and registers the commands that commit them. A table with model::was() needs a call for
/// each of its names.
void add_writable(Commands& commands, std::string_view table);

}  // namespace flotilla::detail
