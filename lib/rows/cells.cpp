#include "rows/cells.hpp"

#include <algorithm>
#include <array>

#include "encoding/text.hpp"
#include "flotilla/detail/value_text.hpp"
#include "flotilla/model/decimal.hpp"
#include "rows/literals.hpp"
#include "rows/spellings.hpp"

namespace flotilla::detail::rows {
namespace {

using encoding::has_prefix;
using encoding::Int128;
using Kind = Scalar::Kind;

/// An integer of this size or more may have been rounded by a program that computes with doubles.
constexpr std::int64_t exact_integer_end = std::int64_t{1} << 53;

/// An InputError whose message already says which cell is wrong, so read_or_name_cell() passes it on unchanged.
class CellError : public InputError {
  using InputError::InputError;
};

void or_input_error(const Result<void>& done) {
  if (!done) throw InputError("{}", done.error().message());
}

bool is_temporal(Kind kind) {
  return kind == Kind::date || kind == Kind::time || kind == Kind::duration;
}

std::string_view without_padding(std::string_view text) {
  return text.empty() || (text.front() > ' ' && text.back() > ' ') ? text : trimmed(text);
}

/// Returns the value of an option such as `--decimal . --decimal price=,` for one column.
std::string_view choice_for(const std::vector<std::string>& choices, const auto& is_column) {
  std::string_view general;
  for (const std::string_view choice : choices) {
    const std::size_t sign = choice.rfind('=');
    if (sign != choice.npos && is_column(choice.substr(0, sign))) return choice.substr(sign + 1);
    if (sign == choice.npos) general = choice;
  }
  return general;
}

/// Also accepts 1.0 and 0.0, because pandas writes 1 as 1.0 in a column that has missing values.
void read_boolean_cell(const Scalar& scalar, std::string_view text, ValueWriter& out) {
  or_input_error(scalar.read(text == "1.0" || text == "0.0" ? text.substr(0, 1) : text, out));
}

/// Returns the enumerator that matches a label loosely, such as PG_13 for PG-13. If none or several match, it returns
/// the label unchanged.
std::string_view enumerator_like(const TypeTree& type, std::string_view label) {
  const auto is_like = [wanted = normalized_name(label)](const auto& one) {
    return normalized_name(one.second) == wanted;
  };
  return std::ranges::count_if(type.names, is_like) == 1 ? std::ranges::find_if(type.names, is_like)->second : label;
}

/// Multiplies a number by 10^unit.
Int128 nanoseconds_of(std::string_view digits, unsigned unit) {
  if (const auto whole = read_decimal(digits, 0)) return Int128{*whole} * power_of_ten(unit);
  const auto exact = read_decimal(digits, unit);
  return exact ? *exact : throw InputError("{}", exact.error().message());
}

}  // namespace

std::string normalized_name(std::string_view name) {
  std::string simple = in_lowercase(name);
  for (std::size_t at = 0; (at = simple.find("\u00a0", at)) != std::string::npos;) simple.replace(at, 2, "  ");
  std::erase_if(
      simple, [](char letter) { return letter == '_' || letter == '-' || static_cast<unsigned char>(letter) <= ' '; });
  return name.starts_with('_') ? '_' + simple : simple;
}

bool needs_apostrophe(std::string_view text) {
  if (text.empty() || (text[0] >= 'A' && text[0] <= 'z')) return false;
  text.remove_prefix(std::min(text.find_first_not_of('\''), text.size()));
  if (is_plain_number(text, false)) return false;
  text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
  constexpr std::array beginnings{"=", "+", "-", "@", "\t", "\r", "\n", "\uff1d", "\uff0b", "\uff0d", "\uff20"};
  return std::ranges::any_of(beginnings, [&](const char* one) { return text.starts_with(one); });
}

std::optional<Bytes> bytes_in_cell(std::string_view cell) {
  if (!encoding::take_prefix(cell, R"({"base64":")") || !cell.ends_with("\"}")) return std::nullopt;
  return encoding::base64_decode(cell.substr(0, cell.size() - 2));
}

bool is_plain_text(std::string_view bytes) {
  return is_utf8(bytes) && bytes.find('\0') == bytes.npos && !bytes_in_cell(bytes);
}

CellReader::CellReader(const Reading& how, bool expects_point) : how_(how), expects_point_(expects_point) {}

