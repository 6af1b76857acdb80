// The query of model::sql, and its arguments and results as JSON.
#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include <fmt/format.h>

#include "encoding/json_view.hpp"
#include "encoding/scalar.hpp"
#include "encoding/text.hpp"
#include "flotilla/detail/declaration.hpp"
#include "sql/results.hpp"

namespace flotilla {
namespace {

static_assert(sql::statement.name() == detail::sql_query);

/// This is SQLite's default limit. It is checked before decoding, because a decoded parameter takes ten times as much
/// memory as an encoded one.
constexpr std::size_t sql_parameters_max = 32'766;

auto too_many_parameters() {
  return fail(
      Errc::invalid_argument,
      fmt::format("a statement has at most {} parameters. Pass a JSON array to json_each(?)", sql_parameters_max));
}

std::shared_ptr<const detail::QueryDeclaration> sql_query_with(const sql::Limits& limits) {
  const auto run = [limits](const ReadTxn& txn, const Args& args) -> Result<Bytes> {
    if (auto two = args.expect(2); !two && args.size() != 3) return fail(two.error());
    if (std::size_t count = 0; ValueReader(args[1]).list(count) && count > sql_parameters_max)
      return too_many_parameters();
    std::string_view text;
    std::vector<sql::Value> parameters;
    bool wants_types = false;
    if (!decode_value(args[0], text) || !decode_value(args[1], parameters) ||
        (args.size() == 3 && !decode_value(args[2], wants_types)))
      return fail(Errc::invalid_argument, "use `flotilla sql`, or sql::statement of flotilla/sql.hpp");
    return sql::answer(txn, text, parameters, limits, wants_types);
  };
  return std::make_shared<const detail::QueryDeclaration>(detail::QueryDeclaration{run, {}});
}

sql::Value sql_value_of(encoding::JsonView json) {
  const std::string_view raw = json.raw();
  if (json.is_null()) return {};
  if (json.is_boolean()) return std::int64_t{raw == "true" ? 1 : 0};
  if (json.is_string()) return json.string();
  if (auto bytes = json.bytes()) return sql::Blob{std::move(*bytes)};
  if (std::int64_t number = 0; detail::integer_of(raw, number)) return number;
  if (std::uint64_t large = 0; detail::integer_of(raw, large)) return fmt::format("{:020}", large);
  if (const auto number = json.is_number() ? encoding::floating_of_text(raw) : std::nullopt) return *number;
  return std::string(raw);
}

std::string sql_json_of(const sql::Value& value) {
  if (const auto* const number = std::get_if<std::int64_t>(&value)) return std::to_string(*number);
  if (const auto* const text = std::get_if<std::string>(&value)) return encoding::json(*text);
  if (const auto* const blob = std::get_if<sql::Blob>(&value))
    return R"({"base64":")" + encoding::base64(blob->bytes) + "\"}";
  const auto* const number = std::get_if<double>(&value);
  if (number == nullptr || std::isnan(*number)) return "null";
  if (std::isinf(*number)) return *number < 0 ? "-9e999" : "9e999";
  const std::string digits = fmt::to_string(*number);
  return digits.find_first_of(".e") == std::string::npos ? digits + ".0" : digits;
}

/// Spells a cell of a column of this type. As in a row, a decimal is a string with all of its places, and so is an
/// integer that JavaScript would round.
std::string sql_cell_json(const sql::Value& value, std::string_view type) {
  constexpr std::int64_t rounded = std::int64_t{1} << 53;
  const auto* const integer = std::get_if<std::int64_t>(&value);
  if (integer != nullptr && (*integer >= rounded || *integer <= -rounded) &&
      (type == "integer" || type == "unsigned" || type == "number"))
    return fmt::format(R"("{}")", *integer);
  std::size_t places = 0;
  if (!encoding::take_prefix(type, "decimal(") || !detail::integer_of(encoding::take_digits(type), places))
    return sql_json_of(value);
  std::string digits;
  if (integer != nullptr) {
    digits = std::to_string(*integer);
  } else if (const auto* const real = std::get_if<double>(&value); real != nullptr && std::isfinite(*real)) {
    std::array<char, 400> buffer{};
    const double number = *real == 0 ? 0 : *real;  // a decimal has no negative zero
    digits.assign(buffer.data(),
                  std::to_chars(buffer.data(), buffer.data() + buffer.size(), number, std::chars_format::fixed).ptr);
  } else {
    return sql_json_of(value);
  }
  if (places == 0) return '"' + digits + '"';
  if (digits.find('.') == std::string::npos) digits += '.';
  digits.resize(std::max(digits.size(), digits.find('.') + 1 + places), '0');
  return '"' + digits + '"';
}

std::string sql_json_list(const auto& items, const auto& json_of) {
  std::string list = "[";
  for (const auto& item : items) list.append(list.size() == 1 ? "" : ",").append(json_of(item));
  return list += ']';
}

}  // namespace

