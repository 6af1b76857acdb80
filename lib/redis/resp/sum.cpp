#include "redis/resp/sum.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

#include <boost/multiprecision/cpp_int.hpp>

#include "redis/resp/text.hpp"

namespace flotilla::redis {
namespace {

using Whole = boost::multiprecision::number<boost::multiprecision::cpp_int_backend<>, boost::multiprecision::et_off>;

constexpr std::size_t term_bytes_max = 5 * 1024 - 1;  // as in Redis
constexpr int highest_bit_max = 16383;
constexpr int highest_bit_min = -16382;
constexpr unsigned decimals = 17;

/// The number `size` * 2^`exponent`.
struct Binary {
  bool negative = false;
  Whole size = 0;
  int exponent = 0;
};

int bits_of(const Whole& value) {
  return value == 0 ? 0 : static_cast<int>(msb(value)) + 1;
}

int highest_bit(const Binary& number) {
  return bits_of(number.size) - 1 + number.exponent;
}

/// Returns `value` / 2^`bits`, rounded to the nearest integer, or to the even one of two.
Whole without_lowest(const Whole& value, int bits) {
  if (bits <= 0 || value == 0) return value << std::max(-bits, 0);
  const auto half = static_cast<unsigned>(bits - 1);
  Whole kept = value >> bits;
  if (bit_test(value, half) && (lsb(value) < half || bit_test(kept, 0))) ++kept;
  return kept;
}

void round_to(Precision precision, Binary& number) {
  const int excess = std::max(bits_of(number.size) - static_cast<int>(precision), 0);
  number.size = without_lowest(number.size, excess);
  number.exponent += excess;
}

bool take_sign(std::string_view& text) {
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  return negative;
}

std::string_view take_digits(std::string_view& text) {
  const std::string_view digits = text.substr(0, text.find_first_not_of("0123456789"));
  text.remove_prefix(digits.size());
  return digits;
}

/// Reads the end of a number, such as "e-5" or "".
std::optional<int> power_in(std::string_view text) {
  if (text.empty()) return 0;
  if (!text.starts_with('e') && !text.starts_with('E')) return std::nullopt;
  text.remove_prefix(1);
  const bool negative = take_sign(text);
  const std::string_view digits = take_digits(text);
  if (digits.empty() || !text.empty()) return std::nullopt;
  int power = 0;
  for (const char digit : digits) power = std::min(10 * power + (digit - '0'), 1'000'000);  // far out of range
  return negative ? -power : power;
}

Term read_term(std::string_view text, Precision precision, Binary& number) {
  if (text.size() > term_bytes_max) return Term::no_number;
  number.negative = take_sign(text);
  if (is(text, "INF") || is(text, "INFINITY")) return Term::infinite;
  std::string digits(take_digits(text));
  const std::size_t before_point = digits.size();
  if (text.starts_with('.')) {
    text.remove_prefix(1);
    digits += take_digits(text);
  }
  const std::optional<int> written_power = power_in(text);
  if (digits.empty() || !written_power) return Term::no_number;
  const int power = *written_power - static_cast<int>(digits.size() - before_point);
  digits.erase(0, digits.find_first_not_of('0'));  // Boost would read an octal number
  if (digits.empty()) return Term::finite;
  if (std::abs(power + static_cast<int>(digits.size())) > 5000) return Term::no_number;  // saves the work

  // 10^power is 5^power * 2^power.
  const Whole fives = pow(Whole(5), static_cast<unsigned>(std::abs(power)));
  number.size = Whole(digits);
  number.exponent = power;
  if (power >= 0) {
    number.size *= fives;
  } else {
    // The quotient gets more bits than remain. One further bit says whether anything was left over.
    const int shift = std::max(static_cast<int>(precision) + 2 + bits_of(fives) - bits_of(number.size), 0);
    Whole quotient;
    Whole rest;
    divide_qr(number.size << shift, fives, quotient, rest);
    number.size = 2 * quotient + (rest == 0 ? 0 : 1);
    number.exponent -= shift + 1;
  }
  round_to(precision, number);
  const int highest = highest_bit(number);
  return highest < highest_bit_min || highest > highest_bit_max ? Term::no_number : Term::finite;
}

Binary exact_sum(const Binary& one, const Binary& other) {
  const int exponent = std::min(one.exponent, other.exponent);
  const auto aligned = [exponent](const Binary& term) {
    const Whole size = term.size << (term.exponent - exponent);
    return term.negative ? -size : size;
  };
  const Whole sum = aligned(one) + aligned(other);
  return {sum < 0, abs(sum), exponent};
}

std::string decimal_text_of(const Binary& number) {
  const Whole scaled = without_lowest(number.size * pow(Whole(10), decimals), -number.exponent);
  if (scaled == 0) return "0";
  std::string text = scaled.str();
  if (text.size() <= decimals) text.insert(0, decimals + 1 - text.size(), '0');
  text.insert(text.size() - decimals, 1, '.');
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return number.negative ? '-' + text : text;
}

}  // namespace

Term term_of(std::string_view text, Precision precision) {
  Binary number;
  return read_term(text, precision, number);
}

Sum sum_of(std::string_view first, std::string_view second, Precision precision) {
  Binary one;
  Binary other;
  Sum sum{read_term(first, precision, one), read_term(second, precision, other), std::nullopt};
  if (sum.first != Term::finite || sum.second != Term::finite) return sum;
  Binary total = exact_sum(one, other);
  round_to(precision, total);
  if (highest_bit(total) <= highest_bit_max) sum.text = decimal_text_of(total);
  return sum;
}

}  // namespace flotilla::redis
