#include "sql/values/column.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "flotilla/model/decimal.hpp"
#include "flotilla/model/uuid.hpp"
#include "flotilla/selection.hpp"
#include "sql/values/notation.hpp"
#include "sql/values/number.hpp"
#include "sql/values/record.hpp"

namespace flotilla::sql {
namespace {

/// SQLite's integers are signed, so a u64 of 2^63 or more becomes a text with this many digits. SQLite sorts such texts
/// after all integers, and in numeric order.
constexpr std::size_t u64_digits = 20;

bool is_folded(const TypeTree& type) {
  return type.kind == "struct" && type.parts.size() == 1 && type.parts[0].field == "case_folded" &&
         type.parts[0].kind == "text";
}

Column::Kind kind_of(const encoding::Scalar& scalar) {
  using enum encoding::Scalar::Kind;
  const TypeTree& type = scalar.type();
  if (scalar.kind() == none) {
    const bool has_bytes =
        type.kind == "array" && type.count() > 0 && type.parts[0].shape() == "u8:" && type.parts[0].names.empty();
    return is_folded(type) ? Column::Kind::folded : has_bytes ? Column::Kind::blob : Column::Kind::json;
  }
  if (scalar.is_floating()) return Column::Kind::real;
  if (scalar.kind() == time && scalar.tick() != 0) return Column::Kind::time;
  switch (scalar.kind()) {
    case text: return type.is_blob ? Column::Kind::blob : Column::Kind::text;
    case enumeration: return Column::Kind::enumeration;
    case decimal: return Column::Kind::decimal;
    case date: return Column::Kind::date;
    case uuid: return Column::Kind::uuid;
    default: return type.shape() == "u64:" ? Column::Kind::u64 : Column::Kind::integer;
  }
}

int side_of(auto value, auto neighbor) {
  return value < neighbor ? -1 : value > neighbor ? 1 : 0;
}

/// Returns the double that has the same shortest text, so that a float 0.1 equals the literal 0.1.
double widened(float number) {
  if (!std::isfinite(number)) return number;
  std::string text;
  encoding::append_floating(number, 32, text);
  return encoding::floating_of_text(text).value_or(number);
}

/// With `is_after`, the value lies between this number and the next one.
Place place_of_integer(const Column& column, Int128 number, bool is_after = false) {
  const Int128 rank = number + column.zero;
  if (rank < 0) return {0, -1};
  if (rank > column.rank_max) return {column.rank_max, 1};
  return {static_cast<std::uint64_t>(rank), is_after ? 1 : 0};
}

Place place_of_fraction(const Column& column, double number) {
  const double whole = std::floor(std::clamp(number, -0x1p70, 0x1p70));
  return place_of_integer(column, static_cast<Int128>(whole), whole != number);
}

std::optional<Place> place_of_decimal(const Column& column, const Datum& value) {
  const std::int64_t one = detail::power_of_ten(column.scale);
  if (value.type == Datum::Type::integer) return place_of_integer(column, Int128{value.integer} * one);
  if (value.type == Datum::Type::text) {
    const auto units = detail::read_decimal(value.bytes, column.scale);
    return units ? std::optional(place_of_integer(column, *units)) : std::nullopt;
  }
  // This must agree with SQLite, which compares doubles. Those are in the order of their shortest texts.
  const double units = value.real * static_cast<double>(one);
  const auto digits = std::abs(units) < 0x1p64 ? Number::of_digits(value.real) : std::nullopt;
  if (digits && std::abs(units) >= exact_units_end && !digits->is_short())
    return std::nullopt;  // SQLite has rounded it
  const Number exact = digits ? *digits * Number::of_integer(one) : Number::of_floating(units);
  if (!exact.is_exact()) return place_of_fraction(column, units);
  const bool has_rest = exact.numerator % exact.denominator != 0;
  return place_of_integer(column, exact.truncated().numerator - (has_rest && exact.sign() < 0 ? 1 : 0), has_rest);
}

Place place_of_real(const Column& column, const Datum& value) {
  const bool is_integer = value.type == Datum::Type::integer;
  const std::uint64_t rank = column.rank_of(is_integer ? static_cast<double>(value.integer) : value.real);
  const double neighbor = column.real_of(rank);
  return {rank, is_integer ? side_of(value.integer, static_cast<Int128>(neighbor)) : side_of(value.real, neighbor)};
}

}  // namespace

Value Datum::copy() const {
  switch (type) {
    case Type::integer: return integer;
    case Type::real: return real;
    case Type::text: return std::string(bytes);
    case Type::blob: return Blob{Bytes(bytes)};
    case Type::null: break;
  }
  return {};
}

std::string Datum::quoted() const {
  constexpr std::size_t shown_max = 60;
  if (type == Type::text)
    return fmt::format("'{}'{}", bytes.substr(0, shown_max), bytes.size() > shown_max ? "..." : "");
  if (is_number()) return type == Type::real ? fmt::to_string(real) : fmt::to_string(integer);
  return type == Type::blob ? "a blob" : "NULL";
}

Column::Column(std::string its_name, const TypeTree& declared) : name(std::move(its_name)) {
  const encoding::Scalar scalar(declared);
  type = scalar.type();
  kind = kind_of(scalar);
  is_optional = scalar.is_optional();
  scale = static_cast<int>(type.scale.value_or(0));
  if (kind == Kind::uuid || (kind == Kind::blob && !type.is_blob)) width = type.count();
  if (has_rank()) {
    width = std::max<std::size_t>(1, scalar.bits() / 8);
    rank_max = type.kind == "bool" ? 1 : UINT64_MAX >> (64 - 8 * width);
    if (kind == Kind::real || type.shape().starts_with('i')) zero = rank_max / 2 + 1;
    if (kind == Kind::real) --rank_max;  // the highest rank stands for NaN
  }
  if (kind >= Kind::enumeration && kind <= Kind::folded) notation = std::make_shared<const Notation>(kind, type);
}

bool Column::is_one_value(const TypeTree& type) {
  return !type.has_fields() || type.parts.empty() || is_folded(type);
}

std::optional<Column> Column::stored_number() const {
  if (kind < Kind::decimal || !has_rank()) return std::nullopt;
  Column number(name + (kind == Kind::decimal ? "_units" : "_number"),
                {.kind = zero == 0 ? "u" : "i", .number = std::to_string(8 * width)});
  number.is_optional = is_optional;
  number.is_hidden = true;
  number.cell = cell;
  return number;
}

std::string_view Column::affinity() const {
  if (kind == Kind::u64 || kind == Kind::blob) return "BLOB";  // INTEGER would round a large u64 to compare it
  return kind == Kind::integer ? "INTEGER" : is_number() ? "REAL" : "TEXT";
}

std::string Column::type_name() const {
  constexpr std::array<const char*, 12> names{"integer", "integer", "real", "",     "",     "date",
                                              "time",    "uuid",    "text", "blob", "text", "json"};
  if (kind == Kind::enumeration) return form();
  if (kind == Kind::decimal) return fmt::format("decimal with {} places", scale);
  const char* const own = type.kind == "bool" ? "boolean" : names.at(static_cast<std::size_t>(kind));
  if (!is_number() || !type.is_wrapped_number()) return own;
  return fmt::format("{} in units of {} s", own,
                     type.number.substr(0, type.number.size() - (type.number.ends_with("/1") ? 2 : 0)));
}

std::string Column::form() const {
  if (notation) return notation->form();
  if (type.kind == "bool") return "TRUE or FALSE without quotes";
  switch (kind) {
    case Kind::u64: return large_integer_form;
    case Kind::decimal: return "a number, which needs quotes if it has more than 15 digits";
    case Kind::blob:
      return fmt::format("a blob{}, written as x'00ff...'", width == 0 ? "" : fmt::format(" of {} bytes", width));
    case Kind::text: return "a text. CAST(... AS TEXT) makes one";
    case Kind::json: return "a JSON array or object. ->> and json_each() give its parts";
    default: return fmt::format("a number ({}). CAST(... AS NUMERIC) makes one", type_name());
  }
}

std::uint64_t Column::rank_of(double number) const {
  const std::uint64_t bits =
      width == 4 ? std::bit_cast<std::uint32_t>(static_cast<float>(number)) : std::bit_cast<std::uint64_t>(number);
  return bits <= zero ? bits | zero : ~bits & (zero - 1);
}

double Column::real_of(std::uint64_t rank) const {
  const std::uint64_t bits = rank >= zero ? rank - zero : ~rank;
  return width == 4 ? widened(std::bit_cast<float>(static_cast<std::uint32_t>(bits))) : std::bit_cast<double>(bits);
}

std::string_view Column::bytes_of(Cell& of) const {
  if (!std::exchange(of.is_encoded, false)) return of.bytes;
  auto json = detail::json_of_value(type, of.bytes);
  if (!json) throw std::runtime_error(fmt::format("a value of {} is not of the declared type", name));
  return of.bytes = of.storage = std::move(*json);
}

Datum Column::show(Cell& of, std::string& storage) const {
  if (of.is_null) return {};
  const std::int64_t integer = integer_of(of.rank);
  switch (kind) {
    case Kind::integer: return Datum::of_integer(integer);
    case Kind::u64:
      return integer >= 0 ? Datum::of_integer(integer)
                          : Datum::of_text(storage = fmt::format("{:0{}}", of.rank, u64_digits));
    case Kind::real: return Datum::of_real(real_of(of.rank));
    case Kind::decimal:
      if (const auto real = real_of_units(integer, scale)) return Datum::of_real(*real);
      refuse_long_value(name);
    case Kind::enumeration:
    case Kind::date:
    case Kind::time:
      storage.clear();
      notation->write(Int128{of.rank} - zero, storage);
      return Datum::of_text(storage);
    case Kind::uuid: {
      model::Uuid::Octets octets{};
      std::ranges::copy(of.bytes, octets.begin());
      return Datum::of_text(storage = model::Uuid(octets).text());
    }
    default: return {.type = kind == Kind::blob ? Datum::Type::blob : Datum::Type::text, .bytes = bytes_of(of)};
  }
}

std::optional<Place> Column::place_of(const Datum& value) const {
  const bool is_text = value.type == Datum::Type::text;
  if (value.type == Datum::Type::integer && (kind <= Kind::u64 || kind == Kind::enumeration))
    return place_of_integer(*this, value.integer);
  if (!is_text && !value.is_number()) return std::nullopt;
  if (notation) {
    const auto position = is_text ? notation->position_of(value.bytes) : std::nullopt;
    return position ? std::optional(place_of_integer(*this, position->number, position->rest != 0)) : std::nullopt;
  }
  if (kind == Kind::decimal) return place_of_decimal(*this, value);
  if (std::uint64_t large = 0; is_text) {
    const bool is_large = kind == Kind::u64 && value.bytes.size() == u64_digits &&
                          detail::integer_of(value.bytes, large) && large > INT64_MAX;
    return is_large ? std::optional(Place{large}) : std::nullopt;
  }
  if (kind == Kind::u64 && value.real >= 0x1p63) return std::nullopt;  // SQLite has rounded it
  return kind == Kind::real ? place_of_real(*this, value) : place_of_fraction(*this, value.real);
}

bool Column::read_bytes(const Datum& value, std::string& bytes) const {
  if (value.type != (kind == Kind::blob ? Datum::Type::blob : Datum::Type::text)) return false;
  if (notation) return notation->read_bytes(value.bytes, bytes);
  bytes = value.bytes;
  return kind != Kind::json || bytes.starts_with('[') || bytes.starts_with('{');
}

std::optional<double> real_of_units(std::int64_t units, int scale) {
  for (; units >= exact_units_end || units <= -exact_units_end; units /= 10, --scale) {
    if (units % 10 != 0) return std::nullopt;
  }
  const auto factor = static_cast<double>(detail::power_of_ten(std::abs(scale)));
  return scale < 0 ? static_cast<double>(units) * factor : static_cast<double>(units) / factor;
}

void refuse_long_value(std::string_view column) {
  refuse(fmt::format("a value of {0} has more than 15 digits, so SQLite would round it. Use the column {0}_units",
                     column));
}

void refuse(const std::string& why) {
  throw model::Rejected(Errc::invalid_argument, why);
}

}  // namespace flotilla::sql
