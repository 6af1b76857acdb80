// Arguments and results as JSON with the names of their fields.
#include "flotilla/model/function_json.hpp"

#include <array>
#include <chrono>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <variant>
#include <vector>

#include <doctest/doctest.h>

#include "encoding/function_json.hpp"
#include "flotilla/call_json.hpp"
#include "flotilla/model/decimal.hpp"
#include "flotilla/model/uuid.hpp"
#include "flotilla/typed.hpp"
#include "http/openapi/openapi_text.hpp"
#include "http/openapi/type_schema.hpp"
#include "lib/json_schema.hpp"

using namespace flotilla;

namespace function_json {

enum class Color : std::uint8_t { red, green };
struct Item {
  std::string name;
  std::uint8_t count = 0;
  std::optional<float> weight;
};
struct Tagged {
  std::string title;
  std::optional<double> amount;
  static constexpr std::array field_names{"title", "amount"};
};
struct Basket {
  std::vector<Item> items;
};
struct Blob {
  std::string base64;
};
struct Tree {
  std::vector<std::pair<int, std::vector<Tree>>> children;
};
struct Maze {
  std::map<bool, std::vector<Maze>> doors;
};

template <class T>
model::Function echo() {
  return {"echo", true, {detail::type_text<T>()}, detail::type_text<T>(), detail::shape_of<T>()};
}

/// Returns the JSON of a value, which must have its schema, and give the same value as an argument.
template <class T>
std::string round_trip(const T& value) {
  std::string shown = model::result_as_json(echo<T>(), encode_value(value)).value();
  CAPTURE(shown);
  encoding::Json document = encoding::Json::parse(http::openapi_text);
  const encoding::Json schema = http::type_schema(document, detail::type_text<T>(), "echo");
  CHECK(test::schema_error(document, encoding::Json::parse(schema.dump()), encoding::Json::parse(shown)) == "");
  const std::string body = '[' + shown + ']';
  for (const auto& arguments :
       {model::arguments_from_json(echo<T>(), body), model::arguments_from_words(echo<T>(), {shown})}) {
    REQUIRE_MESSAGE(arguments.has_value(), arguments.error().message());
    T again{};
    REQUIRE(decode_value(arguments->at(0), again));
    CHECK(encode_value(again) == encode_value(value));
  }
  return shown;
}

/// Returns the end of the error.
template <class T>
std::string refusal(std::string_view body) {
  const auto arguments = model::arguments_from_json(echo<T>(), body);
  REQUIRE(!arguments.has_value());
  CHECK(arguments.error() == Errc::invalid_argument);
  const std::string& message = arguments.error().message();
  const std::size_t end = message.find(". ");
  return end == std::string::npos ? message : message.substr(end + 2);
}

template <class T>
bool has_bytes_of_1_0(std::string_view body) {
  return model::arguments_from_json(echo<T>(), body).value() == json_arguments(body, true).value();
}

TEST_CASE("a result is accepted as an argument: texts and structures") {
  CHECK(round_trip(std::string("007")) == R"("007")");
  CHECK(round_trip(std::string("\xff\0", 2)) == R"({"base64":"/wA="})");
  CHECK(round_trip(Blob{"/w=="}) == R"({"base64":"/w=="})");
  CHECK(round_trip(Basket{{{"a", 255, 0.1F}, {"", 0, {}}}}) ==
        R"({"items":[{"name":"a","count":255,"weight":0.1},{"name":"","count":0,"weight":null}]})");
  CHECK(round_trip(Tagged{"t", {}}) == R"({"title":"t","amount":null})");
  CHECK(round_trip(std::optional<std::string>()) == "null");
  CHECK(round_trip(std::optional<std::string>("null")) == R"("null")");
  using Choice = std::variant<std::monostate, Item>;
  CHECK(round_trip(std::array{Choice(), Choice(Item{})}) == R"([[0,{}],[1,{"name":"","count":0,"weight":null}]])");
  using namespace std::chrono;
  CHECK(round_trip(std::tuple(year(2026) / 12 / 31, seconds(-5), Color::green, std::set{true})) ==
        R"(["2026-12-31","-PT5S",1,[true]])");
}

TEST_CASE("a result is accepted as an argument: numbers") {
  CHECK(round_trip(std::pair(INT64_MIN, UINT64_MAX)) == R"(["-9223372036854775808","18446744073709551615"])");
  using Double = std::numeric_limits<double>;
  CHECK(round_trip(Double::quiet_NaN()) == R"("NaN")");
  round_trip(std::vector{-0.0, 1e19, 1e300, Double::max(), Double::denorm_min(), -Double::infinity()});
  using Float = std::numeric_limits<float>;
  // The shortest text of the first one becomes its neighbor on the way through a double.
  round_trip(std::vector{7.038531e-26F, -0.0F, 1e20F, Float::max(), Float::denorm_min(), Float::infinity()});
}

TEST_CASE("a result is accepted as an argument: maps") {
  CHECK(round_trip(std::map<std::string, std::string>{{"base64", "/w=="}}) == R"({"base64":"/w=="})");
  CHECK(round_trip(std::map<int, bool>{{-7, true}, {10, false}}) == R"({"-7":true,"10":false})");
  CHECK(round_trip(std::map<Color, int>{{Color::green, 2}}) == R"({"1":2})");
  CHECK(round_trip(std::map<std::string, int>{{"\xff", 1}}) == R"([[{"base64":"/w=="},1]])");
  const model::Function takes_map{"f", true, {"map(i32,i32)"}, "map(i32,i32)"};
  CHECK(model::result_as_json(takes_map, encode_value(std::multimap<int, int>{{1, 3}, {1, 2}})) == "[[1,3],[1,2]]");
  const auto repeating = model::arguments_from_json(takes_map, "[[[1,3],[1,2]]]");
  CHECK((!repeating && repeating.error().message().find("repeats the key") != std::string::npos));
  CHECK(round_trip(std::map<std::pair<int, bool>, int>{{{1, true}, 2}}) == "[[[1,true],2]]");
}

TEST_CASE("a structure that contains itself is accepted as deep as it can be stored") {
  CHECK(round_trip(Tree{{{1, std::vector<Tree>(1)}}}) == R"({"children":[[1,[{"children":[]}]]]})");
  Maze maze;
  for (int depth = 2; depth + 3 <= 32; depth += 3) maze = Maze{{{true, {maze}}}};
  const std::string deepest = round_trip(maze);
  CHECK(refusal<Maze>(R"({"doors":[[true,[)" + deepest + "]]]}").ends_with("is nested more than 32 levels deep"));
}

TEST_CASE("a wrong argument is refused with its place") {
  const auto of_item = [](const std::string& item) { return refusal<Basket>(R"({"items":[["a",1],)" + item + "]}"); };
  CHECK(of_item(R"({"name":"a","cont":1})") ==
        R"(The value at .items[1] has the unknown field "cont"; its fields are name, count, weight)");
  CHECK(of_item(R"({"name":"a"})") == R"(The value at .items[1] lacks the field "count")");
  CHECK(of_item(R"({"name":"a","count":1,"count":2})") == R"(The value at .items[1] has the field "count" twice)");
  CHECK(of_item(R"({"name":7,"count":1})") == "The value at .items[1].name must be text");
  CHECK(of_item(R"([{"base64":"!"},1])") == "The value at .items[1][0] is no valid base64");
  CHECK(of_item(R"(["a",1,1e39])") == "The value at .items[1][2] is too large for a number of 32 bits");
  CHECK(of_item(R"(["a",1,{"base64":"AAAAAAAAAAA="}])") == "The value at .items[1][2] must be a number");
  CHECK(of_item(R"(["a"])").starts_with("The value at .items[1] must be a list of its fields (3 in all)"));
  for (const std::string count : {"256", "-1", "1.5", R"("1")", "null", "18446744073709551616"})
    CHECK(of_item(R"({"name":"a","count":)" + count + "}") ==
          "The value at .items[1].count must be an integer from 0 to 255");
  CHECK(refusal<std::int64_t>("[9223372036854775808]").starts_with("It must be an integer from -9223372036854775808"));
  CHECK(refusal<std::map<Color, int>>(R"([{"red":1}])") ==
        R"(It has the key "red", which must be an integer from 0 to 255)");
  CHECK(refusal<std::map<std::string, int>>(R"([{"a":1,"a":2}])") == R"(It has the field "a" twice)");
  CHECK(refusal<std::map<bool, int>>("[[[true]]]") == "The value at [0] must be [key, value]");
  CHECK(refusal<std::variant<int>>("[[1,1]]").starts_with("It must be a list of an alternative from 0 to 0"));
  CHECK(refusal<std::array<int, 2>>("[[1]]") == "It must be a list of length 2");
  CHECK(refusal<int>("") == "wrong number of arguments: 0 given, 1 needed");
  CHECK(refusal<int>("[7").starts_with("line 1, column 3: this is not JSON: unexpected end"));
  CHECK(refusal<int>("[1e999]").ends_with("the number is too large"));
  for (const char* body : {"7", "{}"}) CHECK(refusal<int>(body).starts_with("the arguments are a JSON array"));
}

TEST_CASE("arguments that version 1.0 accepts keep their bytes, so a request id stays valid across an upgrade") {
  CHECK(has_bytes_of_1_0<Basket>(R"([[[["a",200,1.0],[{"base64":"/w=="},0,null],["",1,0.1],["",1,-3],["",1]]]])"));
  CHECK(has_bytes_of_1_0<std::vector<Tagged>>(R"([[{"title":"t","amount":null},{"title":"t","amount":1e300}]])"));
  CHECK(has_bytes_of_1_0<std::map<int, std::string>>(R"([{"10":"a","9":"b","-01":"c"}])"));
  CHECK(has_bytes_of_1_0<std::vector<std::int64_t>>("[[0,-0,-33,127,128,70000,-5000000000]]"));
  CHECK(has_bytes_of_1_0<std::string>("[\"" + std::string(40, 'x') + "\"]"));
}

TEST_CASE("an object leaves out the empty fields at its end, which an older program may lack") {
  CHECK(model::arguments_from_json(echo<Item>(), R"({"weight":null,"count":1,"name":"a"})").value().at(0) ==
        encode_value(std::pair(std::string("a"), 1)));
}

TEST_CASE("a result of another type is refused") {
  CHECK(model::result_as_json(echo<Item>(), encode_value(7)).error() == Errc::version_unsupported);
  CHECK(model::result_as_json({"nothing", true}, encode_value(7)).error() == Errc::version_unsupported);
  CHECK(model::result_as_json({"nothing", true}, "").value() == "null");
  CHECK(model::result_as_json({"bytes", false}, "7").value() == R"("7")");
}

TEST_CASE("a result without the names of its fields loses nothing either") {
  const double infinity = std::numeric_limits<double>::infinity();
  CHECK(json_result(encode_value(std::vector{0.5, infinity}), true) == R"([0.5,{"base64":"f/AAAAAAAAA="}])");
  CHECK(json_result(encode_value(std::multimap<std::string, int>{{"a", 1}, {"a", 2}}), true) == R"([["a",1],["a",2]])");
  CHECK(json_result(encode_value(std::map<std::string, int>{{"\xff", 1}}), true) == R"([[{"base64":"/w=="},1]])");
  const auto keys_in_keys = [](std::size_t depth) { return std::string(depth, '\x81') + std::string(depth + 1, '\1'); };
  CHECK(json_result(keys_in_keys(2), true) == R"({"{\"1\":1}":1})");
  CHECK(json_result(keys_in_keys(16), true).size() < 200);
}

using Money = model::Decimal<2>;
enum class State : std::uint8_t { open, paid, shipped };

/// Returns the readable JSON of an argument, which must fit its schemas and give the same value again; or else the error.
std::string readable(const std::string& type, const std::string& argument) {
  const model::Function function{"echo", true, {type}, type};
  const auto encoded = model::arguments_from_json(function, '[' + argument + ']');
  if (!encoded) return encoded.error().message().substr(encoded.error().message().find(". ") + 2);
  std::string shown = model::result_as_json(function, encoded->at(0)).value();
  CHECK(model::arguments_from_words(function, {shown}).value() == *encoded);
  static encoding::Json document = encoding::Json::parse(http::openapi_text);
  const encoding::Json schema = encoding::Json::parse(http::type_schema(document, type, "echo").dump());
  CHECK(test::schema_error(document, schema, encoding::Json::parse(shown)) == "");
  return shown;
}

template <class T>
void check_texts(const std::vector<std::pair<std::string, std::string>>& cases) {
  for (const auto& [given, beginning] : cases)
    CHECK(readable(detail::meaning_text<T>(), given).substr(0, beginning.size()) == beginning);
}

TEST_CASE("dates, times and durations are read exactly, or refused") {
  using namespace std::chrono;
  check_texts<year_month_day>({{R"("2024-02-29")", R"("2024-02-29")"},
                               {R"("2026-02-01T00:00:00.000Z")", R"("2026-02-01")"},
                               {"20240229", "It must be a date"},
                               {R"("2026-02-29")", "It must be a date"},
                               {R"("stored:20260231")", "It must be a date"}});
  check_texts<sys_time<milliseconds>>({{"-1", "It must be a time"},
                                       {R"("1969-12-31T23:59:59.999Z")", R"("1969-12-31T23:59:59.999Z")"},
                                       {R"("2026-02-01T00:30:00+01:00")", R"("2026-01-31T23:30:00Z")"},
                                       {R"("2026-02-01T00:00:00.0001Z")", "It is more precise"},
                                       {R"("2026-02-01T00:61:00Z")", "It must be a time"},
                                       {"9223372036854775807", "It must be a time"}});
  check_texts<sys_time<nanoseconds>>({{R"("2263-01-01")", "It is beyond the range"}});
  for (const char* minute :
       {"-1 days +23:59:00", "-1 day, 23:59:00", "-00:01:00", "-PT1M", "PT-1M", "P-1DT23H59M0S", "-60s"})
    check_texts<seconds>({{'"' + std::string(minute) + '"', R"("-PT1M")"}});
  check_texts<milliseconds>({{R"("-1 days -02:00:00.5")", R"("-PT26H0.5S")"},
                             {R"("P1W")", R"("PT168H")"},
                             {"0", "It must be a duration"},
                             {R"("PT0S")", R"("PT0S")"},
                             {R"("P1M")", "It must be a duration"},
                             {R"("1 mon 00:00:01")", "It must be a duration"},
                             {R"("PT")", "It must be a duration"}});
  check_texts<duration<double>>({{R"("PT0.1S")", R"("PT0.1S")"}, {"0.1", "It must be a duration"}});
}

TEST_CASE("enumerators, UUIDs, decimals and large integers have texts at any depth") {
  const std::string id = R"("123e4567-e89b-12d3-a456-426614174000")";
  check_texts<model::Uuid>({{R"("123E4567E89B12D3A456426614174000")", id},
                            {R"("123e4567-e89b-12d3-a456-42661417400g")", "It must be a UUID"}});
  check_texts<std::array<std::uint8_t, 16>>({{id, id}});
  check_texts<State>({{R"("paid")", R"("paid")"},
                      {"1", "It must be one of open, paid"},
                      {R"("Paid")", "It must be one of open, paid"}});
  CHECK_FALSE(model::arguments_from_json({"id", true, {detail::meaning_text<State>()}}, "[99]").has_value());
  check_texts<Money>({{"12.5", R"("12.50")"},
                      {R"("-.05")", R"("-0.05")"},
                      {R"("1E+3")", R"("1000.00")"},
                      {"1250", "It may be an amount"},
                      {R"("-92233720368547758.08")", R"("-92233720368547758.08")"},
                      {R"("92233720368547758.08")", "It must be from"},
                      {"1234567890123456.8", "It has more digits than"},
                      {"0.125", "It has more than 2"}});
  check_texts<std::int64_t>({{R"("9007199254740993")", R"("9007199254740993")"}, {R"("7")", "7"}});
  check_texts<double>({{R"("-Infinity")", R"("-Infinity")"}, {R"("1.5")", "It must be a number"}});
  using Deep = std::map<State, std::vector<std::variant<int, Money>>>;
  check_texts<Deep>({{R"({"paid":[[1,0.5]]})", R"({"paid":[[1,"0.50"]]})"},
                     {R"({"1":[],"paid":[]})", R"(It has the key "1", which must)"}});
  check_texts<std::multimap<int, int>>({{"[[1,3],[1,2]]", "[[1,3],[1,2]]"}});
  const Bytes deep = encode_value(Deep{{State::paid, {7, Money::from_units(5)}}});
  CHECK(json_result(encoding::result_with_own_texts(detail::meaning_text<Deep>(), deep), true) ==
        R"({"paid":[[0,7],[1,"0.05"]]})");
}

TEST_CASE("a decimal rounds a half away from zero, and never wraps around") {
  const Money price = Money::parse("12.50").value(), most = Money::from_units(INT64_MAX);
  CHECK((price * 3 + Money::from_units(5)).text() == "37.55");
  CHECK(price.times(model::Decimal<3>::from_units(190)).text() == "2.38");
  CHECK((-price).rescaled<0>().text() == "-13");
  CHECK(price.divided_by(-6).text() == "-2.08");
  CHECK_THROWS_AS(most + price, std::overflow_error);
  CHECK_THROWS_AS(-most - price, std::overflow_error);
  CHECK_THROWS_AS(price * UINT64_MAX, std::overflow_error);
  CHECK_THROWS_AS(most.rescaled<3>(), std::overflow_error);
  CHECK_THROWS_AS(price.divided_by(0), std::domain_error);
}

TEST_CASE("arguments can be given by the names of their parameters") {
  constexpr Command<void(int, int, std::optional<std::string>)> pay{"pay", "from", "to", "note"};
  const model::Function function = model::Function::of("pay", pay.signature().types());
  const auto refusal = [&](std::string_view body) {
    return model::arguments_from_json(function, body).error().message();
  };
  CHECK(model::arguments_from_json(function, R"({"to": 2, "from": 1})").value() == pay(1, 2, std::nullopt).args);
  CHECK(model::arguments_from_words(function, {R"({"note": "x", "to": 2, "from": 1})"}).value() == pay(1, 2, "x").args);
  CHECK(refusal(R"({"to": 2})") == R"(the argument "from" is missing. The parameters of "pay" are (from, to, note))");
  CHECK(refusal(R"({"to": 2, "from": 1, "not": "x"})").starts_with(R"(the argument "not" is unknown)"));
  CHECK(refusal(R"({"to": "x", "from": 1})").starts_with("argument 2 (to) does not fit"));
  CHECK_FALSE(model::arguments_from_json(function, R"({"to": 2, "from": 1, "to": 3})"));

  constexpr Command<void(Blob)> keep{"keep", "blob"};
  for (const char* body : {R"({"blob": {"base64": "x"}})", R"({"base64": "x"})"})
    CHECK(model::arguments_from_json(model::Function::of("keep", keep.signature().types()), body).value() ==
          keep({"x"}).args);
  constexpr Command<void(std::string)> say{"say", "text"};
  CHECK(
      model::arguments_from_words(model::Function::of("say", say.signature().types()), {R"({"text": "x"})"}).value() ==
      say(R"({"text": "x"})").args);
}

}  // namespace function_json
