// Finds and lists the old rows that keep a table from being adopted, or a unique index from being ready.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "flotilla/detail/type_tree.hpp"
#include "flotilla/txn.hpp"
#include "state/values/shape.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

/// Checks the rows of a table that had no schema against the types that its step records.
class AdoptionCheck {
 public:
  AdoptionCheck(const std::string& name, const StoredTable& table);

  void add_row(std::string_view key, std::string_view row, Offenders& misfits) const;
  std::string failure_text(const Offenders& misfits) const;

 private:
  std::optional<std::string> problem_of(std::string_view row) const;

  const std::string& name_;
  const StoredTable& table_;
  const detail::TypeTree key_type_;
  const detail::TypeTree row_type_;
  const Shape shape_;
};

/// Returns the failure of a unique index that has visited all rows, or nullopt if it has no duplicates.
std::optional<std::string> list_of_duplicates(WriteTxn& txn, const std::string& name, const StoredTable& table,
                                              const std::string& index);

}  // namespace flotilla::state
