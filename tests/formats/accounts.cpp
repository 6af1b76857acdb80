// The program `flotilla` with declared tables, for the golden files. It compiles with each release from 1.1.0 on.
// VERSION in the environment chooses among the programs of one application:
//   first    has small balances, and two indexes
//   wider    has large balances, and adds an index by city
//   dropped  also drops the index by rank
//   edited   is `wider`, but its index by city has another key for one row
//   moved    is `wider` with another name for the table, which needs release 1.2
//   runs     is `wider` with a log-structured index, which needs release 1.2
//   ruled    is `wider` with a check and a total, which need release 1.2; `unruled` drops them
//   complete has all of `runs` and `ruled`, and cards that refer to the accounts, for the golden files of tables.py
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>
#include <thread>
#include <type_traits>

#include "flotilla/flotilla.hpp"
#include "flotilla/model.hpp"
#include "flotilla/redis.hpp"
#include "flotilla/replay.hpp"
#include "flotilla/standard.hpp"

using namespace flotilla;

enum class Rank : std::uint8_t { reader, writer, admin };
struct Small {
  std::string name;
  Rank rank = Rank::reader;
  std::int32_t balance = 0;
  std::string city;
};
struct Large {
  std::string name;
  Rank rank = Rank::reader;
  std::int64_t balance = 0;
  std::string city;
};
struct Card {
  int owner = 0;
};

namespace {

template <class To, class From>
To converted(const From& row) {
  return {row.name, row.rank, static_cast<decltype(To::balance)>(row.balance), row.city};
}

constexpr auto widened = model::layout("widened", converted<Large, Small>, converted<Small, Large>);
constexpr auto by_name = model::unique("by_name", &Large::name);
constexpr auto by_rank = model::index("by_rank", &Large::rank);
constexpr auto by_city = model::index("by_city", &Large::city);

constexpr auto first =
    model::table<int, Small>("accounts", model::unique("by_name", &Small::name), model::index("by_rank", &Small::rank));
constexpr auto wider = model::table<int, Large>("accounts", widened, by_name, by_rank, by_city);
constexpr auto dropped = model::table<int, Large>("accounts", widened, by_name, model::dropped(by_rank), by_city);
constexpr auto counts = model::table<std::string, int>("counts");

constexpr Command<void(int, Rank)> appoint{"appoint"};
constexpr Command<void(std::string)> count_city{"count_city"};
constexpr Command<void()> tick{"tick"};

template <class Accounts, class ByCity = decltype(by_city)>
Commands program_with(const Accounts& table, const ByCity& cities = by_city) {
  using Row = typename Accounts::Value;
  Commands commands;
  commands.add(table, counts);
  commands.add(Command<void(int)>{"fill"}, [&table](WriteTxn& txn, int count) {
    for (int id = 0; id < count; ++id)
      table(txn).put(id, {"name" + std::to_string(id), static_cast<Rank>(id % 3), id, id % 2 == 0 ? "Oslo" : "Lima"});
  });
  commands.add(Command<void(int, std::int64_t)>{"set_balance"}, [&table](WriteTxn& txn, int id, std::int64_t balance) {
    table(txn).update(id, [&](Row& row) { row.balance = static_cast<decltype(row.balance)>(balance); });
  });
  commands.add(Command<void(int)>{"deposit"}, [&table](WriteTxn& txn, int id) {
    // A member that is started with HANG stores such entries, but does not vote on them.
    while (std::getenv("HANG") != nullptr) std::this_thread::sleep_for(std::chrono::seconds(1));
    table(txn).update(id, [](Row& row) { ++row.balance; });
  });
  commands.add(appoint, [&table](WriteTxn& txn, int id, Rank rank) {
    table(txn).update(id, [&](Row& row) { row.rank = rank; });
  });
#if FLOTILLA_VERSION_MAJOR >= 2
  constexpr Command<void(int, int, Rank)> appoint_later{"appoint_later", "seconds", "id", "rank"};
#else
  constexpr Command<void(int, int, Rank)> appoint_later{"appoint_later"};
#endif
  commands.add(appoint_later, [](WriteTxn& txn, int seconds, int id, Rank rank) {
    txn.schedule_after(std::chrono::seconds(seconds), appoint(id, rank));
  });
  if constexpr (std::is_same_v<Row, Large>) {
    commands.add(count_city, [&table, &cities](WriteTxn& txn, const std::string& city) {
      counts(txn).put(city, static_cast<int>(table(txn).by(cities, city).count()));
    });
  }
  commands.add(Command<void(std::string)>{"count_soon"},
               [](WriteTxn& txn, const std::string& city) { txn.schedule(txn.time(), count_city(city)); });
  // While these timers run, a step keeps to its pace.
  commands.add(tick, [](WriteTxn& txn) { txn.schedule(txn.time(), tick()); });
  return commands;
}

Commands program_of(std::string_view version) {
#if FLOTILLA_VERSION >= 10200
  static constexpr auto moved =
      model::table<int, Large>("customers", model::was("accounts"), widened, by_name, by_rank, by_city);
  if (version == "moved") return program_with(moved).add(standard_commands());
  constexpr auto is_covered = model::check("is_covered", [](const Large& row) { return row.balance >= 0; });
  constexpr auto deposits = model::total("deposits", &Large::city).sum(&Large::balance);
  static constexpr auto ruled =
      model::table<int, Large>("accounts", widened, by_name, by_rank, by_city, is_covered, deposits);
  static constexpr auto unruled = model::table<int, Large>("accounts", widened, by_name, by_rank, by_city,
                                                           model::dropped(is_covered), model::dropped(deposits));
  if (version.ends_with("ruled")) return program_with(version == "ruled" ? ruled : unruled);
  constexpr auto by_balance = model::index("by_balance", &Large::balance).log_structured();
  static constexpr auto with_runs =
      model::table<int, Large>("accounts", widened, by_name, by_rank, by_city, by_balance);
  if (version == "runs") return program_with(with_runs);
  static constexpr auto complete =
      model::table<int, Large>("accounts", widened, by_name, by_rank, by_city, by_balance, is_covered, deposits);
  static constexpr auto cards =
      model::table<int, Card>("cards", model::reference("by_owner", complete, &Card::owner).cascade());
  if (version == "complete") {
    Commands commands = program_with(complete);
    commands.add(cards);
    commands.add(Command<void(int)>{"issue_card"}, [](WriteTxn& txn, int id) { cards(txn).put(id, {id}); });
    commands.add(Command<void(int)>{"close_account"}, [](WriteTxn& txn, int id) { complete(txn).remove(id); });
    return commands;
  }
#endif
  static constexpr auto edited_cities =
      model::index("by_city", [](const int& id, const Large& row) { return id == 3000 ? "Rome" : row.city; });
  static constexpr auto edited = model::table<int, Large>("accounts", widened, by_name, by_rank, edited_cities);
  if (version == "edited") return program_with(edited, edited_cities);
  return version == "first" ? program_with(first) : program_with(version == "dropped" ? dropped : wider);
}

}  // namespace

int main(int count, char** arguments) {
  const char* const version = std::getenv("VERSION");
  Commands commands = program_of(version == nullptr ? "first" : version);
  return run_command_line(count, arguments, commands.add(redis::data_types().for_database()));
}
