// Random commands on three stores: one with a write buffer, one without, and one whose failing commands write nothing. They must not
// differ in anything that can be seen. FLOTILLA_SEEDS sets the number of seeds.
#include <array>
#include <deque>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/random.hpp"
#include "state/support.hpp"
#include "state/txn/verification.hpp"

using namespace state_test;

namespace {

using flotilla::Cursor;
using flotilla::Random;

constexpr std::array<std::string_view, 4> twin_tables{"plain", "duplicates", "other", "rare"};

/// Makes random calls, and notes all that they return.
class Player {
 public:
  Player(std::uint64_t seed, std::uint64_t keys) : random_(seed), keys_(keys) {}

  std::string read(const Table& table) {
    Cursor cursor = table.cursor();
    for (int i = 0; i < 40; ++i) look(table, cursor);
    return notes();
  }
  std::string write(WriteTxn& txn) {
    for (int round = 0; round < 3; ++round) {
      const std::string_view name = twin_tables.at(random_.one_in(100) ? 3 : random_.below(3));
      flotilla::WriteTable table = name == "duplicates" ? txn.duplicates_table(name) : txn.table(name);
      Cursor cursor = table.cursor();
      for (std::uint64_t left = random_.below(random_.one_in(20) ? 400 : 12); left > 0; --left)
        random_.one_in(3) ? look(table, cursor) : change(table);
    }
    if (random_.one_in(5)) txn.schedule_after(std::chrono::seconds(random_.below(100)), "refuse", {});
    for (const auto& timer : txn.timers(random_.one_in(8) ? 2 : 0)) note(txn.cancel(timer.id));
    return notes();
  }

 private:
  std::string word(std::uint64_t count) {
    const std::uint64_t number = random_.below(count);
    std::string bytes = std::to_string(number);
    if (number % 7 == 0) bytes.resize(number % 49 == 0 ? 511 : 4 + number % 20, number % 2 == 0 ? '\0' : '\xff');
    return bytes;
  }
  std::string key(const Table& table) { return word(table.kind() == TableKind::plain ? keys_ : 3 + keys_ / 100); }
  std::string value(const Table& table) {
    if (table.kind() != TableKind::plain || random_.one_in(2)) return word(keys_);
    std::string bytes(random_.below(random_.one_in(40) ? 9000 : 60), 'v');
    if (!bytes.empty()) bytes.back() = static_cast<char>(random_.next());
    return bytes;
  }
  void note(std::uint64_t number) { numbers_ += std::to_string(number) + " "; }
  /// The views are read last, so they must have survived all writes.
  std::string notes() const {
    std::string all = numbers_;
    for (const std::string_view view : views_) all.append(view).append("|");
    return std::to_string(std::hash<std::string>()(all));
  }

  void change(flotilla::WriteTable& table) {
    const std::string at = key(table);
    const std::string bytes = value(table);
    const std::uint64_t choice = random_.below(2000);
    if (choice == 0) return note(table.clear().has_value());
    if (choice < (table.kind() == TableKind::plain ? 500 : 30)) return note(table.remove(at));
    if (choice < 600) return note(table.remove(at, bytes));
    note(choice < 900 ? table.insert(at, bytes) : table.put(at, bytes).has_value());
  }

  void scan(flotilla::Range range) {
    std::uint64_t left = random_.below(70);
    for (const auto [at, bytes] : range) {
      views_.insert(views_.end(), {at, bytes});
      if (left-- == 0) break;
    }
  }

  void look(const Table& table, Cursor& cursor) {
    const std::string at = key(table);
    const std::string other = word(keys_);
    switch (random_.below(20)) {
      case 0: return note(table.size());
      case 1: return note(table.contains(at, other));
      case 2: return views_.push_back(table.get(at).value_or("none"));
      case 3: return scan(table.range(at, other));
      case 4: return scan(table.range_backward(at, other));
      case 5: return scan(table.values(at));
      case 6: note(cursor.first()); break;
      case 7: note(cursor.last()); break;
      case 8: note(cursor.seek(random_.one_in(4) ? at + other : at)); break;
      case 9: note(cursor.find(at)); break;
      case 10: note(cursor.find(at, random_.one_in(4) ? other + at : other)); break;
      case 11: note(cursor.next_key()); break;
      default: note(random_.one_in(2) ? cursor.next() : cursor.previous());
    }
    views_.insert(views_.end(), {cursor.key(), cursor.value()});
  }

