// The parameters and the rows of sql::select().
#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sqlite3.h>

#include "encoding/typed_value.hpp"
#include "flotilla/detail/value_text.hpp"
#include "flotilla/model/decimal.hpp"
#include "sql/sqlite/engine.hpp"
#include "sql/values/number.hpp"

namespace flotilla::sql {
namespace {

std::vector<int> positions_of(const Record& type, const std::vector<std::string>& columns) {
  if (!type.has_names() && type.columns().size() != columns.size())
    refuse(fmt::format("the statement has {} columns, but its type of row takes {}", columns.size(),
                       type.columns().size()));
  std::vector<int> positions;
  for (const Column& field : type.columns()) {
    const auto is_it = [&](const std::string& name) {
      return detail::in_lowercase(name) == detail::in_lowercase(field.name);
    };
    if (type.has_names() && std::ranges::count_if(columns, is_it) != 1) {
      refuse(fmt::format(
          "the field {0} needs exactly one column of its name, but the statement has: {1}. Name one with AS {0}",
          field.name, fmt::join(columns, ", ")));
    }
    positions.push_back(static_cast<int>(type.has_names() ? std::ranges::find_if(columns, is_it) - columns.begin()
                                                          : std::ssize(positions)));
  }
  return positions;
}

/// A decimal field also takes a double that has errors of rounding after its 15th digit, such as a sum of doubles.
std::optional<Place> place_in_field(const Column& field, const Datum& value) {
  const auto place = field.place_of(value);
  if (!place || place->side == 0 || field.kind != Column::Kind::decimal || value.type != Datum::Type::real)
    return place;
  const auto rounded = Number::of_digits(value.real, 15);
  return rounded ? field.place_of(Datum::of_real(rounded->to_double())) : place;
}

bool write_ranked(const Column& field, const Datum& value, ValueWriter& out) {
  const auto place = place_in_field(field, value);
  if (!place) return false;
  if (field.kind == Column::Kind::real) {
    const double number = field.real_of(place->rank);
    return out.number(number), std::isfinite(number) || place->side == 0;
  }
  if (field.rank_max == 1) {
    out.boolean(place->rank != 0);
  } else {
    field.zero == 0 ? out.natural(place->rank) : out.integer(field.integer_of(place->rank));
  }
  return place->side == 0;
}

bool write_field(const Column& field, const Datum& value, ValueWriter& out) {
  if (value.type == Datum::Type::null) return out.nothing(), field.is_optional;
  if (field.has_rank()) return write_ranked(field, value, out);
  if (field.kind == Column::Kind::text || field.type.is_blob) return out.text(value.bytes), !value.is_number();
  std::string bytes;
  if (!field.read_bytes(value, bytes)) return false;
  if (field.kind == Column::Kind::json) {
    const Result<Bytes> encoded =
        encoding::encode_word(field.type, bytes, {.subject = field.name, .sender = encoding::Sender::correction});
    if (!encoded) refuse(encoded.error().message());
    return out.encoded(*encoded), true;
  }
  out.list(bytes.size());
  for (const char byte : bytes) out.natural(static_cast<unsigned char>(byte));
  return bytes.size() == field.width;
}

[[noreturn]] void refuse_field(const Column& field, const Datum& value) {
  const std::string advice = value.type == Datum::Type::null          ? "Make it a std::optional, or use coalesce()"
                             : field.is_number() && value.is_number() ? "Give it a wider type, or use round()"
                                                                      : "It takes " + field.form();
  refuse(fmt::format("the field {} cannot hold {}. {}", field.name, value.quoted(), advice));
}

class TypedRows final : public Receiver, public detail::SqlFields {
 public:
  TypedRows(const Record& type, std::size_t row_bytes, const std::function<bool(detail::SqlFields&)>& add)
      : type_(type), row_bytes_(row_bytes), add_(add) {}