CellReader::Field& CellReader::field_of(const TypeTree& type, std::string_view column) {
  if (const auto known = fields_.find(&type); known != fields_.end()) return known->second;
  const auto is_column = [&](std::string_view name) { return normalized_name(name) == normalized_name(column); };
  Field field{Scalar(type), std::string(column)};
  if (const std::string_view mark = choice_for(how_.decimals, is_column); !mark.empty()) field.decimal_mark = mark[0];
  const std::string_view unit = is_temporal(field.scalar.kind()) ? choice_for(how_.time_units, is_column) : "";
  if (!unit.empty() && unit != "stored") field.unit = unit == "s" ? 9 : unit == "ms" ? 6 : unit == "us" ? 3 : 0;
  const bool is_coded = is_temporal(field.scalar.kind()) || field.scalar.kind() == Kind::enumeration;
  field.is_literal = std::ranges::any_of(how_.literal_columns, is_column);
  field.has_stored_units = unit == "stored" || (is_coded && how_.has_stored_numbers && !field.unit) ||
                           std::ranges::any_of(how_.minor_unit_columns, is_column);
  field.has_amounts = field.decimal_mark != '\0' || field.scalar.type().scale == 0U;
  field.is_hex = std::ranges::any_of(how_.hex_columns, is_column);
  return fields_.emplace(&type, std::move(field)).first->second;
}

bool CellReader::is_null_text(const Field& field, std::string_view word) {
  word = without_padding(word);
  if (word == "null" || word == "NULL") return !field.scalar.number_of(word);  // an enumerator may have this name
  return word.empty() || word == "\\N";
}

bool CellReader::is_nothing(const Field& field, const Cell& cell) const {
  if (!field.scalar.is_optional()) return false;
  if (cell.form == Cell::Form::json) return cell.text == "null";
  if (cell.form == Cell::Form::null) return true;
  if (field.scalar.kind() != Kind::text) return is_null_text(field, cell.text);
  if (!how_.nulls.empty() || !cell.text.empty()) return false;
  if (cell.form == Cell::Form::quoted && has_bare_cells && !how_.format) {
    throw InputError(
        R"("" in the column {} may be an empty text, as databases mean it, or no value. Add --format plain-csv for the first, or --format exact-csv)",
        field.column);
  }
  if (may_be_postgres) {
    throw InputError(
        "an empty cell in the column {} may be an empty text or no value. If PostgreSQL has written it, add --format "
        "postgres, and otherwise {}",
        field.column, how_.has_escapes ? "--format plain-csv" : "--escapes no");
  }
  return true;
}

std::string_view CellReader::text_of(const Field& field, const Cell& cell) {
  const std::string_view text = cell.text;
  const auto about = [&](std::string_view rest) {
    return fmt::format("{} in the column {} {}", shown(text), field.column, rest);
  };
  if (cell.form == Cell::Form::null && !text.empty())
    throw CellError("{}", about("stands for no value, but the field is not optional"));
  if (field.is_hex) {
    auto bytes = bytes_of_bytea(text);
    return decoded_ = bytes ? std::move(*bytes) : throw CellError("{}", about("must be pairs of hexadecimal digits"));
  }
  // A database may hold {"base64":"..."} as an ordinary text. So in its files, that form is decoded only if the bytes
  // are not plain text, which is when an export would have used it.
  const bool is_from_database = how_.format == Format::postgres || how_.format == Format::plain_csv;
  if (auto bytes = bytes_in_cell(text); bytes && !(is_from_database && is_plain_text(*bytes)))
    return decoded_ = std::move(*bytes);
  if (cell.form != Cell::Form::bare || field.is_literal) return text;
  const bool looks_like_hex = has_prefix(text, "\\x") || (field.scalar.type().is_blob && has_prefix(text, "0x"));
  if (looks_like_hex && bytes_of_bytea(text)) {
    throw CellError("{}",
                    about(fmt::format("may be bytes in hexadecimal digits. Add --hex {0} for those, or --literal {0} "
                                      "for this text",
                                      shown(field.column))));
  }
  if (text == "\\N" && may_be_postgres && !how_.has_escapes)
    throw CellError("{}",
                    about("may be PostgreSQL's NULL. Add --format postgres for that, or --escapes no for this text"));
  if (how_.nulls.empty() && !how_.has_escapes &&
      (text == "\\N" || (field.scalar.is_optional() && (text == "NULL" || text == "NA")))) {
    throw CellError(
        "{}", about(fmt::format("may stand for no value. Add --null '{}' for that, or --literal {} for this text", text,
                                shown(field.column))));
  }
  return text;
}

