// A shape accepts exactly the arguments that its type can decode.
#include "state/values/shape.hpp"

#include <map>
#include <random>
#include <set>

#include <doctest/doctest.h>

#include "flotilla/typed.hpp"
#include "state/values/payload.hpp"

namespace shape_test {

using namespace flotilla;
using flotilla::state::Shape;

namespace {

enum class Colour : std::uint8_t { red, green };

struct Plain {
  bool open = false;
  std::optional<std::int8_t> small;
  Colour colour = Colour::red;
  std::optional<std::string> note;
};

struct Named {
  static constexpr std::array field_names{"a", "b:)", "c"};
  std::optional<char> a;
  std::array<double, 2> b{};
  std::chrono::duration<std::int16_t> c{};
};

struct Tree {
  std::uint16_t value = 0;
  std::vector<Tree> children;
};

/// Compares the shape with the decoder, on `sample` and on many garbled copies of it.
template <class T>
void compare(const T& sample) {
  const std::string text = detail::shape_of<T>();
  CAPTURE(text);
  const Shape shape = Shape::parse(text).value();
  std::mt19937 random(1);
  std::map<bool, int> verdicts;
  for (int round = 0; round < 20'000; ++round) {
    Bytes bytes = encode_value(sample);
    for (int change = 0; change < round % 3 && !bytes.empty(); ++change) {
      const std::size_t at = random() % bytes.size();
      switch (random() % 4) {
        case 0: bytes[at] = static_cast<char>(random()); break;
        case 1: bytes[at] = static_cast<char>(bytes[at] + (random() % 2 == 0 ? 1 : -1)); break;
        case 2: bytes.insert(at, 1, static_cast<char>(random())); break;
        default: bytes.erase(at, 1 + random() % 3);
      }
    }
    T value{};
    const bool decodes = decode_value(bytes, value);
    if (shape.check(std::array{std::string_view(bytes)}).has_value() != decodes) FAIL("they differ in round " << round);
    ++verdicts[decodes];
  }
  CHECK(verdicts.size() == 2);
}

}  // namespace

TEST_SUITE_BEGIN("state.shape");

TEST_CASE("a shape and the decoder agree on garbled values") {
  compare(std::int8_t{-128});
  compare(std::tuple<std::int32_t, std::uint32_t, std::int64_t, std::uint64_t>(INT32_MIN, UINT32_MAX, INT64_MIN,
                                                                               UINT64_MAX));
  compare(Plain{true, 127, Colour::green, "x"});
  compare(Plain{});
  compare(Named{'x', {1, 2}, std::chrono::seconds(300)});
  compare(std::pair(true, Tree{1, {Tree{300, {Tree{}, Tree{}}}}}));
  compare(std::map<std::int8_t, std::set<std::string>>{{-3, {"1"}}, {100, {}}});
  compare(std::map<Colour, std::optional<bool>>{{Colour::red, true}});
}

TEST_CASE("a shape says what a wrong argument must be") {
  const Shape shape = Shape::parse(detail::shape_of<std::optional<Named>>()).value();
  const Bytes list = encode_value(std::vector<int>{1});
  const auto checked = shape.check(std::array{std::string_view(list)});
  CHECK(checked.error().message().find("must be a map of its named fields") != std::string::npos);
}

TEST_CASE("the error of a wrong argument names the wrong field") {
  using Fields = std::map<std::string, int>;
  const auto says = [](const Fields& second, std::string_view text) {
    const Bytes bytes = encode_value(std::vector<Fields>{{{"count", 1}}, second});
    CHECK(detail::wrong_argument(3, "*<5:counti7:>", bytes).message() ==
          std::string("argument 3 does not fit the type of its parameter. ").append(text));
  };
  says({{"count", 300}}, "The value at [1].count must be an integer from -128 to 127");
  says({{"cuont", 1}}, "The value at [1] has the unknown field \"cuont\"");
  says({}, "The value at [1] lacks the field \"count\"");
}

TEST_CASE("a shape accepts integer keys as strings, like the decoder") {
  const Shape shape = Shape::parse(detail::shape_of<std::map<std::uint8_t, bool>>()).value();
  for (const auto& [key, accepted] : {std::pair("255", true), {"256", false}, {"-1", false}, {"x", false}}) {
    const Bytes bytes = encode_value(std::map<std::string, bool>{{key, true}});
    CHECK(shape.check(std::array{std::string_view(bytes)}).has_value() == accepted);
  }
}

TEST_CASE("a shape needs every named field that is not optional, and one argument for each parameter") {
  const Shape shape = Shape::parse("<1:a?b1:cb>b").value();
  const Bytes only_a = encode_value(std::map<std::string, bool>{{"a", true}});
  const Bytes only_c = encode_value(std::map<std::string, bool>{{"c", true}});
  const Bytes yes = encode_value(true);
  using Views = std::vector<std::string_view>;
  CHECK(shape.check(Views{only_c, yes}));
  CHECK_FALSE(shape.check(Views{only_a, yes}));
  CHECK_FALSE(shape.check(Views{only_c}));
  CHECK_FALSE(shape.check(Views{only_c, yes, yes}));
}

TEST_CASE("a shape can refer to an outer structure") {
  const Shape shape = Shape::parse("(b*(s?^1:))").value();
  const auto accepts = [&](const auto& inner) {
    const Bytes bytes = encode_value(std::pair(true, std::vector{std::pair(std::string("x"), inner)}));
    return shape.check(std::array{std::string_view(bytes)}).has_value();
  };
  CHECK(accepts(std::pair(false, std::vector<bool>())));
  CHECK_FALSE(accepts(std::tuple(std::string("x"))));
}

TEST_CASE("shapes are written as the format says") {
  CHECK(detail::shape_of<Plain, std::string>() == "(b?i7:u8:?s)s");
  CHECK(detail::shape_of<Named>() == "<1:a?i7:3:b:)a2:f1:ci15:>");
  CHECK(detail::shape_of<std::pair<bool, Tree>>() == "(b(u16:*^0:))");
  CHECK(detail::shape_of<std::map<int, std::map<std::string, bool>>>() == "#i31:{sb");
}

TEST_CASE("malformed shapes are refused") {
  for (const char* text : {"x", "(", "(b", "?", "i7", "i:", "{s", "^0:", "(^1:)", "<9:a", "<1:a>", "a2:", ")"}) {
    CAPTURE(text);
    CHECK_FALSE(Shape::parse(text));
  }
  CHECK_FALSE(Shape::parse(std::string(100'000, '?') + "b"));
}

TEST_CASE("a session entry carries the shapes") {
  const state::SessionPayload session{NodeId{1}, 2, 3, {"a", "b"}, {{"a", "s"}, {"b", ""}}};
  const std::string bytes = state::encode_session(session);
  CHECK(state::decode_session(bytes).value().shapes == session.shapes);
  CHECK_FALSE(state::decode_session(std::string_view(bytes).substr(0, bytes.size() - 1)));
}

TEST_SUITE_END();

}  // namespace shape_test
