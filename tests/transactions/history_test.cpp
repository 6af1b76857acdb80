// Random transactions and commands on simulated members with faults. Their commits are replayed in log order on a plain map.
#include <array>
#include <cstdlib>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "commands/command_label.hpp"
#include "model/support.hpp"
#include "transactions/hotel.hpp"

namespace flotilla::hotel::history {
namespace {

using namespace std::chrono_literals;
using Rows = std::map<int, Booking>;
using Seen = std::vector<int>;
using Writes = std::map<int, std::optional<Booking>>;

enum class Way : std::uint8_t { key, range, last_below, room, price, total };
constexpr int way_count = 6, key_count = 40, group_count = 16;

struct Read {
  Way way = Way::key;
  int number = 0;
  Seen seen = {};
};

Seen answer_of_map(const Rows& rows, const Read& read) {
  Seen seen;
  int sum = 0;
  const int number = read.number, group = number % group_count;
  for (const auto& [key, row] : rows) {
    const std::array selects{key == number,      key >= number && key < number + 4,
                             key < number,       row.room == group,
                             row.price == group, row.room == group};
    if (!selects.at(static_cast<std::size_t>(read.way))) continue;
    if (read.way == Way::last_below) seen.clear();
    seen.insert(seen.end(), {key, row.room, row.price});
    sum += row.price;
  }
  return read.way == Way::total ? Seen{static_cast<int>(seen.size() / 3), sum} : seen;
}

Seen answer_of_table(model::Reader txn, const Read& read) {
  Seen seen;
  const auto add = [&seen](const auto& selection) {
    for (const auto& [key, row] : selection) seen.insert(seen.end(), {key, row.room, row.price});
  };
  const auto table = bookings(txn);
  const int number = read.number, group = number % group_count;
  switch (read.way) {
    case Way::key:
      if (const auto row = table.get(number)) seen = {number, row->room, row->price};
      break;
    case Way::range: add(table.range(number, number + 4)); break;
    case Way::last_below:
      if (const auto last = table.all().below(number).last()) add(std::array{*last});
      break;
    case Way::room: add(table.by(by_room, group)); break;
    case Way::price: add(table.by(by_price, group)); break;
    case Way::total:
      seen = {static_cast<int>(table.total(sales, group).count), static_cast<int>(table.total(sales, group).sum)};
  }
  return seen;
}

/// An attempt, or a command, which has no reads.
struct Actor {
  std::vector<Read> reads;
  std::vector<detail::ReadCheck> checks;
  Index last_read;
  Writes writes;
  std::set<bool> answers;  ///< whether it has committed, as its caller was told
};

constexpr Command<void(std::size_t, Writes)> write_rows{"write_rows"};

class History {
 public:
  explicit History(std::uint64_t seed) : cluster_(commands_, options_for(seed)) {}

  void play() {
    REQUIRE_OK(cluster_.migrate(0));
    cluster_.run_for(1s);
    for (int left = 600; left > 0; --left) {
      cluster_.after(draw(10'000) * 1ms, [this] {
        actors_.emplace_back();
        draw(8) == 0 ? call_command(actors_.size() - 1) : read(actors_.size() - 1, 1 + draw(3));
      });
    }
    cluster_.run_with_faults(11s);
    REQUIRE_OK(cluster_.settle());
  }

  void judge() {
    std::map<Index, Rows> states{{Index(), {}}};
    std::set<std::size_t> committed;
    Rows rows;
    const ReadTxn txn = cluster_.read(0).value();
    for (const auto& [entry, actor] : txn.table("log").all()) {
      const Index index{std::stoull(std::string(entry))};
      const std::size_t number = std::stoul(std::string(actor));
      REQUIRE_MESSAGE(committed.insert(number).second, "a transaction has taken effect twice");
      for (const Read& read : actors_[number].reads) REQUIRE(read.seen == answer_of_map(rows, read));
      for (const auto& [key, row] : actors_[number].writes) row ? void(rows[key] = *row) : void(rows.erase(key));
      states[index] = rows;
      commits += actors_[number].reads.empty() ? 0 : 1;
    }
    for (std::size_t number = 0; number < actors_.size(); ++number) {
      const Actor& actor = actors_[number];
      const Rows& at_last_read = std::prev(states.upper_bound(actor.last_read))->second;
      for (const Read& read : actor.reads) REQUIRE(read.seen == answer_of_map(at_last_read, read));
      REQUIRE_FALSE(actor.answers.contains(!committed.contains(number)));
      conflicts += actor.answers.contains(false) ? 1 : 0;
    }
    Rows stored;
    for (const auto& [key, row] : bookings(txn).all()) stored[key] = row;
    REQUIRE(stored == rows);
  }

