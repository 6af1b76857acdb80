// The commands of the members. Each result begins with the index of the log entry.
//
//   write KEY VALUE                 the table `register`
//   swap KEY EXPECTED VALUE         returns the old value, and writes only if it was EXPECTED; 0 if there is none
//   append KEY VALUE                a list, in the table `list`
//   add KEY                         adds one to a value of the table `counter`, and returns the sum
//   transfer KEY FROM TO AMOUNT     moves money between two accounts of a bank, and returns all balances
//   write_later KEY VALUE           starts a timer that calls `write`
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "flotilla/command.hpp"
#include "flotilla/txn.hpp"

namespace chaos {

constexpr int accounts = 5;
constexpr std::int64_t balance_at_first = 100;

/// The balances of all accounts of a bank as one number, with three digits for each account.
template <class Txn>
std::int64_t balances(Txn& txn, const std::string& bank) {
  const auto table = txn.table("bank");
  std::int64_t all = 0;
  for (int account = 0; account < accounts; ++account) {
    const auto balance = table.get(bank + '/' + std::to_string(account));
    all = 1000 * all + (balance ? std::stoll(std::string(*balance)) : balance_at_first);
  }
  return all;
}

/// Each edited build of the program has a value of its own, with which it refuses some transfers. The original has 0.
extern const std::int64_t refused_amount;

/// Each command of this process waits for so many milliseconds, or until this is lowered.
inline std::atomic<std::int64_t> command_delay = 0;

/// Registers the versions 1 to `newest` of each command.
flotilla::Commands commands(unsigned newest);

}  // namespace chaos
