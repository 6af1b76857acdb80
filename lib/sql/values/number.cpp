#include "sql/values/number.hpp"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <utility>

#include <fmt/format.h>

namespace flotilla::sql {
namespace {

__extension__ using Unsigned128 = unsigned __int128;

constexpr int double_bits = 53;
constexpr int fraction_bits_max = 120;
constexpr Int128 fraction_end = Int128{1} << fraction_bits_max;

Int128 magnitude(Int128 number) {
  return number < 0 ? -number : number;
}

int bits_of(Int128 number) {
  const auto high = static_cast<std::uint64_t>(magnitude(number) >> 64);
  return high != 0 ? 128 - std::countl_zero(high)
                   : 64 - std::countl_zero(static_cast<std::uint64_t>(magnitude(number)));
}

/// Returns false if the product may be too large.
bool multiply(Int128& number, Int128 factor) {
  return bits_of(number) + bits_of(factor) <= fraction_bits_max && (number *= factor, true);
}

/// Divides both by their greatest common divisor. Requires: `second` is positive.
void cancel(Int128& first, Int128& second) {
  Int128 divisor = magnitude(first);
  for (Int128 rest = second; rest != 0;) divisor = std::exchange(rest, divisor % rest);
  first /= divisor;
  second /= divisor;
}

Number::Form inexact_form(const Number& one, const Number& other) {
  return one.is_exact() && other.is_exact() ? Number::Form::rounded : std::max(one.form, other.form);
}

}  // namespace

Number Number::of_double(double number) {
  // Most decimals have few places. The division proves the guess, because IEEE 754 rounds it to the nearest double.
  for (const double one : {1e2, 1e4, 1e8}) {
    const double units = std::rint(number * one);
    if (std::abs(units) < exact_units_end && units / one == number)
      return {static_cast<std::int64_t>(units), static_cast<std::int64_t>(one), 0, Form::fraction};
  }
  const auto decimal = of_digits(number);
  if (!decimal) return of_floating(number);
  Int128 digits = magnitude(decimal->numerator);
  while (digits >= exact_units_end && digits % 10 == 0) digits /= 10;
  return digits < exact_units_end ? *decimal : of_floating(number);
}

std::optional<Number> Number::of_digits(double number, int digits) {
  std::array<char, 40> text{};
  char* const end = text.data() + text.size();
  const auto written = digits == 0 ? std::to_chars(text.data(), end, number, std::chars_format::scientific)
                                   : std::to_chars(text.data(), end, number, std::chars_format::scientific, digits - 1);
  return of_text({text.data(), written.ptr});
}

std::optional<Number> Number::of_text(std::string_view text) {
  const bool is_negative = text.starts_with('-');
  if (is_negative || text.starts_with('+')) text.remove_prefix(1);
  Number number;
  int exponent = 0;
  if (const std::size_t mark = text.find_first_of("eE"); mark != std::string_view::npos) {
    const char* const end = text.data() + text.size();
    const auto [last, error] =
        std::from_chars(text.data() + mark + (text.substr(mark + 1).starts_with('+') ? 2 : 1), end, exponent);
    if (error != std::errc() || last != end || exponent < -100 || exponent > 100) return std::nullopt;
    text = text.substr(0, mark);
    number.form = Form::fraction;
  }
  if (text.empty() || text == ".") return std::nullopt;
  bool has_point = false;
  for (const char digit : text) {
    if (digit == '.' && !std::exchange(has_point, true)) continue;
    if (digit < '0' || digit > '9' || !multiply(number.numerator, 10)) return std::nullopt;
    number.numerator += digit - '0';
    exponent -= has_point ? 1 : 0;
  }
  if (has_point) number.form = Form::fraction;
  for (; exponent != 0; exponent += exponent < 0 ? 1 : -1) {
    if (!multiply(exponent < 0 ? number.denominator : number.numerator, 10)) return std::nullopt;
  }
  return is_negative ? -number : number;
}

bool Number::is_valid() const {
  return form <= Form::rounded && denominator > 0 && denominator <= fraction_end && numerator >= -fraction_end &&
         numerator <= fraction_end;
}

bool Number::is_short() const {
  if (!is_exact()) return false;
  for (Int128 power = 1; magnitude(numerator) < exact_units_end && power <= denominator; power *= 10) {
    if (power == denominator) return true;
  }
  const Number difference = *this - of_double(to_double());
  return difference.is_exact() && difference.numerator == 0;
}

double Number::to_double() const {
  if (!is_exact()) return real;
  if (bits_of(numerator) <= double_bits && bits_of(denominator) <= double_bits)
    return static_cast<double>(static_cast<std::int64_t>(numerator)) /
           static_cast<double>(static_cast<std::int64_t>(denominator));
  // This is long division. The last bit says whether more would follow, so that the conversion rounds correctly.
  Int128 quotient = magnitude(numerator) / denominator;
  Int128 rest = magnitude(numerator) % denominator;
  int exponent = 0;
  for (; rest != 0 && bits_of(quotient) < double_bits + 3; --exponent) {
    quotient = 2 * quotient + (2 * rest >= denominator ? 1 : 0);
    rest = 2 * rest >= denominator ? 2 * rest - denominator : 2 * rest;
  }
  return sign() * std::ldexp(static_cast<double>(quotient | (rest != 0 ? 1 : 0)), exponent);
}

int Number::sign() const {
  return numerator < 0 || real < 0 ? -1 : numerator > 0 || real > 0 ? 1 : 0;
}

std::optional<std::string> Number::text(int places) const {
  if (!is_exact()) return std::nullopt;
  std::string fraction;
  for (Int128 rest = magnitude(numerator) % denominator; rest != 0; rest = 10 * rest % denominator) {
    if (std::ssize(fraction) == fraction_bits_max) return std::nullopt;
    fraction += static_cast<char>('0' + static_cast<int>(10 * rest / denominator));
  }
  if (std::ssize(fraction) < places) fraction.resize(places, '0');
  return fmt::format("{}{}{}{}", numerator < 0 ? "-" : "", magnitude(numerator) / denominator,
                     fraction.empty() ? "" : ".", fraction);
}

Number Number::operator+(const Number& other) const {
  if (is_exact() && other.is_exact()) {
    Number sum{numerator, denominator, 0, std::max(form, other.form)};
    Int128 addend = other.numerator;
    bool fits = true;
    if (denominator != other.denominator) {
      Int128 own_factor = other.denominator;
      Int128 other_factor = denominator;
      cancel(own_factor, other_factor);
      fits = multiply(sum.numerator, own_factor) && multiply(sum.denominator, own_factor) &&
             multiply(addend, other_factor);
    }
    sum.numerator += addend;
    if (fits && sum.is_valid()) return sum;
  }
  return of_floating(to_double() + other.to_double(), inexact_form(*this, other));
}

Number Number::operator*(const Number& other) const {
  Number left = *this;
  Number right = other;
  for (int attempt = 0; attempt < 2 && is_exact() && other.is_exact(); ++attempt) {
    Number product{left.numerator, left.denominator, 0, std::max(form, other.form)};
    if (multiply(product.numerator, right.numerator) && multiply(product.denominator, right.denominator))
      return product;
    for (Int128* top : {&left.numerator, &right.numerator})
      cancel(*top, left.denominator), cancel(*top, right.denominator);
  }
  return of_floating(to_double() * other.to_double(), inexact_form(*this, other));
}

Number Number::operator/(const Number& divisor) const {
  if (!is_exact() || !divisor.is_exact())
    return of_floating(to_double() / divisor.to_double(), inexact_form(*this, divisor));
  return *this * Number{divisor.sign() * divisor.denominator, magnitude(divisor.numerator), 0, Form::fraction};
}

Number Number::truncated() const {
  return is_exact() ? of_integer(numerator / denominator) : of_floating(std::trunc(real), form);
}

Number Number::rounded(std::int64_t places) const {
  constexpr std::int64_t places_max = 30;  // as in SQLite, which also takes a negative count as 0
  places = std::clamp<std::int64_t>(places, 0, places_max);
  if (!is_exact()) {
    if (form == Form::rounded || !(std::abs(real) < 0x1p52)) return *this;
    if (places == 0) return of_double(std::trunc(real + std::copysign(0.5, real)));
    // The digits after the 15th are mostly errors of earlier rounding, unless the caller asks for them.
    const double units = std::abs(real) * std::pow(10.0, static_cast<double>(places));
    const auto decimal = units < 0.1 ? Number() : of_digits(real, units < 1e14 ? 15 : 0);
    return decimal ? of_double(decimal->rounded(places).to_double()) : *this;
  }
  if (form == Form::integer && bits_of(numerator) > double_bits) return *this;  // a fraction would end as a double
  Number result{magnitude(numerator) / denominator, 1, 0, Form::fraction};
  Int128 rest = magnitude(numerator) % denominator;
  for (; places > 0 && rest != 0; --places, rest = 10 * rest % denominator) {
    if (!multiply(result.numerator, 10)) return of_floating(to_double(), Form::rounded);
    result.numerator += 10 * rest / denominator;
    result.denominator *= 10;
  }
  result.numerator += 2 * rest >= denominator ? 1 : 0;
  return numerator < 0 ? -result : result;
}

void FloatingSum::add(double number, int sign) {
  if (std::isinf(number)) return void(infinities_[number < 0 ? 1 : 0] += sign);
  const auto bits = std::bit_cast<std::uint64_t>(number);
  const std::uint64_t exponent = bits >> 52 & 0x7ff;
  const std::uint64_t mantissa = (bits & ((std::uint64_t{1} << 52) - 1)) | (exponent == 0 ? 0 : std::uint64_t{1} << 52);
  const std::uint64_t shift = std::max<std::uint64_t>(exponent, 1) - 1;
  Unsigned128 rest = Unsigned128{mantissa} << (shift % 32);
  for (std::size_t at = shift / 32; rest != 0; ++at, rest >>= 32)
    digits_[at] += (number < 0 ? -sign : sign) * std::int64_t{static_cast<std::uint32_t>(rest)};
  if (++additions_ == 1U << 30) carry();
}

void FloatingSum::carry() {
  additions_ = 0;
  for (std::size_t at = 0; at + 1 < digits_.size(); ++at) {
    digits_[at + 1] += digits_[at] >> 32;
    digits_[at] &= UINT32_MAX;
  }
}

double FloatingSum::value() const {
  if (infinities_[0] != 0 || infinities_[1] != 0)
    return infinities_[1] == 0 ? HUGE_VAL : infinities_[0] == 0 ? -HUGE_VAL : std::nan("");
  FloatingSum sum = *this;
  sum.carry();
  const bool is_negative = sum.digits_.back() < 0;
  if (is_negative) {
    for (std::int64_t& digit : sum.digits_) digit = -digit;
    sum.carry();
  }
  // The three highest digits have more bits than a double. The last bit says whether more would follow.
  std::size_t lowest = sum.digits_.size() - 3;
  while (lowest > 0 && sum.digits_[lowest + 2] == 0) --lowest;
  Int128 top = (Int128{sum.digits_[lowest + 2]} << 64) + (Int128{sum.digits_[lowest + 1]} << 32) + sum.digits_[lowest];
  for (std::size_t at = 0; at < lowest; ++at) top |= sum.digits_[at] != 0 ? 1 : 0;
  constexpr int least_exponent = -1074;
  return std::ldexp(static_cast<double>(is_negative ? -top : top), 32 * static_cast<int>(lowest) + least_exponent);
}

}  // namespace flotilla::sql