void detail::SqlDeclaration::add_to(Commands& commands) const {
  sql::prepare_library();
  static const auto usual = sql_query_with({});
  auto& query = Declarations::to_change(commands).queries[std::string(sql_query)];
  if (limits || !query) query = limits ? sql_query_with(*limits) : usual;
}

std::string sql::to_json(const Rows& rows) {
  return fmt::format(R"({{"columns":{},"rows":{}}})", sql_json_list(rows.columns, encoding::json_text),
                     sql_json_list(rows.rows, [](const auto& row) { return sql_json_list(row, sql_json_of); }));
}

std::string sql::described_json(const DescribedRows& rows) {
  const std::vector<std::string> types = rows.types.value_or(std::vector<std::string>());
  const auto json_of_row = [&types](const std::vector<Value>& row) {
    return sql_json_list(row, [&](const Value& value) {
      const std::size_t at = &value - row.data();
      return at < types.size() ? sql_cell_json(value, types[at]) : sql_json_of(value);
    });
  };
  return fmt::format(R"({{"columns":{},"types":{},"rows":{}}})", sql_json_list(rows.columns, encoding::json_text),
                     sql_json_list(types, encoding::json_text), sql_json_list(rows.rows, json_of_row));
}

Result<model::QueryCall<sql::DescribedRows>> detail::sql_call_of_json(std::string_view body) {
  const std::string form =
      R"(the body must be JSON such as {"sql": "SELECT * FROM users WHERE age > ?", "args": [17]})";
  const auto json = encoding::JsonView::parse(body);
  if (!json) return fail(Errc::invalid_argument, form + ": " + json.error().message());
  std::optional<encoding::JsonView> text, args;
  encoding::JsonView name, value;
  for (encoding::JsonView::Items fields(*json); json->is_object() && fields.next(name) && fields.next(value);) {
    const bool is_text = name.string() == "sql" && value.is_string();
    if ((!is_text && (name.string() != "args" || !value.is_array())) || std::exchange(is_text ? text : args, value))
      return fail(Errc::invalid_argument, form);
  }
  if (!text) return fail(Errc::invalid_argument, form);
  std::vector<sql::Value> parameters;
  for (encoding::JsonView::Items items(args.value_or(encoding::JsonView())); items.next(value);) {
    if (parameters.size() == sql_parameters_max) return too_many_parameters();
    parameters.push_back(sql_value_of(value));
  }
  return sql::described_statement(text->string(), parameters, true);
}

sql::Value detail::sql_value_of_word(std::string_view word) {
  const auto json = encoding::JsonView::parse(word);
  sql::Value value = json ? sql_value_of(*json) : std::string(word);
  // An argument such as 1.10 stays a text, because as a number it would not equal the text '1.10'. SQLite still
  // converts it for a numeric column.
  const bool is_respelled =
      json && json->is_number() && !std::holds_alternative<std::string>(value) && sql_json_of(value) != word;
  return is_respelled ? std::string(word) : std::move(value);
}

}  // namespace flotilla