  Random random_;
  const std::uint64_t keys_;
  std::string numbers_;
  std::vector<std::string_view> views_;
};

class Twins {
 public:
  explicit Twins(std::uint64_t seed)
      : random_(seed),
        keys_(std::array{12, 300, 5000}.at(seed % 3)),
        rigs_{Rig(commands(false), sized(0)), Rig(commands(true), sized(0)),
              Rig(commands(true), sized(std::size_t{4096} << 3 * (seed % 4)))} {}

  /// Returns how many batches have ended in the buffer.
  int run() {
    int buffered = 0;
    Store& store = rigs_.back().store();
    for (int round = 0; round < 150; ++round) {
      apply();
      buffered += store.disk().buffer_usage().bytes > 0 ? 1 : 0;
      if (random_.one_in(15)) store.disk().seal_buffer();
      if (random_.one_in(30)) REQUIRE(store.disk().flush());
      for (Rig& rig : rigs_) REQUIRE((round % 50 != 49 || rig.store().disk().checkpoint()));
      read();
    }
    readers_.clear();
    for (Rig& rig : rigs_) {
      rig.close();
      REQUIRE((dump(rig.options().directory) == dump(rigs_.front().options().directory)));
    }
    return buffered;
  }

 private:
  static std::function<void(StoreOptions&)> sized(std::size_t bytes) {
    return [bytes](StoreOptions& options) { options.buffer.bytes = bytes; };
  }
  Commands commands(bool writes_before_failing) const {
    Commands all = test_commands();
    all.add("play", [writes_before_failing, keys = keys_](WriteTxn& txn, const Args& args) -> Result<Bytes> {
      const std::uint64_t seed = std::stoull(std::string(args[0]));
      if (seed % 4 != 0) return Player(seed, keys).write(txn);
      if (writes_before_failing) Player(seed, keys).write(txn);
      return flotilla::fail(Errc::not_found, "on purpose");
    });
    return all;
  }

  void apply() {
    std::vector<Entry> entries;
    for (const std::uint64_t count = 1 + random_.below(6); entries.size() < count;)
      entries.push_back(
          command_entry(rigs_.front().next_index() + entries.size(), "play", {std::to_string(random_.next())}));
    std::vector<std::string> results;
    for (Rig& rig : rigs_) {
      std::string& all = results.emplace_back();
      const std::vector<Outcome> outcomes = rig.apply(entries).value();
      for (const Outcome& outcome : outcomes)
        all += outcome.result ? *outcome.result : outcome.result.error().message();
      const auto due = rig.store().due_timers(50'000'000, {}, [](auto, auto) { return false; });
      all += fmt::format(" {} {} {}", rig.store().applied().digest, rig.store().machine().next_timer(),
                         due.value().commands.size());
      REQUIRE(all == results.front());
    }
  }

  /// A command reads with LMDB's own cursor, so it says what the readers must find, now and later.
  void read() {
    Readers readers{random_.next(), twin_tables.at(random_.below(3)), {}, {}};
    for (Rig& rig : rigs_) {
      const auto seen = rig.run([&](WriteTxn& txn) -> Result<Bytes> {
        const Table table =
            readers.table == "duplicates" ? txn.duplicates_table(readers.table) : txn.table(readers.table);
        return table.exists() ? Player(readers.seed, keys_).read(table) : "";
      });
      if (readers.txns.empty()) readers.expected = seen.value();
      readers.txns.push_back(rig.read());
    }
    if (!readers.expected.empty()) readers_.push_back(std::move(readers));
    for (; !readers_.empty() && !random_.one_in(2); readers_.pop_front()) {
      const Readers& oldest = readers_.front();
      for (const ReadTxn& txn : oldest.txns) {
        REQUIRE(Player(oldest.seed, keys_).read(txn.table(oldest.table)) == oldest.expected);
        REQUIRE(txn.digest() == oldest.txns.front().digest());
        if (oldest.seed % 10 == 0) REQUIRE(flotilla::state::verify_tables(txn, [] { return false; }));
      }
    }
  }

  struct Readers {
    std::uint64_t seed;
    std::string_view table;
    std::string expected;
    std::vector<ReadTxn> txns;
  };
  Random random_;
  const std::uint64_t keys_;
  std::array<Rig, 3> rigs_;
  std::deque<Readers> readers_;
};

}  // namespace

TEST_CASE("results, digests, readers and files are the same with a write buffer, and with undone commands") {
  const char* const wanted = std::getenv("FLOTILLA_SEEDS");
  const std::uint64_t seeds = wanted == nullptr ? 12 : std::stoull(wanted);
  std::uint64_t buffered = 0;
  for (std::uint64_t seed = first_seed(); seed < first_seed() + seeds; ++seed) {
    CAPTURE(seed);
    buffered += Twins(seed).run();
  }
  CHECK(buffered > 50 * seeds);
}
