// A double keeps only 15 digits of a decimal. So a decimal that goes straight into the result of a statement is packed
// into bytes, which SQLite passes on as they are, and the receiver of the rows unpacks it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "sql/values/column.hpp"
#include "sql/values/number.hpp"

namespace flotilla::sql {

/// What a receiver must know about a column of the result.
struct ResultForm {
  bool is_packed = false;  ///< its texts and blobs are packed numbers
  int scale = -1;          ///< the places of a decimal; -1 if they are not known, or if it is none
};

struct ResultValue {
  Datum value;                             ///< for a long decimal, the nearest double
  std::optional<std::string> digits = {};  ///< set for a decimal with more than 15 digits
};

/// The bytes of a usual number are few, because a sort keeps them for each row.
std::string packed(const Number& number);
/// Returns nullopt for any bytes that packed() cannot have made.
std::optional<Number> unpacked(std::string_view bytes);
/// The collation of packed numbers.
int compare_packed(std::string_view left, std::string_view right);
/// Throws if a packed number is no decimal.
ResultValue result_value(const Datum& given, const ResultForm& form);

[[noreturn]] void refuse_long_result(double nearest);

}  // namespace flotilla::sql
