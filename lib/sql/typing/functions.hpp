// The functions and collations that the typing pass writes into a statement. The text of a caller cannot call them.
#pragma once

#include <string>
#include <string_view>

namespace flotilla::sql {

inline constexpr std::string_view internal_prefix = "flotilla_";

/// `flotilla_calculate(formula, operands...)` evaluates a formula exactly. Its first letter is an Outcome, and the
/// others are Steps in postfix order. A whole formula is one call, because SQLite's parser allows little nesting.
namespace formula {

enum Outcome : char {
  exact = 'E',     ///< a double. It is an error if the result has more than 15 digits
  packed = 'P',    ///< a text of exact_result.hpp, which needs the collation flotilla_packed
  nearest = 'N',   ///< the nearest double. An integer stays one, and it is an error if that overflows
  compared = 'C',  ///< a double that compares with all decimals of 15 digits as the result does
  large = 'L',     ///< as a column of std::uint64_t shows it
  fraction = 'F'   ///< a blob, for another formula or for flotilla_sum(), flotilla_avg() and flotilla_total()
};

enum Step : char {
  operand = 'x',
  zero = '0',
  negate = 'n',
  absolute = 'a',
  add = '+',
  subtract = '-',
  multiply = '*',
  divide = '/',
  divide_as_sqlite = 'd',  ///< two integers give an integer
  divide_integers = 'q',   ///< the same, where both are known to be integers
  remainder = '%',
  round = 'r',
  compare = 'c'  ///< gives -1, 0 or 1
};

inline constexpr std::size_t operands_max = 100;  // SQLite 3.40 allows 127 arguments

}  // namespace formula

/// Says what a modifier must be.
std::string modifier_mistake(std::string_view text);

}  // namespace flotilla::sql
