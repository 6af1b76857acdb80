// The arithmetic of INCRBYFLOAT and HINCRBYFLOAT. Redis uses `long double`, which has 64 bits of precision on x86-64 and
// 113 on aarch64. So this computes with integers what a processor and its C library would.
#pragma once

#include <limits>
#include <optional>
#include <string>
#include <string_view>

namespace flotilla::redis {

/// The number of significant bits.
enum class Precision : int {
  /// That of Redis on x86-64. It is the same on all members.
  portable = 64,
  /// That of this processor. Only for log entries that must have the effect that they had in Flotilla 1.0.
  native = std::numeric_limits<long double>::digits,
};

/// A number that is too large or too close to 0 for a normal `long double` is no number.
enum class Term { finite, infinite, no_number };
Term term_of(std::string_view text, Precision precision);

struct Sum {
  Term first = Term::finite;
  Term second = Term::finite;
  /// Rounded to 17 digits after the point, without trailing zeros. nullopt: the sum or a term is not finite.
  std::optional<std::string> text;
};

/// Rounds both decimal numbers to `precision`, and then their sum.
Sum sum_of(std::string_view first, std::string_view second, Precision precision);

}  // namespace flotilla::redis
