// What statements must not do, who may run them, and what they may cost.
#include <cstdlib>
#include <future>

#include <fmt/format.h>
#include <sqlite3.h>

#include "flotilla/model/sign_ins.hpp"
#include "lib/sql/shop.hpp"
#include "model/remote.hpp"
#include "sql/results.hpp"
#include "sql/typing/typing.hpp"
#include "state/txn/query_scope.hpp"

namespace flotilla::sql_test::safety {

using model_test::remote::fails_with;
using model_test::remote::Heard;
using model_test::remote::patience;

const std::string endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) ";

struct Month {
  std::string month;
  Money revenue;
};
constexpr model::Query<std::vector<Month>(State)> revenue{"revenue"};
constexpr Command<void()> fill{"fill"};
constexpr Command<void(int, std::string)> place{"place"};

Commands shop_program() {
  Commands commands = model_test::remote::program();
  commands.add(model::sql);
  commands.add(revenue, [](const ReadTxn& txn, State state) {
    return sql::select<Month>(txn,
                              "SELECT strftime('%Y-%m', day) AS month, sum(total) AS revenue FROM orders "
                              "WHERE seller = caller() AND state = ? GROUP BY month ORDER BY month",
                              state);
  });
  commands.add(place, [](WriteTxn& txn, int key, const std::string& seller) { orders(txn).put(key, {seller}); });
  return commands.add(orders, model::tokens).add(fill, add_orders);
}

struct Served {
  Served() {
    REQUIRE_OK(db.migrate());
    REQUIRE_OK(db.call(fill));
    model_test::remote::put(db, "secrets", "k", "v");
  }
  Client holder(const std::string& name, const model::Rights& rights) {
    return Client::open({.addresses = cluster.addresses(),
                         .timeout = patience,
                         .log_sink = [](LogLevel, std::string_view) {},
                         .token = model::create_token(db, name, rights).value()})
        .value();
  }

  test::Cluster cluster{1, model_test::remote::patient, shop_program()};
  DB& db = cluster[0];
};

TEST_CASE_FIXTURE(Served, "sql: statements cannot write, attach, load extensions or reach files") {
  const ReadTxn txn = db.read().value();
  const std::string file = cluster.path() / "other.db";
  for (const std::string& text : std::vector<std::string>{
           "DELETE FROM orders", "UPDATE secrets SET value = 1", "INSERT INTO secrets VALUES (1, 2) RETURNING *",
           "CREATE TABLE t(x)", "CREATE TEMP TABLE t(x)", "CREATE TEMP VIEW orders AS SELECT 1",
           "CREATE VIRTUAL TABLE temp.t USING fts5(x)", "DROP TABLE orders", "ALTER TABLE orders RENAME TO t",
           "ATTACH '" + file + "' AS other", "VACUUM INTO '" + file + "'", "BEGIN", "SAVEPOINT s", "ANALYZE", "REINDEX",
           "PRAGMA temp_store = FILE", "PRAGMA database_list", "SELECT * FROM pragma_database_list"})
    check_refused(txn, {{text, "can only read"}});
  check_refused(txn, {{"SELECT load_extension('" + file + "')", "load_extension"},
                      {"SELECT fts3_tokenizer('simple')", "fts3_tokenizer"},
                      {"SELECT changes()", "not allowed"},
                      {"SELECT readfile('" + file + "')", "no such function"},
                      {"SELECT * FROM sqlite_stmt", "no such table"},
                      {"SELECT * FROM dbstat", "no such table"},
                      {"SELECT name FROM sqlite_master", "flotilla_tables"},
                      {"EXPLAIN SELECT 1", "QUERY PLAN"},
                      {"SELECT 1; SELECT 2", "exactly one"},
                      {"SELECT 1; PRAGMA temp_store = FILE", "can only read"},
                      {"SELECT 1\0, 2"s, "zero byte"}});
  CHECK(!std::filesystem::exists(file));
}

TEST_CASE_FIXTURE(Served, "sql: a wrong statement gets SQLite's message and its position") {
  check_refused(db.read().value(),
                {{"SELECT key\n  FROM orders WHERE 'é' = = 1", R"(line 2, column 27: near "=": syntax error)"},
                 {R"(SELECT "seler" FROM orders)", "line 1, column 8: no such column"},
                 {"SELECT 1 +", "column 11: incomplete input"},
                 {" -- nothing", "exactly one"},
                 {"SELECT ?", "1 parameter, but the call gives 0"},
                 {"SELECT json('{')", "malformed JSON"},
                 {"SELECT 1" + std::string(64 << 10, ' '), "64 KiB"},
                 {"SELECT zeroblob(5000000)", "4 MiB"}});
  CHECK(fails_with(db.query(sql::statement, "SELEC", {}), Errc::invalid_argument));
  CHECK(shown(db.query(sql::statement, "SELECT length(?); -- done", {std::string(64 << 10, ' ')})) == "[65536]");
}

