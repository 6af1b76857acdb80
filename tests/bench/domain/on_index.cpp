// The worker of rows.py that builds an index on a random field: in Flotilla, or with the setting `on=sqlite` in SQLite.
#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <string>
#include <thread>

#include <flotilla/model.hpp>

#include "members.hpp"
#include "tpcc/sqlite.hpp"

namespace flotilla::bench {

struct Player {
  std::int64_t score;
  std::int64_t visits;
  std::string name;
};

namespace {

constexpr auto by_player_score = model::index("by_score", &Player::score);
constexpr auto plain_players = model::table<std::uint64_t, Player>("players");
constexpr auto indexed_players = model::table<std::uint64_t, Player>("players", by_player_score);
constexpr Command<void(std::uint64_t, std::uint64_t)> add_players{"add_players", "first", "count"};
constexpr Command<void(std::uint64_t)> visit_player{"visit_player"};

Player player_of(std::uint64_t id) {
  return {static_cast<std::int64_t>(Random(id).next() >> 1), 0, "name-" + std::to_string(INT64_MAX - id)};
}

template <class Players>
Commands player_commands(const Players& players) {
  Commands commands;
  commands.add(players).add(add_players, [&players](WriteTxn& txn, std::uint64_t from, std::uint64_t to) {
    auto rows = players(txn);
    for (std::uint64_t id = from; id < to; ++id) rows.put(id, player_of(id));
  });
  return commands.add(visit_player, [&players](WriteTxn& txn, std::uint64_t id) {
    players(txn).update(id, [](Player& row) { ++row.visits; });
  });
}

void fill_players(const Setup& setup) {
  constexpr std::uint64_t at_once = 50'000;
  Members members(setup, player_commands(plain_players));
  DB& db = members.leader();
  must(db.migrate());
  for (std::uint64_t id = 0; id < setup.keys; id += at_once)
    must(db.call(add_players, id, std::min(id + at_once, setup.keys)));
}

void visit_players(DB& db, Turn& turn, std::uint64_t keys) {
  run_closed_loop(turn, [&](LoopCaller& caller) {
    db.command(visit_player(caller.random.below(keys)), [&caller](const Result<void>& result) noexcept {
      must(result);
      caller.next();
    });
  });
}

void index_in_flotilla(const Setup& setup) {
  if (!std::filesystem::exists("0")) fill_players(setup);
  Members members(setup, player_commands(indexed_players));
  DB& db = members.leader();
  serve([&](Turn& turn) {
    if (turn.work == "settle") return members.settle();
    if (turn.work == "index") return must(db.migrate());
    if (turn.work == "visit") return visit_players(db, turn, setup.keys);
    if (turn.work == "visit_during_index") {
      turn.count = UINT64_MAX;
      std::thread visits([&] { visit_players(db, turn, setup.keys); });
      must(db.migrate());
      turn.count = turn.begun.load();
      return visits.join();
    }
    const ReadTxn txn = db.read().value();
    expect(indexed_players(txn).by(by_player_score).count() == setup.keys, "the index is not complete");
  });
}

void index_in_sqlite(const Setup& setup) {
  const bool is_new = !std::filesystem::exists("players.db");
  tpcc::sqlite::Connection sql("players.db");
  sql.execute("pragma journal_mode=wal; pragma synchronous=full; pragma cache_size=-1000000; pragma temp_store=memory");
  if (is_new) {
    sql.execute("begin; create table players(id integer primary key, score integer, visits integer, name text)");
    for (std::uint64_t id = 0; id < setup.keys; ++id) {
      const Player row = player_of(id);
      sql("insert into players values(?,?,?,?)").run(static_cast<std::int64_t>(id), row.score, row.visits, row.name);
    }
    sql.execute("commit");
  }
  sql.execute("select count(*) from players");  // fills its cache
  serve([&](Turn& turn) {
    if (turn.work == "settle") return sql.execute("pragma wal_checkpoint(restart)");
    if (turn.work == "index") return sql.execute("create index by_score on players(score)");
    std::uint64_t entries = 0;
    sql("select count(*) from players indexed by by_score").one(entries);
    expect(entries == setup.keys, "the index is not complete");
  });
}

}  // namespace
}  // namespace flotilla::bench

int main(int count, char** words) {
  const flotilla::bench::Setup setup(count, words);
  setup.is_on_sqlite() ? flotilla::bench::index_in_sqlite(setup) : flotilla::bench::index_in_flotilla(setup);
}
