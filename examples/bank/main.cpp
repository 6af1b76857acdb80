// Transactions, errors, and a payment that is safe to retry.
#include <iostream>

#include "bank.hpp"

using namespace bank;

int main() {
  DB db = DB::open({.data_dir = "bank.data"}, commands()).value();
  db.call_until_known(deposit("alice", 9000), {.request_id = "opening balance"}).value();

  // The second attempt returns the result of the first one and moves no money.
  for (int attempt = 1; attempt <= 2; ++attempt) {
    const Result<Cents> left = db.call_until_known(transfer("alice", "bob", 2500), {.request_id = "invoice 17"});
    std::cout << "attempt " << attempt << ": alice has " << left.value() << "\n";
  }

  const Result<Cents> sent = db.call(transfer, "bob", "alice", 3000);
  const auto overdrawn = sent ? std::nullopt : model::error_as<Overdrawn>(sent.error());
  if (overdrawn) std::cout << "bob has only " << overdrawn->balance << "\n";

  const ReadTxn txn = db.read().value();  // a consistent view of all tables
  for (const auto& [name, cents] : accounts(txn).all()) std::cout << name << " " << cents << "\n";
}
