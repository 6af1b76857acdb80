// The tables and commands of a small bank. main.cpp calls them, server.cpp serves them, and test.cpp tests them.
#pragma once

#include <cstdint>
#include <limits>
#include <string>
#include <string_view>

#include <flotilla/flotilla.hpp>
#include <flotilla/model.hpp>

namespace bank {

using namespace flotilla;
using Cents = std::int64_t;

inline constexpr auto accounts = model::table<std::string, Cents>("accounts");
inline constexpr Command<Cents(std::string, Cents)> deposit{"deposit"};
inline constexpr Command<Cents(std::string, std::string, Cents)> transfer{"transfer", "from", "to", "cents"};

struct BadAmount {
  Cents amount = 0;
  static constexpr std::string_view error_name = "bad_amount";
};
struct Overdrawn {
  Cents balance = 0;
  static constexpr std::string_view error_name = "overdrawn";
};

/// Returns the new balance.
inline Result<Cents> run_deposit(WriteTxn& txn, const std::string& to, Cents amount) {
  const Cents balance = accounts(txn).get(to).value_or(0);
  if (amount <= 0 || amount > std::numeric_limits<Cents>::max() - balance) return model::reject(BadAmount{amount});
  accounts(txn).put(to, balance + amount);
  return balance + amount;
}

/// Returns the sender's new balance.
inline Result<Cents> run_transfer(WriteTxn& txn, const std::string& from, const std::string& to, Cents amount) {
  const Cents balance = accounts(txn).get(from).value_or(0);
  if (amount <= 0) return model::reject(BadAmount{amount});
  if (amount > balance) return model::reject(Overdrawn{balance});
  accounts(txn).put(from, balance - amount);
  if (auto paid = run_deposit(txn, to, amount); !paid) return paid;  // an error rolls back the line above, too
  return accounts(txn).at(from);
}

inline Commands commands() {
  Commands all;
  all.add(accounts).add(deposit, run_deposit).add(transfer, run_transfer);
  all.add(model::correctable(accounts));  // lets an administrator use `flotilla put` and `flotilla del`
  return all;
}

}  // namespace bank
