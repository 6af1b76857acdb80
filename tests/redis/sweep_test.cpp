// The timer that removes expired keys.
#include <string>

#include "flotilla/testing.hpp"
#include "redis/redis_server.hpp"
#include "redis/table/entry.hpp"

using namespace flotilla;
using namespace std::chrono_literals;

namespace {

struct Sweeping : testing::Scratch {
  explicit Sweeping(const Commands& commands = redis::data_types().for_database()) : Scratch(commands) {}
  void run(std::initializer_list<std::string_view> words, unsigned database = 0) {
    redis::Entry entry(database);
    entry.add(std::span(words.begin(), words.size()));
    REQUIRE(command("redis", entry.arguments({})));
  }
  void set(std::string_view key, std::string_view seconds) { run({"SET", key, "1", "EX", seconds}); }
  std::uint64_t rows() const {
    const ReadTxn txn = read();
    std::uint64_t sum = 0;
    for (const std::string& table : txn.tables()) sum += table == "redis:meta" ? 0 : txn.table(table).size();
    return sum;
  }
  std::uint64_t keys() const {
    const ReadTxn txn = read();
    return txn.table("redis:k0").size();
  }
};

}  // namespace

TEST_CASE("a sweep that a client calls does not start a second chain of timers") {
  Sweeping db;
  db.set("a", "10");
  for (int i = 0; i < 5; ++i) REQUIRE(db.command("redis_sweep", {}));
  const Index before = db.read().index();
  REQUIRE(db.pass_time(11s));
  CHECK(db.keys() == 0);
  CHECK(db.read().index() == before.next());
}

TEST_CASE("keys expire again after a sweep has failed") {
  Commands commands = redis::data_types().for_database();
  const CommandFn sweep = commands.all().at("redis_sweep").at(1).run;
  bool fails = true;
  commands.replace(Commands().add("redis_sweep", [&](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    return fails ? fail(Errc::too_many_tables, "on purpose") : sweep(txn, args);
  }));
  Sweeping db(commands);
  db.set("a", "1");
  REQUIRE_FALSE(db.pass_time(2min));
  fails = false;
  REQUIRE(db.pass_time(2min));
  db.set("b", "1");
  REQUIRE(db.pass_time(2s));
  CHECK(db.keys() == 0);
}

TEST_CASE("a key that no longer expires at some time leaves no row for that time") {
  Sweeping db;
  db.run({"SET", "other", "1", "EX", "10"}, 1);
  const auto rows_after = [&](std::initializer_list<std::string_view> words) {
    db.set("a", "1000");
    db.run(words);
    db.run({"DEL", "a", "b"});
    return db.rows();
  };
  CHECK(rows_after({"PING"}) == 2);
  CHECK(rows_after({"SET", "a", "2"}) == 2);
  CHECK(rows_after({"PERSIST", "a"}) == 2);
  CHECK(rows_after({"EXPIRE", "a", "500"}) == 2);
  CHECK(rows_after({"EXPIRE", "a", "2000"}) == 2);
  CHECK(rows_after({"RENAME", "a", "b"}) == 2);
  CHECK(rows_after({"FLUSHDB"}) == 2);
  db.set("a", "5");
  db.run({"EXPIRE", "a", "20"});
  REQUIRE(db.pass_time(11s));
  CHECK(db.rows() == 2);
  REQUIRE(db.pass_time(10s));
  CHECK(db.rows() == 0);
}

TEST_CASE("writers remove as much garbage as they make, even if the timer is late") {
  Commands commands = redis::data_types().for_database();
  commands.replace(Commands().add("redis_sweep", [](WriteTxn&, const Args&) -> Result<Bytes> { return Bytes(); }));
  Sweeping db(commands);
  for (int i = 0; i < 200; ++i) db.run({"SADD", "source", "member " + std::to_string(i)});
  for (int i = 0; i < 20; ++i) db.run({"SUNIONSTORE", "union", "source"});
  for (int i = 0; i < 20; ++i) db.run({"COPY", "source", "copy", "REPLACE"});
  CHECK(db.rows() < 1000);
  for (int i = 0; i < 20; ++i) {
    db.set(std::to_string(i), "1");
    REQUIRE(db.pass_time(2s));
  }
  CHECK(db.keys() < 10);
}
