// How tables and their types appear in SQL, also while they change.
#include <fmt/format.h>

#include "flotilla/model/blob.hpp"
#include "lib/sql/shop.hpp"
#include "model/life.hpp"
#include "state/txn/txn_state.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::sql_test::columns {

using model_test::Workbench;

struct Shop {
  Workbench bench{orders};
  ReadTxn txn = (bench.run(add_orders).value(), bench.read());
};

TEST_CASE_FIXTURE(Shop, "sql: values are read and compared as people write them") {
  check_rows(
      txn,
      {{"SELECT * FROM orders WHERE key = 1",
        R"([1,'ann','paid','2026-11-30',0.1,'[\'gift\']','ab000000-0000-0000-0000-000000000000'])"},
       {"SELECT DISTINCT state FROM orders ORDER BY state", "['open'],['paid'],['cancelled']"},
       {"SELECT day, day_number, state_number FROM orders ORDER BY day LIMIT 1", "['stored:20260231',20260231,0]"},
       {"SELECT sum(total), sum(total * 3), sum(total_units) FROM orders", "[0.0,0.0,0]"},
       {"SELECT sum(total) OVER (ORDER BY key ROWS 1 PRECEDING) FROM orders", "[0.1],[0.3],[-0.1],[-0.3]"},
       {"SELECT sum(key / 8.0), sum(NULL) FROM orders", "[1.25,null]"},
       {"SELECT * FROM [orders.sales] WHERE state = 'paid'", "['paid',2,0.3]"},
       {"SELECT key FROM [orders.by_tag] WHERE by_tag = 'rush'", "[2]"},
       {"SELECT seller FROM [orders.by_name] WHERE by_name = 'ÉVA'", "['Éva']"},
       {"WITH o AS MATERIALIZED (SELECT day FROM orders), d(x) AS MATERIALIZED (SELECT '2026-12-01 00:00' FROM orders) "
        "SELECT count(*) FROM d CROSS JOIN o ON day = x",
        "[4]"}});
  check_rows(txn,
             {{"state = 'cancelled'", "[3]"},
              {"state = 2", "[3]"},
              {"seller = 'BOB' COLLATE NOCASE OR seller = 'KIM' COLLATE NOCASE", "[4]"},
              {"state_number = key - 1", "[2],[3]"},
              {"state <> 'payed' COLLATE BINARY AND key = 1", "[1]"},
              {"strftime('%m', day) = '11'", "[1]"},
              {"day > '2026-12-01'", "[3]"},
              {"payment = 'AB000000-0000-0000-0000-000000000000'", "[1]"},
              {"total = '0.20'", "[2]"},
              {"tags ->> 1 = 'rush'", "[2]"},
              {"key = CAST('3' AS NUMERIC)", "[3]"},
              {"seller = CAST(x'626f62' AS TEXT)", "[4]"}},
             "SELECT key FROM orders WHERE ");
}

TEST_CASE_FIXTURE(Shop, "sql: a comparison that could only find nothing is refused with the right form") {
  const std::string names = "one of 'open', 'paid', 'cancelled'";
  check_refused(txn,
                {{"state = 'payed'", names},
                 {"state NOT IN ('open', 'Paid')", names},
                 {"CASE state WHEN 'done' THEN 1 END", names},
                 {"state = (SELECT 1)", "state_number"},
                 {"day > 2026-01-01", "'2026-12-18'"},
                 {"day = '01.12.2026'", "'2026-12-18'"},
                 {"day IN (20261201, 20261202)", "'2026-12-18'"},
                 {"day < '2026-02-30'", "'2026-12-18'"},
                 {"key = 2 AND day IN ('2026-13-01', '2026-12-01')", "'2026-12-18'"},
                 {"payment = 'ab'", "a UUID"},
                 {"total > '1,50'", "a number"},
                 {"key <> '3rd'", "CAST"},
                 {"tags = 'gift'", "json_each()"},
                 {"seller = x'626f62'", "CAST"}},
                "SELECT key FROM orders WHERE ");
  CHECK_SAYS(sql::run(txn, "SELECT key FROM orders WHERE day = ?", {"today"}), "cannot compare day with 'today'");
}

