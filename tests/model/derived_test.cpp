// Indexes, totals and references agree with their rows after an edit of the program, or else are refused.
#include "model/life.hpp"
#include "schema/program.hpp"
#include "testing/temp_dir.hpp"

namespace flotilla::model_test::derived {
namespace {

using namespace std::chrono_literals;

struct Payment {
  int payer = 0;
  std::int64_t cents = 0;
};
/// Stands for an edit of the functions that affects only one row.
int edited_row = -1;
constexpr int row_count = 12'000;
constexpr int middle = row_count / 2;
int calls_of_functions = 0;
int edited(const int& id, const Payment&) {
  ++calls_of_functions;
  return id == edited_row ? -1 : id;
}

constexpr auto by_code = model::unique("by_code", edited);
constexpr auto revenue = model::total("revenue").sum(edited);
constexpr auto payers = model::table<int, bool>("payers");
constexpr auto payments_with(const auto&... parts) {
  return model::table<int, Payment>("payments", parts...);
}
constexpr Command<void(int)> fill{"fill"};
constexpr Command<void(int)> pay{"pay"};
constexpr Command<std::int64_t()> invoice{"invoice"};

/// Programs with different numbers count as different builds.
template <class Table>
Commands billing(const Table& table, int build = 1) {
  Commands commands;
  commands.add(table, payers).add(fill, [table](WriteTxn& txn, int count) {
    for (int id = 0; id < count; ++id) table(txn).put(id, {id, 1}), payers(txn).put(id, true);
  });
  commands.add(pay, [table](WriteTxn& txn, int id) { table(txn).put(id, {id, 2}); });
  if constexpr (Table::template has_part<std::remove_const_t<decltype(revenue)>>)
    commands.add(invoice, [table](WriteTxn& txn) { return table(txn).total(revenue).sum; });
  return build == 1 ? commands : commands.add(model::dropped("unused"));
}

void check_refusal(const auto& part, std::string_view words) {
  edited_row = -1;
  const auto table = payments_with(part);
  Life db(billing(table));
  REQUIRE_OK(db.call(0, fill, row_count));
  edited_row = middle;
  CHECK_SAYS(db.open(billing(table, 2)), words);
  edited_row = -1;
  REQUIRE_OK(db.open(billing(table, 2)));
}

TEST_CASE("a new build is refused if a function gives another result for a single row") {
  check_refusal(by_code, "payments.by_code lacks a key that this program computes for the row 6000");
  check_refusal(model::index("runs", edited).log_structured(), "payments.runs lacks a key");
  check_refusal(revenue, "payments.revenue has other counts or sums");
  check_refusal(model::check("is_coded", [](const int& id, const Payment& row) { return edited(id, row) >= 0; }),
                "the row 6000 of payments does not pass");
  check_refusal(model::reference("of", payers, edited).unindexed(), "needs the row -1 of payers");
}

TEST_CASE("a difference that an earlier release may have left is reported, and prevents no start") {
  edited_row = -1;
  const auto table = payments_with(by_code, revenue);
  const Commands program = billing(table);
  Life db(program);
  REQUIRE_OK(db.call(0, fill, row_count));
  edited_row = middle;
  state::Nodes nodes;
  const NodeId self{1};
  nodes.commands[self] = {"fill"};
  state::ProgramNotes::of(program).add_to(nodes.shapes[self]);
  for (int start = 0; start < 2; ++start) {
    std::string log;
    const testing::TempDir directory;
    const auto store = state::Store::open({.directory = directory / "state", .sync = false}, program).value();
    state::Program own(*store, {.log_sink = [&](LogLevel, std::string_view line) { log += line; }});
    REQUIRE_OK(own.check(self, false));
    state::PassProgress progress;
    REQUIRE_OK(own.check_checkpoint({db.txn(), nodes, {}, progress}));
    CHECK(log.find("for the row 6000. DB::migrate() builds it again") != std::string::npos);
    nodes.shapes[self].merge(own.command_shapes());
  }
  CHECK(!table(db.txn()).ready(revenue));
  REQUIRE_OK(db.migrate(0));
  CHECK(db.call(0, invoice) == row_count * (row_count - 1) / 2 - middle - 1);
  REQUIRE_OK(db.settle());
}

TEST_CASE("each build calls the functions once for each row, and its next start not at all") {
  edited_row = -1;
  const auto table = payments_with(by_code, revenue, model::index("runs", edited).log_structured());
  for (const std::size_t buffer_bytes : {0U, 1U << 20}) {
    Life db(billing(table), 1, {.write_buffer_bytes = buffer_bytes});
    REQUIRE_OK(db.call(0, fill, row_count));
    for (const auto& [build, calls] : {std::pair(1, 0), {2, 3 * row_count}, {2, 0}, {1, 3 * row_count}}) {
      calls_of_functions = 0;
      if (calls > 0) REQUIRE_OK(db.open(billing(table, build)));
      if (calls == 0) REQUIRE_OK((db.close(0), db.start(0)));
      db.run_for(5s);
      CHECK(calls_of_functions == calls);
    }
  }
}

TEST_CASE("what the background check finds reaches all members and their commands, and survives restarts") {
  edited_row = -1;
  const auto table = payments_with(by_code, revenue);
  Life db(billing(table), 3, {.check_interval = 20s});
  REQUIRE_OK(db.call(0, fill, 100));
  edited_row = 50;
  REQUIRE(db.run_until([&] { return db.status(0).checks_done > 0; }));
  db.run_for(6s);
  edited_row = -1;  // so that no start can find it again
  db.upgrade(billing(table));
  for (const std::size_t member : {0, 1, 2}) {
    CHECK_SAYS(db.call(member, invoice), "payments.revenue is not ready: it differs from its rows");
    CHECK(!table(db.txn(member)).ready(by_code));
  }
  CHECK_SAYS(db.call(0, pay, 100), "the unique index payments.by_code differs from its rows");
  REQUIRE_OK(db.call(0, pay, 7));
  CHECK(db.plan() == "apply the rule payments.revenue again; rebuild the index payments.by_code");
  REQUIRE_OK(db.migrate(1));
  REQUIRE_OK(db.call(0, pay, 100));
  CHECK(db.call(2, invoice) == 5050);
  REQUIRE_OK(db.settle());
}

template <class Amount>
struct Order {
  std::optional<Amount> refund;
};

TEST_CASE("a layout must not change the unit of a sum or an index key, even while no row shows that") {
  using Old = Order<std::chrono::seconds>;
  using New = Order<std::chrono::milliseconds>;
  constexpr auto finer = model::layout(
      "finer", [](Old row) { return New{row.refund}; },
      [](New row) { return row.refund ? Old{std::chrono::floor<std::chrono::seconds>(*row.refund)} : Old(); });
  Life db(Commands().add(model::table<int, Old>("orders", model::total("refunds").sum(&Old::refund))));
  CHECK_SAYS(
      db.open(Commands().add(model::table<int, New>("orders", finer, model::total("refunds").sum(&New::refund)))),
      "the field refund of the total orders.refunds has changed from a duration in units of 1/1 s");
}

// ---- references

template <class Id>
struct Letter {
  Id user = 0;
};
constexpr model::TableName<int> an_old_user{"users"};
constexpr auto old_users =
    model::table<int, Letter<int>>("users", model::reference("parent", an_old_user, &Letter<int>::user).cascade());
constexpr auto old_letters =
    model::table<int, Letter<int>>("letters", model::reference("of", old_users, &Letter<int>::user).cascade());
constexpr auto old_keys = model::table<std::pair<int, int>, bool>("keys", model::reference("of", old_users).cascade());

constexpr auto wide = model::layout<Letter<int>, Letter<long>>("wide");
constexpr auto narrow_user = [](const Letter<long>& row) { return static_cast<int>(row.user); };
constexpr auto users = model::table<long, Letter<long>>(
    "users_2", model::was<int>("users"), wide,
    model::reference("parent_2", model::TableName<long>{"users_2"}, &Letter<long>::user).cascade(),
    model::dropped(model::reference("parent", an_old_user, narrow_user).cascade()));
constexpr auto letters =
    model::table<int, Letter<long>>("letters", wide, model::reference("of_2", users, &Letter<long>::user).cascade(),
                                    model::dropped(model::reference("of", an_old_user, narrow_user).cascade()));
constexpr auto narrow_owner = [](const std::pair<long, int>& key, const bool&) { return static_cast<int>(key.first); };
constexpr auto keys = model::table<std::pair<long, int>, bool>(
    "keys_2", model::was<std::pair<int, int>>("keys"), model::reference("of_2", users).cascade(),
    model::dropped(model::reference("of", an_old_user, narrow_owner).cascade()));

constexpr Command<void(int)> erase{"erase"};
constexpr Command<void(int, int)> stray{"stray", "table",
                                        "user"};  ///< adds a row for this user to one of the three tables

Commands post(const auto& parents, const auto& by_field, const auto& by_key) {
  Commands commands;
  commands.add(parents, by_field, by_key).add(erase, [=](WriteTxn& txn, int id) { parents(txn).remove(id); });
  commands.add(stray, [=](WriteTxn& txn, int table, int id) {
    if (table == 0) parents(txn).put(-id, {id});
    if (table == 1) by_field(txn).put(-id, {id});
    if (table == 2) by_key(txn).put({id, 1}, true);
  });
  return commands.add(fill, [=](WriteTxn& txn, int count) {
    for (int id = 1; id <= count; ++id)
      parents(txn).put(id, {id}), parents(txn).put(-id, {id}), by_field(txn).put(id, {id}),
          by_key(txn).put({id, 0}, true);
  });
}

TEST_CASE("references hold at each moment while the key of their target is widened") {
  Life db(post(old_users, old_letters, old_keys), 3);
  REQUIRE_OK(db.call(0, fill, 150));
  db.upgrade(post(users, letters, keys));
  int erased = 0, refused = 0;
  for (int round = 0; !db.status(0).steps.empty(); ++round, db.run_for(50ms)) {
    REQUIRE(round < 1000);
    CAPTURE(db.plan());
    db.begin_step(
        0, [](const auto&) {}, 400);
    for (const int table : {0, 1, 2}) CHECK_SAYS(db.call(1, stray, table, 999), "dangling");
    const Result<void> done = db.call(2, erase, erased + 1);
    if (!done) REQUIRE(model::error_as<model::NotReady>(done.error()));
    ++(done ? erased : refused);
    REQUIRE(db.run_until([&] { return !users(db.txn()).contains(erased); }));
    const std::uint64_t left = 150 - erased;
    CHECK(std::array{users(db.txn()).size(), letters(db.txn()).size(), keys(db.txn()).size()} ==
          std::array{2 * left, left, left});
  }
  CHECK(erased > 3);
  CHECK(refused > 0);
  REQUIRE_OK(db.call(2, erase, 150));
  REQUIRE_OK(db.settle());
  CHECK(!keys(db.txn()).contains({150, 0}));
}

TEST_CASE("a rule whose step fails judges new writes, and the step counts the rows that break it") {
  constexpr auto of_payer = model::reference("of", payers, &Payment::payer).cascade();
  constexpr Command<void()> relies{"relies"};
  const auto program = [&](const auto& table) {
    return billing(table).add(erase, [](WriteTxn& txn, int id) { payers(txn).remove(id); });
  };
  Life db(program(payments_with()), 3);
  REQUIRE_OK(db.call(0, fill, 600));
  for (const int id : {3, 300, 599}) REQUIRE_OK(db.call(0, erase, id));
  const auto table = payments_with(of_payer);
  db.upgrade(program(table).add(
      relies, [](WriteTxn&) {}, model::needs(table, of_payer)));
  const Result<void> failed = db.migrate(0, {.rows_per_second = 500});
  CHECK_SAYS(failed, "the row 3 of payments needs the row 3 of payers");
  CHECK_SAYS(failed, "In all, 3 rows break that rule");
  CHECK_SAYS(db.call(0, pay, 700), "dangling");
  CHECK_SAYS(db.call(0, erase, 5), "not_ready");
  CHECK_SAYS(db.call(0, relies), "needs payments.of");
  REQUIRE_OK(db.open(program(table), 1));
  REQUIRE_OK(db.call(0, fill, 599));
  CHECK_SAYS(db.migrate(0), "No other row breaks that rule");
  REQUIRE_OK(db.call(0, fill, 600));
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(db.call(0, erase, 5));
  CHECK(!table(db.txn()).contains(5));
  REQUIRE_OK(db.settle());
}

}  // namespace
}  // namespace flotilla::model_test::derived
