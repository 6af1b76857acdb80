// A cursor, a name, a value or a request that a change of the program overtakes keeps its meaning, or is refused.
#include "encoding/web_text.hpp"
#include "flotilla/detail/catalog_view.hpp"
#include "model/life.hpp"

namespace flotilla::model_test::outliving {
namespace {

using namespace std::chrono_literals;

template <class R>
Result<Bytes> call_as(Life& db, std::size_t member, const CallOf<R>& call, const std::string& request_id) {
  std::optional<Result<Bytes>> answer;
  db.command(member, call.name, call.views(), [&](Result<Bytes> result) { answer = std::move(result); },
             {.request_id = request_id});
  REQUIRE(db.run_until([&] { return answer.has_value(); }));
  return answer.value_or(Bytes());
}

struct Account {
  int number = 0;
};
constexpr auto by_number = model::unique("by_number", &Account::number);
constexpr auto by_group = model::index("by_group", [](const Account& row) { return row.number / 10; });
template <class Key>
constexpr auto accounts(std::string_view name, const auto&... origin) {
  return model::table<Key, Account>(name, by_number, by_group, origin...);
}
constexpr Command<void()> fill{"fill"};
/// Takes one of the three orders, and a cursor. Returns the first number of the page, and the next cursor.
constexpr Command<std::pair<int, Bytes>(int, Bytes)> visit{"visit"};
constexpr Command<void()> stray{"stray"};

Commands job(const auto& table) {
  Commands commands;
  commands.add(table).add(fill, [table](WriteTxn& txn) {
    for (int id = 0; id < 30; ++id) table(txn).put(id, {id});
  });
  commands.add(stray, [](WriteTxn& txn) { txn.table("old").put("key", "value"); });
  return commands.add(visit, [table](WriteTxn& txn, int order, const Bytes& next) {
    const auto page = order == 0   ? table(txn).all().page(5, next)
                      : order == 1 ? table(txn).by(by_number).page(5, next)
                                   : table(txn).by(by_group).page(5, next);
    return std::pair(page.rows.at(0).second.number, page.next);
  });
}

/// Says for each order whether a cursor of the old table continues, also one that release 1.2 has given.
std::string continues_in(const auto& table) {
  Life db(job(accounts<int>("old")), 3);
  REQUIRE_OK(db.call(0, fill));
  std::vector<std::pair<int, Bytes>> cursors;
  for (const int order : {0, 1, 2}) cursors.emplace_back(order, db.call(0, visit, order, "").value().second);
  cursors.emplace_back(0, encode_key(5));
  db.upgrade(job(table));
  REQUIRE_OK(db.migrate(0));
  std::string outcomes;
  for (const auto& [order, cursor] : cursors) {
    const auto page = db.call(0, visit, order, cursor);
    if (page) CHECK(page->first == 5);
    if (!page) CHECK_SAYS(page, "this cursor is one of old, whose rows have other keys in new");
    outcomes += page ? 'y' : 'n';
  }
  CHECK_SAYS(db.call(0, visit, 1, cursors[0].second), "this cursor is not one of new.by_number");
  REQUIRE_OK(db.settle());
  return outcomes;
}

TEST_CASE("a cursor that a command has stored continues after a move, or is refused") {
  const auto negated = model::was(
      "old", [](int id) { return -id; }, [](int id) { return -id; });
  CHECK(continues_in(accounts<int>("new", model::was("old"))) == "yyyy");
  CHECK(continues_in(accounts<long>("new", model::was<int>("old"))) == "yyny");
  CHECK(continues_in(accounts<int>("new", negated)) == "nynn");
}

TEST_CASE("a command takes a cursor in the text form that a route has given out") {
  Life db(job(accounts<int>("old")));
  REQUIRE_OK(db.call(0, fill));
  const Bytes cursor = db.call(0, visit, 0, "").value().second;
  CHECK(db.call(0, visit, 0, encoding::opaque_text(cursor)).value().first == 5);
}

TEST_CASE("the old name of a table is refused until a program drops it") {
  Life db(job(accounts<int>("old")));
  REQUIRE_OK(db.open(job(accounts<int>("new", model::was("old")))));
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(db.open(job(accounts<int>("new"))));
  CHECK_SAYS(db.call(0, stray), "the table old was renamed to new");
  CHECK_SAYS(detail::CatalogView(db.txn()).check_name("old"), "the table old was renamed to new");
  REQUIRE_OK(db.open(job(accounts<int>("new")).add(model::dropped("old"))));
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(detail::CatalogView(db.txn()).check_name("old"));
  REQUIRE_OK(db.call(0, stray));
}

struct PriceV1 {
  long cents = 0;
};
struct Price {
  long mills = 0;
  int rank = 0;
};
template <class P>
struct Item {
  std::map<int, std::vector<std::optional<P>>> prices;
};
Item<Price> in_mills(const Item<PriceV1>& old) {
  return {{{1, {Price{old.prices.at(1).at(0).value_or(PriceV1()).cents * 10, 3}}}}};
}
Item<PriceV1> in_cents(const Item<Price>& row) {
  return {{{1, {PriceV1{row.prices.at(1).at(0).value_or(Price()).mills / 10}}}}};
}
constexpr Command<void(long)> set_price{"set_price"};

TEST_CASE("a write that the stored layout would round is refused, and its request id stays free") {
  static constexpr auto items = model::table<int, Item<Price>>("items", model::layout("in_mills", in_mills, in_cents));
  Life db(Commands().add(model::table<int, Item<PriceV1>>("items")), 3);
  db.upgrade(Commands().add(items).add(set_price, [](WriteTxn& txn, long mills) {
    items(txn).put(1, {{{1, {Price{mills, 3}}}}});
  }));
  REQUIRE_OK(db.call(0, set_price, 50));
  CHECK_SAYS(call_as(db, 0, set_price(49), "once"), "a layout that would change the field prices.mills");
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(call_as(db, 1, set_price(49), "once"));
  REQUIRE_OK(db.settle());
  CHECK(items(db.txn()).at(1).prices.at(1).at(0).value_or(Price()).mills == 49);
}

template <class Number>
struct Meter {
  Number bytes = 0;
};
constexpr Command<void(long)> use{"use"};

template <class Number>
Commands metering(const auto&... layout) {
  const auto table = model::table<int, Meter<Number>>("meters", layout...);
  return Commands().add(table).add(
      use, [table](WriteTxn& txn, long bytes) { table(txn).put(1, {static_cast<Number>(bytes)}); });
}

TEST_CASE("no call stores a number while an old voter could cut it off, and its request id stays free") {
  static constexpr auto widened = model::layout<Meter<int>, Meter<long>>("wide");
  const Commands wide = metering<long>(widened);
  Life db(metering<int>(), 3);
  REQUIRE_OK(db.open(wide, 1));
  CHECK_SAYS(call_as(db, 0, use(3'000'000'000), "once"), "the others could cut off a number");
  db.upgrade(wide);
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(call_as(db, 0, use(3'000'000'000), "once"));
  static constexpr auto meters = model::table<int, Meter<long>>("meters", widened);
  CHECK(meters(db.txn()).at(1).bytes == 3'000'000'000);
}

TEST_CASE("parameters with names cannot change places while a timer waits") {
  using Pay = Command<void(std::string, std::string)>;
  const auto program = [](const Pay& pay) {
    return Commands()
        .add(pay, [](WriteTxn&, const std::string&, const std::string&) {})
        .add(fill, [pay](WriteTxn& txn) { txn.schedule_after(1h, pay("tenant", "landlord")); });
  };
  Life db(program({"pay", "from", "to"}));
  REQUIRE_OK(db.call(0, fill));
  CHECK_SAYS(db.open(program({"pay", "to", "from"})),
             "the parts of the arguments of the command 'pay' have moved, but a timer waits");
  CHECK_SAYS(db.open(program({"pay", "payer", "to"})), R"(register `model::renamed<"from", "payer">`)");
  REQUIRE_OK(db.open(program({"pay", "payer", "to"}).add(model::renamed<"from", "payer">)));
  CHECK_THROWS_AS(Pay("pay", "to", "to"), std::invalid_argument);
}

}  // namespace
}  // namespace flotilla::model_test::outliving
