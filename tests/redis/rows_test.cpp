// Malformed rows in the tables of the Redis server, which a command of the application can write.
#include <string>
#include <string_view>

#include "redis/redis_server.hpp"
#include "support/eventually.hpp"

using namespace flotilla;
using namespace flotilla::test;
using namespace std::chrono_literals;

TEST_CASE("rows that an application has damaged are an error, and nothing else") {
  RedisServer server;
  RedisClient client = server.client();
  const std::string row("g\0", 2);
  for (const std::string_view value : {"\x04\xaf", "", "\x24", "\xff",
                                       "\x04"
                                       "12345678\xff\xff",
                                       "\x81"
                                       "12345678\xff\xff\xff\xff\xff\xff\xff\xff"}) {
    CHECK(client.ask({"damage", row, value}) == "OK");
    for (const std::string_view command : {"ZPOPMIN", "GET", "TYPE", "HGETALL", "LPOP", "DEL"})
      CHECK(client.ask({command, "g"}).size() < 200);
    CHECK(client.ask({"PING"}) == "PONG");
  }
}

TEST_CASE("a sorted set whose row lacks some of its elements is an error, and nothing else") {
  RedisServer server;
  RedisClient client = server.client();
  REQUIRE(client.ask({"ZADD", "z", "1", "a", "2", "b", "3", "c", "4", "d", "5", "e", "6", "f"}) == "6");
  const std::string row("z\0", 2);
  const std::string whole = server.db().get("redis:k0", row).value().value();
  CHECK(client.ask({"damage", row, "\xff"}) == "OK");
  const std::string malformed = client.ask({"ZREMRANGEBYRANK", "z", "0", "-1"});
  REQUIRE(malformed.starts_with("-ERR"));
  constexpr std::size_t element_bytes = 14;
  for (std::size_t missing = 1; missing <= 6; ++missing) {
    CHECK(client.ask({"damage", row, whole.substr(0, whole.size() - missing * element_bytes)}) == "OK");
    CHECK(client.ask({"ZREMRANGEBYRANK", "z", "0", "-1"}) == malformed);
  }
}

TEST_CASE("a collection whose row has an impossible size is an error") {
  RedisServer server;
  RedisClient client = server.client();
  const auto check = [&](char type, char size, std::string_view command) {
    CHECK(client.ask({"damage", std::string("k\0", 2), type + std::string(23, '\0') + size}) == "OK");
    CHECK(client.ask({command, "k"}).find("malformed") != std::string::npos);
  };
  check('\x24', 1, "ZRANDMEMBER");
  check('\x22', 0, "LPOP");
  check('\x23', 3, "SMEMBERS");
  check('\x25', 3, "HGETALL");
}

TEST_CASE("a malformed row does not keep other keys from expiring") {
  RedisServer server;
  RedisClient client = server.client();
  CHECK(client.ask({"SET", "bad", "1", "PX", "300"}) == "OK");
  CHECK(client.ask({"damage", std::string("bad\0", 4), "x"}) == "OK");
  CHECK(client.ask({"SET", "good", "1", "PX", "300"}) == "OK");
  CHECK(eventually([&] { return client.ask({"DBSIZE"}) == "1"; }, 10s));
}

TEST_CASE("pcall in a script does not catch the error of a malformed row") {
  if (!flotilla::test::has_scripts()) return;
  RedisServer server;
  RedisClient client = server.client();
  CHECK(client.ask({"damage", std::string("bad\0", 4), "x"}) == "OK");
  const std::string_view script = "redis.call('set', 'a', 1) pcall(redis.pcall, 'get', 'bad') return 1";
  CHECK(client.ask({"EVAL", script, "0"}).find("malformed") != std::string::npos);
  CHECK(client.ask({"GET", "a"}) == "nil");
}