TEST_CASE_FIXTURE(Shop, "sql: values keep their types through functions, aliases and subqueries") {
  check_rows(txn,
             {{"SELECT seller FROM orders GROUP BY 1 HAVING max(state) > 'paid'", "['Éva']"},
              {"SELECT seller, max(day) AS last FROM orders GROUP BY 1 HAVING last = datetime('2026-12-01')",
               "['ann','2026-12-01']"},
              {"SELECT(SELECT max(state) FROM orders)BETWEEN'paid'AND 2", "[1]"},
              {"SELECT CASE WHEN max(state) >= 'paid' THEN 'z' ELSE 'a' END FROM orders GROUP BY seller ORDER BY 1",
               "['a'],['z'],['z']"},
              {"SELECT count(*) FROM orders WHERE coalesce(payment, 'none') = 'none'", "[3]"},
              {"SELECT julianday(max(day)) - julianday(min(day)), date(min(day), '+7 days') FROM orders WHERE key < 4",
               "[2.0,'2026-12-07']"},
              {"WITH n(day) AS (SELECT key FROM orders) SELECT max(day) + 1 FROM n", "[5]"},
              {"SELECT max(day) > 3 FROM (SELECT key AS day FROM orders)", "[1]"},
              {"SELECT state COLLATE BINARY FROM orders WHERE key = 1 UNION SELECT 'all'", "['all'],['paid']"}});
  CHECK(sql::run(txn, "SELECT max(state) > 'paid' FROM orders") == sql::Rows{{"max(state) > 'paid'"}, {{1}}});
  check_refused(txn, {{"SELECT max(state) = 'payed' FROM orders", "one of"},
                      {"SELECT max(day) > 2026-01-01 FROM orders", "'2026-12-18'"},
                      {"SELECT max(day) - min(day) FROM orders", "julianday()"},
                      {"SELECT sum(state) FROM orders", "state_number"},
                      {"SELECT state = key FROM orders", "state_number"},
                      {"SELECT key FROM orders WHERE strftime('%Y', day) = 2026", "CAST"}});
  const std::string larger = "SELECT key FROM orders WHERE total * 2 > :least";
  CHECK(ask(txn, larger, {0.3}) == "[2]");
  CHECK_SAYS(sql::run(txn, larger, {"0.30"}), "CAST(:least AS NUMERIC)");
}

TEST_CASE_FIXTURE(Shop, "sql: an array is not taken for the only item of IN") {
  const std::string start = "SELECT key FROM orders WHERE ";
  const std::string names = R"(["bob","nobody"])";
  CHECK(ask(txn, start + "seller IN (?)", {"bob"}) == "[4]");
  CHECK(ask(txn, start + "seller IN (?)", {"[bob]"}).empty());
  CHECK_SAYS(sql::run(txn, start + "seller IN (?)", {names}), "IN (SELECT value FROM json_each(?))");
  CHECK_SAYS(sql::run(txn, start + "key NOT IN (:keys)", {"[1,2]"}), "json_each(:keys)");
  CHECK(ask(txn, start + "seller IN (SELECT value FROM json_each(?))", {names}) == "[4]");
  CHECK(ask(txn, start + "seller = ?", {names}).empty());
}

