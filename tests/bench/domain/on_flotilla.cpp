// The worker of rows.py for a plain table of Flotilla.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <future>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <flotilla/flotilla.hpp>
#include <flotilla/typed.hpp>

#include "members.hpp"

namespace flotilla::bench {
namespace {

constexpr Command<void(std::string)> typed_put{"typed_put"};
constexpr std::size_t large_value_bytes = 16U << 10;
constexpr std::uint64_t large_values = 10'000;
constexpr std::uint64_t rows_per_append = 2000;

void put_pairs(WriteTxn& txn, std::string_view pairs) {
  WriteTable table = txn.table("rows");
  for (; !pairs.empty(); pairs.remove_prefix(pair_bytes))
    table.put(pairs.substr(0, sizeof(Key)), pairs.substr(sizeof(Key), sizeof(Value)));
}

Commands all_commands() {
  Commands commands;
  commands.add("put", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    put_pairs(txn, args[0]);
    return Bytes();
  });
  commands.add("fail", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    put_pairs(txn, args[0]);
    return fail(Errc::not_found, "refused");
  });
  commands.add("put_large", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    txn.table("large").put(args[0], args[1]);
    return Bytes();
  });
  commands.add(typed_put, [](WriteTxn& txn, const std::string& pairs) { put_pairs(txn, pairs); });
  commands.add("update", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    WriteTable table = txn.table("rows");
    std::string row(table.get(args[0]).value());
    ++row[0];
    table.put(args[0], row);
    return Bytes();
  });
  const auto name_keys = [](auto& keys, const Args& args) {
    for (std::size_t at = 0; at < args[0].size(); at += pair_bytes) keys.add("rows", args[0].substr(at, sizeof(Key)));
  };
  commands.prefetch("put", name_keys).prefetch("update", name_keys);
  return commands;
}

class Worker {
 public:
  explicit Worker(const Setup& setup) : keys_(setup.keys), members_(setup, all_commands()) {
    append(members_.leader(), keys_ - std::min(keys_, stored_rows(members_.leader())), 2);
  }

  void run(Turn& turn) {
    DB& db = members_.leader();
    if (turn.work == "settle") return members_.settle();
    if (turn.work == "threads") return block(db, turn);
    if (turn.work == "get") return turn.repeat([&](Random& random) { get(db, random); });
    if (turn.work == "long_scan") return scan(db, 0, turn.count);
    if (turn.work == "scan") return scan_at_random(db, turn);
    if (turn.work == "scan_beside_puts") {
      const std::jthread writer([&](const std::stop_token& stop) { put_steadily(db, Random(~turn.seed), stop); });
      return scan_at_random(db, turn);
    }
    if (turn.work == "append") return append(db, turn.count, turn.in_flight);
    if (turn.work == "put_large") return put_large(db, turn);
    write(db, turn);
  }

 private:
  using Futures = std::deque<std::future<Result<Bytes>>>;

  static void wait_until_fewer(Futures& calls, std::size_t limit) {
    for (; calls.size() >= limit; calls.pop_front()) must(calls.front().get());
  }

  static std::uint64_t stored_rows(DB& db) {
    const ReadTxn txn = db.read().value();
    return txn.table("rows").size();
  }

  static void append(DB& db, std::uint64_t rows, unsigned in_flight) {
    std::uint64_t key = stored_rows(db);
    Random random(key);
    Futures calls;
    for (const std::uint64_t end = key + rows; key < end; wait_until_fewer(calls, in_flight)) {
      std::string pairs;
      for (; key < end && pairs.size() < rows_per_append * pair_bytes; ++key)
        pairs.append(bytes_of(Key(key))).append(bytes_of(Value(random)));
      calls.push_back(db.command("put", {pairs}));
    }
    wait_until_fewer(calls, 1);
  }

  static void put_large(DB& db, Turn& turn) {
    std::string value;
    for (Random random(turn.seed); value.size() < large_value_bytes;) value += bytes_of(random.next());
    run_closed_loop(turn, [&](LoopCaller& caller) {
      const Key key(caller.random.below(large_values));
      db.command("put_large", {bytes_of(key), value}, [&caller](const Result<Bytes>& result) noexcept {
        must(result);
        caller.next();
      });
    });
  }

  /// Makes 10,000 puts per second.
  void put_steadily(DB& db, Random random, const std::stop_token& stop) const {
    constexpr std::size_t in_flight_max = 512;
    Futures calls;
    std::string pairs;
    for (auto due = std::chrono::steady_clock::now(); !stop.stop_requested(); due += std::chrono::milliseconds(1)) {
      std::this_thread::sleep_until(due);
      for (int i = 0; i < 10; ++i) {
        choose(pairs, 1, random);
        calls.push_back(db.command("put", {pairs}));
      }
      wait_until_fewer(calls, in_flight_max);
    }
    wait_until_fewer(calls, 1);
  }

  void choose(std::string& pairs, unsigned count, Random& random) const {
    for (pairs.clear(); count > 0; --count)
      pairs.append(bytes_of(Key(random.below(keys_)))).append(bytes_of(Value(random)));
  }

  void write(DB& db, Turn& turn) const {
    const unsigned puts = turn.work == "ten_puts" ? 10 : 1;
    const bool may_fail = turn.work == "failing";
    const bool has_ids = turn.work == "put_with_id";
    const bool updates = turn.work == "update";
    const std::string_view command = updates ? "update" : "put";
    run_closed_loop(turn, [&](LoopCaller& caller) {
      choose(caller.argument, puts, caller.random);
      if (updates) caller.argument.resize(sizeof(Key));
      const bool fails = may_fail && caller.random.below(10) == 0;
      const auto done = [fails, &caller](const Result<Bytes>& result) noexcept {
        fails ? expect(!result && result.error() == Errc::not_found, "a command did not fail") : must(result);
        caller.next();
      };
      CallOptions call;
      if (has_ids) call.request_id = fmt::format("{:016x}{:016x}", caller.random.next(), caller.random.next());
      db.command(fails ? "fail" : command, {caller.argument}, done, std::move(call));
    });
  }

  void block(DB& db, Turn& turn) const {
    std::vector<std::thread> threads;
    for (Random seeds(turn.seed); threads.size() < turn.in_flight;) {
      threads.emplace_back([&, random = Random(seeds.next())]() mutable {
        for (std::string pairs; turn.take();) {
          choose(pairs, 1, random);
          must(db.call(typed_put, pairs));
        }
      });
    }
    for (std::thread& thread : threads) thread.join();
  }

  void get(DB& db, Random& random) const {
    const ReadTxn txn = db.read().value();
    expect(txn.table("rows").get(bytes_of(Key(random.below(keys_)))).has_value(), "a key is missing");
  }

  void scan_at_random(DB& db, Turn& turn) const {
    turn.repeat([&](Random& random) { scan(db, random.below(keys_ - scanned_rows), scanned_rows); });
  }

  static void scan(DB& db, std::uint64_t from, std::uint64_t rows) {
    const ReadTxn txn = db.read().value();
    std::uint64_t bytes = 0;
    for (const auto [key, value] : txn.table("rows").range(bytes_of(Key(from)))) {
      bytes += key.size() + value.size();
      if (bytes == rows * pair_bytes) return;
    }
    expect(false, "a scan has ended early");
  }

  const std::uint64_t keys_;
  Members members_;
};

}  // namespace
}  // namespace flotilla::bench

int main(int count, char** words) {
  flotilla::bench::Worker worker({count, words});
  flotilla::bench::serve([&](flotilla::bench::Turn& turn) { worker.run(turn); });
}