  void begin(Prepared& prepared) override {
    if (prepared.matched != &type_) prepared.positions = positions_of(type_, prepared.columns);
    prepared.matched = &type_;
    positions_ = prepared.positions;
    forms_ = prepared.forms;
  }
  void add(sqlite3_stmt* row, Budget& budget) override {
    row_ = row;
    next_ = 0;
    bytes_ = 2 * row_bytes_;
    if (!add_(*this)) refuse("a row of the statement does not fit its type");
    budget.charge(bytes_);
  }

  std::int64_t integer() override {
    const auto [field, given] = next();
    if (field.kind <= Column::Kind::u64 && sqlite3_value_type(given) == SQLITE_INTEGER) {
      if (const std::int64_t number = sqlite3_value_int64(given); field.holds(number)) return number;
    }
    const Datum value = is_packed() ? unpack(field, given) : datum_for(field, given);
    const auto place = place_in_field(field, value);
    if (!place || place->side != 0) refuse_field(field, value);
    return field.integer_of(place->rank);
  }
  std::string_view text() override {
    const auto [field, given] = next();
    const Datum value = is_packed() ? unpack(field, given) : datum_of(given);
    if (value.type < Datum::Type::text) refuse_field(field, value);
    bytes_ += value.bytes.size();
    return value.bytes;
  }
  Bytes encoded() override {
    const auto [field, given] = next();
    const Datum value = is_packed() ? unpack(field, given) : datum_for(field, given);
    ValueWriter out;
    if (!write_field(field, value, out)) refuse_field(field, value);
    bytes_ += value.bytes.size();
    return out.take();
  }

 private:
  std::pair<const Column&, sqlite3_value*> next() {
    const std::size_t at = next_++;
    return {type_.columns()[at], sqlite3_column_value(row_, positions_[at])};
  }
  /// These two are for the value that next() has returned.
  bool is_packed() const { return forms_[positions_[next_ - 1]].is_packed; }
  Datum unpack(const Column& field, sqlite3_value* given) {
    static const ResultForm any_scale{.is_packed = true};
    ResultValue result = result_value(datum_of(given), any_scale);
    if (!result.digits || !field.is_number() || field.kind == Column::Kind::real) return result.value;
    digits_ = std::move(*result.digits);
    std::int64_t whole = 0;
    return detail::integer_of(digits_, whole) ? Datum::of_integer(whole) : Datum::of_text(digits_);
  }

  const Record& type_;
  std::size_t row_bytes_;
  const std::function<bool(detail::SqlFields&)>& add_;
  std::span<const int> positions_;
  std::span<const ResultForm> forms_;
  std::string digits_;
  sqlite3_stmt* row_ = nullptr;
  std::size_t next_ = 0;
  std::size_t bytes_ = 0;  ///< of this row
};

}  // namespace
}  // namespace flotilla::sql

namespace flotilla::detail {

SqlType::SqlType(std::string_view meaning)
    : fields_(std::make_shared<const sql::Record>(TypeTree::parse(meaning).value(), "value")),
      whole_(std::make_shared<const sql::Record>(TypeTree::parse(meaning).value(), "a parameter", false)) {}

sql::Value SqlType::parameter(std::string_view encoded) const {
  const sql::Column& column = whole_->columns()[0];
  sql::Cell cell;
  whole_->read(encoded, std::array<std::uint8_t, 1>{1}, &cell);
  const std::int64_t units = column.integer_of(cell.rank);
  if (column.kind == sql::Column::Kind::decimal && !cell.is_null && !sql::real_of_units(units, column.scale))
    return decimal_text(units, column.scale);
  std::string storage;
  return column.show(cell, storage).copy();
}

Result<void> SqlType::select(const ReadTxn& txn, std::string_view text, std::span<const sql::Value> parameters,
                             std::size_t row_bytes, const std::function<bool(detail::SqlFields&)>& add) const {
  sql::TypedRows rows(*fields_, row_bytes, add);
  return sql::execute(txn, {text, parameters}, rows);
}

}  // namespace flotilla::detail