TEST_CASE_FIXTURE(Shop, "sql: a decimal with more digits than a double has is never rounded") {
  REQUIRE_OK(bench.run([](WriteTxn& write) {
    orders(write).put(5, {.total = Money::from_units(123'456'789'012'345'678)});
    orders(write).put(6, {.total = Money::from_units(100'000'000'000'000'000)});
  }));
  txn = bench.read();
  check_refused(txn, {{"SELECT max(total) FROM orders", "total_units"},
                      {"SELECT key FROM orders WHERE total = 1234567890123456.78", "quotes"}});
  check_rows(txn, {{"SELECT total FROM orders WHERE key > 3", "[0.0],['1234567890123456.78'],['1000000000000000.00']"},
                   {"SELECT sum(total) FROM orders WHERE key IN (1, 6)", "['1000000000000000.10']"},
                   {"SELECT total_units FROM orders WHERE total = '1234567890123456.78'", "[123456789012345678]"},
                   {"SELECT sum(total_units) FROM orders WHERE key IN (1, 6)", "[100000000000000010]"}});
  const std::string product = "SELECT sum(total * 3) FROM orders WHERE key IN (1, 5)";
  CHECK(sql::select<Money>(txn, product) == std::vector{Money::from_units(370'370'367'037'037'064)});
  CHECK(sql::select<double>(txn, product) == std::vector{3'703'703'670'370'370.64});
  CHECK(sql::run(txn, product).value().rows[0][0] == sql::Value("3703703670370370.64"));
  CHECK_SAYS(sql::select<std::int64_t>(txn, "SELECT total * 10 FROM orders WHERE key = 5"), "cannot hold");
  CHECK(sql::select<std::int64_t>(txn, "SELECT total * 100 FROM orders WHERE key = 5") ==
        std::vector<std::int64_t>{123'456'789'012'345'678});
}

TEST_CASE_FIXTURE(Shop, "sql: keys and indexes serve conditions and orders") {
  CHECK(plans(txn, "SELECT * FROM orders WHERE key > ?", "search by key (key in a range)"));
  const std::string newest = "SELECT * FROM orders WHERE seller = 'ann' AND day < '2027-01-01' ORDER BY day DESC";
  CHECK(plans(txn, newest, "search by index by_seller (seller = ?, day in a range)"));
  CHECK(!plans(txn, newest, "TEMP B-TREE"));

  const state::KnownTable& known = *detail::ReadTxnState::of(txn).catalog().schema->find("orders");
  known.doubt_about(*known.stored.index("by_seller")) = true;
  CHECK(plans(txn, newest, "TEMP B-TREE"));
  CHECK(ask(txn, "SELECT key FROM orders WHERE seller = 'bob'") == "[4]");
  CHECK(model::error_as<model::NotReady>(sql::run(txn, "SELECT * FROM [orders.by_seller]").error()));
}

TEST_CASE_FIXTURE(Shop, "sql: tables and columns are listed, and names that differ only in case stay apart") {
  CHECK_SAYS(sql::run(txn, "SELECT * FROM [t#1]"), "flotilla_tables");
  REQUIRE_OK(bench.run([](WriteTxn& write) {
    for (const char* name : {"Orders", "T", "t"}) write.table(name).put("name", name);
  }));
  check_rows(
      bench.read(),
      {{"SELECT * FROM flotilla_tables WHERE kind <> 'index'",
        "['Orders#1','plain',1],['T#1','plain',1],['orders','table',4],['orders.sales','total',3],['t#2','plain',1]"},
       {"SELECT * FROM [t#2]", "['name','t']"},
       {"SELECT name, in_key, hidden FROM flotilla_columns WHERE table_name = 'orders.sales'",
        "['state',1,0],['count',0,0],['sum_total',0,0],['state_number',1,1],['sum_total_units',0,1]"}});
  CHECK_SAYS(sql::run(txn, "SELECT * FROM [t#2]"), "no such table");  // the older transaction
}

TEST_CASE("sql: the strings of an imported CSV file are not compared with numbers") {
  Workbench bench;
  REQUIRE_OK(bench.run([](WriteTxn& txn) { txn.table("t").put("k", R"({"age":"9","size":9})"); }));
  const std::string start = "SELECT count(*) FROM t WHERE ";
  const std::string remedy = "CAST(value->>'age' AS NUMERIC)";
  for (const char* wrong : {"value->>'age' > 30", "1 AND (t.VALUE ->> '$.age') /* */ NOT IN (-1.5)",
                            "json_extract(value, '$.age') = 9", "30 < value->>'age'", "nullif(value->>'age', '') > 30",
                            "key BETWEEN 2 AND 10", "value->>'age' > (SELECT avg(value->>'age') FROM t)",
                            "EXISTS (SELECT value->>'age' AS age FROM t WHERE age > 30)",
                            "(WITH p AS (SELECT value->>'age' age FROM t) SELECT count(*) FROM p WHERE age > 30)"})
    check_refused(bench.read(), {{wrong, "AS NUMERIC)"}}, start);
  CHECK_SAYS(sql::run(bench.read(), start + "key = ? AND value->>'age' = ?", {"k", 9}), remedy);
  CHECK(ask(bench.read(), start + "? AND value->>'age' = ?", {1, "9"}) == "[1]");
  for (const std::string& right : {remedy + " < 30", "value->>'size' < 30"s, "2 * value->>'age' < 30"s,
                                   "length(value->>'age') = 1"s, "1 -- or value->>'age' > 30"s})
    CHECK(ask(bench.read(), start + right) == "[1]");
}

TEST_CASE_FIXTURE(Shop, "sql: a text key equals each spelling of a UUID or an enumeration, on either side") {
  REQUIRE_OK(bench.run([](WriteTxn& write) {
    for (const char* key : {"AB000000000000000000000000000000", "none", "paid", "2"}) write.table("notes").put(key, "");
  }));
  check_rows(bench.read(),
             {{"n.key = payment", "[1]"},
              {"payment = n.key", "[1]"},
              {"NOT n.key <> payment", "[1]"},
              {"n.key = state", "[1],[2],[3]"},
              {"state = n.key", "[1],[2],[3]"},
              {"NOT n.key <> state", "[1],[2],[3]"}},
             "SELECT o.key FROM orders o CROSS JOIN notes n ON ");
}

enum class Goods : std::uint8_t { stored };
constexpr auto goods = model::table<int, Goods>("goods");

TEST_CASE("sql: a text key that has two of the sought beginnings is joined once") {
  Workbench bench{goods};
  REQUIRE_OK(bench.run([](WriteTxn& txn) {
    goods(txn).put(1, Goods::stored);
    txn.table("notes").put("stored:0", "");
  }));
  CHECK(ask(bench.read(), "SELECT n.key FROM goods g CROSS JOIN notes n ON n.key = g.value") == "['stored:0']");
}

TEST_CASE_FIXTURE(Shop, "sql: a join to a text key needs neither a scan nor the memory for a hash table") {
  constexpr int count = 30'000;  // a scan for each row would exceed the time limit
  REQUIRE_OK(bench.run([](WriteTxn& write) {
    for (int key = 0; key < count; ++key) {
      const auto id = model::Uuid::parse(fmt::format("abcdef{:026x}", key)).value();
      const auto day = std::chrono::year_month_day(std::chrono::sys_days(std::chrono::days(key)));
      orders(write).put(key, {.day = day, .payment = id});
      write.table("notes").put(id.text(), "");
      write.table("notes").put(fmt::format("{}-{}-{}", int{day.year()}, unsigned{day.month()}, unsigned{day.day()}),
                               "");
    }
  }));
  for (const std::string column : {"payment", "day"}) {
    CHECK(shown(sql::run(bench.read(), "SELECT count(*) FROM orders CROSS JOIN notes n ON n.key = " + column, {},
                         {.memory_bytes = 1 << 20})) == "[30000]");
  }
}

constexpr auto lines = model::table<std::pair<int, int>, int>("lines");

TEST_CASE("sql: a join begins with the table that its condition makes small") {
  Workbench bench(orders, lines);
  REQUIRE_OK(bench.run([](WriteTxn& txn) {
    for (int line = 0; line < 12'000; ++line) lines(txn).put({line / 4, line}, 1);
    for (int key = 0; key < 3000; ++key) orders(txn).put(key, {});
  }));
  CHECK(plans(bench.read(), "SELECT sum(value) FROM lines JOIN orders ON key = key_1 WHERE total > 9", "key_1 = ?"));
}

template <class Txn>
constexpr bool can_select = requires(Txn& txn) {
  sql::select<int>(txn, "");
};
static_assert(can_select<const ReadTxn> && !can_select<WriteTxn> && !can_select<model::Reader>);

TEST_CASE_FIXTURE(Shop, "sql: select() binds typed parameters, and fills fields only with values that fit") {
  const Order first = *orders(txn).get(1);
  const auto same = sql::select<Order>(
      txn, "SELECT * FROM orders WHERE (seller, state, day, total, tags, payment) = (?, ?, ?, ?, ?, ?)", first.seller,
      first.state, first.day, first.total, first.tags, first.payment);
  REQUIRE_OK(same);
  CHECK(encode_value(*same) == encode_value(std::vector{first}));
  using Mixed = std::tuple<std::uint64_t, bool, float, std::optional<int>, std::string, std::chrono::seconds>;
  CHECK(sql::select<Mixed>(txn, "SELECT ?, ?, ?, ?, ?, ?", UINT64_MAX, true, 0.1F, std::nullopt, "'; --", 5s) ==
        std::vector<Mixed>{{UINT64_MAX, true, 0.1F, {}, "'; --", 5s}});
  CHECK_SAYS(sql::select<Order>(txn, "SELECT seller FROM orders WHERE 0"), "AS state");
  CHECK_SAYS(sql::select<Order>(txn, "SELECT * FROM orders a, orders b"), "exactly one column");
  CHECK_SAYS(sql::select<int>(txn, "SELECT 1, 2"), "has 2 columns");
  CHECK_SAYS(sql::select<int>(txn, "SELECT NULL"), "std::optional");
  CHECK_SAYS(sql::select<std::uint8_t>(txn, "SELECT 256"), "cannot hold 256");
  CHECK_SAYS(sql::select<int>(txn, "SELECT 1.5"), "cannot hold 1.5");
  CHECK_SAYS(sql::select<Money>(txn, "SELECT 1.0 / 3"), "round()");
  CHECK(sql::select<Money>(txn, "SELECT round(1.0 / 3, 2)") == std::vector{Money::from_units(33)});
}

struct File {
  model::Blob data;
  std::optional<model::Blob> preview;
  model::Blob unindexed;
};
constexpr auto files =
    model::table<model::Blob, File>("files", model::index("by_data", &File::data),
                                    model::index("by_preview", &File::preview), model::total("copies", &File::data));

struct Files {
  Files() {
    REQUIRE_OK(bench.run([&](WriteTxn& write) {
      for (const Bytes& bytes : all)
        files(write).put({bytes}, {{bytes}, bytes == "7" ? std::nullopt : std::optional(model::Blob{bytes}), {bytes}});
    }));
  }

  const std::vector<Bytes> all{"", "\0\0"s, "\0\1"s, "7", "a", "a\0"s, "a\0b"s, "é", "\xff"};  // in their order
  Workbench bench{files};
};

TEST_CASE_FIXTURE(Files, "sql: blobs are found and sorted by their bytes, in keys, indexes and rows") {
  const ReadTxn txn = bench.read();
  for (const std::string column : {"key", "data", "unindexed"}) {
    for (std::size_t at = 0; at < all.size(); ++at) {
      const auto found = [&](std::string_view sign) {
        return sql::select<Bytes>(txn, fmt::format("SELECT {0} FROM files WHERE {0} {1} ? ORDER BY 1", column, sign),
                                  model::Blob{all[at]});
      };
      const auto here = all.begin() + static_cast<std::ptrdiff_t>(at);
      CHECK(found("=") == std::vector{all[at]});
      CHECK(found("<") == std::vector(all.begin(), here));
      CHECK(found(">") == std::vector(here + 1, all.end()));
    }
    CHECK(ask(txn, fmt::format("SELECT count(*), min(typeof(b.{0})) FROM files a JOIN files b ON a.unindexed = b.{0}",
                               column)) == "[9,'blob']");
  }
  CHECK(plans(txn, "SELECT * FROM files WHERE key = x'00'", "search by key"));
  CHECK(plans(txn, "SELECT * FROM files WHERE preview > x'00'", "search by index by_preview"));
  check_rows(txn,
             {{"SELECT hex(key) FROM files WHERE preview > x'6100' ORDER BY preview", "['610062'],['C3A9'],['FF']"},
              {"SELECT * FROM [files.copies] WHERE data = x'61'", "[{'base64':'YQ=='},1]"},
              {"SELECT by_data FROM [files.by_data] WHERE by_data = x'61'", "[{'base64':'YQ=='}]"},
              {"SELECT DISTINCT type FROM flotilla_columns WHERE table_name = 'files'", "['blob']"}});
  CHECK(sql::select<std::optional<model::Blob>>(txn, "SELECT preview FROM files WHERE key IN (x'37', x'6100')") ==
        std::vector<std::optional<model::Blob>>{std::nullopt, model::Blob{"a\0"s}});
  const std::string listed = "SELECT hex(key) FROM files WHERE data IN (SELECT value FROM json_each(?))";
  CHECK(ask(txn, listed, {R"([{"base64": "YQA="}])"}) == "['6100']");
  CHECK_SAYS(sql::run(txn, listed, {R"(["a"])"}), "'a' is not a blob");
}

TEST_CASE_FIXTURE(Files, "sql: functions take the bytes of a blob, or refuse it") {
  const ReadTxn txn = bench.read();
  check_rows(txn,
             {{"length(data), instr(data, x'62'), length(data || data) FROM files WHERE key = x'610062'", "[3,3,6]"},
              {"count(*) FROM files WHERE substr(data, 1, 1) <> x'61'", "[6]"},
              {"json_array(data, preview) ->> '$[0].base64' FROM files WHERE key = x'37'", "['Nw==']"},
              {"CAST(data AS TEXT) || x'21' FROM files WHERE key = x'c3a9'", "['é!']"}},
             "SELECT ");
  for (int position = -5; position <= 5; ++position) {
    for (const std::string length : {"", ", -9", ", -2", ", 0", ", 2", ", 9", ", NULL"}) {
      const std::string rest = fmt::format(", {}{}))", position, length);
      CHECK(ask(txn, "SELECT hex(substr(x'616263'" + rest) == ask(txn, "SELECT hex(substr('abc'" + rest));
    }
  }
  for (const char* use : {"data LIKE 'a%'", "upper(data)", "data || 'a'", "instr(data, 'a')", "group_concat(data)",
                          "printf('%s', data)", "json_object(data, 1)", "data + 1", "sum(data)", "CAST(data AS INT)",
                          "data = 'a'", "data <> hex(key)", "substr(data, 1, 1) = 'a'", "data > length(key)"})
    check_refused(txn, {{fmt::format("SELECT {} FROM files", use), "blob"}});
  CHECK_SAYS(sql::run(txn, "SELECT key FROM files WHERE data <> ?", {"a"}), "cannot compare the blob data with ?");
}

using Three = std::tuple<int, int, int>;
using Nine = std::tuple<Three, Three, Three>;
struct Tree {
  std::string name;
  std::vector<Tree> below;
};
struct Wide {
  Nine a, b, c, d, e, f, g, h;
  Tree tree;
  int key_2;
};
using Either = std::variant<int, std::string>;
constexpr auto wide = model::table<std::tuple<Either, int, Either>, Wide>("wide", model::total("all"));

TEST_CASE("sql: variant keys, recursive rows, and more than 64 columns") {
  Workbench bench(wide);
  REQUIRE_OK(bench.run([](WriteTxn& txn) {
    wide(txn).put({"a", 1, "z"}, {.tree = {"root", {{"twig", {{"leaf", {}}}}}}, .key_2 = 5});
    wide(txn).put({7, 2, 8}, {});
  }));
  check_rows(bench.read(),
             {{"SELECT key_1 ->> 1, key_2, key_3 ->> 1, key_2_, h_3_3 FROM wide", "[7,2,8,0,0],['a',1,'z',5,0]"},
              {"SELECT tree_below ->> '$[0].below[0].name' FROM wide WHERE tree_name = 'root'", "['leaf']"},
              {"SELECT * FROM [wide.all]", "[2]"}});
}

struct FirstPost {
  std::string author;
};
struct Post {
  int stars;
  std::string author;
};
constexpr auto first_posts = model::table<int, FirstPost>("posts");
constexpr auto with_stars = model::layout<FirstPost, Post>("stars", [](Post& post) { post.stars = 3; });
constexpr auto by_author = model::index("by_author", &Post::author);
constexpr auto posts = model::table<int, Post>("posts", with_stars, by_author);
constexpr auto articles = model::table<long, Post>(
    "articles", with_stars, by_author,
    model::was(
        "posts", [](const int& key) { return -long{key}; }, [](const long& key) { return static_cast<int>(-key); }));

TEST_CASE("sql: answers are right at each moment of a layout, an index build and a move") {
  const auto program = [](const auto& table) {
    return Commands()
        .add(table)
        .add("nothing", [](WriteTxn&, const Args&) { return Bytes(); })
        .add("fill", [](WriteTxn& txn, const Args&) {
          for (int key = 0; key < 300; ++key) first_posts(txn).put(key, {"u" + std::to_string(key % 100)});
          return Bytes();
        });
  };
  model_test::Life life(program(first_posts));
  REQUIRE_OK(life.command(0, "fill", {}));
  const auto migrate = [&](const Cases& cases) {
    int halfway = 0;
    while (check_rows(life.txn(), cases), !life.plan().empty()) {
      const Status::Step step = life.status(0).steps[0];
      halfway += step.rows_done > 0 && step.rows_done < 300 ? 1 : 0;
      if (step.state != Status::Step::State::running) life.begin_step(0, {}, 500);
      REQUIRE_OK(life.command(0, "nothing", {}));
      life.run_for(20ms);
    }
    CHECK(halfway > 0);
  };
  life.upgrade(program(posts));
  CHECK_SAYS(sql::run(life.txn(), "SELECT * FROM [posts.by_author]"), "DB::migrate()");
  migrate({{"SELECT key, stars FROM posts WHERE author = 'u7' ORDER BY key", "[7,3],[107,3],[207,3]"}});
  life.upgrade(program(articles));
  migrate({{"SELECT key FROM articles WHERE author = 'u7' ORDER BY key", "[-207],[-107],[-7]"},
           {"SELECT key FROM articles WHERE key < -297 ORDER BY key", "[-299],[-298]"},
           {"SELECT count(*) FROM [articles.by_author]", "[300]"}});
  check_refused(life.txn(), {{"SELECT * FROM posts", "renamed posts to articles"},
                             {"SELECT * FROM [posts.by_author]", "was dropped"},
                             {"SELECT count(*) FROM [posts.by_author]", "was dropped"}});
}

TEST_CASE("sql: a row of another type is an error that names it") {
  const auto put = [](WriteTxn& txn, const Args& args) {
    return txn.table("posts").put(encode_key(7), args[0]), Bytes();
  };
  testing::Cluster cluster(Commands().add(first_posts).add("put", put), {1, 1, {.auto_migrate = false}});
  for (const std::string_view row :
       {"", "\x90", "\x91", "\x91\x07", "\x91\xc0", "\x91\xdb\xff\xff\xff\xff", "\xc1xy\x91\xa0"}) {
    REQUIRE_OK(cluster.command(0, "put", {row}));
    CHECK_SAYS(sql::run(cluster.read(0).value(), "SELECT * FROM posts"), "the row 7 of posts cannot be read");
  }
}

}  // namespace flotilla::sql_test::columns
