// An index equals its rows through every edit, and no step takes away what a command, a timer or a reader relies on.
#include "model/life.hpp"
#include "schema/declared/schema_access.hpp"
#include "state/rows/rows.hpp"
#include "state/txn/database.hpp"

namespace flotilla::model_test::repair {
namespace {

using namespace std::chrono_literals;

struct Item {
  long price = 0;
};
/// Its versions differ for the negative prices.
using Price = std::optional<long> (*)(const Item&);
constexpr Price exact = [](const Item& item) { return std::optional(item.price); };
constexpr Price absolute = [](const Item& item) { return std::optional(std::labs(item.price)); };
constexpr Price positive = [](const Item& item) { return item.price < 0 ? std::nullopt : exact(item); };

constexpr auto by_price(Price price = exact, std::string_view name = "by_price") {
  return model::unique(name, price);
}
constexpr auto items(const auto&... parts) {
  return model::table<int, Item>("items", parts...);
}
constexpr auto layout_with(Item (*up)(Item)) {
  return model::layout(
      "changed", up, +[](Item item) { return item; });
}
constexpr auto unsigned_prices = layout_with([](Item item) { return Item{std::labs(item.price)}; }).lossy();

constexpr Command<void(int)> fill{"fill"};  ///< only the row in the middle has a negative price
constexpr Command<void(int, long)> set{"set"};
constexpr Command<int()> sell{"sell"};

Commands shop(const auto& table) {
  const auto run_fill = [table](WriteTxn& txn, int count) {
    for (int id = 0; id < count; ++id) table(txn).put(id, {id == count / 2 ? -id : id});
  };
  return Commands().add(table).add(fill, run_fill).add(set, [table](WriteTxn& txn, int id, long price) {
    table(txn).put(id, {price});
  });
}

TEST_CASE("a lossy layout leaves a unique index with the keys of the converted rows") {
  Life db(shop(items(by_price())));
  REQUIRE_OK(db.call(0, fill, 200));
  const auto table = items(unsigned_prices, by_price());
  REQUIRE_OK(db.open(shop(table)));
  CHECK_THROWS_WITH(table(db.txn()).by(by_price()), doctest::Contains("it differs from its rows"));
  CHECK(model::error_as<model::NotReady>(db.call(0, set, 100, 1000).error()));
  REQUIRE_OK(db.migrate(0));
  CHECK(keys_of(table(db.txn()).by(by_price(), 100)) == std::vector{100});
  CHECK_SAYS(db.call(0, set, 300, 100), "duplicate");
  REQUIRE_OK(db.settle());
}

TEST_CASE("a program starts again after it has overwritten the last row that its lossy layout changes") {
  Life db(shop(items(by_price())));
  REQUIRE_OK(db.call(0, fill, 200));
  const auto table = items(unsigned_prices, by_price());
  REQUIRE_OK(db.open(shop(table)));
  REQUIRE_OK(db.call(0, set, 100, 100));
  for (int start = 0; start < 2; ++start) {
    REQUIRE_OK(db.open(shop(table)));
    CHECK_THROWS_WITH(table(db.txn()).by(by_price()), doctest::Contains("it differs from its rows"));
  }
  REQUIRE_OK(db.migrate(0));
  CHECK(keys_of(table(db.txn()).by(by_price(), 100)) == std::vector{100});
  CHECK(keys_of(table(db.txn()).by(by_price(), -100)).empty());
  REQUIRE_OK(db.settle());
}

/// Stands for a function whose results change after the start.
Price unseen = exact;
constexpr Price unseen_price = [](const Item& item) { return unseen(item); };

TEST_CASE("the step of a layout repairs an index that the start took for sound, and blocks no write") {
  for (const auto& [edit, writes] : {std::pair(absolute, false), {positive, false}, {absolute, true}}) {
    unseen = exact;
    Life db(shop(items(by_price(unseen_price))));
    REQUIRE_OK(db.call(0, fill, 200));
    REQUIRE_OK(db.open(shop(items(layout_with([](Item item) { return item; }), by_price(unseen_price)))));
    unseen = edit;
    db.begin_step(0, {}, 10);
    REQUIRE(db.run_until([&] { return db.status(0).steps.at(0).rows_done > 0; }));
    if (writes) REQUIRE_OK(db.call(0, set, 100, 1000));
    REQUIRE_OK(db.migrate(0));
    REQUIRE_OK(db.settle());
  }
}

TEST_CASE("an index that differs is built again, whoever notices it") {
  unseen = exact;
  const auto table = items(by_price(unseen_price));
  Life db(shop(table), 3, {.check_interval = 20s, .check_bytes_per_second = 64 << 10});
  REQUIRE_OK(db.call(0, fill, 200));
  CHECK_SAYS(db.migrate(0, {.rebuild = {"by_price"}}), "there is no index by_price to rebuild");
  REQUIRE_OK(db.migrate(0, {.rebuild = {"items.by_price"}}));
  REQUIRE_OK(db.settle());
  model::MigrateOptions options;
  unseen = absolute;
  SUBCASE("an administrator") {
    options.rebuild = {"items.by_price"};
  }
  SUBCASE("an administrator, if pairs are only missing") {
    unseen = positive;
    options.rebuild = {"items.by_price"};
    REQUIRE_OK(db.migrate(0, options).and_then([&] { return db.settle(); }));
    unseen = exact;
  }
  SUBCASE("a write") {
    CHECK_SAYS(db.call(0, set, 100, 1000), "lacks the key");
  }
  SUBCASE("the background check") {
    SUBCASE("a pair is missing") {}
    SUBCASE("a pair is too many") {
      unseen = positive;
    }
    const std::uint64_t revision = state::schema_revision(db.txn());
    REQUIRE(db.run_until([&] { return db.status(0).checks_done > 0; }));
    CHECK(db.plan() == "rebuild the index items.by_price");
    CHECK(!table(db.txn()).ready(by_price()));
    CHECK(state::schema_revision(db.txn()) != revision);
  }
  REQUIRE_OK(db.migrate(0, options));
  REQUIRE_OK(db.settle());
  CHECK(table(db.txn(2)).ready(by_price()));
}

TEST_CASE("an edited index is refused, unless accept_changed_schema has it built again") {
  for (const bool accepts : {false, true}) {
    Life db(shop(items(by_price())), 1, {.accept_changed_schema = accepts});
    REQUIRE_OK(db.call(0, fill, 200));
    REQUIRE(db.open(shop(items(by_price(absolute)))).has_value() == accepts);
    if (accepts) REQUIRE_OK(db.migrate(0).and_then([&] { return db.settle(); }));
  }
}

TEST_CASE("an index that the new program cannot maintain neither divides the members nor blocks a write") {
  constexpr auto successor = by_price(absolute, "by_amount");
  for (const Commands& next : {shop(items(model::dropped(by_price(absolute)), successor)),
                               shop(items(model::dropped("by_price"), successor))}) {
    Life db(shop(items(by_price())), 3);
    REQUIRE_OK(db.call(0, fill, 200));
    for (const int member : {0, 1, 2}) {
      REQUIRE_OK(db.settle());
      db.close(member);
      REQUIRE_OK(db.call((member + 1) % 3, set, 100, member < 2 ? -1000 : -3));
      REQUIRE_OK(db.open(next, member));
      CHECK(db.call(2, set, 100, -3 - member).has_value() == (member < 2));
    }
    CHECK_SAYS(db.migrate(0), "the rows 3 and 100 of items have the same key");
    REQUIRE_OK(db.call(0, set, 100, 100));
    REQUIRE_OK(db.migrate(0));
    REQUIRE_OK(db.settle());
    CHECK(db.txn().tables() == std::vector<std::string>{"items", "items.by_amount"});
  }
}

TEST_CASE("after a rollback, a migration brings back an index that was dropped by its name") {
  const auto table = items(by_price());
  Life db(shop(table), 3);
  REQUIRE_OK(db.call(0, fill, 20));
  REQUIRE_OK(db.open(shop(items(model::dropped("by_price")))));
  REQUIRE_OK(db.call(0, set, 1, 100));
  REQUIRE_OK(db.open(shop(table)));
  REQUIRE_OK(db.migrate(0));
  CHECK(keys_of(table(db.txn()).by(by_price(), 100)) == std::vector{1});
}

TEST_CASE("a dropped index gives way to the write that finds it wrong") {
  unseen = exact;
  Life db(shop(items(by_price(unseen_price))));
  REQUIRE_OK(db.call(0, fill, 20));
  REQUIRE_OK(db.open(shop(items(model::dropped(by_price(unseen_price))))));
  unseen = absolute;
  REQUIRE_OK(db.call(0, set, 10, 100));
  REQUIRE_OK(db.settle());
}

TEST_CASE("a table waits while only some voters have a layout that loses its data") {
  Life db(shop(items()), 3);
  REQUIRE_OK(db.call(0, fill, 20));
  db.close(0);
  REQUIRE_OK(db.call(1, set, 2, -2));
  REQUIRE_OK(db.open(shop(items(unsigned_prices))));
  CHECK(db.has_logged("uses the table items without its lossy layout changed"));
  CHECK_SAYS(db.call(1, set, 1, 1), "only some voters have the lossy layout changed");
  CHECK(model::error_as<model::NotReady>(db.call(1, set, 1, 1).error()));
  db.upgrade(shop(items(unsigned_prices)));
  REQUIRE_OK(db.call(1, set, 1, 1));
}

TEST_CASE("a lossy layout comes after the steps that can fail") {
  Life db(shop(items()));
  REQUIRE_OK(db.open(shop(items(unsigned_prices, by_price())).add(model::table<int, int>("later"))));
  CHECK(db.plan() == "build the index items.by_price; record the types of later; convert items to the layout changed");
}

TEST_CASE("a corrected layout starts after a crash") {
  Life db(shop(items()));
  REQUIRE_OK(db.call(0, fill, 20));
  REQUIRE_OK(
      db.open(shop(items(layout_with([](Item item) { return item.price < 0 ? throw std::exception() : item; })))));
  CHECK_SAYS(db.migrate(0), "the row 10 of items cannot be converted");
  db.kill(0);
  REQUIRE_OK(db.open(shop(items(layout_with([](Item item) { return item; })))));
  REQUIRE_OK(db.migrate(0));
}

Commands selling(const auto& table) {
  return shop(table)
      .add(sell, [](WriteTxn&) { return 1; })
      .add(
          sell, 2, [](WriteTxn&) { return 2; }, model::needs(table, by_price()));
}

TEST_CASE("a command never falls back to an older version because an index is gone") {
  Life db(selling(items(by_price())), 3);
  SUBCASE("its drop waits for a version that does not need it") {
    CHECK(db.call(0, sell) == 2);
    db.upgrade(selling(items(unsigned_prices, model::dropped(by_price()))));
    CHECK_SAYS(db.migrate(0), "needs it");  // before the lossy layout, or the next program could not start
    const Commands dropping = selling(items(model::dropped(by_price())));
    db.upgrade(dropping);
    CHECK_SAYS(db.migrate(0), "the newest version of the command 'sell' needs it");
    db.upgrade(Commands(dropping).add(sell, 3, [](WriteTxn&) { return 3; }));
    REQUIRE_OK(db.migrate(0));
    db.upgrade(selling(items(by_price())));
  }
  SUBCASE("it has been out of use") {
    REQUIRE_OK(db.open(shop(items(model::dropped("by_price")))));
    REQUIRE_OK(db.open(selling(items(by_price()))));
  }
  CHECK_SAYS(db.call(0, sell), "needs items.by_price");
  REQUIRE_OK(db.migrate(0));
  CHECK(db.call(0, sell) == 2);
}

TEST_CASE("a timer waits for the index that it reads, without filling the log") {
  static constexpr Command<void()> expire{"expire"};
  static constexpr auto table = items(by_price());
  Life db(shop(items()), 3);
  REQUIRE_OK(db.call(0, fill, 20));
  Commands next = shop(table).add(sell, [](WriteTxn& txn) { return txn.schedule_after(1s, expire()), 0; });
  db.upgrade(next.add_removing(expire, [](WriteTxn& txn) {
    table(txn).remove(0);
    table(txn).remove(table(txn).by(by_price()).keys().first().value());
  }));
  REQUIRE_OK(db.call(0, sell));
  const Bytes id = db.txn().timers().at(0).id;
  const Index before = db.status(0).last_index;
  db.run_for(10s);
  CHECK(db.status(0).last_index - before <= 2);
  CHECK(db.txn().timers().at(0).id == id);
  CHECK(table(db.txn()).size() == 20);
  REQUIRE_OK(db.migrate(0));
  db.run_for(1s);
  CHECK(table(db.txn()).size() == 18);
  CHECK(db.txn().timers().empty());
}

TEST_CASE("a migration records the new type of an index") {
  const auto owned = []<class Owner>(Owner) {
    return Commands().add(
        model::table<int, Owner>("rows", model::index("by_owner", [](const Owner& one) { return one; })));
  };
  Life db(owned(std::variant<int>()));
  REQUIRE_OK(db.open(owned(std::variant<int, bool>())));
  REQUIRE_OK(db.migrate(0));
  CHECK(state::stored_schema_of(db.txn())->find("rows")->stored.indexes.at(0).key_type == "variant(i32,bool)");
}

TEST_CASE("a cursor continues only its own listing") {
  static constexpr auto other = by_price(absolute, "by_amount");
  static constexpr auto table = items(by_price(), other);
  Workbench bench(table);
  REQUIRE_OK(bench.run([](WriteTxn& txn) {
    for (int id = 0; id < 600; ++id) table(txn).put(id, {id});
  }));
  const ReadTxn txn = bench.read();
  const auto rows = table(txn);
  const Bytes next = rows.by(other).page(256).next, back = rows.by(other).backward().page(343).next;
  for (const Bytes& cursor : {next, encode_key(256L)}) CHECK(rows.by(other).page(1, cursor).rows.at(0).first == 256);
  CHECK(rows.by(other).backward().page(1, back).rows.at(0).first == 256);
  CHECK_THROWS_WITH(rows.by(by_price()).page(1, next), doctest::Contains("this cursor is not one of items.by_price"));
  CHECK_THROWS_AS(rows.by(other).page(1, back), model::Rejected);
  CHECK_THROWS_AS(rows.all().page(1, next), model::Rejected);
  CHECK_THROWS_AS(rows.by(other).page(1, encode_key(256)), model::Rejected);
  REQUIRE_OK(bench.run([&](WriteTxn& command) {
    CHECK(table(command).by(other).page(1, next).rows.at(0).first == 256);
    CHECK(table(command).by(other).backward().page(1, back).rows.at(0).first == 256);
  }));
}

}  // namespace
}  // namespace flotilla::model_test::repair
