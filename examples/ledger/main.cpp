// Opens three accounts, books one batch of transfers, and prints a statement.
#include <iostream>

#include "ledger.hpp"

int main() {
  constexpr std::uint32_t euro = 978;
  constexpr ledger::Id bank = 1, alice = 2, bob = 3;
  flotilla::DB db = flotilla::DB::open({.data_dir = "ledger.data"}, ledger::commands()).value();
  db.call(ledger::open_accounts, {{bank, euro, true}, {alice, euro}, {bob, euro}}).value();

  const auto refused = db.call(ledger::book, {{101, bank, alice, 5000, euro},
                                              {102, alice, bob, 1200, euro},
                                              {103, alice, bob, 9000, euro},
                                              {104, alice, bank, 300, euro}});
  for (const auto [id, why] : refused.value())
    std::cout << "transfer " << id << (why == ledger::Outcome::no_funds ? " lacks funds\n" : " was refused\n");

  const flotilla::ReadTxn txn = db.read().value();
  for (const auto& [id, paid] : ledger::transfers(txn).by(ledger::by_debit, alice))
    std::cout << "transfer " << id << " paid " << paid.amount << " to account " << paid.credit << "\n";
  const ledger::Account account = ledger::accounts(txn).at(alice);
  std::cout << "balance: " << account.credits - account.debits << "\n";
}
