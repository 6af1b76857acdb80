// How the program writes bytes, durations and tables.
#include <chrono>
#include <string>

#include <doctest/doctest.h>

#include "cli/common/bytes.hpp"
#include "cli/common/key_type.hpp"
#include "cli/common/report.hpp"
#include "cli/common/table.hpp"
#include "encoding/text.hpp"
#include "flotilla/keys.hpp"

using namespace flotilla::cli;
using namespace std::chrono_literals;

TEST_SUITE_BEGIN("cli.text");

TEST_CASE("a value is printed as it is only if it is text") {
  CHECK(text_or_escaped("90 \xe2\x82\xac\n") == "90 \xe2\x82\xac\n");
  CHECK(text_or_escaped("\xcc\xc8") == R"(\xcc\xc8)");
  CHECK(text_or_escaped("\xc2\x9bJ") == R"(\xc2\x9bJ)");  // valid UTF-8, but it clears a terminal
  CHECK(text_or_escaped(std::string("\0\x1b[J\"", 5)) == R"(\x00\x1b[J\")");
}

TEST_CASE("base64 pads only its end, also for a value of many megabytes") {
  using flotilla::encoding::base64;
  CHECK(base64("").empty());
  CHECK(base64("\xff") == "/w==");
  CHECK(base64("\xfb\xff") == "+/8=");
  constexpr std::size_t groups = 3'000'000;
  const bool is_right = base64(std::string(3 * groups, '\xff') + "a") == std::string(4 * groups, '/') + "YQ==";
  CHECK(is_right);
}

TEST_CASE("a terminal gets line ends and tabs, but no other control character") {
  CHECK(without_controls("a\tb\r\n\xc2\xa3\n\r\x1b\x7f\xc2\x9b") == "a\tb\r\n\xc2\xa3\n\\u000d\\u001b\\u007f\\u009b");
}

TEST_CASE("--key-type reads and writes the keys of a typed table") {
  const KeyType type = KeyType::parse("string,i8,u64,string").value();
  const auto key =
      flotilla::encode_key(std::tuple(std::string("a\0", 2), std::int8_t{-128}, ~std::uint64_t{0}, std::string("z")));
  const std::string text = R"(["a\u0000",-128,"18446744073709551615","z"])";
  CHECK(type.encode(text, false).value() == key);
  CHECK(type.decode(key).value() == text);
  CHECK(KeyType::parse("string").value().decode("\x7f\xc2\x9b\xc2\xa3").value() == "\"\\u007f\\u009b\xc2\xa3\"");
  CHECK(key.starts_with(type.encode(R"(["a\u0000",-128])", true).value()));
  CHECK_FALSE(key.starts_with(type.encode(R"(["a"])", true).value()));
  for (const char* wrong :
       {"a", R"(["a"])", R"(["a",128,1,"z"])", R"(["a",1,-1,"z"])", R"(["a",1.5,1,"z"])", R"(["a",1,1,"z",1])"})
    CHECK_FALSE(type.encode(wrong, false));
  for (const char* wrong : {"", "i64,", "int"}) CHECK_FALSE(KeyType::parse(wrong));
  for (const char* wrong : {"a", "abc"}) CHECK_FALSE(KeyType::parse("u16").value().decode(wrong));
}

TEST_CASE("a prefix ends before the next key that does not begin with it") {
  CHECK(end_of_prefix("ab") == "ac");
  CHECK(end_of_prefix("a\xff\xff") == "b");
  CHECK(end_of_prefix("\x7f") == "\x80");
  CHECK_FALSE(end_of_prefix("\xff"));
  CHECK_FALSE(end_of_prefix(""));
}

TEST_CASE("durations and sizes have a unit that people can read") {
  CHECK(duration_text(22us) == "22 us");
  CHECK(duration_text(1940us) == "1.9 ms");
  CHECK(duration_text(41s) == "41 s");
  CHECK(duration_text(59min) == "59 min");
  CHECK(duration_text(5h + 3min) == "5 h 3 min");
  CHECK(duration_text(146h) == "6 d 2 h");
  CHECK(size_of(2048) == "2 KiB");
  CHECK(size_of(std::uint64_t{61} << 30) == "61 GiB");
}

TEST_CASE("long lines are broken at a space, and the rest is indented") {
  CHECK(wrapped("short", "  ") == "short\n");
  const std::string word(60, 'x');
  CHECK(wrapped(word + " " + word, "  ") == word + "\n  " + word + "\n");
}

TEST_CASE("the columns of a table are as wide as their widest cell") {
  Table table({{"member"}, {"behind", true}});
  table.add({"10.0.0.1:7481", "0"});
  table.add({"b", "12345678"});
  CHECK(table.text("  ") ==
        "  member           behind\n"
        "  10.0.0.1:7481         0\n"
        "  b              12345678\n");
}

TEST_SUITE_END();
