// INCRBYFLOAT gives the same on all processors, and what it gave in Flotilla 1.0 for the entries of that version.
#include "redis/resp/sum.hpp"

#include <cerrno>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <random>

#include "flotilla/testing.hpp"
#include "redis/table/entry.hpp"
#include "redis_server.hpp"

namespace redis_sum_test {

using namespace flotilla;
using redis::Precision;
using redis::sum_of;
using redis::Term;

/// The sum of 1000 and 0.1, from redis-server on x86-64.
constexpr std::string_view with_64_bits = "1000.09999999999999998";

/// What this processor and its C library compute.
std::optional<std::string> native_sum(const std::string& first, const std::string& second) {
  errno = 0;
  const long double one = std::strtold(first.c_str(), nullptr);
  const long double other = std::strtold(second.c_str(), nullptr);
  const bool in_range = errno == 0 && std::fpclassify(one) != FP_SUBNORMAL && std::fpclassify(other) != FP_SUBNORMAL;
  if (!in_range || !std::isfinite(one + other)) return std::nullopt;
  std::string text(5000, '\0');
  text.resize(std::snprintf(text.data(), text.size(), "%.17Lf", one + other));
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text == "-0" ? "0" : text;
}

std::string random_number(std::mt19937_64& random) {
  const auto digits = [&random](std::size_t count) {
    std::string text;
    while (text.size() < count) text += "01234567890059"[random() % 14];
    return text;
  };
  std::string text = random() % 2 == 0 ? "" : "-";
  switch (random() % 40) {
    case 0: return text + digits(1) + "." + digits(25) + (random() % 2 == 0 ? "e4932" : "e-4932");
    case 1: return text + digits(1 + random() % 300) + "e" + std::to_string(static_cast<int>(random() % 10'000) - 5000);
    case 2:
    case 3: return text + "184467440737095516" + digits(2) + (random() % 2 == 0 ? ".5" : "");  // ties near 2^64
    case 4:
    case 5: return text + "103845937170696552570609926584401" + digits(2);  // ties near 2^113
    case 6: return text + "0.000003814697265625";                           // 2^-18, a tie of the last decimal
    default: break;
  }
  text += digits(1 + random() % 22) + "." + digits(random() % 22);
  return random() % 4 == 0 ? text + "e" + std::to_string(static_cast<int>(random() % 60) - 30) : text;
}

TEST_SUITE_BEGIN("redis.sum");

TEST_CASE("with the precision of this processor, a sum is that of its long double") {
  std::mt19937_64 random(1);
  for (int i = 0; i < 20'000; ++i) {
    const std::string first = random_number(random);
    const std::string second = i % 10 == 0 ? "0" : random_number(random);
    CAPTURE(first);
    CAPTURE(second);
    REQUIRE(sum_of(first, second, Precision::native).text.value_or("none") ==
            native_sum(first, second).value_or("none"));
  }
}

TEST_CASE("numbers are written as in Flotilla 1.0") {
  for (const char* text : {"1", "+1", "-.5", "5.", "007", "1E+2", "0e99999999999999999999", "1e4932", "4e-4932"}) {
    CHECK_MESSAGE(redis::term_of(text, Precision::portable) == Term::finite, std::string(text));
  }
  for (const char* text : {"inf", "+INF", "-Infinity"}) {
    CHECK_MESSAGE(redis::term_of(text, Precision::portable) == Term::infinite, std::string(text));
  }
  for (const char* text : {"", ".", "-", "+-1", "++1", " 1", "1 ", "1e", "1e+", "e5", "1.2.3", "0x10", "nan", "infi",
                           "2e4932", "3e-4932", "1e99999999999999999999"}) {
    CHECK_MESSAGE(redis::term_of(text, Precision::portable) == Term::no_number, std::string(text));
  }
  CHECK(redis::term_of(std::string(5119, '0'), Precision::portable) == Term::finite);
  CHECK(redis::term_of(std::string(5120, '0'), Precision::portable) == Term::no_number);
}

TEST_CASE("every way to add to a number gives what Redis gives on x86-64") {
  const test::RedisServer server;
  test::RedisClient client = server.client();
  client.ask({"MSET", "alone", "1000", "script", "1000", "mixed", "1000"});
  client.ask({"HSET", "hash", "field", "1000"});
  CHECK(client.ask({"INCRBYFLOAT", "alone", "0.1"}) == with_64_bits);
  CHECK(client.ask({"HINCRBYFLOAT", "hash", "field", "0.1"}) == with_64_bits);
  if (test::has_scripts()) {
    CHECK(client.ask({"EVAL", "return redis.call('INCRBYFLOAT', 'script', '0.1')", "0"}) == with_64_bits);
  }
  client.ask({"MULTI"});
  REQUIRE(client.ask({"visit", "alice"}) == "QUEUED");  // a command of the application
  client.ask({"INCRBYFLOAT", "mixed", "0.1"});
  client.ask({"EXEC"});
  CHECK(client.ask({"GET", "mixed"}) == with_64_bits);
}

TEST_CASE("entries of Flotilla 1.0 keep the precision of this processor") {
  const auto mine = [](WriteTxn&, const Args&) { return redis::Reply::nothing(); };
  const Commands all = redis::data_types().write("mine", 0, mine).for_database();
  for (const char* name : {"redis", "redis:mine"}) {
    testing::Scratch scratch(Commands().add(name, *all.find(name, 1)));
    redis::Entry entry(0);
    entry.add(redis::Words{"INCRBYFLOAT", "n", "1000"});
    entry.add(redis::Words{"INCRBYFLOAT", "n", "0.1"});
    CHECK(scratch.command(name, entry.arguments({})).value().ends_with("\n" + *native_sum("1000", "0.1") + "\r\n"));
  }
}

TEST_CASE("scores are read alike with every standard library") {
  const test::RedisServer server;
  test::RedisClient client = server.client();
  for (const char* score : {"1e-310", "4.9e-324", "1.7976931348623157e308", "-inf", "0e999"}) {
    CHECK_MESSAGE(client.ask({"ZADD", "z", score, score}) == "1", std::string(score));
  }
  for (const char* score : {"1e-400", "1e400", "nan", "0x10"}) {
    CHECK_MESSAGE(client.ask({"ZADD", "z", score, score}).starts_with("-ERR"), std::string(score));
  }
}

TEST_SUITE_END();

}  // namespace redis_sum_test
