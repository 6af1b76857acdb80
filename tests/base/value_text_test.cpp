#include "flotilla/detail/value_text.hpp"
#include "flotilla/detail/hex.hpp"

#include <doctest/doctest.h>

#include "base/printable.hpp"
#include "flotilla/detail/unicode.hpp"

TEST_SUITE_BEGIN("base.value_text");

TEST_CASE("a size has a unit and a fraction if it likes, and never wraps around") {
  using flotilla::detail::read_size;
  for (const char* text : {"1.5GiB", "1.5 gb", " 1536M\r", "1610612736", "1_610_612_736 B", "0x60000000", "01536Mi"})
    CHECK_MESSAGE(read_size(text) == 1'610'612'736U, text);
  CHECK(read_size("0.1k") == 102U);
  CHECK(read_size("18446744073709551615") == UINT64_MAX);
  for (const char* text :
       {"", "GiB", "-1", "1,5GiB", "1.5", "1 000", "1e9", "16EiB", "18446744073709551616", "1GiBs", "2s", "_"})
    CHECK_MESSAGE(!read_size(text), text);
}

TEST_CASE("a duration is exact, or else refused") {
  using namespace std::chrono_literals;
  using flotilla::detail::read_duration;
  for (const char* text : {"90s", "1.5min", "1m30s", "1 minute 30 seconds", "90000", "90000000us"})
    CHECK_MESSAGE(read_duration(text, 1ms, 1ms) == 90'000, text);
  CHECK(read_duration("-1", 1us, 1us) == -1);
  CHECK(read_duration(".5", 1ms, 1s) == 500);
  CHECK(read_duration("0", 1ms, 0ms) == 0);
  for (const char* text : {"", "s", "5", "1.5ms", "1m30", "1:30", "2 months", "9223372036854775808ms", "1s-1s"})
    CHECK_MESSAGE(!read_duration(text, 1ms, 0ms), text);
}

TEST_CASE("a time has the forms of ISO 8601, and its zone counts") {
  using flotilla::detail::read_time;
  for (const char* text : {"2026-12-18T17:23:50Z", "2026-12-18 17:23:50 UTC", "2026-12-18T18:23:50+01:00",
                           "2026-12-19 02:53:50 +0930", "2026-12-18 09:23:50-08", "2026-12-18 5:23:50 PM"})
    CHECK_MESSAGE(read_time(text).value().second.time_since_epoch().count() == 1'797'614'630, text);
  CHECK(read_time("1970-01-01T00:00:00.25+01").value().fraction.count() == 250'000'000);
  for (const char* text : {"", "2026-02-29", "18.12.2026", "2026-12-18 24:00", "2026-12-18 17:23 CET", "2026-12-18T17",
                           "2026-12-18 17:23+1"})
    CHECK_MESSAGE(!read_time(text), text);
}

TEST_CASE("a list may have spaces and a last comma") {
  CHECK(flotilla::detail::read_list(" a:1, b:2 c:3,\r\nunix:/my socket ,") ==
        std::vector<std::string>{"a:1", "b:2", "c:3", "unix:/my socket"});
}

TEST_CASE("a small file is UTF-8 with or without a mark, and other bytes are refused with their line") {
  using namespace std::string_literals;
  using flotilla::detail::utf8_text;
  for (const char* bytes : {"xé\n", "\xEF\xBB\xBFxé\n", "xé\r"}) CHECK(utf8_text(bytes).value() == "xé\n");
  CHECK(utf8_text("").value().empty());
  for (const std::string& bytes : {"\xFF\xFEx\0\n\0"s, "x\0\n\0"s, "\0x\0\n"s, "x\0\0\0"s}) {
    CHECK(utf8_text(bytes).error().message() ==
          "line 1: this is not UTF-8, and has zero bytes as UTF-16 does. Save the file as UTF-8");
  }
  for (const char* bytes : {"a\r\ncaf\xE9\r\n", "a\rcaf\xE9", "\xEF\xBB\xBFx\n\xC3"})
    CHECK(utf8_text(bytes).error().message() == "line 2: this is not UTF-8. Save the file as UTF-8");
}

// Members store results that depend on this, so it must not change with the version of a library.
TEST_CASE("a character is exactly what Unicode calls well-formed UTF-8") {
  using flotilla::detail::character_bytes;
  for (const std::string_view right : {"\x7F", "\xC2\x80", "\xDF\xBF", "\xE0\xA0\x80", "\xED\x9F\xBF", "\xEE\x80\x80",
                                       "\xEF\xBF\xBF", "\xF0\x90\x80\x80", "\xF4\x8F\xBF\xBF"}) {
    CHECK(character_bytes(std::string(right) + "\x80") == right.size());
    for (std::size_t at = 1; at < right.size(); ++at) {
      CHECK(character_bytes(right.substr(0, at)) == 0);
      for (const char no_continuation : {'\x7F', '\xC0'})
        CHECK(character_bytes(std::string(right).replace(at, 1, 1, no_continuation)) == 0);
    }
  }
  for (const char* wrong : {"\x80", "\xC0\x80", "\xC1\xBF", "\xE0\x9F\xBF", "\xED\xA0\x80", "\xED\xBF\xBF",
                            "\xF0\x8F\xBF\xBF", "\xF4\x90\x80\x80", "\xF5\x80\x80\x80", "\xFF"})
    CHECK(character_bytes(wrong) == 0);
}

TEST_CASE("hexadecimal digits are written in lowercase, and read only in whole pairs") {
  using flotilla::detail::bytes_of_hex;
  const std::string bytes("\x00\x7f\x80\xab\xff", 5);
  CHECK(flotilla::detail::hex_of(bytes) == "007f80abff");
  CHECK(bytes_of_hex("007f80aBFF") == bytes);
  CHECK(bytes_of_hex("") == "");
  for (const char* wrong : {"0", "abc", "0g", "-1", " 1", "0x", "é"}) CHECK_FALSE(bytes_of_hex(wrong));
}

TEST_CASE("a percent sign that begins no escape is refused, unless the caller keeps it") {
  using flotilla::detail::percent_decode;
  for (const std::string stray : {"%", "%4", "%zz", "%-1"}) {
    CHECK_FALSE(percent_decode("%2541" + stray));
    CHECK(percent_decode("%2541" + stray, true) == "%41" + stray);
  }
}

TEST_CASE("text in quotes keeps its letters whole, and loses its control characters") {
  CHECK(flotilla::in_quotes("Zoë\x1b\xc2\x9b") == R"("Zoë\x1b\xc2\x9b")");
  CHECK(flotilla::in_quotes("東京", 4) == "\"東\"... (6 bytes)");
  CHECK(flotilla::in_quotes("ë\xff") == R"("\xc3\xab\xff")");
}

TEST_SUITE_END();
