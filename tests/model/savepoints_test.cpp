// Savepoints, timers with keys, and the removal of selections.
#include "model/life.hpp"

#include <fmt/format.h>

namespace flotilla::model_test::savepoints {
namespace {

using namespace std::chrono_literals;

struct Team {
  std::string name;
};
struct Player {
  int team = 0;
  int number = 0;
};
struct Refused {
  static constexpr std::string_view error_name = "refused";
  int why = 0;
};
constexpr auto teams = model::table<int, Team>("teams");
constexpr auto by_team = model::reference("by_team", teams, &Player::team).cascade();
constexpr auto by_number = model::unique("by_number", &Player::number);
constexpr auto sorted = model::index("sorted", &Player::number).log_structured();
constexpr auto players = model::table<int, Player>("players", by_team, by_number, sorted);
constexpr Command<void(int)> mark{"mark"};

TEST_CASE("a savepoint returns its part's value or error, and undoes only that part") {
  Workbench db(teams, players);
  REQUIRE_OK(db.run([](WriteTxn& txn) {
    teams(txn).put(1, {"red"});
    CHECK(txn.savepoint([&] { return players(txn).append({1, 7}); }).value() == 1);
    const Result<void> duplicate = txn.savepoint([&] {
      players(txn).put(2, {1, 8});
      players(txn).put(3, {1, 7});
    });
    CHECK(model::error_as<model::Duplicate>(duplicate.error()));
    CHECK(model::error_as<model::Dangling>(txn.savepoint([&] { players(txn).put(4, {9, 4}); }).error()));
    const Result<int> outer = txn.savepoint([&]() -> Result<int> {
      REQUIRE_OK(txn.savepoint([&] { teams(txn).remove(1); }));
      CHECK(players(txn).empty());
      return model::reject(Refused{5});
    });
    CHECK(model::error_as<Refused>(outer.error()).value_or(Refused()).why == 5);
    CHECK_THROWS_AS(static_cast<void>(txn.savepoint([&] {
                      players(txn).clear();
                      throw std::out_of_range("passes on");
                    })),
                    std::out_of_range);
    CHECK(keys_of(players(txn).by(sorted, 7)) == std::vector{1});
  }));
  const ReadTxn txn = db.read();
  CHECK(keys_of(players(txn).all()) == std::vector{1});
  REQUIRE_OK(db.verify());
  CHECK_SAYS(
      db.run([](WriteTxn& writing) { static_cast<void>(writing.savepoint([&] { writing.table("t").put("", ""); })); }),
      "a key in table t has 1 to 511 bytes");
  CHECK_SAYS(db.run([](WriteTxn& writing) {
    const std::string large(std::size_t{50} << 20, 'x');
    static_cast<void>(writing.savepoint([&] {
      for (int round = 0; round < 4; ++round) writing.table("t").put("k", large);
    }));
  }),
             "a savepoint would need more than 128 MiB");
}

/// Makes random writes of all kinds. Only the seed decides which.
void scribble(WriteTxn& txn, std::uint64_t seed) {
  for (int left = 6; left > 0; --left, seed /= 9) {
    const int id = static_cast<int>(seed % 7);
    const std::string key = std::to_string(id);
    switch (seed % 9) {
      case 0: teams(txn).put(id, {key}); break;
      case 1: teams(txn).remove(id); break;
      case 2: players(txn).remove(id); break;
      case 3: txn.duplicates_table("tags").put(key, std::to_string(seed % 3)); break;
      case 4:
        seed % 2 == 0 ? txn.duplicates_table("tags").remove(key) : txn.duplicates_table("tags").remove(key, "1");
        break;
      case 5: txn.reschedule_after(key, std::chrono::hours(1 + seed % 5), mark(id)); break;
      case 6: txn.unschedule(key), txn.notify("news", key); break;
      case 7:
        seed % 11 == 0 ? players(txn).clear() : void(txn.table("plain").put(key, std::string(seed % 9000, 'x')));
        break;
      default: teams(txn).put(id, {key}), players(txn).put(id, {id, id + 10 * static_cast<int>(seed % 4)});
    }
  }
}

TEST_CASE("a part that was undone leaves no trace in the data, the feed or a redo") {
  static constexpr Command<void(std::uint64_t, bool)> work{"work"};
  Commands program;
  program.add(teams, players)
      .add(mark, [](WriteTxn&, int) {})
      .add(work, [](WriteTxn& txn, std::uint64_t seed, bool tries) {
        for (std::uint64_t part = 1; part <= 4; ++part) {
          scribble(txn, seed * part);
          if (!tries) continue;
          static_cast<void>(txn.savepoint([&] {
            scribble(txn, seed * part * 31);
            static_cast<void>(txn.savepoint([&] { scribble(txn, seed * part * 17); }));
            model::raise(Refused());
          }));
        }
      });
  const auto history = [&](bool tries, std::size_t write_buffer_bytes) {
    Life db(program, 3, {.write_buffer_bytes = write_buffer_bytes});
    std::string text;
    const Subscription subscription = db.subscribe(0, {.from_now = true}, [&](const News& news) {
      CHECK(news.view == nullptr);
      for (const Event& event : news.events)
        text += fmt::format("{} {} {:?} {}\n", static_cast<int>(event.operation), event.table, event.key,
                            event.value.size());
    });
    for (std::uint64_t round = 1; round <= 150; ++round) {
      REQUIRE_OK(db.call(0, work, round * 0x9e3779b97f4a7c15, tries));
      if (round % 50 != 0) continue;
      db.kill(1);
      REQUIRE_OK(db.start(1));
    }
    REQUIRE_OK(db.settle());
    CHECK(db.status(1).differing_commands.empty());
    for (const std::string& table : db.txn(1).tables()) {
      for (const auto [key, value] : db.txn(1).table(table).all())
        text += fmt::format("{} {:?} {}\n", table, key, value.size());
    }
    for (const ReadTxn::Timer& timer : db.txn(1).timers()) text += timer.command + timer.args.at(0);
    return std::pair(text.size(), std::hash<std::string>()(text));
  };
  const auto expected = history(false, 0);
  CHECK(expected.first > 10'000);
  CHECK(history(true, 0) == expected);
  CHECK(history(true, std::size_t{1} << 20) == expected);
}

TEST_CASE("a timer with a key replaces the last one, and frees the key when it runs or fails") {
  static constexpr Command<void(std::string, int)> plan{"plan"};
  static constexpr Command<bool(std::string)> drop{"drop"};
  Commands program;
  program.add(plan, [](WriteTxn& txn, const std::string& key, int hours) {
    txn.reschedule_after(key, std::chrono::hours(hours), mark(hours));
  });
  program.add(drop, [](WriteTxn& txn, const std::string& key) { return txn.unschedule(key); });
  program.add(mark, [](WriteTxn& txn, int hours) {
    if (hours == 5) model::raise(Refused());
    txn.table("marks").put(std::to_string(hours), "");
  });
  testing::Scratch db(program);
  const std::string long_key(5000, 'k');
  for (const auto& [key, hours] : {std::pair<std::string, int>{"a", 1}, {"a", 3}, {long_key, 2}, {"", 4}, {"b", 5}})
    REQUIRE_OK(db.call(plan, key, hours));
  CHECK(db.call(drop, "").value());
  CHECK_SAYS(db.pass_time(6h), "refused");
  std::string marks;
  for (const auto [key, value] : db.read().table("marks").all()) marks += key;
  CHECK(marks == "23");
  for (const char* const key : {"a", "b", ""}) CHECK(!db.call(drop, key).value());
}

TEST_CASE("a selection is removed with its index entries and cascades, unless it is too large") {
  static constexpr auto numbers = model::table<std::pair<int, int>, bool>("numbers");
  Workbench db(teams, players, numbers);
  REQUIRE_OK(db.run([](WriteTxn& txn) {
    for (int id = 0; id < 5; ++id) teams(txn).put(id, {});
    for (int id = 0; id < 20; ++id) players(txn).put(id, {id % 5, id});
    CHECK(teams(txn).all().above(2).remove() == 2);
    CHECK(players(txn).by(by_team, 1).remove() == 4);
    CHECK(players(txn).by(sorted).backward().remove_first(3) == 3);
    CHECK(keys_of(players(txn).all()) == std::vector{0, 2, 5, 7, 10});
    for (int id = 0; id <= static_cast<int>(model::removed_rows_max); ++id) numbers(txn).put({1, id}, true);
  }));
  REQUIRE_OK(db.verify());
  CHECK_SAYS(db.run([](WriteTxn& txn) { numbers(txn).prefix(1).remove(); }), "Start a job with model::removal()");
  REQUIRE_OK(
      db.run([](WriteTxn& txn) { CHECK(numbers(txn).prefix(1).above(1, 0).remove() == model::removed_rows_max); }));
}

}  // namespace
}  // namespace flotilla::model_test::savepoints
