// Reading from a transaction that has no name.
#include <doctest/doctest.h>

#include "flotilla/db.hpp"
#include "support/temp_dir.hpp"

namespace flotilla::test {

TEST_CASE("what is taken from a temporary transaction stays valid, and keeps it open no longer than necessary" *
          doctest::test_suite("member.misuse")) {
  TempDir dir;
  const auto set = [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    txn.table("t").put("k", args[0]);
    return Bytes();
  };
  DB db = DB::open({.data_dir = dir.path()}, Commands().add("set", set)).value();
  REQUIRE(db.command("set", {"first"}).get());
  const auto found = db.read()->table("t").get("k");
  const auto value = *db.read().value().table("t").get("k");
  const auto or_else = db.read()->table("t").get("k").value_or("none");
  CHECK(db.status().readers == 0);
  const auto overwrite = [&] {
    for (int round = 0; round < 4; ++round) {  // LMDB then reuses all pages that no transaction keeps
      REQUIRE(db.command("set", {"later"}).get());
      REQUIRE(db.checkpoint().get());
    }
  };
  overwrite();
  CHECK(found == "first");
  CHECK(value == "first");
  CHECK(or_else == "first");

  REQUIRE(db.command("set", {"second"}).get());
  {
    const auto table = db.read()->table("t");
    Cursor cursor = db.read()->table("t").cursor();
    auto pair = db.read()->table("t").all().begin();
    int pairs = 0;
    for (const KeyValue row : db.read()->table("t").all()) {
      overwrite();
      CHECK(row.second == "second");
      ++pairs;
    }
    CHECK(pairs == 1);
    CHECK(db.status().readers == 3);
    CHECK(table.get("k") == "second");
    REQUIRE(cursor.first());
    CHECK(cursor.value() == "second");
    CHECK((*pair).second == "second");
    CHECK((++pair == std::default_sentinel));
  }
  CHECK(db.status().readers == 0);
}

}  // namespace flotilla::test