void CellReader::read(const TypePlace& place, Field& field, const Cell& cell, ValueWriter& out) {
  column_ = field.column;
  is_whole_ = false;
  if (cell.form == Cell::Form::json) return read_json(place, "the column " + field.column, JsonView(cell.text), out);
  const bool is_missing = cell.form == Cell::Form::null && !cell.text.empty() &&
                          !(field.scalar.is_floating() && in_lowercase(cell.text) == "nan");
  if (field.scalar.kind() == Kind::text || is_missing) return out.text(text_of(field, cell));
  read_or_name_cell(place, field, cell, out);
}

Bytes CellReader::read_whole(const TypeTree& type, std::string_view name, JsonView value) {
  ValueWriter out;
  column_ = name;
  is_whole_ = true;
  read_json({type}, name, value, out);
  return out.take();
}

void CellReader::read_json(const TypePlace& place, std::string_view subject, JsonView value, ValueWriter& out) {
  const auto spelling = [this](const TypePlace& inner, JsonView one, ValueWriter& to) {
    return read_spelling(inner, one, to);
  };
  const encoding::ValueSource source{
      .subject = subject,
      .sender = how_.has_stored_numbers ? encoding::Sender::stored_numbers : encoding::Sender::correction,
      .read_spelling = spelling,
      .normalized_name = normalized_name};
  const auto done = encoding::encode_json(place, value, source, out);
  if (!done) throw CellError("{}", done.error().message());
}

bool CellReader::read_spelling(const TypePlace& place, JsonView value, ValueWriter& out) {
  if (is_whole_ && place.depth == 1 && !place.type.field.empty()) column_ = place.type.field;
  if (value.is_object() && value.bytes() && !how_.has_stored_numbers && Scalar(place.type).is_floating())
    throw CellError("the column {} has a number as bytes, as exports before 2.0 did. Add --stored-numbers", column_);
  if (!value.is_string() && !value.is_number()) return false;
  Field& field = field_of(place.type, column_);
  const Kind kind = field.scalar.kind();
  if (value.is_number()) {
    if (kind == Kind::none || kind == Kind::text || kind == Kind::uuid) return false;
    return read_or_name_cell(place, field, {value.raw(), Cell::Form::json}, out), true;
  }
  if (kind == Kind::text && !field.is_hex) return false;
  const std::string text = value.string();
  if (kind == Kind::text) return out.text(text_of(field, {text})), true;
  const bool is_marker = nested_text_depth_ == 0 && std::ranges::count(how_.nulls, text) > 0;
  field.scalar.is_optional() && (is_marker || is_null_text(field, text)) ? out.nothing()
                                                                         : read_or_name_cell(place, field, {text}, out);
  return true;
}

/// Reads a cell. If that fails, it adds the cell's text and its column to the error.
void CellReader::read_or_name_cell(const TypePlace& place, Field& field, const Cell& cell, ValueWriter& out) try {
  cell.form == Cell::Form::json ? read_json_number(field, cell.text, out)
                                : read_text_cell(place, field, without_padding(cell.text), out);
} catch (const CellError&) {
  throw;
} catch (const InputError& invalid) {
  const bool may_be_null =
      field.scalar.is_optional() && cell.text.size() < 10 && cell.text.find_first_of("0123456789'") == cell.text.npos;
  throw CellError("{} in the column {} {}{}",
                  cell.form == Cell::Form::json ? std::string(cell.text.substr(0, 60)) : shown(cell.text), field.column,
                  invalid.what(),
                  may_be_null ? fmt::format(". If it stands for no value, add --null='{}'", cell.text) : "");
}

