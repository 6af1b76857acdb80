// A double-entry ledger. One command books thousands of transfers, and each account has a statement.
#pragma once

#include <cstdint>
#include <vector>

#include <flotilla/flotilla.hpp>
#include <flotilla/model.hpp>

namespace ledger {

namespace model = flotilla::model;
using Id = std::uint64_t;

/// Amounts are in the smallest unit of the currency.
struct Account {
  std::uint32_t currency = 0;
  bool may_overdraw = false;
  std::uint64_t owner = 0;
  std::uint64_t debits = 0;
  std::uint64_t credits = 0;
};

struct Transfer {
  Id debit = 0;
  Id credit = 0;
  std::uint64_t amount = 0;
  std::uint32_t currency = 0;
  std::uint16_t purpose = 0;
  std::uint64_t reference = 0;  ///< the caller's own number, such as that of an invoice
  flotilla::LogTime booked = {};
};

struct NewAccount {
  Id id = 0;
  std::uint32_t currency = 0;
  bool may_overdraw = false;
  std::uint64_t owner = 0;
};

struct NewTransfer {
  Id id = 0;
  Id debit = 0;
  Id credit = 0;
  std::uint64_t amount = 0;
  std::uint32_t currency = 0;
  std::uint16_t purpose = 0;
  std::uint64_t reference = 0;
};

enum class Outcome : std::uint8_t { booked, exists, no_account, same_account, other_currency, no_funds, too_large };

struct Refusal {
  Id id = 0;
  Outcome why = Outcome::exists;
};

constexpr auto by_debit = model::index("by_debit", &Transfer::debit).log_structured();
constexpr auto by_credit = model::index("by_credit", &Transfer::credit).log_structured();
constexpr auto transfers = model::table<Id, Transfer>("transfers", by_debit, by_credit);
constexpr auto accounts = model::table<Id, Account>("accounts");

// Both return what they have refused, and carry out the rest.
constexpr flotilla::Command<std::vector<Refusal>(std::vector<NewAccount>)> open_accounts{"open_accounts"};
constexpr flotilla::Command<std::vector<Refusal>(std::vector<NewTransfer>)> book{"book"};

inline Outcome judge(const NewTransfer& one, const Account* from, const Account* to) {
  if (from == nullptr || to == nullptr) return Outcome::no_account;
  if (from == to) return Outcome::same_account;
  if (from->currency != one.currency || to->currency != one.currency) return Outcome::other_currency;
  if (one.amount > UINT64_MAX - from->debits || one.amount > UINT64_MAX - to->credits) return Outcome::too_large;
  return from->may_overdraw || from->debits + one.amount <= from->credits ? Outcome::booked : Outcome::no_funds;
}

inline std::vector<Refusal> book_all(flotilla::WriteTxn& txn, const std::vector<NewTransfer>& batch) {
  auto booked = transfers(txn);
  std::vector<Refusal> refused;
  std::vector<Id> ids;
  for (const NewTransfer& one : batch) ids.insert(ids.end(), {one.debit, one.credit});
  accounts(txn).update_many(ids, [&](auto& rows) {
    for (const NewTransfer& one : batch) {
      Account* const from = rows.find(one.debit);
      Account* const to = rows.find(one.credit);
      const Outcome outcome = booked.contains(one.id) ? Outcome::exists : judge(one, from, to);
      if (outcome != Outcome::booked) {
        refused.push_back({one.id, outcome});
        continue;
      }
      booked.put(one.id, {one.debit, one.credit, one.amount, one.currency, one.purpose, one.reference, txn.time()});
      from->debits += one.amount;
      to->credits += one.amount;
    }
  });
  return refused;
}

inline std::vector<Refusal> open_all(flotilla::WriteTxn& txn, const std::vector<NewAccount>& batch) {
  std::vector<Refusal> refused;
  for (const NewAccount& one : batch) {
    if (!accounts(txn).insert(one.id, {one.currency, one.may_overdraw, one.owner})) refused.push_back({one.id});
  }
  return refused;
}

inline flotilla::Commands commands() {
  flotilla::Commands all;
  all.add(accounts).add(transfers).add(open_accounts, open_all).add(book, book_all);
  return all;
}

}  // namespace ledger
