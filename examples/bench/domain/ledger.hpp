// A ledger: each command stores a batch of transfers, with two indexes, and updates both accounts of each.
// Rows have 128 bytes. Accounts are drawn uniformly. Ids ascend, and a repeated id is refused.
#pragma once

#include <array>
#include <cstdint>
#include <cstring>
#include <string>

#include <flotilla/flotilla.hpp>

#include "worker.hpp"

namespace flotilla::bench::ledger {

inline constexpr std::uint64_t account_count = 10'000;
inline constexpr std::uint64_t batch_transfers = 8189;
inline constexpr std::uint64_t batch_count = 250;

struct Transfer {
  std::uint64_t id, debit, credit, amount;
  std::array<std::uint64_t, 12> unused;
};
struct Account {
  std::uint64_t debits, credits;
  std::array<std::uint64_t, 14> unused;
};

template <class T>
T row_of(std::string_view bytes) {
  T row{};
  if (!bytes.empty()) std::memcpy(&row, bytes.data(), sizeof row);
  return row;
}

inline Result<Bytes> create_transfers(WriteTxn& txn, const Args& args) {
  WriteTable accounts = txn.table("accounts"), transfers = txn.table("transfers");
  WriteTable by_debit = txn.table("by_debit"), by_credit = txn.table("by_credit");
  const auto book = [&](std::uint64_t id, std::uint64_t Account::*side, std::uint64_t amount) {
    auto account = row_of<Account>(accounts.get(bytes_of(Key(id))).value_or(""));
    account.*side += amount;
    accounts.put(bytes_of(Key(id)), bytes_of(account));
  };
  for (std::string_view rest = args[0]; !rest.empty(); rest.remove_prefix(sizeof(Transfer))) {
    const auto transfer = row_of<Transfer>(rest);
    if (!transfers.insert(bytes_of(Key(transfer.id)), bytes_of(transfer))) return fail(Errc::command_failed, "exists");
    book(transfer.debit, &Account::debits, transfer.amount);
    book(transfer.credit, &Account::credits, transfer.amount);
    by_debit.put(bytes_of(Key(transfer.debit, transfer.id)), "");
    by_credit.put(bytes_of(Key(transfer.credit, transfer.id)), "");
  }
  return Bytes();
}

/// Makes the batches, and knows what the ledger must then hold.
class Bank {
 public:
  std::string next_batch() {
    std::string batch;
    batch.reserve(batch_transfers * sizeof(Transfer));
    for (std::uint64_t i = 0; i < batch_transfers; ++i) {
      const std::uint64_t debit = random_.below(account_count);
      const Transfer transfer{++transfers_,
                              debit,
                              (debit + 1 + random_.below(account_count - 1)) % account_count,
                              1 + random_.below(1000),
                              {}};
      amounts_ += transfer.amount;
      batch += bytes_of(transfer);
    }
    return batch;
  }
  bool is_balanced(const ReadTxn& txn) const {
    Account sum{};
    for (const auto [key, row] : txn.table("accounts").all()) {
      sum.debits += row_of<Account>(row).debits;
      sum.credits += row_of<Account>(row).credits;
    }
    return sum.debits == amounts_ && sum.credits == amounts_ && txn.table("transfers").size() == transfers_;
  }

 private:
  Random random_{1};
  std::uint64_t transfers_ = 0;
  std::uint64_t amounts_ = 0;
};

}  // namespace flotilla::bench::ledger
