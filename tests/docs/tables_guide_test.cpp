// docs/tables.md, docs/changing.md and others quote this file. pages.py checks that their copies are exact.
#include <map>
#include <mutex>

#include <doctest/doctest.h>

#include "flotilla/flotilla.hpp"
#include "flotilla/model.hpp"
#include "flotilla/model/decimal.hpp"
#include "flotilla/model/import.hpp"
#include "flotilla/testing.hpp"
#include "support/eventually.hpp"
#include "support/temp_dir.hpp"

class Money {
 public:
  explicit Money(std::int64_t cents = 0) : cents_(cents) {}
  std::int64_t cents() const { return cents_; }

 private:
  std::int64_t cents_;
};

template <>
struct flotilla::model::Stored<Money> {
  static Decimal<2> to(const Money& money) { return Decimal<2>::from_units(money.cents()); }
  static Money from(Decimal<2> amount) { return Money(amount.units()); }
};

namespace tables_guide {
namespace {

using namespace flotilla;

using UserId = std::int64_t;
struct User {
  std::string email;
  std::string city;
  int age = 0;
};
constexpr auto by_city = model::index("by_city", &User::city, &User::age);
constexpr auto users = model::table<UserId, User>("users", by_city);

std::size_t count_adults(model::Reader txn, const std::string& city) {
  return users(txn).within(by_city, city).from(18).count();
}

constexpr model::Sequence user_ids{"user_ids"};

TEST_CASE("the amounts of docs/values.md") {
  using Euros = model::Decimal<2>;
  const Euros net = Euros::parse("12.50").value() * 3 + Euros::from_units(5);
  const Euros tax = net.times(model::Decimal<2>::from_units(19));  // 37.55 * 0.19 is 7.13
  CHECK(tax.text() == "7.13");
}

TEST_CASE("an import obeys the rules of its function") {
  Commands commands;
  commands.add(model::import_into(users, [](WriteTxn& txn, UserId id, const User& user) -> Result<void> {
    if (user.age < 0) return fail(Errc::invalid_argument, "the age is negative");
    users(txn).put(id, user);
    user_ids.skip(txn, id);  // otherwise, a new user could get this id
    return {};
  }));
  const test::TempDir directory;
  DB db = DB::open({.data_dir = directory.path()}, commands.add(users)).value();
  REQUIRE(db.migrate());
  const auto store = [&](UserId id, int age) {
    return db
        .command("import:users", {"p", "", "", "users", "insert", encode_value(id), encode_value(User{"", "", age})})
        .get();
  };
  CHECK(store(7, 30));
  CHECK_FALSE(store(8, -1));
  const ReadTxn txn = db.read().value();
  CHECK(user_ids.last(txn) == 7);
}

struct SoldOut {
  std::string item;
  int left = 0;
  static constexpr std::string_view error_name = "sold_out";
};

TEST_CASE("rows are paged, followed and refused as the guides say") {
  static constexpr Command<std::size_t()> fill{"fill"};
  static constexpr Command<void(std::string, int)> buy{"buy"};
  Commands commands;
  commands.add(users).add(fill, [](WriteTxn& txn) {
    for (int age = 0; age < 50; ++age) users(txn).put(age, {std::to_string(age), "Oslo", age});
    return count_adults(txn, "Oslo");
  });
  commands.add(buy, [](WriteTxn&, const std::string& item, int count) -> Result<void> {
    const int left = 2;
    if (left < count) return model::reject(SoldOut{item, left});
    return {};
  });
  const test::TempDir directory;
  DB db = DB::open({.data_dir = directory / "data", .command_timeout = std::chrono::minutes(1)}, commands).value();
  REQUIRE(db.migrate());

  std::mutex mutex;
  std::map<UserId, User> copy;
  const auto update = [&](const model::Changes<UserId, User>& changes) {
    const std::lock_guard lock(mutex);
    if (changes.reset) copy.clear();  // the first call, and whenever changes were missed
    for (const auto& [id, user] : changes.rows) user ? void(copy[id] = *user) : void(copy.erase(id));
  };
  const Subscription subscription = model::subscribe(db, users, update).value();
  CHECK(db.call(fill) == 32U);
  CHECK(test::eventually([&] {
    const std::lock_guard lock(mutex);
    return copy.size() == 50;
  }));

  std::vector<std::string> emails;
  Bytes next;
  do {
    const ReadTxn txn = db.read().value();
    const auto page = users(txn).by(by_city, "Oslo").backward().page(20, next);
    for (const auto& [id, user] : page.rows) emails.push_back(user.email);
    next = page.next;
  } while (!next.empty());
  CHECK((emails.size() == 50 && emails.front() == "49" && emails.back() == "0"));

  const Result<void> bought = db.call(buy, "lamp", 3);
  const auto sold_out = bought ? std::nullopt : model::error_as<SoldOut>(bought.error());
  CHECK(sold_out.value().left == 2);
  CHECK(bought.error().message() == R"(sold_out ["lamp",2])");
}

struct Post {
  std::string author;
  std::chrono::year_month_day published{};
  std::optional<std::string> slug;
  std::vector<std::string> tags;
  std::string text;
  Money price;
};
constexpr auto by_author = model::index("by_author", &Post::author, &Post::published);  // composite
constexpr auto by_slug = model::unique("by_slug", &Post::slug);          // an optional: only the rows that have one
constexpr auto by_tag = model::index("by_tag", &Post::tags);             // a container: once for each element
constexpr auto long_posts = model::index("long", [](const Post& post) {  // computed, and partial
  return post.text.size() > 1000 ? std::optional(post.text.size()) : std::nullopt;
});

TEST_CASE("each index of the guide has the rows that it says") {
  static constexpr auto posts = model::table<int, Post>("posts", by_author, by_slug, by_tag, long_posts);
  testing::Scratch scratch(Commands().add(posts).add("post", [](WriteTxn& txn, const Args&) {
    posts(txn).put(1, {"ann", {}, "first", {"a", "b", "c"}, "short", Money(5)});
    posts(txn).put(2, {"ann", {}, {}, {}, std::string(1001, 'x'), Money()});
    return Bytes();
  }));
  REQUIRE(scratch.command("post", {}));
  const ReadTxn txn = scratch.read();
  const auto rows = posts(txn);
  CHECK(std::array{rows.by(by_author).count(), rows.by(by_slug).count(), rows.by(by_tag).count(),
                   rows.by(long_posts).count()} == std::array<std::size_t, 4>{2, 1, 3, 1});
}

struct CustomerV1 {
  std::string name;
  std::int64_t cents = 0;
};
struct Customer {
  std::string name;
  int tier = 0;
  std::int64_t cents = 0;
};
constexpr auto with_tier =
    model::layout<CustomerV1, Customer>("with_tier", [](Customer& row) { row.tier = row.cents > 1000 ? 2 : 1; });
constexpr auto by_tier = model::index("by_tier", &Customer::tier);
constexpr auto customers = model::table<int, Customer>("customers", with_tier, by_tier);
constexpr auto in_mills = model::layout(
    "in_mills", [](std::int64_t cents) { return cents * 10; }, [](std::int64_t mills) { return mills / 10; });
constexpr auto old_orders = model::table<int, std::int64_t>("orders", in_mills);

namespace later {
constexpr auto customers =
    model::table<int, Customer>("customers", model::layout("with_tier"), model::dropped(by_tier));

Commands program() {
  Commands commands;
  commands.add(customers, model::dropped(old_orders), model::dropped("scratch"));
  return commands;
}
}  // namespace later

TEST_CASE("a schema changes as the guide says") {
  static constexpr Command<std::size_t()> greet_vips{"greet_vips"};
  const auto run_greet_vips = [](WriteTxn& txn) { return customers(txn).by(by_tier, 2).count(); };
  Commands commands;
  commands.add(customers, old_orders).add(greet_vips, [](WriteTxn& txn) {
    customers(txn).put(1, {"ann", 2, 5000});
    return std::size_t{0};
  });
  commands.add(greet_vips, 2, run_greet_vips, model::needs(customers, with_tier, by_tier));
  testing::Cluster cluster(commands, {.members = 1, .options = {.auto_migrate = false}});
  CHECK(cluster.call(0, greet_vips) == 0U);
  REQUIRE(cluster.migrate(0));
  CHECK(cluster.call(0, greet_vips) == 1U);
  cluster.close(0);
  cluster.set_program(0, later::program());
  REQUIRE((cluster.start(0) && cluster.migrate(0)));
  CHECK(cluster.read(0)->tables() == std::vector<std::string>{"customers"});
}

TEST_CASE("a transaction changes a row, as the guide says") {
  const test::TempDir directory;
  Commands commands;
  commands.add(users);
  commands.add(model::writable(users));
  DB db = DB::open({.data_dir = directory / "data", .log_sink = [](LogLevel, std::string_view) {}}, commands).value();
  const UserId id = 1;
  const auto ask_another_service = [](const std::string& email) { return email.ends_with(".no") ? "Oslo" : "Rome"; };
  REQUIRE((db.migrate() && db.transact([&](model::Transaction& txn) { txn.put(users, id, {"a@example.no", ""}); })));
  const Result<std::string> city = db.transact([&](model::Transaction& txn) {
    User user = users(txn).at(id);
    user.city = ask_another_service(user.email);
    txn.put(users, id, user);
    return user.city;
  });
  CHECK((city == "Oslo" && db.get(users, id).value().value().city == "Oslo"));
}

constexpr auto members = model::table<UserId, User>("members", model::was("users"), by_city);
constexpr auto sales = model::table<std::int64_t, Money>("sales", model::was<int>("payments"));

TEST_CASE("a table is renamed, and another one gets wider keys, as the guide says") {
  static constexpr auto payments = model::table<int, Money>("payments");
  const auto fill = [](WriteTxn& txn, const Args&) {
    return users(txn).put(1, {}), payments(txn).put(2, Money(3)), Bytes();
  };
  testing::Cluster cluster(Commands().add(users, payments).add("fill", fill),
                           {.members = 1, .options = {.auto_migrate = false}});
  REQUIRE((cluster.migrate(0) && cluster.command(0, "fill", {})));
  cluster.close(0);
  cluster.set_program(0, Commands().add(members, sales));
  REQUIRE((cluster.start(0) && cluster.migrate(0)));
  const ReadTxn txn = cluster.read(0).value();
  CHECK(txn.tables() == std::vector<std::string>{"members", "members.by_city", "sales"});
  CHECK((members(txn).by(by_city).count() == 1 && sales(txn).at(2).cents() == 3));
}

}  // namespace
}  // namespace tables_guide
