// The Redis server, from outside. tests/redis/suite.sh runs Redis' own tests, which cover the commands in detail.
#include "redis/redis_server.hpp"

#include <chrono>
#include <future>
#include <set>
#include <string>
#include <thread>

#include "flotilla/testing.hpp"
#include "redis/table/call.hpp"
#include "redis/table/catalogue.hpp"
#include "support/eventually.hpp"

using namespace flotilla;
using namespace flotilla::test;
using namespace std::chrono_literals;

TEST_CASE("each type of value can be written and read") {
  const RedisServer server;
  RedisClient client = server.client();
  CHECK(client.ask({"SET", "text", "hello"}) == "OK");
  CHECK(client.ask({"get", "text"}) == "hello");
  CHECK(client.ask({"GET", "other"}) == "nil");
  CHECK(client.ask({"INCRBY", "n", "41"}) == "41");
  CHECK(client.ask({"INCR", "n"}) == "42");
  CHECK(client.ask({"RPUSH", "list", "b", "c"}) == "2");
  CHECK(client.ask({"LPUSH", "list", "a"}) == "3");
  CHECK(client.ask({"LRANGE", "list", "0", "-1"}) == "[a b c]");
  CHECK(client.ask({"HSET", "hash", "one", "1"}) == "1");
  CHECK(client.ask({"HGETALL", "hash"}) == "[one 1]");
  CHECK(client.ask({"SADD", "set", "x", "x"}) == "1");
  CHECK(client.ask({"ZADD", "scores", "2", "bob", "1.5", "alice"}) == "2");
  CHECK(client.ask({"ZRANGE", "scores", "0", "-1", "WITHSCORES"}) == "[alice 1.5 bob 2]");
  CHECK(client.ask({"GET", "list"}) == "-WRONGTYPE Operation against a key holding the wrong kind of value");
  CHECK(client.ask({"GET"}) == "-ERR wrong number of arguments for 'get' command");
}

