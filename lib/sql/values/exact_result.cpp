#include "sql/values/exact_result.hpp"

#include <cmath>
#include <cstring>

#include <fmt/format.h>

namespace flotilla::sql {
namespace {

/// The first byte of a packed number. The bytes of an int64_t, a double or a Number follow.
enum PackedTag : char { packed_integer = 1, packed_double, packed_fraction };

template <class T>
std::string pack_as(PackedTag tag, const T& value) {
  std::string bytes(1 + sizeof value, tag);
  std::memcpy(&bytes[1], &value, sizeof value);
  return bytes;
}

template <class T>
bool unpack_as(PackedTag tag, std::string_view bytes, T& value) {
  return bytes.size() == 1 + sizeof value && bytes[0] == tag && std::memcpy(&value, &bytes[1], sizeof value) != nullptr;
}

/// The zeros at the end of a large decimal count as digits here, because its double may be another integer.
ResultValue of_short_decimal(double real, int scale) {
  return {Datum::of_real(real), std::abs(real) < exact_units_end ? std::nullopt : Number::of_double(real).text(scale)};
}

}  // namespace

std::string packed(const Number& number) {
  if (number.is_int64()) return pack_as(packed_integer, static_cast<std::int64_t>(number.numerator));
  if (!number.is_exact() || number.is_short()) return pack_as(packed_double, number.to_double());
  return pack_as(packed_fraction, number);
}

std::optional<Number> unpacked(std::string_view bytes) {
  if (std::int64_t integer = 0; unpack_as(packed_integer, bytes, integer)) return Number::of_integer(integer);
  if (double real = 0; unpack_as(packed_double, bytes, real)) return Number::of_double(real);
  if (Number number; unpack_as(packed_fraction, bytes, number) && number.is_valid()) return number;
  return std::nullopt;
}

int compare_packed(std::string_view left, std::string_view right) {
  if (double first = 0, second = 0; unpack_as(packed_double, left, first) && unpack_as(packed_double, right, second))
    return first < second ? -1 : first > second ? 1 : 0;
  const auto first = unpacked(left);
  const auto second = unpacked(right);
  return first && second ? (*first - *second).sign() : left.compare(right);
}

ResultValue result_value(const Datum& given, const ResultForm& form) {
  if (given.type == Datum::Type::real && (form.is_packed || form.scale >= 0))
    return of_short_decimal(given.real, form.scale);
  if (!form.is_packed || given.type < Datum::Type::text) return {given};
  if (double real = 0; unpack_as(packed_double, given.bytes, real)) return of_short_decimal(real, form.scale);
  const auto number = unpacked(given.bytes);
  if (!number) throw std::logic_error("a decimal of the result is not packed");
  if (number->is_int64()) return {Datum::of_integer(static_cast<std::int64_t>(number->numerator))};
  ResultValue result{Datum::of_real(number->to_double()), number->text(form.scale)};
  if (!result.digits) refuse_long_result(result.value.real);
  return result;
}

void refuse_long_result(double nearest) {
  refuse(
      fmt::format("a result near {} has more than 15 digits, so SQLite would round it. Write round(..., 2) around the "
                  "calculation, use the columns NAME_units, or CAST an operand AS REAL",
                  nearest));
}

}  // namespace flotilla::sql
