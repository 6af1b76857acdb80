// Single bits flip in the keys and values of a database file. Whichever way the pairs are read, none comes back changed.
#include <fstream>
#include <set>

#include <fmt/format.h>

#include "base/random.hpp"
#include "lib/sql/shop.hpp"
#include "schema/program.hpp"
#include "state/store.hpp"
#include "state/txn/database.hpp"
#include "support/db_fixture.hpp"

namespace flotilla::sql_test::flipped_bits {

constexpr auto by_seller = model::unique("by_seller", &Order::seller);
constexpr auto by_day = model::index("by_day", &Order::day).log_structured();
constexpr auto people = model::table<int, Order>("people", by_seller, by_day);
constexpr int rows = 40;

/// Each reader returns one line for each thing that it has found.
using Lines = std::vector<std::string>;

std::string line_of(int key, const Order& order) {
  return fmt::format("{} {} {}", key, order.seller, order.total.units());
}

void fill(WriteTxn& txn) {
  for (int key = 0; key < rows; ++key) {
    const Order order{fmt::format("seller {}", key), State::paid, 2026y / 12 / (1 + key % 5), Money::from_units(key)};
    orders(txn).put(key, order);
    people(txn).put(key, order);
    txn.table("raw").put(fmt::format("key {}", key), std::string(key % 10 == 0 ? 5000 : key, 'v'));
    txn.duplicates_table("sets").put(std::string(1, static_cast<char>(key % 3)),
                                     std::string(1 + key / 30 * 510, static_cast<char>(key)));
  }
}

/// A scan must find every damaged pair of its table.
template <class Txn>
Lines scan(Txn& txn, std::string_view table, bool backward) {
  Lines lines;
  const auto add = [&](const Table& pairs) {
    for (const auto [key, value] : backward ? pairs.all_backward() : pairs.all())
      lines.push_back(fmt::format("{} {}", key, value));
  };
  if constexpr (std::is_same_v<Txn, WriteTxn>) {
    add(table == "sets" ? txn.duplicates_table(table) : txn.table(table));
  } else {
    add(txn.table(table));
  }
  return lines;
}

template <class Txn>
Lines look_up(Txn& txn, int key) {
  Lines lines;
  if (const auto value = txn.table("raw").get(fmt::format("key {}", key))) lines.emplace_back(*value);
  if (const auto order = orders(txn).get(key)) lines.push_back(line_of(key, *order));
  for (const auto& [found, order] : people(txn).by(by_seller, fmt::format("seller {}", key)))
    lines.push_back("by seller " + line_of(found, order));
  for (const auto& [found, order] : people(txn).by(by_day, 2026y / 12 / (1 + key % 5)))
    lines.push_back("by day " + line_of(found, order));
  return lines;
}

Lines select(const ReadTxn& txn, int key) {
  const auto found = sql::run(txn,
                              "SELECT o.seller || o.total || p.day FROM orders o JOIN people p ON p.seller = o.seller "
                              "WHERE o.seller >= ?",
                              {fmt::format("seller {}", key)});
  if (!found) throw std::runtime_error(found.error().message());
  Lines lines;
  for (const auto& row : found->rows) lines.push_back(std::get<std::string>(row.at(0)));
  return lines;
}

class Bench {
 public:
  struct Place {
    std::string table;
    bool is_key;
    std::size_t offset;
    std::size_t bytes;
  };

  Bench() {
    commands_.add(orders, people).add("fill", [](WriteTxn& txn, const Args&) { return fill(txn), Bytes(); });
    commands_.add("read", [this](WriteTxn& txn, const Args&) { return found_ = reader_(txn), Bytes(); });
    {
      DB db = DB::open(test::test_options(directory_ / "data"), commands_).value();
      REQUIRE_OK(db.migrate());
      REQUIRE_OK(db.command("fill", {}).get());
    }
    open();
    file_.open(database() / "data.mdb", std::ios::in | std::ios::out | std::ios::binary);
  }

  /// Returns where the keys and the stored values are, including their checksums and mirrors.
  std::vector<Place> places() const {
    const auto database = store_->databases().get();
    const state::Environment& env = database->environment();
    const auto txn = state::lmdb::Txn::begin_read(env.handle()).value();
    std::vector<Place> all;
    for (const auto& [name, table] : *database->catalog()) {
      const auto add = [&](const KeyValue& pair) {
        for (const std::string_view part : {pair.first, pair.second})
          all.push_back(
              {name, part.data() == pair.first.data(), std::size_t(part.data() - env.map().data()), part.size()});
        return true;
      };
      REQUIRE(state::LmdbPairs(txn.get()).each(table.dbi, {}, add) == 0);
      if (table.kind != TableKind::plain)
        REQUIRE(state::LmdbPairs(txn.get()).each(state::mirror_of(table.dbi), {}, add) == 0);
    }
    return all;
  }