TEST_CASE("clients can make room in a full database") {
  const RedisServer server({}, 4u << 20);
  RedisClient client = server.client();
  REQUIRE(client.ask({"RPUSH", "list", "a", "b"}) == "2");
  int keys = 0;
  const std::string value(10'000, 'x');
  while (keys < 10'000 && client.ask({"SET", std::to_string(keys), value}) == "OK") ++keys;
  eventually([&] {
    return client.ask({"APPEND", std::to_string(++keys), value.substr(9'000)}).starts_with("-OOM") &&
           client.ask({"INCR", "small"}).starts_with("-OOM");
  });
  client.send(RedisClient::encode({"SET", "more", value}) + RedisClient::encode({"DEL", "0", "1"}));
  CHECK(client.read().starts_with("-OOM"));
  CHECK(client.read() == "2");
  client.send(RedisClient::encode({"LPOP", "list"}) + RedisClient::encode({"LLEN", "list"}) +
              RedisClient::encode({"DEL", "2"}));
  for (const char* const reply : {"a", "1", "1"}) CHECK(client.read() == reply);
  client.send(RedisClient::encode({"DEL", "3"}) + RedisClient::encode({"ECHO", std::string(40'000, 'x')}) +
              RedisClient::encode({"DEL", "4"}));
  for (const std::size_t size : {1, 40'000, 1}) CHECK(client.read().size() == size);
  CHECK(client.ask({"BLPOP", "list", "0"}) == "[list b]");
  if (redis::data_types().table()->find("script") != nullptr) CHECK(client.ask({"SCRIPT", "FLUSH"}) == "OK");
  CHECK(client.ask({"FLUSHALL"}) == "OK");
  eventually([&] { return client.ask({"SET", "more", value}) == "OK"; });
}

TEST_CASE("the keys of a command are found, also if other words look like options") {
  const RedisServer server;
  RedisClient client = server.client();
  CHECK(client.ask({"COMMAND", "GETKEYS", "MSET", "a", "1", "b", "2"}) == "[a b]");
  CHECK(client.ask({"COMMAND", "GETKEYS", "ZUNIONSTORE", "to", "2", "a", "b", "WEIGHTS", "1", "2"}) == "[to a b]");
  CHECK(client.ask({"COMMAND", "GETKEYSANDFLAGS", "SET", "a", "GET"}) == "[[a [OW update]]]");
  CHECK(client.ask({"COMMAND", "GETKEYSANDFLAGS", "SET", "a", "1", "GET"}) == "[[a [RW access update]]]");
}

TEST_CASE("every command is in the catalogue, where ACLs find its keys") {
  redis::Commands commands = redis::data_types();
  REQUIRE(commands.table()->all().size() > 150);
  for (const auto& command : commands.table()->all()) {
    CAPTURE(command.first);
    CHECK(redis::catalogue().contains(command.first));
    CHECK((!command.second.traits.categories.empty() || !command.second.subcommands.empty()));
  }
}

TEST_CASE("large collections behave like small ones") {
  const RedisServer server;
  RedisClient client = server.client();
  const std::string long_name(600, 'n');  // longer than a key of the database may be
  for (int i = 0; i < 300; ++i) {
    const std::string name = long_name + std::to_string(i);
    client.send(RedisClient::encode({"RPUSH", "list", name}));
    client.send(RedisClient::encode({"HSET", "hash", name, std::to_string(i)}));
    client.send(RedisClient::encode({"ZADD", "scores", std::to_string(i % 7), std::to_string(i) + long_name}));
  }
  for (int i = 0; i < 900; ++i) REQUIRE(client.read()[0] != '-');
  CHECK(client.ask({"LLEN", "list"}) == "300");
  CHECK(client.ask({"LINDEX", "list", "-1"}) == long_name + "299");
  CHECK(client.ask({"LREM", "list", "0", long_name + "150"}) == "1");
  CHECK(client.ask({"LINDEX", "list", "150"}) == long_name + "151");
  CHECK(client.ask({"HGET", "hash", long_name + "77"}) == "77");
  CHECK(client.ask({"ZSCORE", "scores", "8" + long_name}) == "1");
  // With the same score and such a long common beginning, the order of two elements would be arbitrary.
  CHECK(client.ask({"ZADD", "scores", "1", "8" + long_name + "x"}).find("cannot be ordered") != std::string::npos);
  CHECK(client.ask({"ZCOUNT", "scores", "(0", "2"}) == "86");
  CHECK(client.ask({"RENAME", "scores", long_name}) == "OK");
  CHECK(client.ask({"ZCARD", long_name}) == "300");
  CHECK(client.ask({"COPY", long_name, "copy"}) == "1");
  CHECK(client.ask({"DEL", "list", "hash", long_name}) == "3");
  CHECK(client.ask({"ZCARD", "copy"}) == "300");
  CHECK(client.ask({"KEYS", "*"}) == "[copy]");
}

TEST_CASE("a command is not charged again and again for a large value that it does not use") {
  if (!flotilla::test::has_scripts()) return;
  const RedisServer server;
  RedisClient client = server.client();
  const std::string large(4'000'000, 'x');
  const auto repeat = [&](std::string_view call, int times = 300) {
    return client.ask(
        {"EVAL", "for i = 1, " + std::to_string(times) + " do redis.call(" + std::string(call) + ") end", "0"});
  };
  REQUIRE(repeat("'zadd', 'scores', i, i") == "nil");
  REQUIRE(client.ask({"RPUSH", "list", large}) == "1");
  CHECK(repeat("'zrange', 'scores', -1, -1") == "nil");  // the next row belongs to the list
  CHECK(client.ask({"EVAL", "local t = {} for i = 1, 300 do t[i] = i end return redis.call('rpush', 'list', unpack(t))",
                    "0"}) == "301");
  CHECK(client.ask({"LTRIM", "list", "0", "0"}) == "OK");
  REQUIRE(repeat("'zadd', 'scores', i, i", 20'000) == "nil");
  CHECK(repeat("'zrevrank', 'scores', 20000", 1000) == "nil");
  CHECK(client.ask({"ZREVRANK", "scores", "19999"}) == "1");
  CHECK(client.ask({"ZRANK", "scores", "19999"}) == "19998");
}

TEST_CASE("a pipeline is answered in order, and a read sees the writes before it") {
  const RedisServer server;
  RedisClient client = server.client();
  std::string all;
  for (int i = 0; i < 1000; ++i) {
    all += RedisClient::encode({"INCR", "n"});
    if (i % 10 == 0) all += RedisClient::encode({"GET", "n"});
    if (i % 100 == 0) all += RedisClient::encode({"LPUSH", "n", "x"});
  }
  client.send(all);
  for (int i = 0; i < 1000; ++i) {
    const std::string count = std::to_string(i + 1);
    REQUIRE(client.read() == count);
    if (i % 10 == 0) REQUIRE(client.read() == count);
    if (i % 100 == 0) REQUIRE(client.read().starts_with("-WRONGTYPE"));
  }
}

TEST_CASE("each call of an application's command has an index of its own, also in pipelines of many clients") {
  RedisServer server;
  std::vector<RedisClient> clients;
  for (int i = 0; i < 10; ++i) clients.push_back(server.client());
  for (RedisClient& client : clients) client.send("newid\r\nSET a 1\r\nnewid\r\nnewid\r\n");
  std::set<std::string> replies;
  for (RedisClient& client : clients) {
    for (int i = 0; i < 4; ++i) replies.insert(client.read());
  }
  CHECK(replies.size() == 3 * clients.size() + 1);  // and "OK"
  CHECK(server.db().command("NewId", {}).get());
}

TEST_CASE("a command of an application gets one reply, whatever it returns or throws") {
  RedisServer server;
  RedisClient client = server.client();
  CHECK(client.ask({"quote", "a\r\n+b"}) == "a  +b");
  CHECK(client.ask({"quote", "throw"}).starts_with("-ERR the command quote threw"));
  CHECK(client.ask({"PING"}) == "PONG");
}

TEST_CASE("an application's own commands can be called, and a failure undoes nothing but itself") {
  RedisServer server;
  RedisClient client = server.client();
  CHECK(client.ask({"VISITS", "alice"}) == "nil");
  client.send(RedisClient::encode({"VISIT", "alice"}) + RedisClient::encode({"VISIT", "nobody"}) +
              RedisClient::encode({"visit", "alice"}));
  CHECK(client.read() == "1");
  CHECK(client.read() == "-ERR the command redis:visit threw an exception: nobody visits");
  CHECK(client.read() == "2");
  CHECK(client.ask({"visits", "alice"}) == "2");
  CHECK(client.ask({"visits"}) == "-ERR wrong number of arguments for 'visits' command");
  CHECK(client.ask({"put", "table", "key", "value"}) == "");  // a command of the database itself
  CHECK(server.db().get("table", "key").value() == "value");
  CHECK(client.ask({"NONSENSE", "x"}) == "-ERR unknown command 'NONSENSE', with args beginning with: 'x' ");
}

TEST_CASE("a command of Redis never hides a command of the application unnoticed") {
  const auto mine = [](const redis::View&, const Args&) { return redis::Reply::status("mine"); };
  const auto nothing = [](WriteTxn&, const Args&) -> Result<Bytes> { return Bytes(); };
  const redis::Commands served = redis::data_types().read("publish", 0, mine);
  Commands commands = served.for_database();
  commands.add("Append", nothing).add("save", nothing);
  const TempDir directory;
  DB db = DB::open(RedisServer::options_in(directory), commands).value();
  const auto refusal = [](const Result<void>& result) { return result ? "" : result.error().message(); };
  CHECK(refusal(redis::serve(db, served)).find("'Append'") != std::string::npos);
  std::string hidden;
  const redis::Options tolerant{.on_hidden = [&](std::string_view name) { hidden += name; }};
  CHECK(refusal(redis::serve(db, redis::Commands().read("INFO", 0, mine), tolerant)).find("'info'") !=
        std::string::npos);
  REQUIRE(redis::serve(db, served, tolerant));
  CHECK(hidden == "Appendsave");
  CHECK(RedisClient(db.status().listen).ask({"PUBLISH"}) == "mine");
}

TEST_CASE("a typed command takes digits for a string, and its reply has the types of its result") {
  RedisServer server;
  RedisClient client = server.client();
  client.ask({"RPUSH", "expected", "77", "6"});
  CHECK(client.ask({"both", "77", "5"}) == client.ask({"LRANGE", "expected", "0", "-1"}));
}

TEST_CASE("a typed command takes a structure as a JSON object or array, and a string as it is") {
  RedisServer server;
  RedisClient client = server.client();
  CHECK(client.ask({"order_item", R"(["bolt", 3])"}) == "3");
  CHECK(client.ask({"order_item", R"({"count": 3, "item": "bolt"})"}) == "3");
  CHECK(client.ask({"order_item", R"({"item": "bolt"})"}).find(R"(lacks the field "count")") != std::string::npos);
  client.ask({"RPUSH", "expected", R"("a")", "6"});
  CHECK(client.ask({"both", R"("a")", "5"}) == client.ask({"LRANGE", "expected", "0", "-1"}));
}

TEST_CASE("an application's own commands are commands of the database, too") {
  RedisServer server;
  RedisClient client = server.client();
  CHECK(server.db().command("visit", {"alice"}).get().value() == "1");
  CHECK(server.db().command("visit", {"nobody"}).get().error() == Errc::command_failed);
  CHECK(server.db().command("visit", {}).get().error() == Errc::invalid_argument);
  CHECK(client.ask({"remind", "alice"}) == "OK");  // starts a timer that runs "visit"
  eventually([&] { return client.ask({"visits", "alice"}) == "2"; });
}

TEST_CASE("a member that lacks a command of the application keeps others from calling it") {
  redis::Commands old = redis::data_types();
  redis::Commands next = redis_test_commands();
  old.write("hello", 0, [](WriteTxn&, const Args&) { return redis::Reply::status("hello"); });
  next.write("hello", 0, [](WriteTxn&, const Args&) { return redis::Reply::status("hello"); });
  next.write("hello", 2, 0, [](WriteTxn&, const Args&) { return redis::Reply::status("hello, you"); });
  testing::Cluster cluster(old.for_database());
  const auto restart = [&](std::size_t member) {
    cluster.close(member);
    cluster.set_program(member, next.for_database());
    REQUIRE(cluster.start(member));
  };
  const auto call = [&](std::string_view name) {
    // What the server sends: the Redis database, and the words of each command after their number and sizes.
    const std::string words = std::string("\0\0\0\1\0\0\0\5", 8) + std::string(name);
    return cluster.command(0, "redis:" + std::string(name), {"0", words});
  };
  CHECK(call("hello").value() == "0+hello\r\n");
  restart(0);
  restart(1);
  CHECK(call("visit").error() == Errc::unknown_command);
  CHECK(call("hello").value() == "0+hello\r\n");
  restart(2);
  for (int left = 100; left > 0 && call("hello").value_or("") != "0+hello, you\r\n"; --left) cluster.run_for(100ms);
  CHECK(call("hello").value() == "0+hello, you\r\n");
  CHECK(cluster.settle());
}

TEST_CASE("a web page cannot send commands to a member on the same machine") {
  RedisServer server;
  for (const std::string_view first : {"POST / HTTP/1.1", "Host: 127.0.0.1"}) {
    RedisClient browser = server.client();
    browser.send(std::string(first) + "\r\n\r\nset pwned 1\r\n");
    CHECK(browser.read() == "-ERR Protocol error: this port is not for browsers");
    CHECK(browser.read() == "closed");
  }
  CHECK(server.client().ask({"EXISTS", "pwned"}) == "0");
}

TEST_CASE("the server keeps working after its DB was moved") {
  RedisServer server;
  RedisClient client = server.client();
  const DB moved = std::move(server.db());
  CHECK(client.ask({"SET", "k", "v"}) == "OK");
}

TEST_CASE("a transaction with replies of gigabytes fails, and needs little memory") {
  RedisServer server;
  RedisClient client = server.client();
  CHECK(client.ask({"SET", "big", std::string(6 << 20, 'x')}) == "OK");
  CHECK(client.ask({"MULTI"}) == "OK");
  CHECK(client.ask({"SET", "who", "after"}) == "QUEUED");
  for (int i = 0; i < 20; ++i) CHECK(client.ask({"GET", "big"}) == "QUEUED");
  CHECK(client.ask({"EXEC"}).find("the reply would have more than 32 MiB") != std::string::npos);
  CHECK(client.ask({"EXISTS", "who"}) == "0");
}

TEST_CASE("clients that wait keep nothing else from working") {
  RedisServer server;
  std::vector<RedisClient> waiting;
  for (int i = 0; i < 1100; ++i) {
    waiting.push_back(server.client());
    waiting.back().send(RedisClient::encode({"BLPOP", "queue", "0"}));
  }
  RedisClient client = server.client();
  eventually([&] { return client.ask({"INFO", "clients"}).find("blocked_clients:1100") != std::string::npos; });
  CHECK(server.db().status().readers == 0);
  CHECK(client.ask({"RPUSH", "queue", "a"}) == "1");
  eventually([&] { return client.ask({"LLEN", "queue"}) == "0"; });
}

TEST_CASE("an element that a client gets while it is unblocked is not lost") {
  RedisServer server;
  RedisClient client = server.client();
  RedisClient waits = server.client();
  const std::string id = waits.ask({"CLIENT", "ID"});
  int got = 0;
  for (int i = 0; i < 200; ++i) {
    waits.send(RedisClient::encode({"BLPOP", "queue", "0"}));
    client.send(RedisClient::encode({"RPUSH", "queue", "a"}) + RedisClient::encode({"CLIENT", "UNBLOCK", id, "ERROR"}));
    got += waits.read() == "[queue a]" ? 1 : 0;
    client.read();
    client.read();
  }
  CHECK(client.ask({"LLEN", "queue"}) == std::to_string(200 - got));
}

TEST_CASE("CLIENT LIST and INFO say what the clients do") {
  RedisServer server;
  RedisClient client = server.client();
  RedisClient waits = server.client();
  waits.send(RedisClient::encode({"BLPOP", "none", "0"}));
  eventually([&] { return client.ask({"INFO", "clients"}).find("blocked_clients:1") != std::string::npos; });
  CHECK(client.ask({"SELECT", "3"}) == "OK");
  CHECK(client.ask({"SET", "a", "1", "EX", "100"}) == "OK");
  CHECK(client.ask({"SET", "b", "1"}) == "OK");
  const std::string list = client.ask({"CLIENT", "LIST"});
  CHECK(list.find("flags=b db=0 sub=0 psub=0 ssub=0 multi=-1") != std::string::npos);
  CHECK(list.find("cmd=blpop") != std::string::npos);
  CHECK(list.find("flags=N db=3") != std::string::npos);
  CHECK(client.ask({"INFO", "keyspace"}).find("db3:keys=2,expires=1") != std::string::npos);
}

TEST_CASE("a read command of the application that throws is answered with an error") {
  RedisServer server;
  RedisClient client = server.client();
  client.send(RedisClient::encode({"SET", "a", "1"}) + RedisClient::encode({"number", "x"}) +
              RedisClient::encode({"GET", "a"}));
  CHECK(client.read() == "OK");
  CHECK(client.read().starts_with("-ERR the command number threw an exception: stol"));
  CHECK(client.read() == "1");
}

TEST_CASE("a transaction can have any commands of Redis and one of the application's own") {
  RedisServer server;
  RedisClient client = server.client();
  CHECK(client.ask({"MULTI"}) == "OK");
  for (const auto& words : {std::pair("visit", "alice"), std::pair("GET", "a"), std::pair("visit", "alice")})
    CHECK(client.ask({words.first, words.second}) == "QUEUED");
  CHECK(client.ask({"CLIENT", "GETNAME"}) == "QUEUED");
  CHECK(client.ask({"EXEC"}) == "[1 nil 2 nil]");
  CHECK(client.ask({"MULTI"}) == "OK");
  CHECK(client.ask({"visit", "alice"}) == "QUEUED");
  CHECK(client.ask({"remind", "alice"}).starts_with("-ERR a transaction can have only one kind"));
  CHECK(client.ask({"EXEC"}).starts_with("-EXECABORT"));
}

TEST_CASE("a transaction takes effect only if its watched keys are unchanged") {
  const RedisServer server;
  RedisClient client = server.client();
  RedisClient other = server.client();
  REQUIRE(client.ask({"SET", "n", "1"}) == "OK");
  CHECK(client.ask({"WATCH", "n", "absent"}) == "OK");
  CHECK(client.ask({"MULTI"}) == "OK");
  CHECK(client.ask({"INCR", "n"}) == "QUEUED");
  CHECK(client.ask({"GET", "n"}) == "QUEUED");
  CHECK(client.ask({"EXEC"}) == "[2 2]");
  CHECK(client.ask({"WATCH", "n"}) == "OK");
  CHECK(other.ask({"SET", "n", "9"}) == "OK");
  CHECK(client.ask({"MULTI"}) == "OK");
  CHECK(client.ask({"INCR", "n"}) == "QUEUED");
  CHECK(client.ask({"EXEC"}) == "nil");
  CHECK(client.ask({"GET", "n"}) == "9");
  CHECK(client.ask({"MULTI"}) == "OK");
  CHECK(client.ask({"INCR"}).starts_with("-ERR wrong number"));
  CHECK(client.ask({"EXEC"}) == "-EXECABORT Transaction discarded because of previous errors.");
}

TEST_CASE("a key expires by the time of the log, and its row is removed") {
  RedisServer server;
  RedisClient client = server.client();
  CHECK(client.ask({"SET", "short", "x", "PX", "50"}) == "OK");
  CHECK(client.ask({"SET", "long", "x", "EX", "100"}) == "OK");
  CHECK(client.ask({"TTL", "long"}) == "100");
  std::this_thread::sleep_for(60ms);
  CHECK(client.ask({"GET", "short"}) == "nil");
  CHECK(client.ask({"SET", "unread", "x", "PX", "20"}) == "OK");
  CHECK(eventually([&] { return client.ask({"DBSIZE"}) == "1"; }, 10s));
  server.restart();
  RedisClient again = server.client();
  CHECK(again.ask({"PERSIST", "long"}) == "1");
  CHECK(again.ask({"TTL", "long"}) == "-1");
}

TEST_CASE("clients that wait for an element get it in their order") {
  const RedisServer server;
  RedisClient client = server.client();
  RedisClient first = server.client();
  RedisClient second = server.client();
  const auto blocked = [&](std::string_view count) {
    return eventually([&] {
      return client.ask({"INFO", "clients"}).find("blocked_clients:" + std::string(count)) != std::string::npos;
    });
  };
  first.send(RedisClient::encode({"BLPOP", "other", "jobs", "0"}));
  REQUIRE(blocked("1"));
  second.send(RedisClient::encode({"BRPOP", "jobs", "0"}));
  REQUIRE(blocked("2"));
  CHECK(client.ask({"RPUSH", "jobs", "a", "b", "c"}) == "3");
  CHECK(first.read() == "[jobs a]");
  CHECK(second.read() == "[jobs c]");
  CHECK(client.ask({"LRANGE", "jobs", "0", "-1"}) == "[b]");
  CHECK(client.ask({"BLPOP", "nothing", "0.05"}) == "nil");
  {
    RedisClient leaves = server.client();
    leaves.send(RedisClient::encode({"BLPOP", "left", "0"}));
    REQUIRE(blocked("1"));
  }
  REQUIRE(blocked("0"));  // it no longer takes what others wait for
  CHECK(client.ask({"RPUSH", "left", "x"}) == "1");
  CHECK(client.ask({"LLEN", "left"}) == "1");
}

TEST_CASE("a reply may be larger than the result of a command") {
  const RedisServer server;
  RedisClient client = server.client();
  const std::string large(6'000'000, 'x');
  CHECK(client.ask({"SET", "large", large}) == "OK");
  CHECK(client.ask({"GETDEL", "large"}) == large);
  CHECK(client.ask({"EXISTS", "large"}) == "0");
}

TEST_CASE("writes do not run again if their large reply cannot be read") {
  RedisServer server;
  RedisClient client = server.client();
  const std::string large(70'000, 'x');
  REQUIRE(client.ask({"RPUSH", "jobs", large, large, large}) == "3");
  std::vector<ReadTxn> readers;
  for (auto txn = server.db().read(); txn; txn = server.db().read()) readers.push_back(std::move(txn).value());
  client.send(RedisClient::encode({"INCR", "n"}) + RedisClient::encode({"LPOP", "jobs"}));
  CHECK(client.read().starts_with("-UNKNOWN"));
  CHECK(client.read().starts_with("-UNKNOWN"));
  readers.clear();
  CHECK(client.ask({"GET", "n"}) == "1");
  CHECK(client.ask({"LLEN", "jobs"}) == "2");
}

TEST_CASE("clients choose the version of the protocol") {
  const RedisServer server;
  RedisClient client = server.client();
  REQUIRE(client.ask({"HSET", "h", "f", "v"}) == "1");
  CHECK(client.ask({"HGETALL", "h"}) == "[f v]");
  CHECK(client.ask({"HELLO", "3"}).find("proto 3") != std::string::npos);
  CHECK(client.ask({"HGETALL", "h"}) == "%[f v]");
  CHECK(client.ask({"GET", "absent"}) == "null");
  CHECK(client.ask({"HELLO", "4"}) == "-NOPROTO unsupported protocol version");
}

TEST_CASE("without the password, a client can do nothing") {
  const RedisServer server(redis::Options{.password = "secret"});
  RedisClient client = server.client();
  CHECK(client.ask({"GET", "x"}) == "-NOAUTH Authentication required.");
  CHECK(client.ask({"AUTH", "guess"}).starts_with("-WRONGPASS"));
  CHECK(client.ask({"AUTH", "secret"}) == "OK");
  CHECK(client.ask({"GET", "x"}) == "nil");
  RedisClient large = server.client();
  large.send("*1\r\n$1000000\r\n");
  CHECK(large.read() == "-ERR Protocol error: unauthenticated bulk length");
  CHECK(large.read() == "closed");
}

TEST_CASE("without the password, a client can send only a few short commands") {
  const RedisServer server(redis::Options{.password = "secret"});
  RedisClient wordy = server.client();
  wordy.send("GET 1 2 3 4 5 6 7 8 9 10\r\n");
  CHECK(wordy.read() == "-ERR Protocol error: too many words in an inline request");
  RedisClient tireless = server.client();
  for (int i = 0; i < 64; ++i) REQUIRE(tireless.ask({"PING"}).starts_with("-NOAUTH"));
  tireless.send("PING\r\nAUTH secret\r\n");
  CHECK(tireless.read().starts_with("-NOAUTH"));
  CHECK(tireless.read() == "closed");
  RedisClient mute = server.client();
  mute.send("*0\r\n" + std::string(64, '\n') + "AUTH secret\r\n");
  CHECK(mute.read() == "closed");
}

TEST_CASE("what is no Redis command ends the connection with the reason") {
  const RedisServer server;
  for (const auto& [sent, answer] :
       {std::pair("*3\r\n$3\r\nSET\r\nfoo\r\n", "expected '$', got 'f'"),
        std::pair("*3000000000\r\n", "invalid multibulk length"), std::pair("*1\r\n$-5\r\n", "invalid bulk length"),
        std::pair("*1\r\n$512000000\r\n", "invalid bulk length"),
        std::pair("set \"a b\r\n", "unbalanced quotes in request")}) {
    RedisClient client = server.client();
    client.send(sent);
    CHECK(client.read() == std::string("-ERR Protocol error: ") + answer);
    CHECK(client.read() == "closed");
  }
  RedisClient typed = server.client();
  typed.send("\r\nset 'a key' \"tab\\t\"\r\nget 'a key'\r\n");
  CHECK(typed.read() == "OK");
  CHECK(typed.read() == "tab\t");
}

TEST_CASE("messages reach all who have subscribed to their channel, in one order") {
  const RedisServer server;
  RedisClient client = server.client();
  RedisClient one = server.client();
  RedisClient all = server.client();
  CHECK(one.ask({"SUBSCRIBE", "news", "other"}) == "[subscribe news 1]");
  CHECK(one.read() == "[subscribe other 2]");
  CHECK(all.ask({"PSUBSCRIBE", "n*"}) == "[psubscribe n* 1]");
  CHECK(client.ask({"PUBLISH", "news", "first"}) == "2");
  CHECK(client.ask({"MULTI"}) == "OK");
  CHECK(client.ask({"PUBLISH", "none", "x"}) == "QUEUED");
  CHECK(client.ask({"PUBLISH", "news", "second"}) == "QUEUED");
  CHECK(client.ask({"EXEC"}) == "[1 2]");
  CHECK(one.read() == "[message news first]");
  CHECK(one.read() == "[message news second]");
  CHECK(all.read() == "[pmessage n* news first]");
  CHECK(all.read() == "[pmessage n* none x]");
  CHECK(all.read() == "[pmessage n* news second]");
  CHECK(one.ask({"GET", "x"}).starts_with("-ERR Can't execute 'get'"));
  CHECK(one.ask({"PING"}) == "[pong ]");
  CHECK(one.ask({"UNSUBSCRIBE"}) == "[unsubscribe news 1]");
  CHECK(one.read() == "[unsubscribe other 0]");
  CHECK(one.ask({"GET", "x"}) == "nil");
  CHECK(client.ask({"PUBLISH", "news", "third"}) == "1");
}

TEST_CASE("a client may send a whole pipeline before it reads a reply") {
  const RedisServer server;
  RedisClient client = server.client();
  REQUIRE(client.ask({"SET", "k", std::string(1000, 'x')}) == "OK");
  const std::string get = RedisClient::encode({"GET", "k"});
  std::string all;
  for (int i = 0; i < 60'000; ++i) all += get;
  client.send(all + RedisClient::encode({"ECHO", "end"}));
  client.finish();
  for (int i = 0; i < 60'000; ++i) REQUIRE(client.read().size() == 1000);
  CHECK(client.read() == "end");
}

TEST_CASE("a command may have a hundred thousand words, and a transaction as many commands") {
  const RedisServer server;
  RedisClient client = server.client();
  std::string push = "*100002\r\n$5\r\nRPUSH\r\n$4\r\nlist\r\n";
  for (int i = 0; i < 100'000; ++i) push += "$1\r\nx\r\n";
  client.send(push);
  CHECK(client.read() == "100000");
  std::string all = RedisClient::encode({"MULTI"});
  for (int i = 0; i < 30'000; ++i) all += RedisClient::encode({"INCR", "n"});
  client.send(all + RedisClient::encode({"EXEC"}));
  CHECK(client.read() == "OK");
  for (int i = 0; i < 30'000; ++i) REQUIRE(client.read() == "QUEUED");
  CHECK(client.read().ends_with(" 30000]"));
}

TEST_CASE("a client gets exactly the messages between its subscription and its end") {
  const RedisServer server;
  RedisClient client = server.client();
  RedisClient other = server.client();
  for (int i = 0; i < 50; ++i) {
    const std::string number = std::to_string(i);
    CHECK(client.ask({"PUBLISH", "c", "before"}) == "0");
    CHECK(client.ask({"SUBSCRIBE", "c"}) == "[subscribe c 1]");
    CHECK(other.ask({"PUBLISH", "c", number}) == "1");
    client.send(RedisClient::encode({"UNSUBSCRIBE", "c"}));
    CHECK(client.read() == "[message c " + number + "]");
    CHECK(client.read() == "[unsubscribe c 0]");
  }
}

TEST_CASE("the rows are stored as lib/redis/FORMAT.md says") {
  RedisServer server;
  RedisClient client = server.client();
  REQUIRE(client.ask({"SET", "a", "1"}) == "OK");
  const std::string row = server.db().get("redis:k0", std::string("a\0", 2)).value().value();
  CHECK(row.size() == 10);
  CHECK(row.front() == '\x01');
  CHECK(row.back() == '1');
  REQUIRE(client.ask({"RPUSH", "l", "x"}) == "1");
  const std::string list = server.db().get("redis:k0", std::string("l\0", 2)).value().value();
  CHECK(list.substr(9) == std::string("\x00\x08\x80\x00\x00\x00\x00\x00\x00\x00\x00\x01x", 13));
}

TEST_CASE("if a member misses changes, its subscribers are disconnected and its clients empty their caches") {
  RedisServer server;
  RedisClient client = server.client();
  RedisClient subscriber = server.client();
  RedisClient cache = server.client();
  subscriber.ask({"SUBSCRIBE", "news"});
  cache.ask({"HELLO", "3"});
  REQUIRE(cache.ask({"CLIENT", "TRACKING", "ON"}) == "OK");
  std::promise<void> stalled, written;
  const auto stall = [&, first = true](const News&) mutable {
    if (!std::exchange(first, false)) return;
    stalled.set_value();
    written.get_future().wait();
  };
  const Subscription slow = server.db().subscribe({.topic = "none"}, stall).value();
  stalled.get_future().wait();
  for (int i = 0; i < 10; ++i)
    client.ask({"SETRANGE", "large", "8000000", std::to_string(i)});  // more than the feed keeps
  written.set_value();
  CHECK(subscriber.read() == "closed");
  CHECK(subscriber.ask({"PING"}) == "closed");  // the read above has not just timed out
  CHECK(cache.read() == "[invalidate null]");
}
