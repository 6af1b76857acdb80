// Everyday operations and indexes of declared tables.
#include <algorithm>
#include <ranges>
#include <set>

#include "model/support.hpp"
#include "support/plain_table.hpp"

namespace flotilla::model_test::tables {
namespace {

using namespace std::chrono_literals;
using Ids = std::vector<int>;

struct User {
  std::string email;
  std::string city;
  int age = 0;
  std::optional<std::string> phone = {};
  std::vector<std::string> tags = {};
};

constexpr auto by_email = model::unique("by_email", &User::email);
constexpr auto by_city = model::index("by_city", &User::city, &User::age);
constexpr auto by_phone = model::unique("by_phone", &User::phone);
constexpr auto by_tag = model::index("by_tag", &User::tags);
constexpr auto by_parity = model::index(
    "by_parity", [](int id, const User& user) { return std::tuple(id % 2, std::string_view(user.email)); });
constexpr auto users = model::table<int, User>("users", by_email, by_city, by_phone, by_tag, by_parity);
constexpr auto names = model::table<std::string, int>("names");
constexpr auto plain = model::table<std::tuple<int, std::string>, long>("plain");

struct Town : Workbench {
  Town() : Workbench(users, names) {
    REQUIRE_OK(run([](WriteTxn& txn) {
      users(txn).put(1, {"ann@x", "Oslo", 101, "555", {"red", "blue", "red"}});
      users(txn).put(2, {"bob@x", "Oslo", 45, {}, {"blue"}});
      users(txn).put(3, {"", "Oslo", 29});
      users(txn).put(4, {"dan@x", "Osl", 45});
      users(txn).put(5, {"ab@x", "Oslo2", -1});
    }));
  }
};

int age_of(model::Reader txn, int id) {
  return users(txn).at(id).age + static_cast<int>(plain(txn).size());
}

static_assert(std::ranges::input_range<decltype(users(std::declval<WriteTxn&>()).by(by_city))>);
static_assert(std::ranges::viewable_range<decltype(users(std::declval<WriteTxn&>()).all())>);
static_assert(std::ranges::input_range<decltype(plain(std::declval<WriteTxn&>()).all())>);

TEST_CASE("each kind of index finds its rows, in its order") {
  Town town;
  const ReadTxn txn = town.read();
  CHECK(keys_of(users(txn).by(by_email)) == Ids{3, 5, 1, 2, 4});
  CHECK(keys_of(users(txn).by(by_email, "")) == Ids{3});
  CHECK(keys_of(users(txn).by(by_city, "Oslo")) == Ids{3, 2, 1});
  CHECK(keys_of(users(txn).by(by_city, "Oslo", 45)) == Ids{2});
  CHECK(keys_of(users(txn).by(by_phone)) == Ids{1});
  CHECK(keys_of(users(txn).by(by_tag)) == Ids{1, 2, 1});
  CHECK(keys_of(users(txn).by(by_tag, "blue").backward()) == Ids{2, 1});
  CHECK(keys_of(users(txn).by(by_parity, 1)) == Ids{3, 5, 1});
  CHECK(keys_of(users(txn).by(by_email).starting_with("a")) == Ids{5, 1});
  CHECK(keys_of(users(txn).by(by_city).from("Oslo", 45).through("Oslo")) == Ids{2, 1});
  CHECK(keys_of(users(txn).by(by_city).above("Osl").below("Oslo", 101)) == Ids{3, 2});
  CHECK(users(txn).by(by_city, "Oslo").last().value().second.email == "ann@x");
  CHECK(users(txn).by(by_city, "Lima").empty());
  CHECK(users(txn).by(by_city).keys().from("Oslo").page(9).rows == Ids{3, 2, 1, 5});
  CHECK(users(txn).by(by_email).keys().last() == 4);
  CHECK(std::ranges::count_if(users(txn).all(), [](const auto& row) { return row.second.age == 45; }) == 2);
  CHECK(age_of(txn, 2) == 45);
  REQUIRE_OK(town.scratch().run_again());
}

TEST_CASE("a missing row is named by its table and its key") {
  Town town;
  const auto at = town.run([](WriteTxn& txn) { age_of(txn, 9); });
  CHECK(at.error().message() == R"(missing ["users","9"]: the table users has no row 9)");
  CHECK(model::error_as<model::Missing>(at.error()).value().key == "9");
  CHECK_FALSE(model::error_as<model::Duplicate>(at.error()));
  CHECK_SAYS(town.run([](WriteTxn& txn) { users(txn).get(9).value(); }), "users has no row 9");
  CHECK_SAYS(town.run([](WriteTxn& txn) { users(txn).update(9, [](User&) {}); }), "users has no row 9");
  CHECK_SAYS(town.run([](WriteTxn& txn) { *users(txn).by(by_city, "Lima").first(); }),
             "selection from users has no row");
  const auto odd = Workbench(plain).run([](WriteTxn& txn) { plain(txn).at({-7, "\xc3\xa9\"\n\xff"}); });
  CHECK(model::error_as<model::Missing>(odd.error()).value().key == "(-7, \"\xc3\xa9\\\"\\x0a\\xff\")");
}

TEST_CASE("a write that a unique index refuses changes nothing, even if the command goes on") {
  Town town;
  const auto refused = town.run([](WriteTxn& txn) { users(txn).put(2, {"ann@x", "Lima", 1}); });
  const auto duplicate = model::error_as<model::Duplicate>(refused.error()).value();
  CHECK(std::tie(duplicate.table, duplicate.index, duplicate.key, duplicate.other) ==
        std::tuple("users", "by_email", "2", "1"));
  REQUIRE_OK(town.run([](WriteTxn& txn) {
    CHECK_THROWS_AS(users(txn).update(2, [](User& user) { user = {"new@x", "Lima", 1, "555"}; }), model::Rejected);
    CHECK_THROWS_AS(users(txn).put(6, {"new@x", std::string(600, 'x')}), model::Rejected);
  }));
  CHECK(town.scratch().writes().empty());
  CHECK_SAYS(town.run([](WriteTxn& txn) {
    users(txn).put(6, {"new@x", std::string(600, 'x')});
  }),
             "the row 6 of users has a key of 610 bytes in the index by_city");
}

TEST_CASE("no write can bypass the declaration of a table") {
  Town town;
  static constexpr test::PlainTable<int, User> untracked{"users"};
  static constexpr auto without_index = model::table<int, User>("users", by_email);
  static constexpr auto forgotten = model::table<int, User>("forgotten");
  static constexpr auto other_key = model::table<long, int>("names");
  const std::string guarded = "belongs to the stored schema";
  CHECK_SAYS(town.run([](WriteTxn& txn) { untracked(txn).put(7, {}); }), guarded);
  CHECK_SAYS(town.run([](WriteTxn& txn) { untracked(txn).remove(1); }), guarded);
  CHECK_SAYS(town.run([](WriteTxn& txn) { txn.table("users").clear(); }), guarded);
  CHECK_SAYS(town.run([](WriteTxn& txn) { CHECK_FALSE(txn.table("users.by_tag").insert("k", "v")); }), guarded);
  CHECK_SAYS(town.run([](WriteTxn& txn) { txn.table("names").put("k", "v"); }), guarded);
  CHECK_SAYS(town.run([](WriteTxn& txn) { without_index(txn).remove(1); }), "has the index by_city");
  CHECK_SAYS(town.run([](WriteTxn& txn) { other_key(txn).put(1, 1); }), "the keys of names");
  CHECK_SAYS(town.run([](WriteTxn& txn) { forgotten(txn).put(1, {}); }), "forgotten is not registered");
  REQUIRE_OK(town.run([](WriteTxn& txn) { CHECK(untracked(txn).get(1).value().age == 101); }));
  REQUIRE_OK(town.verify());
}

TEST_CASE("a write with another function for an index fails instead of spoiling it") {
  Town town;
  static constexpr auto changed =
      model::table<int, User>("users", model::unique("by_email", &User::city), by_city, by_phone, by_tag, by_parity);
  CHECK_SAYS(town.run([](WriteTxn& txn) { changed(txn).remove(2); }), "users.by_email lacks the key");
  const ReadTxn txn = town.read();
  CHECK_SAYS(model::verify(txn, Commands().add(changed, names)),
             "users.by_email lacks a key that this program computes for the row 1");
}

TEST_CASE("verify finds a key of an index that no row has") {
  Town town;
  static constexpr auto fewer_tags = model::index("by_tag", [](const User&) { return std::vector<std::string>(); });
  const ReadTxn txn = town.read();
  const auto fewer = model::table<int, User>("users", by_email, by_city, by_phone, fewer_tags, by_parity);
  CHECK_SAYS(model::verify(txn, Commands().add(fewer, names)),
             "users.by_tag has a key that this program does not compute");
}

TEST_CASE("update keeps the indexes right if its function writes the same row") {
  Town town;
  REQUIRE_OK(town.run([](WriteTxn& txn) {
    const User after = users(txn).update(1, [&](User& user) {
      users(txn).put(1, {"other@x", "Rome", 7});
      user.age = 102;
    });
    CHECK(after.age == 102);
  }));
  REQUIRE_OK(town.verify());
}

TEST_CASE("loops over a fetched row do not dangle") {
  Town town;
  const ReadTxn txn = town.read();
  std::string all;
  for (const std::string& tag : users(txn).at(1).tags) all += tag;
  for (const std::string& tag : users(txn).get(2).value().tags) all += tag;
  for (const std::string& tag : (*users(txn).get(2)).tags) all += tag;
  for (const std::string& tag : users(txn).last().value().second.tags) all += tag;
  for (const auto& row : users(txn).all().backward().page(1).rows) all += row.second.email;
  CHECK(all == "redblueredblueblueab@x");
}

TEST_CASE("the empty text is a key, and comes first") {
  Town town;
  REQUIRE_OK(town.run([](WriteTxn& txn) {
    for (const std::string& name : {std::string("a"), std::string(), std::string(2, '\0')}) names(txn).put(name, 1);
  }));
  const ReadTxn txn = town.read();
  CHECK(keys_of(names(txn).all()) == std::vector<std::string>{"", std::string(2, '\0'), "a"});
  CHECK(names(txn).get("") == 1);
  CHECK(names(txn).all().through("").count() == 1);
  CHECK(names(txn).all().above("").count() == 2);
  CHECK(names(txn).prefix("").count() == 3);
  CHECK(names(txn).prefix(std::string(1, '\0')).count() == 1);
  CHECK_SAYS(town.run([](WriteTxn& write) { names(write).put(std::string(1, '\0'), 2); }), "cannot be a key");
}

TEST_CASE("a bound after prefix() repeats the prefix") {
  Workbench bench(plain);
  REQUIRE_OK(bench.run([](WriteTxn& txn) {
    for (const char* text : {"a", "ab", "b"}) plain(txn).put({0x7fffffff, text}, 1);
    CHECK(plain(txn).update({0x7fffffff, "ab"}, [](long& number) { number += 4; }) == 5);
  }));
  const ReadTxn txn = bench.read();
  const auto rows = plain(txn).prefix(0x7fffffff);
  CHECK(rows.count() == 3);
  CHECK(std::get<1>(rows.keys().first().value()) == "a");
  CHECK(std::get<1>(rows.last().value().first) == "b");
  CHECK(rows.through(0x7fffffff, "a").count() == 1);
  CHECK(rows.starting_with(0x7fffffff, "a").count() == 2);
  CHECK(rows.above(0x7fffffff, "a").count() == 2);
  CHECK_THROWS_WITH(static_cast<void>(rows.above(7, "a")), doctest::Contains("outside its selection"));
  CHECK_THROWS_AS(static_cast<void>(plain(txn).prefix(0x80000000L)), std::out_of_range);
  CHECK(rows.page(5, rows.page(1).next).rows.at(0).second == 5);
}

TEST_CASE("a cursor serves only the selection that gave it") {
  Workbench bench(plain);
  REQUIRE_OK(bench.run([](WriteTxn& txn) {
    for (const int folder : {1, 2}) {
      for (const char* text : {"a", "b", "c"}) plain(txn).put({folder, text}, 1);
    }
  }));
  const ReadTxn txn = bench.read();
  const std::array<decltype(plain(txn).all()), 3> selections{plain(txn).prefix(1), plain(txn).prefix(2),
                                                             plain(txn).all()};
  for (const auto& giver : selections) {
    for (const auto& taker : selections) {
      const auto second_page = [&] { return taker.page(1, giver.page(1).next).rows.at(0).first; };
      if (&giver == &taker) CHECK(std::get<1>(second_page()) == "b");
      if (&giver != &taker) CHECK_THROWS_WITH(second_page(), doctest::Contains("another selection"));
    }
  }
  CHECK_THROWS_AS(plain(txn).all().below(2).page(1, plain(txn).all().from(2).page(1).next), model::Rejected);
}

TEST_CASE("an integer that does not fit its parameter, key or row is refused") {
  static constexpr auto small = model::table<std::int16_t, std::uint8_t>("small");
  static constexpr Command<void(std::int16_t, std::optional<std::uint8_t>)> set{"set"};
  Workbench bench(Commands().add(small).add(
      set, [](WriteTxn& txn, std::int16_t key, std::optional<std::uint8_t> row) { small(txn).put(key, row.value()); }));
  const long large = 65'537;
  REQUIRE_OK(bench.scratch().call(set, large - 65'536, 255));
  CHECK_SAYS(bench.scratch().call(set, large, 7), "argument 1");
  CHECK_SAYS(bench.scratch().call(set, 1, std::optional(-1)), "argument 2");
  CHECK_SAYS(bench.run([&](WriteTxn& txn) { small(txn).put(large, 7); }), "65537 does not fit");
  CHECK_SAYS(bench.run([&](WriteTxn& txn) { small(txn).put(1, large); }), "65537 does not fit");
  CHECK_SAYS(bench.run([&](WriteTxn& txn) { small(txn).remove(large); }), "65537 does not fit");
  CHECK_SAYS(bench.run([&](WriteTxn& txn) { txn.schedule(txn.time(), set(large, 7)); }), "65537 does not fit");
  const ReadTxn txn = bench.read();
  CHECK(small(txn).at(1) == 255);
  CHECK_THROWS_AS(small(txn).get(large), std::out_of_range);
}

TEST_CASE("a loop over a temporary Result has its value") {
  const auto make = []() -> Result<std::vector<std::string>> {
    return std::vector<std::string>(3, std::string(50, 'x'));
  };
  static_assert(!std::is_reference_v<decltype(make().value())>);
  static_assert(!std::is_reference_v<decltype(*make())>);
  std::string all;
  for (const std::string& one : make().value()) all += one;
  CHECK(all == std::string(150, 'x'));
}

TEST_CASE("a sequence gives no number twice") {
  static constexpr model::Sequence ids{"ids"};
  CHECK_SAYS(Workbench().run([](WriteTxn& txn) { ids.next(txn); }), "the sequence ids is not registered");
  Workbench bench(ids);
  REQUIRE_OK(bench.run([](WriteTxn& txn) {
    CHECK(std::array{ids.next(txn), ids.next(txn)} == std::array<std::int64_t, 2>{1, 2});
  }));
  CHECK_FALSE(bench.run([](WriteTxn& txn) { throw std::runtime_error(std::to_string(ids.next(txn))); }));
  REQUIRE_OK(bench.run([](WriteTxn& txn) {
    ids.skip(txn, 1);
    CHECK(ids.next(txn) == 3);
    ids.skip(txn, INT64_MAX - 1);
    CHECK(ids.next(txn) == INT64_MAX);
  }));
  CHECK_SAYS(bench.run([](WriteTxn& txn) { ids.next(txn); }), "no number left");
}

struct SoldOut {
  int item = 0;
  std::string why;
  std::map<int, double> prices;
  static constexpr std::string_view error_name = "sold_out";
  std::string message() const { return "] no " + std::to_string(item); }
};

TEST_CASE("a typed error carries its fields, and rolls its command back") {
  static constexpr Command<void(std::string)> buy{"buy"};
  testing::Scratch scratch(Commands().add(names).add(buy, [](WriteTxn& txn, const std::string& why) -> Result<void> {
    names(txn).put("bought", 1);
    return model::reject(SoldOut{7, why, {{1, 0.1}}});
  }));
  CHECK(scratch.call(buy, "late").error().message() == R"(sold_out [7,"late",{"1":0.1}]: ] no 7)");
  for (const std::string& why : {std::string("\"]\\"), std::string("\xff\0\xc3\xa9", 4), std::string()}) {
    const auto error = model::error_as<SoldOut>(scratch.call(buy, why).error()).value();
    CHECK(std::tie(error.item, error.why, error.prices.at(1)) == std::tuple(7, why, 0.1));
  }
  CHECK_FALSE(model::error_as<SoldOut>({Errc::command_failed, "sold_out [7"}));
  CHECK_FALSE(model::error_as<SoldOut>({Errc::timeout, R"(sold_out [7,"",{}])"}));
  CHECK_FALSE(scratch.get("names", "bought"));
}

TEST_CASE("timers are listed in order, and a span that is too long means never") {
  Workbench bench(names);
  REQUIRE_OK(bench.run([](WriteTxn& txn) {
    txn.schedule_after(std::chrono::hours::max(), "run", {"never"});
    txn.schedule(std::chrono::sys_seconds::max(), "run", {"never"});
    txn.schedule_after(std::chrono::duration<double>(1e300), "run", {"never"});
    txn.schedule_after(1500ns + 24h, "run", {"tomorrow", "x"});
    CHECK(txn.timers().at(0).time == txn.time() + 2us + 24h);
  }));
  REQUIRE_OK(bench.scratch().pass_time(1h));
  const ReadTxn txn = bench.read();
  const auto first = txn.timers(1);
  REQUIRE(first.size() == 1);
  CHECK(std::tie(first[0].command, first[0].args) == std::tuple("run", std::vector<Bytes>{"tomorrow", "x"}));
  const auto rest = txn.timers(10, first[0].id);
  CHECK(rest.size() == 3);
  for (const ReadTxn::Timer& timer : rest) CHECK(timer.time == LogTime::max());
}

TEST_CASE("declarations that contradict each other are refused") {
  CHECK_SAYS(Commands().add(model::table<int, User>("users", by_email, model::index("by_email", &User::age))).check(),
             "two indexes");
  CHECK_SAYS(Commands().add(users, model::table<int, User>("users")).check(), "registered twice");
  CHECK_SAYS(Commands().add(users).add(Commands().add(model::table<int, int>("users.by_tag"))).check(),
             "name of another");
  CHECK_SAYS(Commands().add(model::table<int, int>("__mine")).check(), "does not begin with");
  static constexpr Command<void()> find{"find"};
  CHECK_SAYS(Commands()
                 .add(
                     find, 1, [](WriteTxn&) {}, model::needs(users, by_tag))
                 .check(),
             "no registered table");
  const Commands twice = Commands().add(users).add(Commands().add(users, names));
  REQUIRE_OK(twice.check());
  CHECK((twice.describe().empty() && twice.size() == 0));
}

}  // namespace
}  // namespace flotilla::model_test::tables