TEST_CASE_FIXTURE(Served, "sql: a token needs its own right, and that to read each table") {
  const auto is_denied = [](Client& client, const std::string& text) {
    const auto found = client.query(sql::statement, text, {});
    return !found && model::is_denied(found.error());
  };
  int number = 0;
  for (const model::Rights& rights :
       std::vector<model::Rights>{{},
                                  {.commands = {"*"}, .queries = {"*", "__*", "__sql"}, .read = {"*"}},
                                  {.write = {"*"}},
                                  {.queries = {"*"}, .read = {"*"}, .administer = true},
                                  {.read = {"*"}, .consume = {"*"}, .monitor = true}}) {
    Client old = holder("old" + std::to_string(++number), rights);
    CHECK(is_denied(old, "SELECT 1"));
  }
  Client all = holder("all", {.read = {"*"}, .sql = true});
  Client other = holder("other", {.read = {"orders.by_tag"}, .write = {"secrets"}, .sql = true});
  for (const char* text :
       {"SELECT count(*) FROM orders", "SELECT * FROM orders LIMIT 0", "SELECT * FROM [orders.by_tag]",
        "SELECT * FROM [orders.sales]", "EXPLAIN QUERY PLAN SELECT * FROM ORDERS",
        "SELECT (SELECT seller FROM orders) FROM secrets"}) {
    REQUIRE_OK(all.query(sql::statement, text, {}));  // which prepares it
    CHECK(is_denied(other, text));
  }
  CHECK(is_denied(other, "SELECT guess FROM orders"));
  CHECK(is_denied(other, "SELECT * FROM guess"));
  CHECK(is_denied(all, "SELECT * FROM [flotilla:tokens]"));
  CHECK(shown(other.query(sql::statement,
                          "SELECT name FROM flotilla_tables UNION SELECT table_name FROM flotilla_columns", {})) ==
        "['secrets']");
  CHECK(shown(other.query(sql::statement, "SELECT caller(), value FROM secrets", {})) == "['other','v']");
  const model::Issuer web{"web", model::Rights{.read = {"secrets", "flotilla:*"}, .administer = true, .sql = true}};
  Client user = Client::open({.addresses = {db.status().listen},
                              .timeout = model_test::remote::patience,
                              .token = model::issue_sign_in(db, web, "7", std::chrono::hours(1)).value().token})
                    .value();
  CHECK(shown(user.query(sql::statement, "SELECT caller(), value FROM secrets", {})) == "['web:7','v']");
  CHECK(is_denied(user, "SELECT * FROM [flotilla:tokens]"));

  const auto months = holder("ann", {.queries = {"revenue"}}).query(revenue, State::paid);
  REQUIRE_OK(months);
  CHECK(encode_value(*months) ==
        encode_value(std::vector<Month>{{"2026-11", Money::from_units(10)}, {"2026-12", Money::from_units(20)}}));
}

TEST_CASE_FIXTURE(Served, "sql: a live statement follows its rows and new tables, until its token is revoked") {
  Client client = holder("reader", {.read = {"*"}, .sql = true});
  Heard<sql::Rows> counts, later;
  const auto live =
      client.live_query(sql::statement("SELECT count(*) AS n FROM orders WHERE seller = ?", {"ann"}), counts.handler());
  const auto early = client.live_query(sql::statement("SELECT key FROM later", {}), later.handler());
  counts.until({{"n"}, {{2}}});
  later.until_error();
  REQUIRE_OK(db.call(place, 9, "ann"));
  model_test::remote::put(db, "later", "k", "v");
  counts.until({{"n"}, {{3}}});
  later.until({{"key"}, {{"k"}}});
  REQUIRE_OK(model::revoke_token(db, "reader"));
  CHECK(model::is_unknown_token(counts.until_error()));
}

TEST_CASE_FIXTURE(Served, "sql: a live statement depends only on the range that it has read") {
  const ReadTxn txn = db.read().value();
  detail::QueryScope scope(
      txn, {}, [] { return std::optional<Error>(); }, true);
  CHECK(ask(txn, "SELECT count(*) FROM orders WHERE seller = 'ann'") == "[2]");
  const state::ReadSet reads = scope.take_reads();
  CHECK(!reads.is_incomplete);
  REQUIRE(reads.spans.size() == 1);
  CHECK(!reads.spans[0].contains("bob"));
}