  void flip(std::size_t offset, unsigned bit) {
    const auto byte = static_cast<char>(file_.seekg(static_cast<std::streamoff>(offset)).get() ^ 1 << bit);
    file_.seekp(static_cast<std::streamoff>(offset)).put(byte).flush();
  }

  /// Returns nullopt if the read is refused.
  std::optional<Lines> in_snapshot(const std::function<Lines(const ReadTxn&)>& reader) const {
    const ReadTxn txn = detail::for_application(store_->read()).value();
    try {
      return reader(txn);
    } catch (const std::runtime_error&) {
      return std::nullopt;
    }
  }

  std::optional<Lines> in_command(std::function<Lines(WriteTxn&)> reader) {
    reader_ = std::move(reader);
    const state::Applied& applied = store_->applied();
    raft::Entry entry{.term = applied.term,
                      .index = applied.index.next(),
                      .type = raft::EntryType::command,
                      .time = applied.time,
                      .payload = state::encode_command({}, 0, "read", {})};
    const auto outcomes = store_->apply({&entry, 1});
    if (outcomes && outcomes->at(0).result) return found_;
    open();  // a store that has met damage applies nothing more
    return std::nullopt;
  }

 private:
  std::filesystem::path database() const { return directory_ / "data" / "state"; }
  void open() {
    program_.reset();
    store_.reset();
    std::filesystem::remove(database() / "damaged");
    store_ = state::Store::open({.directory = database(),
                                 .map_size = 64U << 20,
                                 .readers_max = 4,
                                 .sync = false,
                                 .verify_bytes_max = 0,
                                 .log_sink = [](LogLevel, std::string_view) {}},
                                commands_)
                 .value();
    program_.emplace(*store_, state::Program::Settings{});
  }

  const test::TempDir directory_;
  Commands commands_;
  std::unique_ptr<state::Store> store_;
  std::optional<state::Program> program_;
  std::fstream file_;
  std::function<Lines(WriteTxn&)> reader_;
  Lines found_;
};

TEST_CASE("no read returns a pair in which a bit has flipped") {
  Bench bench;
  const std::vector<Bench::Place> places = bench.places();
  const char* const seed = std::getenv("FLOTILLA_SEED");
  Random random(seed == nullptr ? 1 : std::stoull(seed));
  std::map<std::string, int> refused;
  for (int round = 0; round < 10'000; ++round) {
    const Bench::Place& place = places[random.below(places.size())];
    const std::size_t offset = place.offset + random.below(place.bytes);
    const auto bit = static_cast<unsigned>(random.below(8));
    const auto key = static_cast<int>(random.below(rows));
    const bool backward = random.one_in(2);
    const auto read_all = [&] {
      return std::map<std::string, std::optional<Lines>>{
          {"scan", bench.in_snapshot([&](const ReadTxn& txn) { return scan(txn, place.table, backward); })},
          {"lookup", bench.in_snapshot([&](const ReadTxn& txn) { return look_up(txn, key); })},
          {"sql", bench.in_snapshot([&](const ReadTxn& txn) { return select(txn, key); })},
          {"command", bench.in_command([&](WriteTxn& txn) {
             return round % 8 == 0 ? scan(txn, place.table, backward) : look_up(txn, key);
           })}};
    };
    const auto right = read_all();
    bench.flip(offset, bit);
    const auto found = read_all();
    bench.flip(offset, bit);
    INFO("round ", round, ", table ", place.table, place.is_key ? ", a key"s : ", a value"s);
    for (const auto& [reader, lines] : found) {
      CAPTURE(reader);
      REQUIRE(right.at(reader));
      refused[reader] += lines ? 0 : 1;
      // A damaged key may hide pairs from a search, but nothing else may differ.
      if (lines && !place.is_key) REQUIRE(lines == right.at(reader));
      for (const std::string& line : lines.value_or(Lines())) REQUIRE(std::ranges::count(*right.at(reader), line) > 0);
    }
    // The reader of sorted runs searches for each of them.
    if (!place.is_key || place.table != "people.by_day") REQUIRE_FALSE(found.at("scan"));
  }
  for (const auto& [reader, count] : refused) CHECK_MESSAGE(count > 200, reader);
}

}  // namespace flotilla::sql_test::flipped_bits
