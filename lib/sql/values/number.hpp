// Exact arithmetic for decimals and large integers.
//
// Between expressions, a decimal is the double that is nearest to it. With at most 15 digits, different decimals have
// different doubles in the same order, so SQLite compares, sorts and groups them exactly, and each double tells its
// decimal. Within a calculation, a number is a fraction of two large integers.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "encoding/time_text.hpp"

namespace flotilla::sql {

using encoding::Int128;

/// Decimals with fewer units than this have at most 15 digits.
inline constexpr std::int64_t exact_units_end = 1'000'000'000'000'000;

struct Number {
  /// A result has the later form of its operands.
  enum class Form : std::uint8_t {
    integer,
    fraction,
    floating,  ///< an operand was a double that stands for no decimal
    rounded    ///< the fraction became too large
  };

  static Number of_integer(Int128 number) { return {number}; }
  static Number of_floating(double number, Form form = Form::floating) { return {0, 1, number, form}; }
  /// Returns the decimal of at most 15 digits that the double stands for, or else the double.
  static Number of_double(double number);
  /// Returns the decimal with this many digits that is nearest to the double. With 0, it has as few as identify it.
  static std::optional<Number> of_digits(double number, int digits = 0);
  /// Reads a number such as -1.50 or 2e3. Returns nullopt for any other text, and if the fraction is too large.
  static std::optional<Number> of_text(std::string_view text);

  bool is_exact() const { return form <= Form::fraction; }
  bool is_int64() const { return form == Form::integer && numerator >= INT64_MIN && numerator <= INT64_MAX; }
  /// Whether the functions here accept it. Check this if the bytes came from SQLite.
  bool is_valid() const;
  /// Whether it is a decimal of at most 15 digits.
  bool is_short() const;
  /// Returns the nearest double.
  double to_double() const;
  int sign() const;
  /// Returns all its digits, with at least this many places. Returns nullopt if it is no decimal.
  std::optional<std::string> text(int places) const;

  Number operator-() const { return {-numerator, denominator, -real, form}; }
  Number operator+(const Number& other) const;
  Number operator-(const Number& other) const { return *this + -other; }
  Number operator*(const Number& other) const;
  /// Requires: the divisor is not 0.
  Number operator/(const Number& divisor) const;
  /// Removes the fraction, towards zero.
  Number truncated() const;
  /// A half goes away from zero, as in model::Decimal. A double is first rounded to 15 digits.
  Number rounded(std::int64_t places) const;

  // If it is exact, both have at most 120 bits, and the denominator is positive.
  Int128 numerator = 0;
  Int128 denominator = 1;
  double real = 0;  ///< the value otherwise
  Form form = Form::integer;
};

/// Adds doubles without rounding, so the result does not depend on their order. All zero bytes are the sum 0.
class FloatingSum {
 public:
  /// `sign` is -1 to take back a number.
  void add(double number, int sign);
  double value() const;

 private:
  void carry();

  /// The sum in base 2^32, in units of the least double. A digit may exceed its base until the next carry().
  std::array<std::int64_t, 68> digits_;
  std::array<std::int64_t, 2> infinities_;  ///< how many positive and negative ones it has
  std::uint32_t additions_;                 ///< since the last carry()
};

}  // namespace flotilla::sql
