// Steps on one member: their pieces, and what happens to rows that do not fit.
#include <algorithm>
#include <map>

#include "model/shop.hpp"
#include "schema/migration/steps.hpp"
#include "schema/migration/throttle.hpp"
#include "state/rows/rows.hpp"
#include "state/txn/database.hpp"
#include "state/txn/table_access.hpp"

namespace flotilla::model_test::steps {
namespace {

using namespace shop;
using namespace std::chrono_literals;
using State = Status::Step::State;

struct Alone : testing::Cluster {
  explicit Alone(int rows, const std::optional<Commands>& later = {})
      : Cluster(program_0(), {.members = 1,
                              .options = {.auto_migrate = false},
                              .log_sink = [](LogLevel, std::string_view line) { *log() += line; }}) {
    REQUIRE_OK(call(0, fill, 0, rows));
    if (later) REQUIRE_OK(restart(*this, 0, *later));
    log()->clear();
  }
  static std::string* log() {
    static std::string lines;
    return &lines;
  }
  ReadTxn txn() const { return read(0).value(); }
};

TEST_CASE("a database keeps all its bytes until it migrates") {
  Alone old_one(20), new_one(20, program_2());
  for (Alone* one : {&old_one, &new_one}) REQUIRE_OK(one->call(0, save, 4, "4", 500));
  const auto pairs_of = [](const ReadTxn& txn) {
    std::vector<std::pair<Bytes, Bytes>> pairs;
    for (const auto [key, value] : txn.table("users").all()) pairs.emplace_back(key, value);
    return std::pair(txn.tables(), pairs);
  };
  CHECK(pairs_of(old_one.txn()) == pairs_of(new_one.txn()));
  CHECK(new_one.status(0).steps.size() == 4);
  REQUIRE_OK(new_one.migrate(0));
  CHECK(new_one.status(0).steps.empty());
  const ReadTxn txn = new_one.txn();
  CHECK(txn.table("users").get(encode_key(3)) ==
        "\xc1\xd7\x65\x93\xa1"
        "3\x01\x03");
  CHECK(txn.table("users.by_email").get(std::string("3\0\0", 3)) == encode_key(3));
  CHECK(txn.table("users.by_tier").get(encode_key(std::pair(1, 3))) == std::string("\4\0", 2));
}

TEST_CASE("an index cannot be read before it is ready, and has the writes from before, during and after its step") {
  Alone db(300);
  REQUIRE_OK(restart(db, 0, program_1()));
  db.begin_step(0);
  REQUIRE(db.run_until([&] { return db.status(0).steps.size() == 1; }));
  begin_slowly(db);
  CHECK_SAYS(db.call(0, save, 0, "new", 1), "not enforced yet");
  int rounds = 0;
  for (int id = 0;; ++rounds, id = (id + 37) % 320) {
    if (db.txn().table("users").contains(encode_key(id))) REQUIRE_OK(db.call(0, save, id, std::to_string(id), 1));
    REQUIRE_OK(db.call(0, erase, (id + 1) % 320));
    if (db.status(0).steps.at(0).rows_done >= 100) break;
    const ReadTxn txn = db.txn();
    if (id % 10 == 0) REQUIRE_OK(model::verify(txn, program_1()));
    CHECK_THROWS_WITH(users_1(txn).by(by_email), doctest::Contains(R"(not_ready ["users","by_email"])"));
  }
  CHECK(rounds > 20);
  REQUIRE_OK(db.settle());
  const ReadTxn txn = db.txn();
  CHECK(users_1(txn).by(by_email).count() == users_1(txn).size());
}

TEST_CASE("a piece is bounded, and is small while other commands run") {
  Alone db(30'000);
  REQUIRE_OK(restart(db, 0, program_1()));
  db.begin_step(0, {}, 1000);
  REQUIRE(db.run_until([&] { return db.status(0).steps.size() == 1; }));
  std::map<Index, std::size_t> writes;
  const Subscription subscription = db.subscribe(0, {.table = "users.by_email"}, [&](const News& news) {
    for (const Event& event : news.events) ++writes[event.index];
  });
  const auto largest = [&] {
    std::size_t most = 0;
    for (const auto& [index, count] : std::exchange(writes, {})) most = std::max(most, count);
    return most;
  };
  db.run_for(1s);
  db.begin_step(0, {}, 1000);
  for (const auto end = db.now() + 2s; db.now() < end; db.run_for(2ms)) REQUIRE_OK(db.call(0, promote, 1));
  CHECK(db.status(0).steps.at(0).rows_done == doctest::Approx(2000).epsilon(0.25));
  for (const auto end = db.now() + 20s; writes.size() < 20 && db.now() < end; db.run_for(20ms))
    REQUIRE_OK(db.call(0, promote, 1));
  CHECK(largest() <= 50);  // each row has two turns
  REQUIRE_OK(db.settle());
  db.run_for(1s);
  CHECK(largest() > 4096);
  state::Throttle throttle{.rows = 1};
  for (std::uint64_t entry = 1; entry < 40; ++entry) {
    throttle.advance(entry, 2'000'000, entry > 20);
    if (entry == 20) CHECK(throttle.rows == 4096);
  }
  CHECK(throttle.rows == 16'384);
}

TEST_CASE("a duplicate fails the step of a unique index, names both rows, and loses nothing") {
  Alone db(100);
  REQUIRE_OK(db.call(0, save, 77, "3", 0));
  REQUIRE_OK(restart(db, 0, program_1()));
  const auto failed = db.migrate(0, {.rows_per_second = 100});
  const auto duplicate = model::error_as<model::Duplicate>(failed.error()).value();
  CHECK(std::tie(duplicate.key, duplicate.other) == std::tuple("77", "3"));
  CHECK(db.status(0).steps.at(0).state == State::failed);
  CHECK(db.status(0).steps.at(0).failure == failed.error().message());
  CHECK(db.txn().table("users").size() == 100);
  REQUIRE_OK(db.call(0, save, 77, "77", 0));
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(db.settle());
}

TEST_CASE("a duplicate also fails the step if the table is too small for a sorted build") {
  Alone db(2);
  REQUIRE_OK(db.call(0, save, 1, "0", 0));
  REQUIRE_OK(restart(db, 0, program_1()));
  const auto failed = db.migrate(0);
  REQUIRE_FALSE(failed);
  const auto duplicate = model::error_as<model::Duplicate>(failed.error()).value();
  CHECK(std::tie(duplicate.key, duplicate.other) == std::tuple("1", "0"));
}

TEST_CASE("a row that cannot be read gives up its index keys when it is replaced or removed") {
  Workbench db(users_1);
  REQUIRE_OK(db.run([](WriteTxn& txn) {
    for (const int id : {1, 2}) {
      users_1(txn).put(id, {std::to_string(id)});
      detail::TableAccess::unguarded(txn.table("users")).put(encode_key(id), "?");
    }
    users_1(txn).put(1, {"new"});
    users_1(txn).remove(2);
  }));
  const ReadTxn txn = db.read();
  CHECK(txn.table("users.by_email").size() == 1);
  REQUIRE_OK(model::verify(txn, Commands().add(users_1)));
}

TEST_CASE("a step does not begin while its table has another one") {
  Alone db(100, program_2());
  begin_slowly(db);
  const state::StepCall second = state::step_call({Status::Step::Kind::index, "users", "by_email"}, 100);
  REQUIRE_OK(db.command(0, second.command, {second.args.at(0)}));
  CHECK(db.status(0).steps.at(0).description() == "record the types of users");
  CHECK(db.status(0).steps.size() == 4);
}

TEST_CASE("what a step stores is part of the digest") {
  const auto digest_with = [](const auto& table) {
    testing::Scratch scratch(Commands().add(table));
    return scratch.read().digest();
  };
  CHECK(digest_with(model::table<int, int>("t")) == digest_with(model::table<int, int>("t")));
  CHECK(digest_with(model::table<int, int>("t")) != digest_with(model::table<int, long>("t")));
}

TEST_CASE("a row whose key is too long for an index fails the step") {
  Alone db(10);
  REQUIRE_OK(db.call(0, save, 4, std::string(510, 'x'), 0));
  REQUIRE_OK(restart(db, 0, program_1()));
  CHECK_SAYS(db.migrate(0), "the row 4 of users has a key of 512 bytes in the index by_email");
}

constexpr auto picky = model::layout<UserV1, User>("picky", [](User& user) {
  if (user.cents == 13) throw std::runtime_error("unlucky");
});
constexpr auto picky_users = model::table<int, User>("users", by_email, picky);
constexpr auto hasty_users = model::table<int, User>("users", by_email, model::layout("picky"));

TEST_CASE("a row that cannot be converted stops the layout, and can be replaced") {
  Alone db(50, program_1());
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(restart(db, 0, program<picky_users, User>()));
  CHECK_SAYS(db.migrate(0), "the row 13 of users cannot be converted");
  CHECK(Alone::log()->find("unlucky") != std::string::npos);
  {
    const ReadTxn txn = db.txn();
    CHECK(picky_users(txn).at(12).cents + picky_users(txn).at(14).cents == 26);
    CHECK_THROWS_WITH(picky_users(txn).at(13), "the row 13 of users cannot be read: unlucky");
  }
  CHECK_SAYS(restart(db, 0, program<hasty_users, User>()), "not yet converted");
  REQUIRE_OK(restart(db, 0, program<picky_users, User>()));
  REQUIRE_OK(db.call(0, save, 13, "thirteen", 14));
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(restart(db, 0, program<hasty_users, User>()));
  REQUIRE_OK(db.settle());
}

/// Forgets the address of the user who has so many cents.
long forgotten_cents = 0;
constexpr auto forgetful = model::layout(
    "forgetful",
    [](const UserV1& old) {
      return User{old.cents == forgotten_cents ? "" : old.email, 1, old.cents};
    },
    [](const User& user) {
      return UserV1{user.email, user.cents};
    });
constexpr auto forgets_middle = model::table<int, User>("users", forgetful);
constexpr auto may_forget = model::table<int, User>("users", forgetful.lossy());

TEST_CASE("a layout loses nothing, unless it is declared as lossy") {
  Alone db(200);
  forgotten_cents = 100;
  CHECK_SAYS(restart(db, 0, program<forgets_middle, User>()),
             "for the row 100 of users, the layout forgetful loses or changes something");
  Commands commands = program<forgets_middle, User>();
  commands.add("touch", [](WriteTxn& txn, const Args&) { return forgets_middle(txn).update(100, [](User&) {}).email; });
  forgotten_cents = -1;  // as if an older voter wrote that row after the start
  REQUIRE_OK(restart(db, 0, commands));
  forgotten_cents = 100;
  CHECK_SAYS(db.command(0, "touch", {}), "the row 100 of users cannot be read: the layout forgetful loses");
  CHECK_SAYS(db.migrate(0), "the row 100 of users cannot be converted: the layout forgetful loses");
  CHECK(db.get(0, "users", encode_key(100)).value() == encode_value(UserV1{"100", 100}));
  REQUIRE_OK(restart(db, 0, program<may_forget, User>()));
  REQUIRE_OK(db.migrate(0));
  const ReadTxn txn = db.txn();
  CHECK(may_forget(txn).at(100).email.empty());
}

TEST_CASE("a program that has forgotten a finished layout starts after a kill, and is told what a power loss needs") {
  Alone db(5);
  REQUIRE_OK(restart(db, 0, program_1()));
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(restart(db, 0, program<picky_users, User>()));
  REQUIRE_OK(db.migrate(0));
  SUBCASE("kill") {
    db.kill(0);
  }
  SUBCASE("power loss") {
    db.lose_power(0);
    CHECK_SAYS(restart(db, 0, program<hasty_users, User>()), "start it once with the program that did so");
    REQUIRE_OK(restart(db, 0, program<picky_users, User>()));
  }
  REQUIRE_OK(restart(db, 0, program<hasty_users, User>()));
}

TEST_CASE("a table is adopted only if all its rows are of the declared types") {
  Alone db(50);
  const auto adopt = [&](const auto& table) {
    REQUIRE_OK(restart(db, 0, program_0().add(table)));
    return db.migrate(0);
  };
  CHECK_SAYS(adopt(model::table<long, UserV1>("users")), "of users has a key of another type");
  CHECK_SAYS(adopt(model::table<int, User>("users")), "the row 0 of users is not of the declared type");
  CHECK_SAYS(adopt(model::table<int, UserV1>("users", model::layout("later"))),
             "the row 0 of users is stored in a layout");
  REQUIRE_OK(restart(db, 0, program_0()));
  REQUIRE_OK(db.call(0, save, 1, "still writable", 0));
}

TEST_CASE("a step takes over no other data") {
  Commands raw = program_0();
  raw.add("put", [](WriteTxn& txn, const Args& args) { return txn.table(args[0]).put(args[1], "v"), Bytes(); });
  Alone db(5, raw);
  REQUIRE_OK(db.command(0, "put", {"users.by_email", "mine"}));
  REQUIRE_OK(db.command(0, "put", {"texts", detail::empty_text_key}));
  REQUIRE_OK(restart(db, 0, Commands().add(model::table<std::string, std::string>("texts"))));
  CHECK_SAYS(db.migrate(0), "of texts needs another key");
  REQUIRE_OK(restart(db, 0, program_1()));
  CHECK_SAYS(db.migrate(0), "a table is named users.by_email");
  CHECK_SAYS(db.command(0, "__schema", {"piece", "anything"}), "only DB::migrate() begins one");
  CHECK(db.get(0, "users.by_email", "mine").value() == "v");
}

constexpr auto by_mills = model::index("by_mills", [](long mills) { return mills; });
constexpr auto in_mills = model::layout(
                              "in_mills", [](long cents) { return cents * 10; }, [](long mills) { return mills / 10; })
                              .lossy();
constexpr auto cent_prices =
    model::table<int, long>("prices", model::index("by_mills", [](long cents) { return cents * 10; }));
constexpr auto mill_prices = model::table<int, long>("prices", in_mills, by_mills);

TEST_CASE("before a lossy layout has begun, a row that it would change is refused") {
  static constexpr Command<long(long)> price{"price"};
  testing::Cluster db(Commands().add(cent_prices), {.members = 1, .options = {.auto_migrate = false}});
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(restart(db, 0, Commands().add(mill_prices).add(price, [](WriteTxn& txn, long mills) {
    mill_prices(txn).put(1, 0);
    return mill_prices(txn).update(1, [&](long& row) { row = mills; });
  })));
  CHECK_SAYS(db.call(0, price, 1234), "would change its value");
  CHECK(db.call(0, price, 1230) == 1230);
  REQUIRE_OK(db.settle());
  REQUIRE_OK(db.migrate(0));
  CHECK(db.call(0, price, 1234) == 1234);
  REQUIRE_OK(db.settle());
}

constexpr auto dropping_email = model::table<int, UserV1>("users", model::dropped(by_email));

TEST_CASE("a dropped index is maintained until its step begins, even while it is still being built") {
  Alone db(400, program_1());
  db.begin_step(0);
  REQUIRE(db.run_until([&] { return db.status(0).steps.size() == 1; }));
  begin_slowly(db);
  db.close(0);
  db.set_program(0, program<dropping_email, UserV1>());
  REQUIRE_OK(db.start(0));
  CHECK_SAYS(db.call(0, save, 2, "1", 0), "duplicate");
  CHECK(db.status(0).steps.size() == 1);
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(db.call(0, save, 2, "1", 0));
  CHECK(db.txn().tables() == std::vector<std::string>{"users"});
}

TEST_CASE("a table is dropped in pieces, with its indexes, and its name can be used again") {
  Alone db(400, program_1());
  REQUIRE_OK(db.migrate(0));
  Commands dropping = program_0();
  dropping.add("read", [](WriteTxn& txn, const Args&) { return Bytes(users_1(txn).size(), 'x'); });
  REQUIRE_OK(restart(db, 0, dropping.add(model::dropped(users_1))));
  begin_slowly(db);
  CHECK(db.status(0).steps.at(0).rows_total == 800);
  CHECK_SAYS(db.command(0, "read", {}), "users is being dropped");
  CHECK_SAYS(db.call(0, save, 1, "late", 0), "belongs to the stored schema");
  REQUIRE_OK(db.migrate(0));
  CHECK(db.txn().tables().empty());
  REQUIRE_OK(restart(db, 0, Commands().add(model::table<std::string, double>("users"))));
  REQUIRE_OK(db.migrate(0));
  CHECK(db.txn().tables() == std::vector<std::string>{"users"});
}

TEST_CASE("while a step needs the functions of a table, its name alone does not drop it") {
  Alone db(400, program_1());
  db.begin_step(0);
  REQUIRE(db.run_until([&] { return db.status(0).steps.size() == 1; }));
  begin_slowly(db);
  CHECK_SAYS(restart(db, 0, Commands().add(model::dropped("users"))), "needs the table's declaration");
  db.set_program(0, Commands().add(model::dropped(users_1)));
  REQUIRE_OK(db.start(0));
  REQUIRE_OK(db.migrate(0));
  CHECK(db.txn().tables().empty());
}

TEST_CASE("a table without a declaration is dropped by its name") {
  Commands raw = program_0();
  raw.add("tag",
          [](WriteTxn& txn, const Args& args) { return txn.duplicates_table("tags").put("k", args[0]), Bytes(); });
  Alone db(3, raw);
  for (const char* tag : {"a", "b"}) REQUIRE_OK(db.command(0, "tag", {tag}));
  REQUIRE_OK(restart(db, 0, raw.add(model::dropped("tags"), model::dropped("never there"))));
  REQUIRE_OK(db.migrate(0));
  CHECK(db.txn().tables() == std::vector<std::string>{"users"});
  REQUIRE_OK(db.command(0, "tag", {"c"}));
  CHECK(db.txn().tables().size() == 2);
}

}  // namespace
}  // namespace flotilla::model_test::steps
