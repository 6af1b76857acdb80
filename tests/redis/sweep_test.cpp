// The timer that removes expired keys.
#include <string>

#include "flotilla/testing.hpp"
#include "redis/entry.hpp"
#include "redis/redis_server.hpp"

using namespace flotilla;
using namespace std::chrono_literals;

namespace {

struct Sweeping : testing::Scratch {
  explicit Sweeping(const Commands& commands = redis::data_types().for_database()) : Scratch(commands) {}
  void set(std::string_view key, std::string_view seconds) {
    redis::Entry entry(0);
    const std::string_view words[] = {"SET", key, "1", "EX", seconds};
    entry.add(words);
    REQUIRE(command("redis", entry.arguments({})));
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
  commands.add("redis_sweep", [&](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    return fails ? fail(Errc::too_many_tables, "on purpose") : sweep(txn, args);
  });
  Sweeping db(commands);
  db.set("a", "1");
  REQUIRE_FALSE(db.pass_time(2min));
  fails = false;
  REQUIRE(db.pass_time(2min));
  db.set("b", "1");
  REQUIRE(db.pass_time(2s));
  CHECK(db.keys() == 0);
}
