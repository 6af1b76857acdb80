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

#include "flotilla/call_json.hpp"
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
        "[20261231,-5,1,[true]]");
}

TEST_CASE("a result is accepted as an argument: numbers") {
  CHECK(round_trip(std::pair(INT64_MIN, UINT64_MAX)) == "[-9223372036854775808,18446744073709551615]");
  using Double = std::numeric_limits<double>;
  CHECK(round_trip(Double::quiet_NaN()) == R"({"base64":"f/gAAAAAAAA="})");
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

}  // namespace function_json
