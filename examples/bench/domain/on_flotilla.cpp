// The worker of rows.py for Flotilla. It also compiles against release 1.0.0.
//
//   on_flotilla DIRECTORY KEYS WRITE_BUFFER_BYTES [ADDRESS...]
//
// With addresses, this process runs a member at each, and calls the leader.
#include <algorithm>
#include <deque>
#include <filesystem>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include <flotilla/flotilla.hpp>
#include <flotilla/typed.hpp>

#include "ledger.hpp"
#include "worker.hpp"

namespace flotilla::bench {
namespace {

constexpr std::size_t pair_bytes = sizeof(Key) + sizeof(Value);
constexpr Command<void(std::string)> typed_put{"typed_put"};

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
  commands.add(typed_put, [](WriteTxn& txn, const std::string& pairs) { put_pairs(txn, pairs); });
  commands.add("create_transfers", ledger::create_transfers);
  return commands;
}

template <class T>
void must(const Result<T>& result) {
  if (!result) throw std::runtime_error(result.error().message());
}

class Worker {
 public:
  explicit Worker(const std::vector<std::string>& words) : keys_(std::stoull(words.at(1))) {
    Options options;
    if (words.at(2) != "0") must(set_option(options, "write_buffer_bytes", words[2]));
    options.cluster.assign(words.begin() + 3, words.end());
    options.command_timeout = std::chrono::minutes(2);
    for (std::size_t i = 0; i < std::max<std::size_t>(options.cluster.size(), 1); ++i) {
      options.data_dir = std::filesystem::path(words[0]) / std::to_string(i);
      if (!options.cluster.empty()) options.listen = options.cluster[i];
      members_.push_back(DB::open(options, all_commands()).value());
    }
    fill(leader());
  }

  void run(Turn& turn) {
    DB& db = leader();
    if (turn.work == "nothing") return;
    if (turn.work == "settle") return settle();
    if (turn.work == "ledger") return transfer(db, turn);
    if (turn.work == "threads") return block(db, turn);
    if (turn.work == "get") return turn.repeat([&](Random& random) { get(db, random); });
    if (turn.work == "scan") return turn.repeat([&](Random& random) { scan(db, random); });
    std::deque<Caller> callers;
    std::vector<std::future<void>> ends;
    for (Random seeds(turn.seed); callers.size() < turn.in_flight;) {
      callers.push_back({db, turn, Random(seeds.next())});
      ends.push_back(callers.back().ended.get_future());
      call(callers.back());
    }
    for (std::future<void>& end : ends) end.get();
  }

 private:
  /// Each completion issues the next call.
  struct Caller {
    DB& db;
    Turn& turn;
    Random random;
    unsigned puts = turn.work == "ten_puts" ? 10 : 1;
    bool may_fail = turn.work == "failing";
    bool fails = false;
    std::string pairs = {};
    std::promise<void> ended = {};
  };

  DB& leader() {
    must(members_.front().barrier().get());
    const auto leads = std::ranges::find_if(members_, [](const DB& db) { return db.status().role == Role::leader; });
    return leads == members_.end() ? members_.front() : *leads;
  }

  void fill(DB& db) const {
    Random random(0);
    const auto stored = [](const ReadTxn& txn) { return txn.table("rows").size(); };
    std::uint64_t key = stored(db.read().value());
    do {  // so even a restart ends with a command
      std::string pairs;
      for (; key < keys_ && pairs.size() < 1'000'000; ++key)
        pairs.append(bytes_of(Key(key))).append(bytes_of(Value(random)));
      must(db.command("put", {pairs}).get());
    } while (key < keys_);
  }

  void settle() {
    for (DB& db : members_) {
      must(db.barrier().get());
      must(db.checkpoint().get());
    }
  }

  void choose(std::string& pairs, unsigned count, Random& random) const {
    for (pairs.clear(); count > 0; --count)
      pairs.append(bytes_of(Key(random.below(keys_)))).append(bytes_of(Value(random)));
  }

  void call(Caller& caller) {
    if (caller.turn.is_over) return std::promise(std::move(caller.ended)).set_value();
    choose(caller.pairs, caller.puts, caller.random);
    caller.fails = caller.may_fail && caller.random.below(10) == 0;
    caller.db.command(
        caller.fails ? "fail" : "put", {caller.pairs}, [this, &caller](const Result<Bytes>& result) noexcept {
          caller.fails ? expect(!result && result.error() == Errc::not_found, "a command did not fail") : must(result);
          ++caller.turn.done;
          call(caller);
        });
  }

  void block(DB& db, Turn& turn) const {
    std::vector<std::thread> threads;
    for (Random seeds(turn.seed); threads.size() < turn.in_flight;) {
      threads.emplace_back([&, random = Random(seeds.next())]() mutable {
        for (std::string pairs; !turn.is_over; ++turn.done) {
          choose(pairs, 1, random);
          must(db.call(typed_put, pairs));
        }
      });
    }
    for (std::thread& thread : threads) thread.join();
  }

  /// A ledger gets slower as it grows, so this takes a fixed number of batches and not a fixed time.
  void transfer(DB& db, Turn& turn) {
    std::deque<std::future<Result<Bytes>>> calls;
    for (std::uint64_t left = ledger::batch_count;; calls.pop_front()) {
      for (; left > 0 && calls.size() < turn.in_flight; --left)
        calls.push_back(db.command("create_transfers", {bank_.next_batch()}));
      if (calls.empty()) break;
      must(calls.front().get());
      turn.done += ledger::batch_transfers;
    }
    expect(bank_.is_balanced(db.read().value()), "the ledger is not balanced");
  }

  void get(DB& db, Random& random) const {
    const ReadTxn txn = db.read().value();
    expect(txn.table("rows").get(bytes_of(Key(random.below(keys_)))).has_value(), "a key is missing");
  }

  void scan(DB& db, Random& random) const {
    const ReadTxn txn = db.read().value();
    std::uint64_t bytes = 0;
    for (const auto [key, value] : txn.table("rows").range(bytes_of(Key(random.below(keys_ - scanned_rows))))) {
      bytes += key.size() + value.size();
      if (bytes == scanned_rows * pair_bytes) return;
    }
    expect(false, "a scan has ended early");
  }

  const std::uint64_t keys_;
  std::vector<DB> members_;
  ledger::Bank bank_;
};

}  // namespace
}  // namespace flotilla::bench

int main(int count, char** words) {
  flotilla::bench::Worker worker({words + 1, words + count});
  flotilla::bench::serve([&](flotilla::bench::Turn& turn) { worker.run(turn); });
}
