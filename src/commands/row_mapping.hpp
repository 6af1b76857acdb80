// Gives a client the rows of a table in the types that the client has declared.
//
// A row first goes through the member's own layouts, up or down to the client's newest one. So a layout that changes a unit is undone by
// its own function. What is left are the changes that need no layout, such as an optional field at the end.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "encoding/type_mapping.hpp"
#include "flotilla/detail/declaration.hpp"
#include "flotilla/signature.hpp"

namespace flotilla {

TypeSignature signature_of_table(const detail::TableDeclaration& table);

/// Thread: any.
class RowMapping {
 public:
  /// Requires: the table has a format.
  RowMapping(std::shared_ptr<const detail::TableDeclaration> table, std::string_view client);
  RowMapping(const RowMapping&) = delete;
  RowMapping& operator=(const RowMapping&) = delete;

  /// A clause that says why the client can read no row.
  const std::optional<std::string>& conflict() const { return conflict_; }
  /// A clause that says why it cannot read all rows that the program may store.
  const std::optional<std::string>& limitation() const { return limitation_; }

  /// Takes a row as it is stored. If the program lacks the client's layout, the row stays as it is, and the client judges its tag.
  /// Error: invalid_argument, whose message is a clause. Requires: there is no conflict.
  [[nodiscard]] Result<Bytes> convert(std::string_view row) const;

 private:
  void compare_layouts(std::size_t position);
  Result<Bytes> in_layout_of_client(std::string_view row) const;

  const std::shared_ptr<const detail::TableDeclaration> table_;
  detail::TypeTree client_;
  std::vector<detail::TypeTree> formats_;  ///< of the table
  std::size_t format_ = 0;                 ///< the client's newest one
  std::optional<encoding::TypeMapping> within_layout_;
  std::optional<std::string> conflict_;
  std::optional<std::string> limitation_;
};

}  // namespace flotilla