void CellReader::read_text_cell(const TypePlace& place, Field& field, std::string_view text, ValueWriter& out) {
  const Scalar& scalar = field.scalar;
  const Kind kind = scalar.kind();
  if (kind == Kind::none || text.empty() || text[0] == '{' || text[0] == '[' || has_prefix(text, "\\x"))
    return read_nested(place, field, text, out);
  if (kind == Kind::boolean) return read_boolean_cell(scalar, text, out);
  if (kind == Kind::uuid || has_prefix(text, encoding::stored_prefix)) return or_input_error(scalar.read(text, out));
  if (kind == Kind::date || kind == Kind::time) {
    if (!is_plain_number(text, true))
      return scalar.read(text, out) ? void() : or_input_error(scalar.read(in_iso_order(text, how_.dates), out));
    if (kind == Kind::date && text.size() == 8 && !field.unit && !field.has_stored_units)
      return or_input_error(scalar.read(in_iso_order(text, {}), out));
    return read_number(field, text, out);
  }
  if (kind == Kind::enumeration && scalar.read(text, out)) return;
  if (is_plain_number(text, field.decimal_mark == '.')) return read_number(field, text, out);
  const bool is_number = kind == Kind::enumeration ? text.find_first_of("+-0123456789") == 0
                         : kind == Kind::duration
                             ? text.back() >= '0' && text.back() <= '9' && text.find(':') == text.npos
                             : true;
  if (!is_number)
    return scalar.read(text, out) ? void() : or_input_error(scalar.read(enumerator_like(scalar.type(), text), out));
  read_number(field, plain_number(text, [&](std::string_view digits) { return decimal_mark(field, digits); }), out);
}

void CellReader::read_nested(const TypePlace& place, const Field& field, std::string_view text, ValueWriter& out) {
  const TypeTree& type = field.scalar.type();
  const bool is_list = type.kind == "list" || type.kind == "set" || type.kind == "array";
  if (text.empty() && type.kind != "list" && type.kind != "set" && type.kind != "map") {
    throw InputError("is empty, but the field is not optional{}",
                     field.scalar.is_floating()
                         ? R"(. If pandas has left out NaN, give to_csv() na_rep="NaN", and add --null NaN)"
                         : "");
  }
  std::optional<std::string> json;
  const auto bytes = is_list && (field.is_hex || has_prefix(text, "\\x")) ? bytes_of_bytea(text) : std::nullopt;
  if (bytes || text.empty()) {
    std::string numbers;
    for (const char byte : bytes.value_or("")) numbers += fmt::format("{}{}", numbers.empty() ? "" : ",", byte & 0xff);
    json = '[' + numbers + ']';
  } else if (text.starts_with(is_list ? '{' : '(')) {
    json = json_of_postgres(text);
    if (json && text.substr(1).starts_with('\'') && how_.format != Format::postgres && how_.format != Format::plain_csv)
      throw InputError(
          "may be in the notation of Python or of PostgreSQL. For the latter, add --format plain-csv. In Python, make "
          "it a list");
  }
  Result<JsonView> value = json ? JsonView(*json) : JsonView::parse(text);
  if (!value) {
    const auto python = JsonView::parse(json.emplace(json_of_python(text, is_list)));
    value = python ? python : throw InputError("must be JSON. In the cell, {}", value.error().message());
  }
  if (value->is_string()) throw InputError("must be a list or an object");
  ++nested_text_depth_;
  read_json(place, "the column " + field.column, *value, out);
  --nested_text_depth_;
}

void CellReader::read_json_number(Field& field, std::string_view digits, ValueWriter& out) {
  const Scalar& scalar = field.scalar;
  if (scalar.kind() == Kind::boolean) return read_boolean_cell(scalar, digits, out);
  const std::optional<Int128> integer = encoding::integer_of_text(digits);
  if (scalar.kind() == Kind::decimal && !field.has_stored_units) {
    check_amount(field, digits);
    if (scalar.read(digits, out)) return;
    // sqlite3 prints 0.99 as 0.98999999999999999111. So try the shortest text that gives the same double, but only if
    // it has at most 15 digits, which a double always preserves.
    std::string shortest;
    encoding::append_floating(Json::parse(digits).get<double>(), 64, shortest);
    const std::int64_t units = scalar.number_of(shortest).value_or(0);
    return or_input_error(scalar.read(units != 0 && units / power_of_ten(15) == 0 ? shortest : digits, out));
  }
  if (integer || scalar.is_floating() || field.unit) return read_number(field, digits, out);
  // Programs write 5 as 5.0 in a column that has missing values.
  const auto whole = read_decimal(digits, 0);
  if (!whole) throw InputError("{}", scalar.expectation());
  if (*whole / exact_integer_end != 0)
    throw InputError("is a floating-point number, so it may have been rounded. Write it as an integer or a string");
  read_number(field, is_plain_number(digits, true) ? std::string(digits) : std::to_string(*whole), out);
}