  int commits = 0, conflicts = 0, conflicts_in_reads = 0;

 private:
  static testing::ClusterOptions options_for(std::uint64_t seed) {
    testing::ClusterOptions options{.seed = seed};
    options.options.write_buffer_bytes = seed % 2 == 1 ? 1 << 20 : 0;
    options.options.trailing_entries = 20;
    return options;
  }

  static void note_effect(WriteTxn& txn, std::string_view actor) {
    txn.table("log").put(fmt::format("{:020}", txn.index().value), actor);
  }
  /// Its commands note at which entry an actor's writes took effect.
  static Commands noting_program() {
    const Commands real = Commands().add(bookings).add(model::writable(bookings));
    Commands commands = real;
    for (const std::string_view name : {transaction_command, transaction_removal_command}) {
      const auto noting = [run = *real.find(name)](WriteTxn& txn, const Args& args) {
        Result<Bytes> result = run(txn, args);
        if (result) note_effect(txn, args[0]);
        return result;
      };
      commands.insert(std::string(name), 1, {noting, real.removes(name), {}});
    }
    return commands.add(write_rows, [](WriteTxn& txn, std::size_t number, const Writes& writes) {
      for (const auto& [key, row] : writes) row ? bookings(txn).put(key, *row) : void(bookings(txn).remove(key));
      note_effect(txn, std::to_string(number));
    });
  }

  int draw(int bound) { return static_cast<int>(cluster_.random() % bound); }
  Writes draw_writes() {
    Writes writes;
    for (int left = 1 + draw(2); left > 0; --left) {
      const Booking row{draw(group_count), draw(group_count)};
      writes[draw(key_count)] = draw(3) == 0 ? std::nullopt : std::optional(row);
    }
    return writes;
  }

  void call_command(std::size_t number) {
    const auto call = write_rows(number, actors_[number].writes = draw_writes());
    cluster_.command(draw(3), call.name, call.views(), {});
  }

  /// Each read goes to any member, as those of an HTTP client may.
  void read(std::size_t number, int left) {
    Actor& actor = actors_[number];
    const ReadResult snapshot = cluster_.read(draw(3));
    if (!snapshot || snapshot->index() < actor.last_read) return;
    detail::Attempt attempt(*snapshot, {detail::Declarations::of(commands_), 1 << 20}, {}, actor.checks);
    if (!attempt.compare()) return void(++conflicts_in_reads);
    model::Transaction txn(attempt);
    REQUIRE_OK(attempt.run([&] {
      Read& read = actor.reads.emplace_back(Read{static_cast<Way>(draw(way_count)), draw(key_count)});
      read.seen = answer_of_table(txn, read);
      if (left == 1) actor.writes = draw_writes();
      for (const auto& [key, row] : actor.writes) row ? txn.put(bookings, key, *row) : txn.remove(bookings, key);
      return Bytes();
    }));
    REQUIRE_OK(attempt.ending());
    actor.checks = attempt.checks();
    actor.last_read = snapshot->index();
    if (left > 1) return cluster_.after(draw(60) * 1ms, [this, number, left] { read(number, left - 1); });
    for (int copies = 1 + draw(2); copies > 0; --copies)
      cluster_.after(draw(100) * 1ms,
                     [this, number, call = attempt.commit(std::to_string(number), "")] { send(number, call); });
  }

  void send(std::size_t number, const detail::Commit& call) {
    const auto note = [&actor = actors_[number]](const Result<Bytes>& result) {
      if (result || model::error_as<detail::Conflict>(result.error())) actor.answers.insert(result.has_value());
    };
    const std::vector<std::string_view> args(call.args.begin(), call.args.end());
    cluster_.command(draw(3), call.command, args, note, {.request_id = std::to_string(number)});
  }

  std::deque<Actor> actors_;
  const Commands commands_ = noting_program();
  testing::Cluster cluster_;
};

}  // namespace

// HISTORY_SEEDS=200 runs more seeds.
TEST_CASE("history: each read agrees with a map that replays the commits in log order") {
  const char* const wanted = std::getenv("HISTORY_SEEDS");  // NOLINT(concurrency-mt-unsafe)
  const std::uint64_t seeds = wanted == nullptr ? 6 : std::stoul(wanted);
  int commits = 0, conflicts = 0, conflicts_in_reads = 0;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    History history(seed);
    history.play();
    history.judge();
    commits += history.commits;
    conflicts += history.conflicts;
    conflicts_in_reads += history.conflicts_in_reads;
  }
  MESSAGE(commits, " commits, ", conflicts, " conflicts in the log, ", conflicts_in_reads, " in reads");
  CHECK(commits > 100);
  CHECK(conflicts > 10);
  CHECK(conflicts_in_reads > 0);
}

}  // namespace flotilla::hotel::history
