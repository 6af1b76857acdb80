#include "flotilla/typed.hpp"

#include <doctest/doctest.h>

#include <array>
#include <cmath>
#include <cstdint>
#include <limits>
#include <map>
#include <random>
#include <set>

#include <msgpack.hpp>

#include "state/support.hpp"
#include "support/plain_table.hpp"

using namespace state_test;
using flotilla::Command;
using flotilla::decode_key;
using flotilla::decode_value;
using flotilla::encode_key;
using flotilla::encode_value;

namespace {

enum class Colour : std::uint8_t { red = 1, green };
struct Point {
  int x = 0;
  std::string label;
  friend bool operator==(const Point&, const Point&) = default;
};
struct Tree {
  std::vector<Tree> branches;
  friend bool operator==(const Tree&, const Tree&) = default;
};
struct Named {
  std::string name;
  std::optional<bool> known;
  static constexpr std::array field_names{"name", "known"};
  friend bool operator==(const Named&, const Named&) = default;
};
using Echo = std::tuple<bool, double, std::optional<int>, std::vector<std::string>, Point>;

constexpr Command<std::int64_t(std::string, std::string, std::int64_t)> transfer{"transfer", "from", "to", "cents"};
constexpr Command<void()> nothing{"nothing"};
constexpr Command<std::string(std::string)> shout{"shout"};
constexpr Command<Echo(bool, double, std::optional<int>, std::vector<std::string>, std::map<std::string, Point>)> echo{
    "echo"};
constexpr Command<int(std::int8_t)> small{"small"};
constexpr flotilla::test::PlainTable<std::string, std::int64_t> accounts{"accounts"};

int runs = 0;

Commands typed_commands() {
  Commands commands = test_commands();
  commands.add(
      transfer,
      [](WriteTxn& txn, std::string_view from, const std::string& to, std::int64_t cents) -> Result<std::int64_t> {
        ++runs;
        if (cents < 0) return flotilla::fail(Errc::invalid_argument, "negative");
        const auto table = accounts(txn);
        const std::int64_t left = table.get(std::string(from)).value_or(0) - cents;
        accounts(txn).put(std::string(from), left);
        accounts(txn).put(to, table.get(to).value_or(0) + cents);
        return left;
      });
  commands.add(nothing, [](WriteTxn& txn) -> Result<void> {
    static_cast<void>(txn.table("t").put("nothing", "ran"));
    return {};
  });
  commands.add(shout, [](WriteTxn&, const std::string& text) { return text + "!"; });
  commands.add(echo, [](WriteTxn&, bool flag, double number, std::optional<int> maybe,
                        const std::vector<std::string>& words, const std::map<std::string, Point>& known) mutable {
    return Echo(flag, number, maybe, words, known.at("here"));
  });
  commands.add(small, [](WriteTxn&, std::int8_t number) { return number; });
  return commands;
}

template <class R, class... P>
Result<R> call(Rig& rig, const Command<R(P...)>& command, const std::type_identity_t<P>&... args) {
  const auto encoded = command.arguments(args...);
  return command.result(rig.command(command.name(), {encoded.views().begin(), encoded.views().end()}));
}

/// The value arrives as it was, msgpack-c reads it, and no part of its bytes is a value.
template <class T>
void check_value(const T& value) {
  static_assert(flotilla::detail::is_value<T>());
  const Bytes bytes = encode_value(value);
  T decoded{};
  REQUIRE(decode_value(bytes, decoded));
  CHECK(decoded == value);
  CHECK_NOTHROW(msgpack::unpack(bytes.data(), bytes.size()));
  for (std::size_t cut = 0; cut < bytes.size() && cut < 1000; ++cut)
    CHECK_FALSE(decode_value(std::string_view(bytes).substr(0, cut), decoded));
  CHECK_FALSE(decode_value(bytes + "x", decoded));
}

/// Keys are sorted as the values are, and each has one encoding.
template <class T>
void check_order(const std::set<T>& values) {
  std::optional<Bytes> before;
  for (const T& value : values) {
    const Bytes key = encode_key(value);
    CHECK((!before || *before < key));
    before = key;
    T decoded{};
    REQUIRE(decode_key(key, decoded));
    CHECK(decoded == value);
  }
}

}  // namespace