TEST_CASE_FIXTURE(Served, "sql: time and the size of a result are limited") {
  CHECK(fails_with(db.query(sql::statement(endless + "SELECT count(*) FROM n", {}), {.timeout = 20ms}), Errc::timeout));
  const std::string large = endless + "SELECT zeroblob(100000) FROM n";
  CHECK(fails_with(db.query(sql::statement, large, {}), Errc::command_failed, "after 41 rows"));
  CHECK(db.query(sql::statement, large + " LIMIT 41", {}).value().rows.size() == 41);

  Commands commands;
  commands.add(model::sql.with({.time = 20ms, .memory_bytes = 64 << 20}));
  test::Cluster strict(1, model_test::remote::patient, commands.add(model::sql));
  CHECK(fails_with(strict[0].query(sql::statement, endless + "SELECT count(*) FROM n", {}), Errc::command_failed,
                   "limit of 20 ms"));
  CHECK(fails_with(test::Cluster(1)[0].query(sql::statement, "SELECT 1", {}), Errc::unknown_command, "model::sql"));
}

TEST_CASE("sql: the time limit leaves out the wait for a caller that takes parts") {
  model_test::Workbench bench;
  const ReadTxn txn = bench.read();
  detail::QueryScope scope(
      txn, {}, [] { return std::optional<Error>(); }, false);
  const auto ready = std::chrono::steady_clock::now() + 1500ms;
  scope.offer_part = [ready](std::string_view) { return std::chrono::steady_clock::now() > ready; };
  REQUIRE_OK(sql::answer(txn, "SELECT 1", {}, {.time = 1s}, true));
}

TEST_CASE("sql: the typing pass limits its own recursion, whatever SQLite allows") {
  const auto typed = [](const std::string& text) { return sql::with_types(text, {{}}); };
  CHECK_THROWS_WITH(typed("SELECT " + std::string(300, '(') + "1" + std::string(300, ')')),
                    doctest::Contains("200 levels of nesting"));
  std::string sum = "SELECT 1";
  std::string chain = "WITH t0 AS (SELECT * FROM other)";
  for (int level = 1; level <= 1500; ++level) {
    sum += "+1";
    chain += fmt::format(", t{} AS (SELECT * FROM t{})", level, level - 1);
  }
  CHECK_THROWS_WITH(typed(sum), doctest::Contains("1000 levels of operators"));
  CHECK_THROWS_WITH(typed(chain + " SELECT * FROM t1500"), doctest::Contains("too many levels"));
}

TEST_CASE("sql: memory is limited") {
  const bool is_shared = std::getenv("USES_SQLITE_FIRST") != nullptr && sqlite3_initialize() == SQLITE_OK;
  model_test::Workbench bench;
  REQUIRE_OK(bench.run([](WriteTxn& txn) {
    for (int key = 0; key < 30'000; ++key) txn.table("t").put(std::to_string(key), std::to_string(key));
  }));
  const ReadTxn txn = bench.read();
  const auto run = [&](const std::string& text) {
    return sql::run(txn, text, {}, {.time = patience, .memory_bytes = 1 << 20});
  };
  CHECK_SAYS(run("SELECT count(DISTINCT printf('%.200c', 'x') || key) FROM t"), "limit of 1 MiB");
  CHECK_SAYS(run("SELECT * FROM t"), "limit of 1 MiB");
  CHECK_SAYS(run("SELECT count(*) FROM t a JOIN t b USING (value) WHERE a.key GLOB '999*'"), "declare an index");
  CHECK(shown(run("SELECT count(*) FROM t a JOIN t b USING (key)")) == "[30000]");
  // These two end before their first check.
  CHECK_SAYS(sql::run(txn, "SELECT ?", {sql::Blob{Bytes(2 << 20, 'x')}}, {.memory_bytes = 1 << 20}), "limit of 1 MiB");
  if (!is_shared) CHECK_SAYS(run("SELECT 1 WHERE length(randomblob(2000000)) = 0"), "limit of 1 MiB");
  // It doubles its expression 16 times while it is prepared.
  std::string nested = "SELECT key AS x FROM t WHERE key = '1'";
  for (int level = 0; level < 4; ++level)
    nested = "SELECT x+x+x+x+x+x+x+x+x+x+x+x+x+x+x+x AS x FROM (" + nested.append(")");
  if (!is_shared) CHECK_SAYS(run(nested), "limit of 1 MiB");
}

TEST_CASE_FIXTURE(Served, "sql: runaway statements leave threads for queries, and block neither commands nor closing") {
  std::atomic<int> ended = 0;
  const auto runaway = sql::statement(endless + "SELECT count(*) FROM n", {});
  for (int count = 0; count < 6; ++count) db.query(runaway.name, runaway.args, [&](const auto&) { ++ended; });
  std::promise<int> ended_before;
  db.query("who_asks", std::vector<Bytes>(), [&](const auto&) { ended_before.set_value(ended); });
  CHECK(ended_before.get_future().get() == 0);
  CHECK(db.call(place, 9, "ann"));
  cluster.stop(0);
  CHECK(ended == 6);
}

}  // namespace flotilla::sql_test::safety
