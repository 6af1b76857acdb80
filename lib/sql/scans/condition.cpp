#include "sql/scans/condition.hpp"

#include <algorithm>
#include <new>

#include <fmt/format.h>
#include <sqlite3.h>

#include "sql/values/notation.hpp"

namespace flotilla::sql {
namespace {

[[noreturn]] void refuse_comparison(const Column& column, const Datum& value) {
  const auto number = value.is_number() ? column.stored_number() : std::nullopt;
  refuse(fmt::format("cannot compare {} with {}: it takes {}{}", column.name, value.quoted(), column.form(),
                     number ? ". The stored number is in the column " + number->name : ""));
}

bool narrow_ranks(Condition::Operator comparison, Place place, ValueFilter& filter) {
  if (comparison != Condition::less && comparison != Condition::less_equal) {
    const bool skips = place.side > 0 || (place.side == 0 && comparison == Condition::greater);
    if (skips && place.rank == UINT64_MAX) return false;
    filter.least = std::max(filter.least, place.rank + (skips ? 1 : 0));
  }
  if (comparison != Condition::greater && comparison != Condition::greater_equal) {
    const bool skips = place.side < 0 || (place.side == 0 && comparison == Condition::less);
    if (skips && place.rank == 0) return false;
    filter.most = std::min(filter.most, place.rank - (skips ? 1 : 0));
  }
  return filter.least <= filter.most;
}

}  // namespace

Datum datum_of(sqlite3_value* value) {
  const int type = sqlite3_value_type(value);
  if (type == SQLITE_INTEGER) return Datum::of_integer(sqlite3_value_int64(value));
  if (type == SQLITE_FLOAT) return Datum::of_real(sqlite3_value_double(value));
  if (type == SQLITE_NULL) return {};
  // sqlite3_value_blob() would turn a text into a blob.
  const void* const bytes = type == SQLITE_TEXT ? sqlite3_value_text(value) : sqlite3_value_blob(value);
  const auto size = static_cast<std::size_t>(sqlite3_value_bytes(value));
  if (bytes == nullptr && sqlite3_value_type(value) != SQLITE_BLOB) throw std::bad_alloc();
  return {.type = type == SQLITE_TEXT ? Datum::Type::text : Datum::Type::blob,
          .bytes = bytes == nullptr ? "" : std::string_view(static_cast<const char*>(bytes), size)};
}

Datum datum_for(const Column& column, sqlite3_value* value) {
  const Datum given = datum_of(value);
  if (given.type != Datum::Type::text || !column.is_number() || column.kind == Column::Kind::u64) return given;
  if (column.place_of(given)) return given;  // a decimal with all its digits
  sqlite3_value_numeric_type(value);         // in place, because SQLite 3.53 crashes on a copy
  return datum_of(value);
}

bool Condition::narrow(sqlite3_value* value, ValueFilter& filter) const {
  if (matches_null && sqlite3_value_type(value) == SQLITE_NULL) {
    filter.admits_values = false;
    return filter.admits_null && column->may_be_null();
  }
  filter.admits_null = false;
  if (comparison == not_null || !filter.admits_values) return filter.admits_values;
  if (column->kind <= Column::Kind::u64 && sqlite3_value_type(value) == SQLITE_INTEGER) {
    const std::int64_t number = sqlite3_value_int64(value);
    if (column->holds(number))
      return narrow_ranks(comparison, {static_cast<std::uint64_t>(number) + column->zero}, filter);
  }
  const Datum given = datum_for(*column, value);
  if (read_as != nullptr) {
    filter.read_as = read_as;
    filter.sought = given.is_number() ? given.quoted() : given.bytes;
    return given.type != Datum::Type::null;
  }
  if (given.type == Datum::Type::null || (column->notation && given.bytes == Notation::other_text)) return false;
  const auto mismatch = [&] {
    if (has_own_collation || given.type != Datum::Type::text) refuse_comparison(*column, given);
    return false;
  };
  if (column->has_rank()) {
    // SQLite would not convert the number of another column for the collation.
    if (column->notation && given.is_number() && !is_literal && sqlite3_value_frombind(value) == 0) return mismatch();
    const auto place = column->place_of(given);
    return place ? narrow_ranks(comparison, *place, filter) : mismatch();
  }
  if (column->kind == Column::Kind::text && given.is_number()) {
    if (comparison == equal && given.type == Datum::Type::integer) filter.number = given.integer;
    return true;
  }
  ValueFilter::Bound& bound = comparison == equal                                    ? filter.equal
                              : comparison == greater || comparison == greater_equal ? filter.low
                                                                                     : filter.high;
  if (!column->read_bytes(given, bound.bytes)) return mismatch();
  bound.is_strict = comparison == greater || comparison == less;
  bound.is_set = column->width == 0 || bound.bytes.size() == column->width;
  return bound.is_set || comparison != equal;
}

}  // namespace flotilla::sql
