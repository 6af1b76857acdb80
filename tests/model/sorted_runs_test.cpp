// Log-structured indexes, sorted builds with their pace, and update_many().
#include <algorithm>
#include <map>
#include <set>

#include "base/random.hpp"
#include "engine/runs/chunk.hpp"
#include "model/life.hpp"
#include "model/shop.hpp"
#include "schema/migration/throttle.hpp"
#include "state/rows/rows.hpp"
#include "state/txn/database.hpp"
#include "state/txn/table_access.hpp"
#include "state/txn/verification.hpp"

namespace flotilla::model_test::sorted_runs {

using namespace std::chrono_literals;

struct Note {
  std::vector<std::string> tags;
};
constexpr auto in_tree = model::index("tree", &Note::tags);
constexpr auto in_runs = model::index("runs", &Note::tags).log_structured();
constexpr auto notes = model::table<int, Note>("notes", in_tree, in_runs);

std::string draw_tag(Random& random) {
  const std::size_t padding = random.one_in(8) ? 484 + random.below(18) : 0;  // around the length of a chunk's key
  return std::string(padding, '5') + std::to_string(random.below(300));
}

/// Takes the same random steps in both indexes. `meanwhile` may write.
void walk_both(
    const Table& tree, const Table& runs, Random& random, const std::function<void()>& meanwhile = [] {}) {
  Cursor right = tree.cursor(), tested = runs.cursor();
  for (int steps = 0; steps < 12; ++steps) {
    const std::uint64_t kind = random.below(right.valid() ? 16 : 4);
    const std::string tag = draw_tag(random);
    const auto move = [&](Cursor& at) {
      if (kind < 4) return kind == 0 ? at.first() : kind == 1 ? at.last() : at.seek(tag);
      return kind < 10 ? at.next() : at.previous();
    };
    REQUIRE(move(tested) == move(right));
    if (random.one_in(4)) meanwhile();
    REQUIRE(KeyValue(tested.key(), tested.value()) == KeyValue(right.key(), right.value()));
    REQUIRE(runs.get(right.key()) == tree.get(right.key()));
  }
  REQUIRE(runs.size() == tree.size());
}

Table chunks_of(const ReadTxn& txn) {
  return detail::TableAccess::as_stored(txn.table("notes.runs"));
}

std::vector<state::runs::Run> runs_of(const ReadTxn& txn) {
  state::runs::Manifest manifest;
  if (const auto bytes = chunks_of(txn).get(state::runs::manifest_key)) REQUIRE(decode_value(*bytes, manifest));
  return manifest.runs;
}

TEST_CASE("a log-structured index reads as an ordinary one, also inside commands that write, clear or fail") {
  Workbench db(notes);
  Random outside(1);
  int merging = 0;
  for (int round = 1; round <= 500; ++round) {
    const bool fails = round % 7 == 0;
    const auto done = db.run([round, fails](WriteTxn& txn) {
      Random random(round);
      const auto write = [&] {
        const int id = static_cast<int>(random.below(round % 5 == 0 ? 10 : 5000));
        random.one_in(5) ? void(notes(txn).remove(id)) : notes(txn).put(id, {{draw_tag(random), draw_tag(random)}});
      };
      for (std::uint64_t left = random.below(round % 9 == 0 ? 200 : 8); left > 0; --left) write();
      if (round == 45 || round == 63) notes(txn).clear();
      walk_both(txn.table("notes.tree"), txn.table("notes.runs"), random, write);
      if (fails) throw std::runtime_error("on purpose");
    });
    REQUIRE(done.has_value() != fails);
    const ReadTxn txn = db.read();
    walk_both(txn.table("notes.tree"), txn.table("notes.runs"), outside);
    merging += std::ranges::any_of(runs_of(txn), &state::runs::Run::merges_into);
    REQUIRE(runs_of(txn).size() < 30);
    if (round % 100 != 0) continue;
    CHECK(keys_of(notes(txn).by(in_runs)) == keys_of(notes(txn).by(in_tree)));
    CHECK(keys_of(notes(txn).by(in_runs).below("7").backward()) ==
          keys_of(notes(txn).by(in_tree).below("7").backward()));
    REQUIRE_OK(state::verify_tables(txn, [] { return false; }));
  }
  CHECK(merging > 20);
  REQUIRE_OK(db.scratch().run_again());
  REQUIRE_OK(db.run([](WriteTxn& txn) {
    for (const int id : notes(txn).by(in_runs).keys()) notes(txn).remove(id);
  }));
  const ReadTxn txn = db.read();
  CHECK(chunks_of(txn).empty());
}

TEST_CASE("a log-structured index reports its entries as writes, stores chunks, and needs format 7") {
  Workbench db(notes);
  REQUIRE_OK(db.run([](WriteTxn& txn) { notes(txn).put(1, {{"a"}}); }));
  const std::vector<Write> writes = db.scratch().writes();
  REQUIRE(writes.size() == 3);
  CHECK(std::tie(writes[2].key, writes[2].value) == std::tie(writes[1].key, writes[1].value));
  const ReadTxn txn = db.read();
  CHECK(chunks_of(txn).get(state::runs::manifest_key) == Bytes("\x92\1\x91\x94\1\1\0\0", 8));
  CHECK(chunks_of(txn).get(Bytes(7, '\0') + '\1' + writes[1].key) ==
        Bytes("\6\0\x0d\0\x0f\0", 6) + writes[1].key + writes[1].value);
  CHECK_SAYS(db.run([](WriteTxn& command) { command.table("notes.runs").put("a", "b"); }), "stored schema");
}

TEST_CASE("a small command advances a large merge only by a bounded batch") {
  Workbench db(notes);
  const auto add = [&](int first, int count) {
    REQUIRE_OK(db.run([=](WriteTxn& txn) {
      for (int id = first; id < first + count; ++id) notes(txn).put(id, {{std::to_string(id % 97)}});
    }));
    return runs_of(db.read()).front().entries;
  };
  for (int run = 0; run < 3; ++run) add(2000 * run, 2000);
  CHECK(add(6000, 2000) == 4512);
  CHECK(add(8000, 255) == 4512);
  CHECK(add(9000, 1) == 5024);
}

/// Its unique index has been begun on 300 rows.
struct Building : Life {
  static constexpr auto bare = model::table<int, shop::UserV1>("users");
  static constexpr Command<void()> wipe{"wipe"};

