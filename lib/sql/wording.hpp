// Finds in the text of a statement what SQLite does not tell a virtual table.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/sql.hpp"

namespace flotilla::sql {

class Wording {
 public:
  explicit Wording(std::string_view text);

  /// SQLite 3.40 offers `a = 1 COLLATE x OR a = 2 COLLATE x` as an IN without that collation.
  bool may_lose_collation() const { return may_lose_collation_; }

  /// Whether it compares a field of the JSON in a column `value` with a number or a parameter.
  bool compares_fields() const { return !comparisons_.empty(); }
  /// Throws if such a field is a string in this value, as all cells of an imported CSV file are. SQLite would take each for
  /// larger than any number.
  void check_fields(std::string_view value, std::span<const Value> parameters) const;

 private:
  struct Comparison {
    std::string field;
    std::size_t parameter = 0;  ///< from 1 on; 0 for a literal number
  };

  bool may_lose_collation_ = false;
  std::vector<Comparison> comparisons_;
};

}  // namespace flotilla::sql
