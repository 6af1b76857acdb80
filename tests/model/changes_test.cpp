// Changes that take one declaration: another name, another key, wider numbers and nested structures.
#include <atomic>
#include <map>

#include "flotilla/model/consumers.hpp"
#include "model/life.hpp"
#include "state/access/consumer_rows.hpp"
#include "support/eventually.hpp"
#include "testing/temp_dir.hpp"

namespace flotilla::model_test::changes {
namespace {

using namespace std::chrono_literals;

struct User {
  long phone = 0;
};
constexpr auto by_phone = model::unique("by_phone", &User::phone);
constexpr auto by_digit = model::index("by_digit", [](const User& user) { return user.phone % 10; });
constexpr auto users = model::table<int, User>("users", by_phone, by_digit);
constexpr auto renamed = model::table<int, User>("members", model::was("users"), by_phone, by_digit);
constexpr auto widened = model::table<long, User>("members", model::was<int>("users"), by_phone, by_digit);
constexpr auto negated = model::table<long, User>(
    "members",
    model::was(
        "users", [](int id) { return -long{id}; }, [](long id) { return static_cast<int>(-id); }),
    by_phone, by_digit);

constexpr Command<void(long, long)> save{"save", "id", "phone"};  ///< the phone number 0 removes the row
constexpr Command<long(int)> sign_up{"sign_up"};                  ///< so many; returns the last id

template <const auto& Table, int Sign = 1>
Commands club() {
  const auto run_save = [](WriteTxn& txn, long id, long phone) {
    const auto key = static_cast<typename std::remove_cvref_t<decltype(Table)>::Key>(Sign * id);
    phone == 0 ? void(Table(txn).remove(key)) : Table(txn).put(key, {phone});
  };
  return Commands().add(Table).add(save, run_save).add(sign_up, [](WriteTxn& txn, int count) {
    long id = 0;
    for (int phone = 1; phone <= count; ++phone) id = Table(txn).append({-phone});
    return id;
  });
}

template <const auto& Table, int Sign>
void check_move() {
  Life db(club<users>(), 3);
  REQUIRE_OK(db.call(0, sign_up, 100));
  std::map<long, long> phones;
  for (long id = 1; id <= 100; ++id) phones[Sign * id] = -id;
  long calls = 0;
  const auto write_and_compare = [&] {
    const long id = ++calls * 37 % 120, phone = calls % 4 == 0 ? 0 : calls;
    REQUIRE_OK(db.call(0, save, id, phone));
    phone == 0 ? void(phones.erase(Sign * id)) : void(phones[Sign * id] = phone);
    std::map<long, long> found;
    for (const auto& [key, user] : Table(db.txn()).by(by_digit)) found[key] = user.phone;
    REQUIRE(found == phones);
  };
  for (const std::size_t member : {0, 1, 2}) {
    REQUIRE_OK(db.open(club<Table, Sign>(), member));
    write_and_compare();
  }
  CHECK(db.plan() == "move the table users to members");
  db.begin_step(0, {}, 200);
  for (; !db.status(0).steps.empty(); db.run_for(10ms)) {
    write_and_compare();
    if (calls == 10) db.lose_power(2);
  }
  CHECK(calls > 20);
  write_and_compare();
  REQUIRE_OK(db.settle());
  CHECK(db.txn().tables() ==
        std::vector<std::string>{"flotilla:sequences", "members", "members.by_digit", "members.by_phone"});
  CHECK_SAYS(db.open(club<users>()), "it has the table members");
}

TEST_CASE("a table gets another name or other keys in one rolling upgrade, while it is written") {
  check_move<renamed, 1>();
  check_move<widened, 1>();
  check_move<negated, -1>();
}

TEST_CASE("a renamed table is told to use was(), which keeps its ids and can go afterwards") {
  static constexpr auto members = model::table<int, User>("members", by_phone, by_digit);
  Life db(club<users>());
  CHECK(db.call(0, sign_up, 1) == 1);
  REQUIRE_OK(db.call(0, save, 1, 0));
  CHECK_SAYS(db.open(club<members>()), R"(model::was("users"))");
  CHECK_SAYS(db.open(club<renamed>().add(users)), "model::was() already stands for the old one");
  REQUIRE_OK(db.open(club<renamed>()));
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(db.open(club<members>().add(users)));
  CHECK(db.call(0, sign_up, 1) == 2);
  REQUIRE_OK(db.migrate(0));
  CHECK_SAYS(db.open(club<renamed>()), "it has both users and members");
  CHECK(testing::Scratch(club<renamed>()).call(sign_up, 1) == 1);
}

TEST_CASE("before its move, a table refuses what its old keys cannot express") {
  constexpr long large = (1L << 32) + 1;
  static constexpr Command<void()> later{"later"};
  Life db(club<users>());
  REQUIRE_OK(db.call(0, sign_up, 5));
  REQUIRE_OK(db.open(club<widened>().add(
      later, [](WriteTxn&) {}, model::needs(widened, model::was<int>("users")))));
  CHECK(!widened(db.txn()).contains(large));
  CHECK(keys_of(widened(db.txn()).range(2, 5).above(2)) == std::vector<long>{3, 4});
  CHECK_THROWS_AS(widened(db.txn()).range(2, large), model::Rejected);
  CHECK_THROWS_AS(negated(db.txn()).range(-3), model::Rejected);
  CHECK_SAYS(db.call(0, save, large, 9), "cannot have this key");
  CHECK_SAYS(db.call(0, later), "needs members");
  REQUIRE_OK(db.call(0, save, large, 0));
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(db.call(0, later));
  REQUIRE_OK(db.call(0, save, large, 9));
  CHECK(widened(db.txn()).size() == 6);
}

TEST_CASE("a member that is rolled back does not store a key that the others have refused") {
  Life db(club<users>(), 3);
  db.upgrade(club<widened>());
  db.close(2);
  CHECK_SAYS(db.call(0, save, 1L << 32, 9), "cannot have this key");
  REQUIRE_OK(db.open(club<users>(), 2));
  REQUIRE_OK(db.settle());
}

TEST_CASE("the parts of a widened key select rows before the move") {
  static constexpr auto lines =
      model::table<std::pair<long, std::string>, int>("new", model::was<std::pair<int, std::string>>("old"));
  static constexpr Command<std::size_t()> count{"count"};
  testing::Cluster db(Commands().add(lines).add(count,
                                                [](WriteTxn& txn) {
                                                  for (const char* name : {"ab", "ac", "b"})
                                                    lines(txn).put({1, name}, 0), lines(txn).put({2, name}, 0);
                                                  return lines(txn).prefix(1).count() * 10 +
                                                         lines(txn).all().starting_with(2, "a").count();
                                                }),
                      {.members = 1});
  CHECK(db.call(0, count) == 32U);
}

int merged_id = 0;
constexpr auto merging = model::table<long, User>(
    "members",
    model::was(
        "users", [](int id) { return id == merged_id ? 1L : id; }, [](long id) { return static_cast<int>(id); }),
    by_phone, by_digit);

TEST_CASE("keys that would merge are refused, and a failed move leaves the old table as it was") {
  Life db(club<users>());
  REQUIRE_OK(db.call(0, sign_up, 50));
  merged_id = 30;
  CHECK_SAYS(db.open(club<merging>()), "for the row 30 of users, converting its key");
  merged_id = 0;  // as if an older voter wrote that row after the start
  REQUIRE_OK(db.open(club<merging>()));
  merged_id = 30;
  CHECK_SAYS(db.migrate(0), "the row 30 of users cannot be moved");
  REQUIRE_OK(db.open(club<users>()));
  CHECK(users(db.txn()).by(by_phone).count() == 50);
  REQUIRE_OK(db.open(club<widened>()));
  REQUIRE_OK(db.migrate(0));
  CHECK(widened(db.txn()).by(by_phone).count() == 50);
}

TEST_CASE("a move waits until each consumer of the old table follows the new one") {
  Life db(club<users>());
  REQUIRE_OK(db.open(club<renamed>().add(model::consumers)));
  const auto change = [&](const std::vector<std::string>& args) {
    REQUIRE_OK(db.command(0, "__consumers", std::vector<std::string_view>(args.begin(), args.end())));
  };
  change(state::consumer_creation_args("copy", {.tables = {"users"}}));
  CHECK_SAYS(db.migrate(0), "the consumer copy follows users");
  change(state::consumer_creation_args("both", {.tables = {"users", "members"}}));
  change(state::consumer_removal_args("copy"));
  REQUIRE_OK(db.migrate(0));
}

TEST_CASE("get(), subscriptions and live queries follow a migration") {
  static constexpr auto members =
      model::table<long, User>("members", model::was<int>("users"), by_phone, model::dropped(by_digit));
  static constexpr model::Query<std::size_t()> sevens{"sevens"};
  static constexpr model::Query<std::size_t()> all{"all"};
  const testing::TempDir directory;
  {
    DB old = DB::open({.data_dir = directory / "db"}, club<users>()).value();
    REQUIRE_OK(old.migrate());
    REQUIRE_OK(old.call(sign_up, 3));
  }
  Commands program = club<members>();
  program.add(sevens, [](model::Reader txn) { return members(txn).by(by_digit, 7).count(); });
  program.add(
      all, [](model::Reader txn) { return members(txn).size(); }, model::needs(members, model::was<int>("users")));
  DB db = DB::open({.data_dir = directory / "db", .auto_migrate = false}, program).value();
  std::map<long, long> copy;
  std::atomic<std::size_t> copied = 0;
  const auto subscription = model::subscribe(db, members, [&](const model::Changes<long, User>& changes) {
    if (changes.reset) copy.clear();
    for (const auto& [id, user] : changes.rows) user ? void(copy[id] = user->phone) : void(copy.erase(id));
    copied = copy.size();
  });
  std::atomic<long> seven = -2, count = -2;  // -1 stands for an error
  const auto show = [](std::atomic<long>& shown) {
    return [&shown](const auto& answer) { shown = answer ? static_cast<long>(answer->value) : -1; };
  };
  const auto one = db.live_query(sevens(), show(seven)), other = db.live_query(all(), show(count));
  CHECK(test::eventually([&] { return copied == 3 && seven == 0 && count == -1; }));
  CHECK(db.get(members, 2).value().value().phone == -2);
  REQUIRE_OK(db.migrate());
  CHECK(db.get(members, 2).value().value().phone == -2);
  REQUIRE_OK(db.call(save, 9, 7));
  CHECK(test::eventually([&] { return copied == 4 && seven == -1 && count == 4; }));
}

struct EntryV1 {
  std::int32_t cents = 0;
};
struct Entry {
  int rounds = 12;
  std::int64_t cents = 0;
};
template <class E>
struct Account {
  E total;
  std::map<int, std::vector<std::optional<std::variant<bool, std::array<E, 1>>>>> history;
};
constexpr auto old_accounts = model::table<int, Account<EntryV1>>("accounts");
constexpr auto accounts =
    model::table<int, Account<Entry>>("accounts", model::layout<Account<EntryV1>, Account<Entry>>("wider"));
constexpr Command<void(std::int64_t)> deposit{"deposit"};

template <const auto& Table>
Commands bank() {
  return Commands().add(Table).add(deposit, [](WriteTxn& txn, std::int64_t cents) {
    auto account = Table(txn).get(1).value_or({});
    account.total.cents = static_cast<decltype(account.total.cents)>(account.total.cents + cents);
    account.history[0].emplace_back(std::array{account.total});
    Table(txn).put(1, account);
  });
}

TEST_CASE("one layout changes a nested structure and widens a number, and no call succeeds with a number cut off") {
  constexpr std::int64_t large = std::int64_t{1} << 32;
  Life db(bank<old_accounts>(), 3);
  REQUIRE_OK(db.call(0, deposit, 5));
  REQUIRE_OK(db.open(bank<accounts>()));
  for (const std::size_t member : {0, 1})
    CHECK_SAYS(db.call(member, deposit, large), "only some voters have the layout wider of accounts");
  db.upgrade(bank<accounts>());
  db.close(2);
  CHECK(model::error_as<model::NotReady>(db.call(0, deposit, large).error()));
  REQUIRE_OK(db.open(bank<old_accounts>(), 2));  // this program would not have refused that call
  REQUIRE_OK(db.open(bank<accounts>(), 2));
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(db.call(0, deposit, large));
  REQUIRE_OK(db.settle());
  const auto account = accounts(db.txn()).at(1);
  CHECK(account.total.cents == large + 5);
  CHECK(account.history.at(0).size() == 2);
  const Entry first = std::get<1>(account.history.at(0).at(0).value())[0];
  CHECK(std::pair(first.rounds, first.cents) == std::pair(12, 5L));
}

TEST_CASE("a number that wraps around to its old value is no success either") {
  static constexpr auto narrow = model::table<int, std::int32_t>("counters");
  static constexpr auto wide =
      model::table<int, std::int64_t>("counters", model::layout<std::int32_t, std::int64_t>("wider"));
  const auto counting = [](const auto& table) {
    return Commands().add(table).add(deposit, [&table](WriteTxn& txn, std::int64_t cents) {
      if (!table(txn).contains(1)) table(txn).put(1, 0);
      table(txn).update(1, [cents]<class Number>(Number& sum) { sum = static_cast<Number>(sum + cents); });
    });
  };
  Life db(counting(narrow), 3);
  REQUIRE_OK(db.call(0, deposit, 5));
  REQUIRE_OK(db.open(counting(wide)));
  const auto call = deposit(std::int64_t{1} << 32);
  CHECK(model::error_as<model::NotReady>(db.call(1, call, {.request_id = "once"}).error()));
  db.upgrade(counting(wide));
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(db.call(1, call, {.request_id = "once"}));
  CHECK(wide(db.txn(1)).at(1) == (std::int64_t{1} << 32) + 5);
}

struct Post {
  int author = 0;
  int time = 0;
  std::optional<std::string> slug = {};
};
struct Hidden {
  int id = 0;
  static constexpr std::string_view error_name = "hidden";
};

TEST_CASE("sparse(), within(), raise() and the short forms of needs()") {
  static constexpr auto by_slug = model::unique("by_slug", &Post::author, &Post::slug).sparse();
  static constexpr auto by_author = model::index("by_author", &Post::author, &Post::time);
  static constexpr auto posts = model::table<int, Post>("posts", model::layout("done"), by_slug, by_author);
  Workbench bench(posts);
  REQUIRE_OK(bench.run([](WriteTxn& txn) {
    for (int id = 0; id < 8; ++id) posts(txn).put(id, {id % 2, 10 * id});
    posts(txn).put(8, {0, 0, "slug"});
    CHECK_THROWS_AS(posts(txn).put(9, {0, 0, "slug"}), model::Rejected);
    CHECK(keys_of(posts(txn).within(by_author, 1).from(30).below(70)) == std::vector{3, 5});
  }));
  REQUIRE_OK(bench.verify());
  CHECK(model::error_as<Hidden>(bench.run([](WriteTxn&) { model::raise(Hidden{4}); }).error()).value().id == 4);
  const auto needing = [](const auto& part) {
    return Commands()
        .add(posts)
        .add_removing(
            deposit, [](WriteTxn&, std::int64_t) {}, model::needs(posts, part))
        .check();
  };
  REQUIRE_OK(needing(model::layout("done")));
  CHECK_SAYS(needing(model::layout("other")), "needs posts.other");
}

}  // namespace
}  // namespace flotilla::model_test::changes
