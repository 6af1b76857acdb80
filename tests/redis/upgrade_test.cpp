// Members whose programs offer different Redis commands keep the same data.
#include "flotilla/testing.hpp"
#include "redis_server.hpp"

namespace redis_upgrade_test {

using namespace flotilla;

TEST_SUITE_BEGIN("redis.upgrade");

TEST_CASE("a logged command of Redis has the same effect in a program that replaces it or does not offer it") {
  const auto mine = [](auto&, const Args&) { return redis::Reply::status("mine"); };
  const std::string_view increment("\0\0\0\2\0\0\0\4incr\0\0\0\1n", 17);
  for (const redis::Commands& program : {redis::data_types(), redis::data_types().write("incr", 1, mine),
                                         redis::data_types().read("incr", 1, mine), redis::Commands()}) {
    CHECK(testing::Scratch(program.for_database()).command("redis", {"0", increment}).value_or("") == "0:1\r\n");
  }
}

TEST_CASE("a read command of the application never gets into the log") {
  const test::RedisServer server;
  test::RedisClient client = server.client();
  CHECK(client.ask({"MULTI"}) == "OK");
  CHECK(client.ask({"SET", "paid", "yes"}) == "QUEUED");
  CHECK(client.ask({"visits", "alice"}).ends_with("Call it outside of MULTI"));
  CHECK(client.ask({"EXEC"}).starts_with("-EXECABORT"));
}

TEST_SUITE_END();

}  // namespace redis_upgrade_test
