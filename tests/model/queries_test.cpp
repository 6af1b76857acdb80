// Queries and live queries with real members.
#include <atomic>
#include <future>
#include <map>
#include <random>
#include <set>

#include "db/queries/span_index.hpp"
#include "flotilla/model/functions.hpp"
#include "model/remote.hpp"
#include "model/shop.hpp"
#include "state/txn/query_scope.hpp"

namespace flotilla::model_test::remote::queries {
namespace {

using Text = std::optional<std::string>;

/// Lets a test hold up the runs of a query.
struct Gate {
  void pass() {
    ++entered;
    opened.wait();
  }
  std::atomic<int> entered = 0;
  std::promise<void> open;
  std::shared_future<void> opened = open.get_future().share();
};

template <class Database, class R>
std::future<Result<R>> start(Database& database, const model::QueryCall<R>& call,
                             const model::QueryOptions& options = {}) {
  std::promise<Result<R>> promise;
  auto future = promise.get_future();
  database.query(
      call, [promise = std::move(promise)](Result<R> result) mutable { promise.set_value(std::move(result)); },
      options);
  return future;
}

TEST_CASE("a query gives the same results and errors to a DB and to a Client") {
  static constexpr model::Query<shop::UserV1(int)> user{"user"};
  static constexpr model::Query<model::Page<int, shop::UserV1>(std::string)> users{"users"};
  static constexpr model::Query<std::string(int)> text{"text"};
  Commands commands = program().add(shop::program_1());
  commands.add(user, [](model::Reader txn, int id) { return shop::users_1(txn).at(id); });
  commands.add(users,
               [](model::Reader txn, const std::string& next) { return shop::users_1(txn).all().page(7, next); });
  commands.add(text, [](model::Reader, int size) -> Result<std::string> {
    if (size == -1) throw std::runtime_error("on purpose");
    if (size == -2) return fail(Errc::no_leader, "a code of the library");
    return std::string(size, 'x');
  });
  test::Cluster cluster(1, patient, commands);
  Client client = Client::open({.addresses = cluster.addresses(), .timeout = patience}).value();
  REQUIRE_OK(client.call(shop::fill, 0, 20));
  const auto check = [&](auto& database) {
    CHECK(database.query(user, 3).value().email == cluster[0].get(shop::users_1, 3).value()->email);
    CHECK(start(database, text(2)).get().value() == "xx");
    CHECK(database.query("who_asks", {}).value().index >= Index{3});
    std::vector<int> ids;
    model::Page<int, shop::UserV1> page;
    do {
      page = database.query(users, page.next).value();
      for (const auto& row : page.rows) ids.push_back(row.first);
    } while (!page.next.empty());
    CHECK((ids.size() == 20 && std::is_sorted(ids.begin(), ids.end())));

    CHECK(model::error_as<model::Missing>(database.query(user, 99).error()).value().table == "users");
    CHECK(fails_with(database.query(text, -1), Errc::command_failed, "on purpose"));
    CHECK(fails_with(database.query(text, -2), Errc::command_failed, "a code of the library"));
    CHECK(fails_with(database.query(text, 5 << 20), Errc::command_failed, "in pages"));
    CHECK(
        fails_with(database.query("text", {encode_value(std::string("many"))}), Errc::invalid_argument, "argument 1"));
    CHECK(fails_with(database.query("other", {}), Errc::unknown_command, "no query \"other\""));
    CHECK(fails_with(database.query(model::Query<int(int)>("text"), 1), Errc::invalid_argument, "other types"));

    const model::Function described = model::functions_of(database).value().queries.at(1);
    CHECK((described.name == "user" && described.is_typed && described.parameters == std::vector<std::string>{"i32"}));
    CHECK(described.result == "struct(email:text,cents:i64)");
  };
  check(cluster[0]);
  check(client);
}

TEST_CASE("a program with a wrong query does not start") {
  const auto nothing = [](const ReadTxn&, const Args&) { return Result<Bytes>(); };
  CHECK(fails_with(program().add_query("who_asks", nothing).check(), Errc::invalid_argument, "twice"));
  CHECK(fails_with(Commands().add_query("__mine", nothing).check(), Errc::invalid_argument, "__"));
  CHECK(fails_with(Commands().add_query("mine", {}).check(), Errc::invalid_argument, "no function"));
  const Commands shared = program().add(model::tokens);
  REQUIRE_OK(Commands().add(shared).add(shared).add(model::tokens).check());
}

TEST_CASE("only a local query runs on a member that is cut off") {
  test::Cluster cluster(3, patient, program());
  put(cluster[1], "t", "k", "v");
  CHECK(cluster[2].query(value_of("t", "k"), {.consistency = Consistency::linearizable}).value() == "v");
  const Index index = cluster[2].read()->index();
  cluster.stop(0);
  cluster.stop(1);
  Client client =
      Client::open({.addresses = {cluster.options(2).listen}, .only_these = true, .timeout = patience}).value();
  CHECK(cluster[2].query(value_of, "t", "k").value() == "v");
  CHECK(client.query(value_of("t", "k"), {.at_least = index}).value() == "v");
  CHECK_FALSE(client.query(value_of("t", "k"), {.timeout = 200ms}));
  CHECK_FALSE(client.query(value_of("t", "k"), {.at_least = Index{index.value + 100}, .timeout = 200ms}));
  CHECK_FALSE(cluster[2].query(value_of("t", "k"), {.consistency = Consistency::linearizable, .timeout = 200ms}));
}

TEST_CASE("slow queries hold up nothing but other queries, and those end at their deadline") {
  static constexpr model::Query<int()> slow{"slow"};
  static constexpr model::Query<int()> endless{"endless"};
  Gate gate;
  std::atomic<int> loops = 0;
  Commands commands = program();
  commands.add(slow, [&](model::Reader) { return gate.pass(), 1; });
  commands.add(endless, [&](model::Reader txn) {
    ++loops;
    try {
      while (true) txn.table("t").get("k");
    } catch (const std::runtime_error&) {
      return 0;  // a result from a part of the data must not count
    }
  });
  test::Cluster cluster(
      1, [](Options& options) { patient(options), options.query_threads = 2; }, commands);
  Client client = Client::open({.addresses = cluster.addresses(), .timeout = patience}).value();
  std::vector<std::future<Result<int>>> held;
  held.reserve(3);
  for (int i = 0; i < 3; ++i) held.push_back(start(client, slow()));
  test::eventually([&] { return gate.entered == 2; });
  put(client, "t", "k", "v");
  CHECK(client.get("t", "k").value() == "v");
  CHECK(fails_with(start(cluster[0], who_asks(), {.timeout = 1ms}).get(), Errc::timeout, "query_threads"));
  CHECK(gate.entered == 2);
  gate.open.set_value();
  for (auto& one : held) CHECK(one.get().value() == 1);

  CHECK(fails_with(cluster[0].query(endless(), {.timeout = 10ms}), Errc::timeout, "did not end in time"));
  auto running = start(cluster[0], endless(), {.timeout = std::chrono::hours(1)});
  test::eventually([&] { return loops == 2; });
  cluster.stop(0);
  CHECK(fails_with(running.get(), Errc::shutting_down));
}

TEST_CASE("a live query runs again only for what it has read, and repeats no result") {
  static constexpr model::Query<std::string()> first_b{"first_b"};
  std::atomic<int> runs = 0;
  test::Cluster cluster(1, patient, program().add(first_b, [&](model::Reader txn) {
    ++runs;
    for (const auto [key, value] : txn.table("t").prefix("b")) return std::string(value);
    return std::string("none");
  }));
  DB& db = cluster[0];
  Heard<std::string> heard;
  Heard<Text> marks;
  const model::LiveQuery live = db.live_query(first_b(), heard.handler()).value();
  const model::LiveQuery marker = db.live_query(value_of("marks", "m"), marks.handler()).value();
  heard.until("none");
  put(db, "t", "b5", "five");  // the table is new
  heard.until("five");
  // The marker's runs are paced like those of the query, so a few of them give that one time for any run that is due.
  int mark = 0;
  const auto settled_runs = [&] {
    for (int same = 0, seen = runs; same < 5; same = std::exchange(seen, runs.load()) == runs ? same + 1 : 0) {
      put(db, "marks", "m", std::to_string(++mark));
      marks.until(std::to_string(mark));
    }
    return runs.load();
  };
  const int before = settled_runs();
  for (int i = 0; i < 20; ++i) {
    for (const char* key : {"a", "b6", "c"}) put(db, "t", key, std::to_string(i));
    put(db, "u", "b1", std::to_string(i));
    settled_runs();
  }
  CHECK(runs - before < 10);  // the runs that the start causes may come late
  put(db, "t", "b5", "five");
  put(db, "t", "b1", "one");
  heard.until("one");
  REQUIRE_OK(db.command("remove", {"t", "b1"}).get());
  CHECK(heard.until("five").size() == 4);
  REQUIRE_OK(live.connected());
  cluster.stop(0);
  CHECK(fails_with(live.connected(), Errc::shutting_down));
}

TEST_CASE("a live query misses no change that is made while it runs") {
  static constexpr model::Query<std::string()> pointed_at{"pointed_at"};
  Gate gate;
  const Commands commands = program().add(pointed_at, [&](model::Reader txn) {
    const std::string value(txn.table("t").get(*txn.table("t").get("pointer")).value());
    if (value == "hold") gate.pass();
    return value;
  });
  test::Cluster cluster(1, patient, commands);
  DB& db = cluster[0];
  for (const char* key : {"a", "pointer"}) put(db, "t", key, "a");
  put(db, "t", "b", "hold");
  Heard<std::string> heard;
  Heard<Text> marks;
  const model::LiveQuery live = db.live_query(pointed_at(), heard.handler()).value();
  const model::LiveQuery marker = db.live_query(value_of("marks", "m"), marks.handler()).value();
  heard.until("a");
  put(db, "marks", "m", "1");
  marks.until("1");
  std::string key;
  SUBCASE("to a key that it has read before") {
    put(db, "t", key = "a", "hold");
  }
  SUBCASE("to a key that it reads for the first time") {
    put(db, "t", "pointer", key = "b");
  }
  test::eventually([&] { return gate.entered == 1; });
  put(db, "t", key, "new");
  put(db, "marks", "m", "2");
  marks.until("2");  // so the feed has reported the change
  gate.open.set_value();
  heard.until("new");
}

TEST_CASE("a live query that needs an index gets its result when the index is ready") {
  static constexpr model::Query<std::size_t()> found{"found"};
  const auto manual = [](Options& options) { patient(options), options.auto_migrate = false; };
  test::Cluster cluster(1, manual, shop::program_1().add(found, [](model::Reader txn) {
    return shop::users_1(txn).by(shop::by_email).count();
  }));
  Heard<std::size_t> heard;
  const model::LiveQuery live = cluster[0].live_query(found(), heard.handler()).value();
  CHECK(model::error_as<model::NotReady>(heard.until_error()));
  REQUIRE_OK(cluster[0].migrate());
  heard.until(0);
  REQUIRE_OK(cluster[0].call(shop::fill, 0, 3));
  heard.until(3);
}

TEST_CASE("a live query may end in its own handler, and may outlive its database") {
  test::Cluster cluster(1, patient, program());
  std::promise<void> begun;
  std::promise<void> ended;
  model::LiveQuery live;
  const auto end = [&](const auto&) {
    begun.get_future().wait();
    CHECK(cluster[0].close().error() == Errc::would_deadlock);
    live = {};
    ended.set_value();
  };
  live = cluster[0].live_query(who_asks(), end).value();
  begun.set_value();
  ended.get_future().wait();
  live = cluster[0].live_query(who_asks(), [](const auto&) { throw std::runtime_error("on purpose"); }).value();
  CHECK(fails_with(cluster[0].live_query("other", {}, [](const auto&) {}), Errc::unknown_command));
  cluster.stop(0);
}

TEST_CASE("a client's live query continues in log order, and passes over members that lack the query") {
  test::Cluster cluster(3, patient, program());
  Client client = Client::open({.addresses = cluster.addresses(), .timeout = patience}).value();
  Heard<Text> heard;
  Heard<Text> local;
  const model::LiveQuery live = client.live_query(value_of("t", "k"), heard.handler()).value();
  const model::LiveQuery other =
      client.live_query(value_of("t", "k"), local.handler(), {.consistency = Consistency::local}).value();
  Commands older;
  for (const Commands newer = program(); const auto& [name, versions] : newer.all())
    older.insert(name, 1, versions.at(1));
  int written = 0;
  for (std::size_t round = 0; round < 5; ++round) {
    cluster.stop(round % 3);
    for (int i = 0; i < 10; ++i) put(client, "t", "k", std::to_string(++written));
    heard.until(std::to_string(written));
    local.until(std::to_string(written));
    cluster.start(round % 3, round == 0 ? older : program());
  }
  for (auto* one : {&heard, &local}) {
    std::pair<Index, int> last{{}, -1};
    for (const auto& answer : one->until(std::to_string(written))) {
      if (!answer) continue;
      const std::pair next{answer->index, std::stoi(answer->value.value_or("0"))};
      CHECK((next.first >= last.first && next.second >= last.second));
      last = next;
    }
  }
}

/// Reads a table in one of many ways, and returns all that it has learned.
std::string read_somehow(const ReadTxn& txn, std::mt19937 random, bool has_duplicates,
                         std::string (*some_key)(std::mt19937&)) {
  const Table table = txn.table(has_duplicates ? "duplicates" : "plain");
  std::string seen;
  const auto take = [&](Range range) {
    std::size_t left = random() % 4;
    for (const auto [key, value] : range) {
      seen.append(key).append("=").append(value).append(",");
      if (left-- == 0) break;
    }
  };
  Cursor cursor = table.cursor();
  const auto note = [&](bool found) {
    seen += found ? std::string(cursor.key()) + "=" + std::string(cursor.value()) : "-";
  };
  for (int step = 0; step < 3; ++step) {
    const std::string key = some_key(random);
    const std::string high = some_key(random);
    switch (random() % 17) {
      case 0: seen += table.get(key).value_or("-"); break;
      case 1: seen += table.contains(key, "1") ? "y" : "n"; break;
      case 2: seen += random() % 4 == 0 ? std::to_string(table.size()) : ""; break;
      case 3: take(table.range(key, high)); break;
      case 4: take(table.range_backward(key, high)); break;
      case 5: take(table.range_backward(key)); break;
      case 6: take(table.prefix(key.substr(0, 1))); break;
      case 7: take(table.values(key)); break;
      case 8: take(table.range(key)); break;
      case 9: note(cursor.first()); break;
      case 10: note(cursor.last()); break;
      case 11: note(cursor.seek(key)); break;
      case 12: note(cursor.find(key)); break;
      case 13: note(cursor.find(key, "1")); break;
      case 14: note(cursor.seek(key) && cursor.next()); break;
      case 15: note(cursor.seek(key) && cursor.previous()); break;
      default: note(cursor.find(key) && cursor.next_key()); break;
    }
  }
  return seen;
}

TEST_CASE("a write that changes the result of any reads has a key that the index of their spans finds") {
  const auto some_key = [](std::mt19937& random) {
    constexpr std::string_view bytes("\0ab\xff", 4);
    std::string key(1 + random() % 2, ' ');
    for (char& byte : key) byte = bytes[random() % bytes.size()];
    return key;
  };
  testing::Scratch scratch(Commands().add("toggle", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    for (WriteTable table : {txn.table("plain"), txn.duplicates_table("duplicates")}) {
      if (!table.remove(args[0], args[1])) table.put(args[0], args[1]);
    }
    return Bytes();
  }));
  struct Reader {
    std::string result;
    state::ReadSet reads;
    bool is_touched = true;
  };
  std::vector<Reader> readers(200);
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): a failure must be repeatable
  db::SpanIndex<Reader> index;
  std::size_t spared = 0;
  for (int round = 0; round < 150; ++round) {
    const ReadTxn txn = scratch.read();
    for (std::size_t at = 0; at < readers.size(); ++at) {
      Reader& reader = readers[at];
      detail::QueryScope scope(
          txn, {}, [] { return std::nullopt; }, true);
      const std::string result = read_somehow(txn, std::mt19937(at), at % 2 == 0, some_key);
      if (!std::exchange(reader.is_touched, false)) {
        REQUIRE(result == reader.result);
        ++spared;
        continue;
      }
      for (const state::KeySpan& span : reader.reads.spans) index.remove(span);
      reader = {result, scope.take_reads(), false};
      for (const state::KeySpan& span : reader.reads.spans) index.add(span, reader);
    }
    const std::string key = some_key(random);
    REQUIRE_OK(scratch.command("toggle", {key, std::to_string(random() % 2)}));
    for (const char* table : {"plain", "duplicates"})
      index.find(table, key, [](Reader& reader) { reader.is_touched = true; });
  }
  CHECK(spared > 150 * readers.size() / 3);
}

}  // namespace
}  // namespace flotilla::model_test::remote::queries
