// The database of the benchmark, with its program and a closed loop of calls.
#pragma once

#include <algorithm>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>

#include <flotilla/flotilla.hpp>
#include <flotilla/model.hpp>
#include "figures.hpp"
#include "runs.hpp"

namespace flotilla::bench::cliffs {

using Number = std::uint64_t;

inline constexpr auto numbers = model::table<Number, Number>("numbers");
inline constexpr model::Query<Number()> count_numbers{"count_numbers"};
/// Sums up ten rows. Its second argument only makes calls differ.
inline constexpr model::Query<Number(Number, Number)> sum_from{"sum_from", "first", "count"};

inline std::string key_of(Number number) {
  return fmt::format("{:016}", number);
}

inline std::string value_of(Number seed) {
  return fmt::format("{:<100}", seed);
}

inline Commands program() {
  Commands commands;
  const auto add = [&](const char* name, void (*run)(WriteTxn&, Number, Number)) {
    commands.add(name, [run](WriteTxn& txn, const Args& args) -> Result<Bytes> {
      run(txn, std::stoull(Bytes(args[0])), std::stoull(Bytes(args[1])));
      return Bytes();
    });
  };
  add("fill", [](WriteTxn& txn, Number from, Number to) {
    const std::string value = value_of(0);
    for (WriteTable table = txn.table("t"); from < to; ++from) table.put(key_of(from), value);
  });
  add("put", [](WriteTxn& txn, Number key, Number seed) { txn.table("t").put(key_of(key), value_of(seed)); });
  add("blob", [](WriteTxn& txn, Number key, Number size) { txn.table("blobs").put(key_of(key), Bytes(size, 'b')); });
  add("job", [](WriteTxn& txn, Number length, Number) {
    WriteTable jobs = txn.table("jobs");
    jobs.put(key_of(txn.index().value), value_of(0));
    if (Cursor head = jobs.cursor(); jobs.size() > length && head.first()) jobs.remove(head.key());
  });
  add("numbers", [](WriteTxn& txn, Number from, Number to) {
    for (auto table = numbers(txn); from < to; ++from) table.put(from, from);
  });
  add("count", [](WriteTxn& txn, Number expected, Number writes) {
    if (writes != 0) numbers(txn).put(0, txn.index().value);
    if (numbers(txn).range(1).count() != expected) throw std::logic_error("the count is wrong");
  });
  commands.add(numbers).add(count_numbers, [](const ReadTxn& txn) -> Number { return numbers(txn).range(1).count(); });
  return commands.add(sum_from, [](const ReadTxn& txn, Number first, Number) {
    Number sum = 0;
    for (const auto [key, value] : txn.table("t").range(key_of(first), key_of(first + 10)))
      sum += std::stoull(Bytes(value.substr(0, 15)));
    return sum;
  });
}

class Subject {
 public:
  struct Call {
    const char* name;
    Number first = 0;
    Number second = 0;
    std::string request_id = {};
  };
  /// Gets a number that no earlier call had.
  using Choice = std::function<Call(Number)>;

  explicit Subject(const std::string& parent) : directory_(parent), db_(open()) { must(db_.migrate()); }

  DB& db() { return db_; }
  void call(const Call& one) {
    db_.command(one.name, {std::to_string(one.first), std::to_string(one.second)}).get().value();
  }
  void fill(const char* command, Number rows) {
    constexpr Number step = 10'000;
    for (Number from = 0; from < rows; from += step) call({command, from, std::min(rows, from + step)});
    settle();
  }
  /// Makes all replaced pages free, which takes more than one checkpoint.
  void settle() {
    for (int i = 0; i < 3; ++i) run(1, 1, [](Number) { return Call{"blob", 0, 1}; });
  }
  /// Makes `count` calls, and then a checkpoint, which includes a flush. Returns the time of the slowest call.
  Seconds run(Number in_flight, Number count, const Choice& choose) {
    end_ = issued_ + count;
    loops_ = in_flight;
    slowest_ = {};
    for (Number i = 0; i < in_flight; ++i) go_on(choose, {}, Bytes());
    std::unique_lock lock(mutex_);
    ended_.wait(lock, [this] { return loops_ == 0; });
    must(outcome_);
    must(db_.checkpoint().get());
    return slowest_;
  }

 private:
  DB open() const {
    Options options;
    options.data_dir = directory_.path();
    options.command_timeout = std::chrono::minutes(2);
    return DB::open(options, program()).value();
  }
  void go_on(const Choice& choose, Seconds taken, const Result<Bytes>& last) {
    std::unique_lock lock(mutex_);
    slowest_ = std::max(slowest_, taken);
    if (!last) outcome_ = fail(last.error());
    if (issued_ == end_ || !outcome_) {
      if (--loops_ == 0) ended_.notify_all();
      return;
    }
    const Call one = choose(issued_++);
    lock.unlock();
    const auto done = [this, &choose, begin = Clock::now()](const Result<Bytes>& result) {
      go_on(choose, Clock::now() - begin, result);
    };
    db_.command(one.name, {std::to_string(one.first), std::to_string(one.second)}, done,
                {.request_id = one.request_id});
  }

  RunDirectory directory_;
  std::mutex mutex_;  ///< guards the next ones while calls are in flight
  std::condition_variable ended_;
  Number issued_ = 0;
  Number end_ = 0;
  Number loops_ = 0;
  Seconds slowest_{};
  Result<void> outcome_;
  DB db_;
};

}  // namespace flotilla::bench::cliffs
