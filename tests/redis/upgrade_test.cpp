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

TEST_CASE("callers other than Redis clients get a list as RESP2, and not in its internal form") {
  const auto mine = [](WriteTxn&, const Args&) {
    return redis::Reply::list({redis::Reply::number(1.5), redis::Reply::map({})});
  };
  testing::Scratch scratch(redis::Commands().write("mine", 0, mine).for_database());
  CHECK(scratch.command("mine", {}).value() == "*2\r\n$3\r\n1.5\r\n*0\r\n");
}

TEST_CASE("a read command of the application never gets into the log") {
  const test::RedisServer server;
  test::RedisClient client = server.client();
  CHECK(client.ask({"MULTI"}) == "OK");
  CHECK(client.ask({"SET", "paid", "yes"}) == "QUEUED");
  CHECK(client.ask({"visits", "alice"}).ends_with("Call it outside of MULTI"));
  CHECK(client.ask({"EXEC"}).starts_with("-EXECABORT"));
}

TEST_CASE("a command of the database does not get the categories of a Redis command with its name") {
  const test::TempDir directory;
  const redis::Commands bare;
  redis::Commands(bare).read("secret", 0, [](const auto&, const Args&) { return redis::Reply::nothing(); });
  Commands commands = bare.for_database();
  commands.add("get", [](WriteTxn&, const Args&) -> Result<Bytes> { return Bytes(); });
  DB db = DB::open(test::RedisServer::options_in(directory), commands).value();
  REQUIRE(redis::serve(db, bare));
  test::RedisClient client(db.status().listen);
  CHECK(client.ask({"secret"}).starts_with("-ERR unknown command"));  // only the copy has it
  client.ask({"ACL", "SETUSER", "reader", "on", ">p", "~*", "+@read"});
  client.ask({"AUTH", "reader", "p"});
  CHECK(client.ask({"get", "k"}).starts_with("-NOPERM"));
}

TEST_CASE("a replacement does not inherit the ACL categories of the command of Redis") {
  const auto mine = [](auto&, const Args&) { return redis::Reply::status("mine"); };
  const redis::Commands served = redis::data_types().write("touch", 1, mine).read("get", 1, mine);
  const test::TempDir directory;
  DB db = DB::open(test::RedisServer::options_in(directory), served.for_database()).value();
  REQUIRE(redis::serve(db, served));
  test::RedisClient client(db.status().listen);
  REQUIRE(client.ask({"ACL", "SETUSER", "reader", "on", "nopass", "%R~*", "+@read", "+get"}) == "OK");
  REQUIRE(client.ask({"AUTH", "reader", "any"}) == "OK");
  CHECK(client.ask({"TOUCH", "k"}).starts_with("-NOPERM"));
  CHECK(client.ask({"GET", "k"}) == "mine");
}

TEST_SUITE_END();

}  // namespace redis_upgrade_test