  explicit Building(const Options& options = {}) : Life(shop::program<bare, shop::UserV1>(), 1, options) {
    REQUIRE_OK(call(0, shop::fill, 0, 300));
    upgrade(shop::program_1().add(wipe, [](WriteTxn& txn) { shop::users_1(txn).clear(); }));
    begin_step(0);
    reach(20);
  }
  /// Up to 150, it reads rows. Then it appends their entries.
  void reach(std::uint64_t progress) {
    while (status(0).steps.at(0).rows_done < progress) REQUIRE_OK(call(0, shop::promote, 1));
    REQUIRE(!txn().table(state::sorting_table).empty());
  }
  void check_ended() {
    REQUIRE_OK(settle());
    CHECK(txn().table(state::sorting_table).empty());
  }
};

TEST_CASE("a sorted build appends in order, survives a power loss, and needs format 7 only while it runs") {
  Building db({.write_buffer_bytes = 1 << 20});
  db.close(0);
  REQUIRE_OK(db.start(0));
  db.lose_power(0);
  REQUIRE_OK(db.start(0));
  std::vector<Bytes> keys;
  const Subscription subscription = db.subscribe(0, {.table = "users.by_email"}, [&](const News& news) {
    for (const Event& event : news.events) keys.emplace_back(event.key);
  });
  REQUIRE_OK(db.migrate(0));
  db.check_ended();
  CHECK(keys.size() == 300);
  CHECK(std::ranges::is_sorted(keys));
}

TEST_CASE("a sorted build lets no new key into a unique index") {
  Building db;
  for (const char* email : {"3", "290", "free"}) CHECK_SAYS(db.call(0, shop::save, 2, email, 0), "not enforced yet");
  REQUIRE_OK(db.migrate(0));
  db.check_ended();
}

TEST_CASE("a sorted build forgets the entries of rows that are gone") {
  Building db;
  db.reach(160);
  SUBCASE("one row") {
    REQUIRE_OK(db.call(0, shop::erase, 99));
  }
  SUBCASE("all rows") {
    REQUIRE_OK(db.call(0, Building::wipe));
  }
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(db.call(0, shop::save, 1000, "99", 0));
  db.check_ended();
}

TEST_CASE("dropping an index during its sorted build frees the scratch table") {
  static constexpr auto without = model::table<int, shop::UserV1>("users", model::dropped(shop::by_email));
  Building db;
  db.close(0);
  db.set_program(0, shop::program<without, shop::UserV1>().add(Building::wipe, [](WriteTxn&) {}));
  REQUIRE_OK(db.start(0));
  REQUIRE_OK(db.migrate(0));
  db.check_ended();
}

TEST_CASE("the adaptive pace takes a small share of the time, whatever rows and round trips cost") {
  for (const std::int64_t row_cost : {1, 20}) {
    for (const std::int64_t round_trip : {200, 8000}) {
      state::Throttle throttle{.rows_per_second = 4000, .adaptation = state::Adaptation()};
      std::int64_t now = 0, worked = 0;
      for (std::uint64_t entry = 10; entry < 10'000; entry += 10) {
        const std::int64_t cost =
            throttle.advance(entry, now, true) ? row_cost * static_cast<std::int64_t>(throttle.rows) : 0;
        worked += cost;
        now += std::max(cost + round_trip, throttle.pause());
      }
      CHECK(worked > now / 12);
      CHECK(worked < now / 5);
    }
  }
}

TEST_CASE("update_many() writes each row once, in key order, and refuses what would lose a change") {
  static constexpr auto users = shop::users_1;
  Workbench db(users);
  REQUIRE_OK(db.run([](WriteTxn& txn) {
    for (const int id : {1, 2, 3}) users(txn).put(id, {std::to_string(id)});
  }));
  REQUIRE_OK(db.run([](WriteTxn& txn) {
    users(txn).update_many(std::vector{3, 9, 1, 2, 3}, [](auto& rows) {
      for (const int id : {3, 1, 3}) ++rows.at(id).cents;
      CHECK(rows.find(9) == nullptr);
      CHECK_THROWS_WITH(rows.at(9), doctest::Contains("missing"));
      CHECK_THROWS_WITH(rows.find(4), doctest::Contains("not among the keys"));
    });
  }));
  REQUIRE(db.scratch().writes().size() == 2);
  CHECK(db.scratch().writes()[1].value == encode_value(shop::UserV1{"3", 2}));

  const auto behind_its_back = [](WriteTxn& txn) {
    users(txn).update_many({1}, [&](auto& rows) { ++rows.at(1).cents, users(txn).remove(1); });
  };
  CHECK_SAYS(db.run(behind_its_back), "Change only that copy");
  const auto half_done = [](WriteTxn& txn) {
    CHECK_THROWS(users(txn).update_many({1, 2}, [](auto& rows) { rows.at(1).email = rows.at(2).email = "same"; }));
  };
  CHECK(model::error_as<model::Duplicate>(db.run(half_done).error()));
  REQUIRE_OK(db.run([](WriteTxn& txn) { users(txn).update_many({2}, [](auto& rows) { rows.at(2).email = "same"; }); }));
  REQUIRE_OK(db.verify());
}

TEST_CASE("update_many() tells apart many keys of any length, also if they differ only in zero bytes") {
  static constexpr auto counts = model::table<std::string, int>("counts");
  Workbench db(counts);
  Random random(1);
  std::vector<std::string> keys(3000);
  std::map<std::string, int> expected;
  for (std::string& key : keys) {
    for (std::uint64_t left = 2 + random.below(20); left > 0; --left) key += random.one_in(8) ? 'a' : '\0';
    ++expected[key];
  }
  REQUIRE_OK(db.run([&](WriteTxn& txn) {
    for (const std::string& key : keys) counts(txn).put(key, 0);
  }));
  REQUIRE_OK(db.run([&](WriteTxn& txn) {
    counts(txn).update_many(keys, [&](auto& rows) {
      for (const std::string& key : keys) ++rows.at(key);
    });
  }));
  const std::vector<Write> writes = db.scratch().writes();
  REQUIRE(writes.size() == expected.size());
  auto write = writes.begin();
  for (const auto& [key, count] : expected) {
    REQUIRE(write->key == key);
    REQUIRE(write++->value == encode_value(count));
  }
}

TEST_CASE("update_many() lets two rows swap a unique key, also while their table moves") {
  static constexpr auto moved = model::table<int, shop::UserV1>("people", model::was("users"), shop::by_email);
  static constexpr Command<void(int, int)> exchange{"exchange", "one", "other"};
  Life db(shop::program_1());
  REQUIRE_OK(db.call(0, shop::fill, 0, 300));
  db.upgrade(shop::program<moved, shop::UserV1>().add(exchange, [](WriteTxn& txn, int one, int other) {
    moved(txn).update_many({one, other}, [&](auto& rows) { std::swap(rows.at(one).email, rows.at(other).email); });
  }));
  shop::begin_slowly(db);
  REQUIRE_OK(db.call(0, exchange, 1, 2));
  REQUIRE_OK(db.call(0, exchange, 3, 299));
  REQUIRE(db.status(0).steps.at(0).kind == Status::Step::Kind::move);
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(db.settle());
  CHECK(keys_of(moved(db.txn()).by(shop::by_email, "1")) == std::vector{2});
}

}  // namespace flotilla::model_test::sorted_runs