/// Refuses an integer for a decimal field, unless an option or an earlier decimal point has shown what the column counts.
void CellReader::check_amount(Field& field, std::string_view digits) {
  if (field.has_amounts || digits == "0") return;
  field.has_amounts = !is_plain_number(digits, false);
  if (!field.has_amounts)
    throw InputError(
        "may be an amount or a count of the smallest unit. Add --decimal . for amounts, or else --minor-units {}",
        field.column);
}

void CellReader::read_number(Field& field, std::string_view digits, ValueWriter& out) {
  const Scalar& scalar = field.scalar;
  const Kind kind = scalar.kind();
  const auto has_meaning = [&] { return scalar.has_meaning(encoding::integer_of_text(digits).value_or(0)); };
  if (field.unit && !(kind == Kind::date && digits.size() == 8 && has_meaning()))
    return or_input_error(scalar.read_nanoseconds(nanoseconds_of(digits, *field.unit), out));
  if (is_temporal(kind) && !field.has_stored_units && !(kind == Kind::date && field.unit) &&
      !(kind == Kind::duration && digits == "0"))
    throw InputError(
        "is a number without a unit. Add --time-unit with s, ms, us or ns; pandas writes ms. For an export of "
        "a release before 2.0, add --stored-numbers");
  if (kind == Kind::enumeration && !field.has_stored_units)
    throw InputError("{}. If the file has their numbers, as exports before 2.0 do, add --stored-numbers",
                     scalar.expectation());
  if (kind == Kind::decimal && !field.has_stored_units)
    return check_amount(field, digits), or_input_error(scalar.read(digits, out));
  if (kind == Kind::decimal && !is_plain_number(digits, false))
    throw InputError("is no integer, so leave this column out of --minor-units");
  if (!scalar.is_floating() && !is_plain_number(digits, false)) digits = whole_part(field, digits);
  or_input_error(scalar.read_stored(digits, out));
}

std::string_view CellReader::whole_part(const Field& field, std::string_view digits) {
  if (digits.find_first_of("eE") != digits.npos)
    throw InputError("has an exponent, so a spreadsheet may have rounded it. Save all its digits");
  const std::string_view whole = digits.substr(0, digits.find('.')), fraction = digits.substr(whole.size());
  if (fraction.find_first_not_of(".0") != fraction.npos) throw InputError("must be a whole number");
  if (fraction.size() > 2 && !field.is_literal)
    throw InputError(
        "looks like an amount, but the field is an integer. If that counts cents, declare it as a decimal. "
        "To store {}, add --literal {}",
        whole, shown(field.column));
  if (encoding::integer_of_text(whole).value_or(0) / exact_integer_end != 0 && !field.is_literal)
    throw InputError("may have been rounded; in pandas, use the type Int64. To store {}, add --literal {}", whole,
                     shown(field.column));
  return whole;
}

/// Returns the decimal mark of a column. Unless an option names it, the first number that has a point or a comma
/// decides it. A number such as 1,234 is ambiguous, so it gets the mark that the file has used first, or the expected
/// point, and is otherwise refused.
char CellReader::decimal_mark(Field& field, std::string_view digits) {
  const std::size_t last = digits.find_last_of(".,");
  if (field.decimal_mark != '\0' || last == digits.npos) return field.decimal_mark != '\0' ? field.decimal_mark : '.';
  char mark = digits[last];
  if (digits.find(mark) < last) {
    mark = mark == '.' ? ',' : '.';
  } else if (digits.size() == last + 4 && last >= 1 && last <= 3 && digits[0] != '0') {
    const bool is_whole = !field.scalar.is_floating() && field.scalar.kind() != Kind::decimal;
    if (is_whole || mark != '.' || !expects_point_) mark = first_mark_;
    if (mark == '\0')
      throw InputError("may have a decimal mark or a separator of thousands. Add --decimal . or --decimal ,{}",
                       may_be_postgres ? tools_with_escapes : "");
    if (!is_whole && first_mark_ != '\0' && first_mark_ != digits[last]) {
      throw InputError(
          "may have a decimal mark or a separator of thousands, because another column has the mark '{0}'. "
          "Add --decimal '{1}=.' or --decimal '{1}=,'",
          first_mark_, field.column);
    }
  }
  if (first_mark_ == '\0') first_mark_ = mark;
  return field.decimal_mark = mark;
}

}  // namespace flotilla::detail::rows
