// References, checks and totals hold through every write, and through every change of the schema.
#include "commands/declarations.hpp"
#include "flotilla/model/recorded.hpp"
#include "model/life.hpp"
#include "state/rows/rows.hpp"
#include "state/txn/database.hpp"
#include "state/txn/table_access.hpp"

namespace flotilla::model_test::rules {
namespace {

using namespace std::chrono_literals;

struct Book {
  int shelf = 0;
  std::int64_t price = 0;
};
/// Stands for an edit of the rules' functions that affects one row.
std::optional<Book> book_77;
Book as_read(const int& id, const Book& book) {
  return id == 77 ? book_77.value_or(book) : book;
}
int shelf_of(const int& id, const Book& book) {
  return as_read(id, book).shelf;
}
std::int64_t price_of(const int& id, const Book& book) {
  return as_read(id, book).price;
}

constexpr auto shelves = model::table<int, bool>("shelves");
constexpr auto on(const auto& target, std::string_view name = "by_shelf") {
  return model::reference(name, target, shelf_of);
}
constexpr auto by_shelf = on(shelves).cascade();
constexpr auto is_priced =
    model::check("is_priced", [](const int& id, const Book& book) { return price_of(id, book) > 0; });
constexpr auto worth = model::total("worth", &Book::shelf).sum(price_of);
constexpr auto books_with(const auto&... parts) {
  return model::table<int, Book>("books", parts...);
}
constexpr auto books = books_with(by_shelf, is_priced, worth);
constexpr auto books_without_rules =
    books_with(model::dropped(by_shelf), model::dropped(is_priced), model::dropped(worth));

constexpr Command<void()> fill{"fill"};  ///< 200 books of the price 1, on the shelves 0 to 3
constexpr Command<void(int, Book)> put{"put"};
constexpr Command<void(int)> tear_down{"tear_down"};

template <class Shelves = decltype(shelves)>
Commands library(const auto& table, const Shelves& target = shelves) {
  Commands commands;
  commands.add(table, target).add(fill, [=](WriteTxn& txn) {
    for (int id = 0; id < 200; ++id) table(txn).put(id, {id % 4, 1});
    for (int id = 0; id < 4; ++id) target(txn).put(id, true);
  });
  commands.add(put, [table](WriteTxn& txn, int id, Book book) { table(txn).put(id, book); });
  return commands.add(tear_down, [target](WriteTxn& txn, int id) { target(txn).remove(id); });
}

struct Library : Life {
  explicit Library(const Commands& first = library(books), std::size_t members = 1, const Options& options = {})
      : Life(first, members, options) {
    book_77.reset();
    REQUIRE_OK(call(0, fill));
  }
  /// Runs the steps before this one, and lets that visit some rows.
  void run_into(std::string_view step) {
    while (!plan().starts_with(step)) {
      REQUIRE_MESSAGE(plan().find(step) != std::string::npos, plan());
      begin_step(0, {}, 100'000);
      run_for(2s);
    }
    begin_step(0, {}, 10);
    REQUIRE(run_until([&] { return status(0).steps.at(0).rows_done > 0; }));
  }
};

struct Team {
  std::optional<int> head;
};
struct Person {
  std::string team;
  std::optional<int> boss;
  std::int64_t pay = 0;
};

constexpr model::TableName<int> a_person{"people"};  // stands for a table that is declared later
constexpr auto by_head = model::reference("by_head", a_person, &Team::head);
constexpr auto teams = model::table<std::string, Team>("teams", by_head);

constexpr auto by_team = model::reference("by_team", teams, &Person::team).cascade();
constexpr auto by_boss = model::reference("by_boss", a_person, &Person::boss);
constexpr auto is_paid = model::check("is_paid", [](const Person& person) { return person.pay > 0; });
constexpr auto payroll = model::total("payroll", &Person::team).sum(&Person::pay);
constexpr auto people = model::table<int, Person>("people", by_team, by_boss, is_paid, payroll);

TEST_CASE("the example of the manual works") {
  Workbench db(teams, people);
  REQUIRE_OK(db.run([](WriteTxn& txn) {
    teams(txn).put("red", {.head = 1});
    people(txn).put(1, {.team = "red", .pay = 500});
  }));
  const ReadTxn txn = db.read();
  std::map<std::string, std::int64_t> pay_by_team;
  const auto [count, pay] = people(txn).total(payroll, "red");
  for (const auto& [team, total] : people(txn).totals(payroll)) pay_by_team[team] = total.sum;
  CHECK(std::array{count, pay, pay_by_team["red"]} == std::array<std::int64_t, 3>{1, 500, 500});
}

TEST_CASE_FIXTURE(Library, "a violation names the table, the rule and the row, and changes nothing") {
  const auto lost = call(0, put, 5, {9, 1}), free = call(0, put, 5, {1, 0});
  REQUIRE((!lost && !free));
  const auto dangling = model::error_as<model::Dangling>(lost.error()).value();
  CHECK(std::tie(dangling.table, dangling.rule, dangling.key, dangling.target) ==
        std::tuple("books", "by_shelf", "5", "9"));
  const auto violated = model::error_as<model::Violated>(free.error()).value();
  CHECK(std::tie(violated.table, violated.rule, violated.key) == std::tuple("books", "is_priced", "5"));
  CHECK(books(txn()).total(worth, 1).sum == 50);
  CHECK(books(txn()).total(worth, 9).count == 0);
  const auto groups = books(txn()).totals(worth).from(1).keys();
  CHECK(groups.page(5, groups.page(1).next).rows == std::vector{2, 3});
}

TEST_CASE_FIXTURE(Library, "a sum beyond 64 bits is refused when it is read, and stays exact") {
  REQUIRE_OK(call(0, put, 1, {1, INT64_MAX}));
  REQUIRE_OK(call(0, put, 5, {1, INT64_MAX}));
  CHECK_THROWS_WITH(books(txn()).total(worth, 1), doctest::Contains("18446744073709551662, which does not fit"));
  REQUIRE_OK(call(0, put, 1, {1, 2}));
  REQUIRE_OK(call(0, put, 5, {1, 2}));
  CHECK(books(txn()).total(worth, 1).sum == 52);
}

TEST_CASE("a container refers and counts once for each distinct element") {
  using Tags = std::vector<std::string>;
  static constexpr auto each = [](const Tags& all) { return all; };
  static constexpr auto tags = model::table<std::string, bool>("tags");
  static constexpr auto uses = model::total("uses", each);
  static constexpr auto posts =
      model::table<int, Tags>("posts", model::reference("tagged", tags, each).unindexed(), uses);
  Workbench db(tags, posts);
  REQUIRE_OK(db.run([](WriteTxn& txn) {
    posts(txn).put(1, {"b", "", "b"}), posts(txn).put(2, {"c", "b"}), posts(txn).put(2, {"a", "b"});
    for (const char* tag : {"", "a", "b"}) tags(txn).put(tag, true);
    CHECK_THROWS_WITH(posts(txn).put(3, {"b", std::string(600, 'x')}), doctest::Contains("a group of 602 bytes"));
    CHECK(posts(txn).total(uses, "b").count == 2);
  }));
  CHECK_SAYS(db.run([](WriteTxn& txn) { tags(txn).remove(""); }), R"(the row 1 of posts needs the row "" of tags)");
  CHECK_SAYS(db.run([](WriteTxn& txn) { posts(txn).put(3, {"a", std::string(1, '\0')}); }), "dangling");
  CHECK_SAYS(db.run([](WriteTxn& txn) { txn.table("posts.uses").clear(); }), "belongs to the stored schema");
  REQUIRE_OK(db.verify());
}

TEST_CASE("update() does not bring back what a cascade has removed, and update_many() reports typed errors") {
  Workbench db(shelves, books);
  REQUIRE_OK(db.run([](WriteTxn& txn) {
    shelves(txn).put(1, true), shelves(txn).put(2, true), books(txn).put(1, {1, 1});
  }));
  const auto revived = db.run([](WriteTxn& txn) {
    books(txn).update(1, [&](Book& book) { shelves(txn).remove(std::exchange(book.shelf, 2)); });
  });
  CHECK_SAYS(revived, "the table books has no row 1");
  const auto refused = db.run(
      [](WriteTxn& txn) { CHECK_THROWS(books(txn).update_many({1}, [](auto& rows) { rows.at(1).price = 0; })); });
  REQUIRE(!refused);
  CHECK(model::error_as<model::Violated>(refused.error()));
}

TEST_CASE("a cascade goes around a long ring") {
  static constexpr auto ring = books_with(on(model::TableName<int>{"books"}).cascade(), is_priced, worth);
  constexpr int length = 10'000;
  book_77.reset();
  Workbench db(ring);
  REQUIRE_OK(db.run([](WriteTxn& txn) {
    for (int id = 0; id < length; ++id) ring(txn).put(id, {(id + 1) % length, 1});
    ring(txn).put(-1, {-1, 1});
    CHECK(ring(txn).remove(5));
    CHECK(ring(txn).size() == 1);
  }));
  REQUIRE_OK(db.verify());
}

TEST_CASE("a cascade that is interrupted fails its command, even if that goes on") {
  static bool throws = false;
  static constexpr auto table =
      books_with(by_shelf, model::index("odd", [](const Book&) { return throws ? throw 1 : 0; }));
  Workbench db(shelves, table);
  REQUIRE_OK(db.run([](WriteTxn& txn) { shelves(txn).put(1, true), table(txn).put(1, {1, 1}); }));
  throws = true;
  CHECK(!db.run([](WriteTxn& txn) { CHECK_THROWS(shelves(txn).remove(1)); }));
  throws = false;
  REQUIRE_OK(db.verify());
}

TEST_CASE("rules are added to a filled table and dropped again") {
  Library db(library(books_with()), 3);
  REQUIRE_OK(db.call(0, put, 150, {9, 0}));
  db.upgrade(library(books));
  CHECK_THROWS_WITH(books(db.txn()).total(worth, 1), doctest::Contains("has not built it"));
  CHECK_SAYS(db.migrate(0), "the row 150 of books needs the row 9 of shelves");
  CHECK(db.status(0).steps.back().failure.find("the row 150 of books does not pass the check is_priced") !=
        std::string::npos);
  REQUIRE_OK(db.call(0, put, 150, {2, 7}));
  REQUIRE_OK(db.migrate(0));
  CHECK(books(db.txn()).total(worth, 2).sum == 56);
  CHECK_SAYS(db.open(library(books_with())), "pass its declaration to model::dropped()");

  db.upgrade(library(books_without_rules));
  CHECK_SAYS(db.call(0, put, 1, {1, 0}), "violated");
  REQUIRE_OK(db.migrate(0));
  CHECK(db.txn().table("books.worth").empty());
  db.upgrade(library(books_with()));
  REQUIRE_OK(db.call(0, put, 1, {9, 0}));
  REQUIRE_OK(db.settle());
}

TEST_CASE("while a rule is added, no write gets past it, and nothing cascades") {
  Library db(library(books_with()));
  constexpr Command<void()> relies{"relies"};
  db.upgrade(library(books).add(
      relies, [](WriteTxn&) {}, model::needs(books, by_shelf)));
  db.run_into("add the rule books.by_shelf");
  for (const int id : {0, 199}) CHECK_SAYS(db.call(0, put, id, {9, 1}), "dangling");
  CHECK_SAYS(db.call(0, tear_down, 3), "is still being added");
  CHECK_SAYS(db.call(0, relies), "books.by_shelf");
  CHECK(!books(db.txn()).ready(by_shelf));
  db.run_into("add the rule books.worth");
  for (const int id : {-1, 0, 199, 200}) REQUIRE_OK(db.call(0, put, id, {1, 100}));
  REQUIRE_OK(db.call(0, tear_down, 3));
  REQUIRE_OK(db.call(0, relies));
  CHECK(!books(db.txn()).ready(worth));
  REQUIRE_OK(model::verify(db.txn(), library(books)));
  REQUIRE_OK(db.migrate(0));
  CHECK(books(db.txn()).total(worth, 1).sum == 450);
  CHECK(!db.has_logged("books.worth"));
  REQUIRE_OK(db.settle());
}

TEST_CASE_FIXTURE(Library, "a program that has changed a rule is refused, unless the rule has a new name") {
  constexpr auto racks = model::table<int, bool>("racks");
  const auto only = [&](const auto&... parts) { return Commands().add(shelves, racks, books_with(parts...)); };
  CHECK_SAYS(open(only(on(shelves), is_priced, worth)), "books.by_shelf is of another kind");
  CHECK_SAYS(open(only(on(racks).cascade(), is_priced, worth)), "has keys of racks in this program");
  CHECK_SAYS(open(only(by_shelf, is_priced, worth.sum(shelf_of))), "books.worth is of another kind");
  book_77 = Book{1, 0};
  CHECK_SAYS(open(library(books)), "the row 77 of books does not pass the check");
  book_77 = Book{1, 2};
  CHECK_SAYS(open(library(books)), "books.worth has other counts or sums");
  book_77.reset();
  upgrade(library(books_with(model::dropped(by_shelf), on(shelves, "stands").unindexed(), is_priced, worth)));
  CHECK(plan() == "add the rule books.stands; drop the rule books.by_shelf; drop the index books.by_shelf");
  REQUIRE_OK(migrate(0));
  CHECK_SAYS(call(0, tear_down, 1), "because of the reference stands");
}

TEST_CASE("a reference needs a registered target with its key, and each rule its own name") {
  CHECK_SAYS(Commands().add(books).check(), "leads to the table shelves, which is not registered");
  CHECK_SAYS(Commands().add(books, model::table<long, bool>("shelves")).check(), "has keys of the type i64, not i32");
  CHECK_SAYS(Commands().add(books, model::dropped(shelves)).check(), "which is dropped");
  CHECK_SAYS(Commands().add(books, model::table<int, bool>("racks", model::was("shelves"))).check(),
             "is the old name of racks");
  CHECK_SAYS(Commands().add(shelves, books_with(on(shelves, "worth").cascade(), is_priced, worth)).check(),
             "another part named 'worth'");
  CHECK_SAYS(Commands().add(shelves, books, model::table<int, bool>("books.worth")).check(),
             "has the name of another table");
}

TEST_CASE("members compare their rules before a step, and tables without rules keep the fingerprint of release 1.1") {
  const auto of = [](const auto& table) { return fingerprint_of(detail::Declarations::of(Commands().add(table))); };
  CHECK(of(shelves) == "=815f48c64299da56");
  CHECK(of(books) != of(books_with(by_shelf, model::dropped(is_priced), worth)));
}

TEST_CASE("verify() and the background check find each broken rule, and a migration applies it again") {
  const auto table = books_with(on(shelves).unindexed(), is_priced, worth);
  for (const auto& [edit, problem] :
       {std::pair(Book{9, 1}, "needs the row 9"), {{1, 0}, "does not pass"}, {{1, 5}, "other counts"}}) {
    Library db(library(table), 1, {.check_interval = 20s, .check_bytes_per_second = 64 << 10});
    for (int round = 0; db.status(0).checks_done == 0; ++round) {
      REQUIRE_OK(db.call(0, put, 0, {0, 1 + round}));
      db.run_for(200ms);
    }
    CHECK(db.plan() == "");
    book_77 = edit;
    CHECK_SAYS(model::verify(db.txn(), library(table)), problem);
    db.run_for(1min);
    CHECK(db.has_logged(problem));
    if (edit.price == 5) {
      CHECK_THROWS_WITH(table(db.txn()).total(worth, 1), doctest::Contains("it differs from its rows"));
    } else {
      CHECK_SAYS(db.migrate(0), problem);
      CHECK(!db.call(0, put, 1, edit));
      book_77.reset();
      db.run_for(1min);  // the total was built again with the edit, which the next check finds
    }
    REQUIRE_OK(db.migrate(0));
    CHECK(table(db.txn()).total(worth, 1).sum == (book_77 ? 54 : 50));
  }
}

TEST_CASE("a rebuild applies a rule again, and so does a migration after accept_changed_schema") {
  Library db(library(books), 1, {.accept_changed_schema = true});
  book_77 = Book{1, 5};
  REQUIRE_OK(db.migrate(0, {.rebuild = {"books.worth", "books.is_priced"}}));
  CHECK(books(db.txn()).total(worth, 1).sum == 54);
  book_77.reset();
  db.upgrade(library(books));
  CHECK(db.plan() == "apply the rule books.worth again");
  REQUIRE_OK(db.migrate(0));
  CHECK(books(db.txn()).total(worth, 1).sum == 50);

  book_77 = Book{9, 1};
  CHECK_SAYS(db.migrate(0, {.rebuild = {"books.by_shelf"}}), "needs the row 9 of shelves");
  book_77 = Book{2, 1};
  REQUIRE_OK(db.migrate(0, {.rebuild = {"books.by_shelf"}}));
  REQUIRE_OK(db.call(0, tear_down, 2));
  CHECK(!books(db.txn()).contains(77));
}

TEST_CASE("a row that cannot be read can still be removed, which takes its totals out of use") {
  constexpr Command<bool()> damage{"damage"};
  Library db(library(books).add(damage, [](WriteTxn& txn) {
    detail::TableAccess::unguarded(txn.table("books")).put(encode_key(1), "?");
    shelves(txn).remove(1);
    return books(txn).ready(worth);
  }));
  CHECK(db.call(0, damage) == false);
  CHECK_THROWS_WITH(books(db.txn()).total(worth, 1), doctest::Contains("it differs from its rows"));
  REQUIRE_OK(db.migrate(0));
  CHECK(books(db.txn()).totals(worth).count() == 3);
  REQUIRE_OK(db.settle());
}

TEST_CASE_FIXTURE(Library, "no layout gets past a rule") {
  static std::int64_t raise = 0;
  const auto raised = model::layout(
      "raised",
      [](Book book) {
        return Book{book.shelf, book.price + raise};
      },
      [](Book book) {
        return Book{book.shelf, book.price - raise};
      });
  const Commands program = library(books_with(raised, by_shelf, is_priced, worth));
  raise = 1;
  CHECK_SAYS(open(program), "books.worth has other counts or sums");
  raise = 0;
  upgrade(program);
  raise = -1;
  CHECK_SAYS(migrate(0), "the row 0 of books does not pass the check");
  raise = 0;
  REQUIRE_OK(migrate(0));
  REQUIRE_OK(settle());
}

TEST_CASE_FIXTURE(Library, "rules hold while both of their tables move") {
  constexpr auto racks = model::table<int, bool>("racks", model::was("shelves"));
  const auto shifted = model::was(
      "books", [](const int& id) { return id + 1000; }, [](const int& id) { return id - 1000; });
  const auto volumes = model::table<int, Book>("volumes", shifted, on(racks).cascade(), is_priced, worth);
  upgrade(library(volumes, racks));
  int shelf = 0;
  for (const std::string_view step : {"move the table shelves", "move the table books", ""}) {
    if (step.empty()) REQUIRE_OK(migrate(0));
    if (!step.empty()) run_into(step);
    REQUIRE_OK(call(0, put, shelf, {3, 10}));
    CHECK_SAYS(call(0, put, 9, {9, 1}), "dangling");
    CHECK_SAYS(call(0, put, 9, {3, 0}), "violated");
    REQUIRE_OK(call(0, tear_down, shelf++));
    CHECK(volumes(txn()).size() == 200 - 49 * shelf);
    CHECK(volumes(txn()).total(worth, 3).sum == 50 + 10 * shelf);
  }
  CHECK(txn().table("books.worth").empty());
  REQUIRE_OK(settle());
}

TEST_CASE_FIXTURE(Library, "a target gets new keys only if its references are replaced") {
  const auto shifted = model::was(
      "shelves", [](const int& id) { return id + 10; }, [](const int& id) { return id - 10; });
  const auto racks = model::table<int, bool>("racks", shifted);
  CHECK_SAYS(open(library(books_with(on(racks).cascade(), is_priced, worth), racks)), "give it a new name");
  const auto by_rack = model::reference("by_rack", racks, [](const Book& book) { return book.shelf + 10; });
  upgrade(library(books_with(model::dropped(by_shelf), by_rack, is_priced, worth), racks));
  REQUIRE_OK(migrate(0));
  CHECK_SAYS(call(0, tear_down, 11), "needs the row 11 of racks");
  REQUIRE_OK(settle());
}

TEST_CASE_FIXTURE(Library, "tables are dropped with their rules") {
  CHECK_SAYS(open(Commands().add(shelves, model::dropped("books"))), "instead of the name");
  SUBCASE("both") {
    upgrade(Commands().add(model::dropped(shelves), model::dropped(books)));
  }
  SUBCASE("the target") {
    upgrade(Commands().add(model::dropped("shelves"), books_without_rules));
  }
  REQUIRE_OK(migrate(0));
  CHECK(txn().table("books.worth").empty());
  REQUIRE_OK(settle());
}

}  // namespace
}  // namespace flotilla::model_test::rules
