// Writes to the copy of a table that is being moved (migration/move.hpp). Both the migration step and the commands that
// write behind its position use it. All of this runs in a command.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/txn.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

class TableCopy {
 public:
  /// `rows` is the old table, and `to` the name of the new one.
  TableCopy(const Table& rows, std::string_view to);

  /// Makes the copy of a row equal to `row`, and updates the indexes and totals of the copy. nullopt removes it. If the
  /// row cannot be stored there, it throws Rejected before it changes anything.
  void write(std::string_view old_key, std::optional<std::string_view> row) const;
  void clear() const;

 private:
  Table rows_;
  const detail::TableDeclaration& declared_;
  const KnownTable& known_;
};

}  // namespace flotilla::state