TEST_SUITE_BEGIN("state.typed");

TEST_CASE("values arrive unchanged, in the format of msgpack") {
  for (const std::int64_t number : {0L,
                                    1L,
                                    -1L,
                                    127L,
                                    128L,
                                    -32L,
                                    -33L,
                                    -128L,
                                    -129L,
                                    255L,
                                    256L,
                                    65'535L,
                                    65'536L,
                                    -32'768L,
                                    -32'769L,
                                    1L << 31,
                                    -(1L << 31),
                                    1L << 32,
                                    std::numeric_limits<long>::max(),
                                    std::numeric_limits<long>::min()}) {
    check_value(number);
    check_value(static_cast<double>(number));
  }
  check_value(std::numeric_limits<std::uint64_t>::max());
  for (const std::size_t size : {0, 31, 32, 255, 256, 65'535, 65'536}) check_value(std::string(size, 'x'));
  check_value(std::vector<int>(20, 3));
  check_value(std::vector<int>(70'000, 300));
  check_value(std::map<int, Point>{{1, {2, "a"}}, {-5, {}}});
  check_value(std::set<std::string>{"b", "a"});
  check_value(std::vector<bool>{true, false});
  check_value(std::array<float, 2>{1.5F, -0.25F});
  check_value(Named{"x", true});
  check_value(Named{"x", {}});
  check_value(Tree{{Tree{}, Tree{{Tree{}}}}});
  check_value(Colour::green);
  check_value(std::pair(std::chrono::seconds(5), flotilla::LogTime(std::chrono::seconds(6))));
}

TEST_CASE("a negative zero keeps its sign") {
  double value = 0;
  REQUIRE(flotilla::decode_value(flotilla::encode_value(-0.0), value));
  CHECK(std::signbit(value));
}

TEST_CASE("msgpack-c's encoding of the same values is understood") {
  msgpack::sbuffer buffer;
  msgpack::pack(buffer, std::tuple(std::string("a"), 5, -7L, 1.5, true, std::vector<std::uint16_t>{1, 60'000},
                                   std::map<std::string, int>{{"b", 300}}));
  std::tuple<std::string, int, long, double, bool, std::vector<std::uint16_t>, std::map<std::string, int>> value;
  REQUIRE(decode_value({buffer.data(), buffer.size()}, value));
  CHECK(std::get<5>(value).back() == 60'000);
  CHECK(std::get<6>(value).at("b") == 300);
}

TEST_CASE("integers of every width have the bytes of msgpack-c") {
  const auto check = [](auto number) {
    msgpack::sbuffer packed;
    msgpack::pack(packed, number);
    const Bytes bytes = encode_value(number);
    REQUIRE(bytes == std::string_view(packed.data(), packed.size()));
    decltype(number) decoded = 0;
    REQUIRE(decode_value(bytes, decoded));
    REQUIRE(decoded == number);
    std::uint64_t cut = 0;
    REQUIRE_FALSE(flotilla::ValueReader(std::string_view(bytes).substr(0, bytes.size() - 1)).natural(cut));
  };
  for (int bits = 0; bits < 64; ++bits) {
    const std::uint64_t power = std::uint64_t{1} << bits;
    for (const std::uint64_t number : {power - 1, power, power + 1, ~power}) {
      check(number);
      check(static_cast<std::int64_t>(number));
    }
  }
}

TEST_CASE("a value of another type, size or depth is refused (H8)") {
  const auto refused = [](auto wanted, const Bytes& bytes) { return !decode_value(bytes, wanted); };
  CHECK(refused(std::int8_t(), encode_value(128)));
  CHECK(refused(std::uint64_t(), encode_value(-1)));
  CHECK(refused(std::int64_t(), encode_value(std::numeric_limits<std::uint64_t>::max())));
  CHECK(refused(int(), encode_value(std::string("5"))));
  CHECK(refused(std::string(), encode_value(5)));
  CHECK(refused(int(), "\xc1"));                                         // a byte that msgpack never uses
  CHECK(refused(std::vector<int>(), Bytes("\xdd\xff\xff\xff\xff", 5)));  // a list of 4 billion
  CHECK(refused(std::map<int, int>(), Bytes("\xdf\xff\xff\xff\xff", 5)));
  CHECK(refused(std::array<int, 2>(), encode_value(std::vector<int>{1})));
  CHECK(refused(Tree(), std::string(100'000, '\x91')));
  CHECK(refused(Point(), encode_value(std::tuple(1))));  // a field is missing
  CHECK(refused(Point(), encode_value(std::tuple(1, std::string("a"), 2))));
  CHECK(refused(Named(), encode_value(std::map<std::string, std::string>{{"name", "x"}, {"size", "5"}})));
  CHECK(refused(Named(), encode_value(std::map<std::string, bool>{{"known", true}})));
}

TEST_CASE("a structure can get new optional fields") {
  struct Before {
    std::string name;
  };
  struct After {
    std::string name;
    std::optional<int> size;
  };
  After after{"", 5};
  REQUIRE(decode_value(encode_value(Before{"x"}), after));
  CHECK(after.name == "x");
  CHECK_FALSE(after.size);
  // Otherwise, members with the old and the new program would differ.
  CHECK(encode_value(after) == encode_value(Before{"x"}));
  CHECK(encode_value(Named{"x", {}}) == encode_value(std::map<std::string, std::string>{{"name", "x"}}));
  Named named{"", true};
  REQUIRE(decode_value(encode_value(std::map<std::string, std::string>{{"name", "x"}}), named));
  CHECK(named == Named{"x", {}});
}

TEST_CASE("a map with numbers as keys also accepts them as text, because JSON has no others") {
  std::map<std::int16_t, int> value;
  REQUIRE(decode_value(encode_value(std::map<std::string, int>{{"-17", 3}}), value));
  CHECK(value.at(-17) == 3);
  CHECK_FALSE(decode_value(encode_value(std::map<std::string, int>{{"17x", 3}}), value));
  CHECK_FALSE(decode_value(encode_value(std::map<std::string, int>{{"40000", 3}}), value));
}

TEST_CASE("keys are sorted as their values are") {
  check_order<std::int64_t>(
      {std::numeric_limits<std::int64_t>::min(), -256, -1, 0, 1, 255, 256, std::numeric_limits<std::int64_t>::max()});
  check_order<std::uint16_t>({0, 255, 256, 65'535});
  std::mt19937 random(1);
  const std::string letters("\0\1ab\xff", 5);
  const auto word = [&] {
    std::string made;
    for (auto left = random() % 5; left > 0; --left) made += letters[random() % letters.size()];
    return made;
  };
  std::set<std::tuple<std::string, std::int8_t, std::string>> keys;
  for (int i = 0; i < 3000; ++i) keys.emplace(word(), static_cast<std::int8_t>(random() % 5 - 2), word());
  check_order(keys);
}

TEST_CASE("typed commands have the declared types on both sides") {
  Rig rig(typed_commands());
  CHECK(call(rig, transfer, "alice", "bob", 500) == -500);
  const auto txn = rig.read();
  CHECK(accounts(txn).get("bob") == 500);
  CHECK(call(rig, shout, std::string("a\0b", 3)) == std::string("a\0b!", 4));
  CHECK(call(rig, nothing).has_value());
  CHECK(rig.table("t")->get("nothing") == "ran");
  const auto echoed = call(rig, echo, true, 1.5, {}, {"one", "two"}, {{"here", {7, "seven"}}});
  REQUIRE(echoed);
  CHECK(*echoed == Echo(true, 1.5, {}, {"one", "two"}, {7, "seven"}));
}

TEST_CASE("all NaNs have the same bytes") {
  constexpr double nan = std::numeric_limits<double>::quiet_NaN();
  CHECK(encode_value(-nan) == encode_value(nan));
  CHECK(encode_value(-static_cast<float>(nan)) == std::string("\xca\x7f\xc0\0\0", 5));
}

TEST_CASE("a number in a pair must fit its declared type") {
  using Declared = std::optional<std::pair<std::string, std::uint8_t>>;
  CHECK(flotilla::detail::can_hold<Declared>(std::pair("a", 255)));
  CHECK_FALSE(flotilla::detail::can_hold<Declared>(std::pair("a", 256)));
}

TEST_CASE("a wrong number or type of arguments is refused before the command runs") {
  Rig rig(typed_commands());
  runs = 0;
  const auto refused = [&](std::string_view name, const flotilla::Arguments& args) {
    const auto called = rig.command(name, {args.views().begin(), args.views().end()});
    REQUIRE_FALSE(called);
    CHECK(called.error() == Errc::invalid_argument);
    return called.error().message();
  };
  refused("transfer", Command<void()>::arguments());
  refused("transfer", Command<void(std::string, std::string)>::arguments("alice", "bob"));
  CHECK(refused("transfer", Command<void(std::string, int, int)>::arguments("alice", 5, 1)).find("argument 2") !=
        std::string::npos);
  CHECK(refused("small", Command<void(int)>::arguments(128)).ends_with("must be an integer from -128 to 127"));
  refused("nothing", Command<void(int)>::arguments(1));
  CHECK(runs == 0);
  CHECK(rig.read().tables().empty());
  CHECK(call(rig, small, -128) == -128);
}

TEST_CASE("a typed command fails if its result does not fit the declared type") {
  static constexpr Command<std::uint8_t(long)> plain{"plain"}, wrapped{"wrapped"};
  Commands commands;
  commands.add(plain, [](WriteTxn&, long number) { return number; });
  commands.add(wrapped, [](WriteTxn&, long number) { return Result<long>(number); });
  static constexpr Command<std::optional<std::uint8_t>(long)> maybe{"maybe"};
  commands.add(maybe, [](WriteTxn&, long number) { return std::optional(number); });
  Rig rig(commands);
  CHECK_FALSE(call(rig, maybe, 256).has_value());
  for (const auto& command : {plain, wrapped}) {
    CHECK(call(rig, command, 255).value() == 255);
    for (const long number : {256, -1}) CHECK_FALSE(call(rig, command, number).has_value());
  }
}

TEST_CASE("errors and exceptions of a typed command are reported like those of any other command") {
  Rig rig(typed_commands());
  const auto negative = call(rig, transfer, "a", "b", -1);
  CHECK(negative.error() == Errc::invalid_argument);
  CHECK(negative.error().message() == "negative");
  CHECK(call(rig, echo, true, 1.5, 5, {}, {}).error() == Errc::command_failed);
  CHECK(Command<int()>::result(Bytes("\xc1")).error() == Errc::already_applied);
  CHECK(Command<void()>::result(Bytes("x")).error() == Errc::already_applied);
}

TEST_CASE("a type is described as it is encoded") {
  using flotilla::schema_of;
  const std::string text = R"({"$ref":"#/components/schemas/Text"})";
  CHECK(schema_of<std::int8_t>() == R"({"type":"integer","minimum":-128,"maximum":127})");
  CHECK(schema_of<std::string>() == text);
  CHECK(schema_of<std::map<int, double>>() == R"({"type":"object","additionalProperties":{"type":"number"}})");
  CHECK(schema_of<std::pair<bool, std::string>>() ==
        R"({"type":"array","prefixItems":[{"type":"boolean"},)" + text + R"(],"minItems":2,"maxItems":2})");
  CHECK(
      schema_of<Named>() ==
      R"({"type":"object","properties":{"name":)" + text +
          R"(,"known":{"anyOf":[{"type":"boolean"},{"type":"null"}]}},"required":["name"],"additionalProperties":false})");
  CHECK(schema_of<Tree>().size() < 1000);  // it contains itself
}

TEST_CASE("a command says whether it is typed, also after it was replaced") {
  Commands commands = typed_commands();
  const auto types_of = [&](std::string_view name) {
    for (const flotilla::CommandInfo& one : commands.describe()) {
      if (one.name == name) return one.types;
    }
    return std::optional<flotilla::CommandTypes>();
  };
  REQUIRE(types_of("shout"));
  CHECK(types_of("shout")->parameters == std::vector<std::string>{flotilla::schema_of<std::string>()});
  CHECK(types_of("nothing")->result == R"({"type":"null"})");
  commands.add("shout", [](WriteTxn&, const flotilla::Args&) -> Result<Bytes> { return "!"; });
  CHECK_FALSE(types_of("shout"));
}

TEST_CASE("numbers at the limits of integers have the same bytes on every processor") {
  CHECK(encode_value(0x1p64f) == std::string("\xca\x5f\x80\0\0", 5));
  CHECK(encode_value(0x1p64) == std::string("\xcb\x43\xf0\0\0\0\0\0\0", 9));
  CHECK(encode_value(0x1p63) == std::string("\xcf\x80\0\0\0\0\0\0\0", 9));
  CHECK(encode_value(-0x1p63) == std::string("\xd3\x80\0\0\0\0\0\0\0", 9));
}

TEST_CASE("a ValueReader does not read a negative number as a natural one") {
  std::uint64_t value = 0;
  CHECK(flotilla::ValueReader(encode_value(1)).natural(value));
  CHECK_FALSE(flotilla::ValueReader(encode_value(-1)).natural(value));
}

TEST_CASE("a ValueReader refuses maps that are nested too deeply (H8)") {
  const std::string nested(1000, '\x81');  // each byte begins a map of one pair
  flotilla::ValueReader reader(nested);
  std::size_t size = 0;
  for (unsigned depth = 0; depth < flotilla::ValueReader::depth_max; ++depth) REQUIRE(reader.map(size));
  CHECK_FALSE(reader.map(size));
}

TEST_CASE("a key is refused if a text in it has an unknown byte after a zero") {
  std::pair<std::string, std::string> key;
  CHECK(decode_key(std::string_view("a\0\0b", 4), key));
  CHECK_FALSE(decode_key(std::string_view("a\0\2b", 4), key));
}

namespace {

struct Thread {
  std::vector<Thread> replies;
};

}  // namespace

TEST_CASE("a value that is nested too deeply to be read cannot be written") {
  Thread thread;
  for (int level = 1; level < 16; ++level) thread = Thread{{thread}};
  Thread read;
  CHECK(decode_value(encode_value(thread), read));
  CHECK_THROWS_AS(encode_value(Thread{{thread}}), std::length_error);
}

TEST_CASE("a char has the same bytes on all processors") {
  CHECK(encode_key('B') == "\xc2");
  CHECK(encode_value('\xff') == "\xff");
  char read = 0;
  CHECK(decode_value("\xff", read));
  CHECK(read == '\xff');
}

TEST_CASE("types that would lose information are refused") {
  __extension__ using Wide = unsigned __int128;  // it is an integer type only with -std=gnu++20
  enum class Uuid : Wide {};
  CHECK_FALSE(flotilla::detail::is_key<Uuid>());
  CHECK_FALSE(flotilla::detail::is_value<Uuid>());
  CHECK_FALSE(flotilla::detail::is_value<std::optional<std::optional<int>>>());
  CHECK(flotilla::detail::is_value<std::optional<std::vector<std::optional<int>>>>());
}

TEST_SUITE_END();

TEST_CASE("values and keys have the same bytes wherever the writer's buffer ends") {
  for (std::size_t size = 990; size < 1040; ++size) {
    const std::string text(size, 't');
    const std::tuple value(text, std::uint64_t{0x4142434445464748}, 0.5, text + text + text, std::uint8_t{'z'});
    msgpack::sbuffer packed;
    msgpack::pack(packed, value);
    REQUIRE(encode_value(value) == std::string_view(packed.data(), packed.size()));
    const std::string ended = text + std::string(2, '\0');
    REQUIRE(encode_key(value) == ended + "ABCDEFGH" + encode_key(0.5) + text + text + ended + "z");

    flotilla::ValueWriter writer;
    writer.text(text);
    writer.natural('n');
    flotilla::ValueWriter copy;
    copy = writer;
    REQUIRE(writer.view() == encode_value(text) + "n");
    REQUIRE(writer.take() == encode_value(text) + "n");
    REQUIRE(copy.take() == encode_value(text) + "n");
    REQUIRE(writer.take().empty());
  }
}
