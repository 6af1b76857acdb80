// Transfers money as a command and as a transaction, on three members in one process. docs/performance.md has the method.
//
//   transactions [--milliseconds N] [--rounds N] [--callers N] [--directory DIR]
#include <atomic>
#include <chrono>
#include <filesystem>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include <flotilla/flotilla.hpp>
#include <flotilla/http.hpp>
#include <flotilla/model.hpp>
#include "run_program.hpp"
#include "runs.hpp"
#include "tpcc/flags.hpp"

namespace flotilla::bench {

struct Account {
  std::int64_t cents = 0;
  std::string note = {};
};

enum class Fee : std::uint8_t { none, into_total, into_one_row };
struct Transfer {
  int from = 0;
  int to = 0;
  Fee fee = Fee::none;
  std::int64_t number = 0;
};

namespace {

using Clock = std::chrono::steady_clock;

constexpr int account_count = 100'000, fee_account = -1;
constexpr auto accounts = model::table<int, Account>("accounts");
constexpr auto income = model::total("income").sum(&Account::cents);
constexpr auto fees = model::table<std::int64_t, Account>("fees", income);
constexpr Command<void(Transfer)> transfer{"transfer"};
constexpr Command<void()> fill{"fill"};

void move_money(model::Reader txn, const Transfer& wanted, const auto& put) {
  Account from = accounts(txn).at(wanted.from), to = accounts(txn).at(wanted.to);
  Account bank = wanted.fee == Fee::into_one_row ? accounts(txn).at(fee_account) : Account();
  from.cents -= wanted.fee == Fee::none ? 5 : 6;
  to.cents += 5;
  bank.cents += 1;
  put(accounts, wanted.from, from);
  put(accounts, wanted.to, to);
  if (wanted.fee == Fee::into_one_row) put(accounts, fee_account, bank);
  if (wanted.fee == Fee::into_total) put(fees, wanted.number, bank);
}

Commands program() {
  Commands commands;
  commands.add(accounts, fees).add(model::writable(accounts, fees));
  commands.add(transfer, [](WriteTxn& txn, const Transfer& wanted) {
    move_money(txn, wanted, [&](const auto& table, auto key, const Account& row) { table(txn).put(key, row); });
  });
  return commands.add(fill, [](WriteTxn& txn) {
    for (int key = fee_account; key < account_count; ++key) accounts(txn).put(key, {0, std::string(30, 'x')});
  });
}

struct Workload {
  std::string name;
  int accounts_used = account_count;
  Fee fee = Fee::none;
};

struct Round {
  double per_second = 0;
  double attempts = 0;  ///< for each transfer that has committed
};

Round run_round(DB& db, const Workload& load, bool as_transaction, int callers, std::chrono::milliseconds span) {
  static std::atomic<std::int64_t> numbers = 0;
  std::atomic<std::int64_t> done = 0, attempts = 0;
  const Clock::time_point begun = Clock::now();
  const auto call_until_end = [&] {
    std::minstd_rand random(std::random_device{}());
    const auto below = [&random](int bound) { return static_cast<int>(random() % bound); };
    while (Clock::now() - begun < span) {
      const int from = below(load.accounts_used);
      const Transfer wanted{from, (from + 1 + below(load.accounts_used - 1)) % load.accounts_used, load.fee, ++numbers};
      const auto function = [&](model::Transaction& txn) {
        ++attempts;
        move_money(txn, wanted, [&](const auto& table, auto key, const Account& row) { txn.put(table, key, row); });
      };
      if (as_transaction ? db.transact(function) : db.call(transfer, wanted)) ++done;
    }
  };
  std::vector<std::thread> threads(callers);
  for (std::thread& thread : threads) thread = std::thread(call_until_end);
  for (std::thread& thread : threads) thread.join();
  const auto count = static_cast<double>(done);
  return {count / std::chrono::duration<double>(Clock::now() - begun).count(), static_cast<double>(attempts) / count};
}

std::vector<DB> open_members(const std::filesystem::path& directory) {
  std::vector<DB> members;
  for (const char* const name : {"1", "2", "3"}) {
    Options options{.data_dir = directory / name};
    options.listen = "127.0.0.1:0";
    options.election_timeout = std::chrono::seconds(3);
    options.bootstrap = members.empty();
    if (!members.empty()) options.join = {members[0].status().listen};
    options.log_sink = [](LogLevel, std::string_view) {};
    members.push_back(DB::open(options, program()).value());
  }
  must(members[0].wait_ready(3));
  return members;
}

void compare(tpcc::Flags flags) {
  const std::chrono::milliseconds span(flags.number("--milliseconds", 1000));
  const int rounds = flags.number("--rounds", 5), callers = flags.number("--callers", 32);
  const RunDirectory directory(flags.text("--directory", std::filesystem::temp_directory_path()));
  flags.expect_no_more();
  std::vector<DB> members = open_members(directory.path());
  DB& db = members[0];
  must(db.migrate());
  must(db.call(fill));
  fmt::print("{:<24}{:>12}{:>16}{:>8}{:>10}\n", "", "commands/s", "transactions/s", "ratio", "attempts");
  for (const Workload& load : {Workload{"100,000 accounts"},
                               {"a fee into a total", account_count, Fee::into_total},
                               {"100 accounts", 100},
                               {"a fee into one row", account_count, Fee::into_one_row}}) {
    std::vector<double> commands, transactions, ratios, attempts;
    for (int round = 0; round < rounds; ++round) {
      commands.push_back(run_round(db, load, false, callers, span).per_second);
      const Round other = run_round(db, load, true, callers, span);
      transactions.push_back(other.per_second);
      ratios.push_back(other.per_second / commands.back());
      attempts.push_back(other.attempts);
    }
    fmt::print("{:<24}{:>12.0f}{:>16.0f}{:>8.2f}{:>10.2f}\n", load.name, median(commands), median(transactions),
               median(ratios), median(attempts));
  }
  must(serve_http(db));
  std::fflush(stdout);
  run_program(
      {"/usr/bin/env", "PYTHONPATH=lib/python", "python3", "-B", "tests/bench/transactions.py", db.status().listen});

  const ReadTxn txn = db.read().value();
  std::int64_t sum = fees(txn).total(income).sum;
  for (const auto& [key, row] : accounts(txn).all()) sum += row.cents;
  if (sum != 0) throw std::runtime_error("money was made or lost");
}

}  // namespace
}  // namespace flotilla::bench

int main(int count, char** words) try {
  flotilla::bench::compare({count, words});
} catch (const std::exception& error) {
  fmt::print(stderr, "transactions: {}\n", error.what());
  return 1;
}
