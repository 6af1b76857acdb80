// The tables that the tests of transactions share.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "flotilla/model.hpp"

namespace flotilla::hotel {

struct Booking {
  int room = 0;
  int price = 0;
  friend bool operator==(const Booking&, const Booking&) = default;
};
inline constexpr auto by_room = model::index("by_room", &Booking::room);
inline constexpr auto by_price = model::index("by_price", &Booking::price).log_structured();
inline constexpr auto sales = model::total("sales", &Booking::room).sum(&Booking::price);
inline constexpr auto bookings = model::table<int, Booking>("bookings", by_room, by_price, sales);

struct Account {
  std::int64_t cents = 0;
  std::optional<std::string> email = {};
};
inline constexpr auto accounts = model::table<std::string, Account>(
    "accounts", model::unique("by_email", &Account::email),
    model::check("is_covered", [](const Account& account) { return account.cents >= 0; }));

struct Posting {
  std::string account;
};
inline constexpr auto of_account = model::reference("of_account", accounts, &Posting::account).cascade();
inline constexpr auto postings = model::table<int, Posting>("postings", of_account);

/// It is not writable.
inline constexpr auto notes = model::table<int, std::string>("notes");

inline Commands program() {
  Commands commands;
  commands.add(bookings, accounts, postings, notes, model::tokens).add(model::writable(bookings, accounts));
  return commands.add(model::writable(postings));
}

}  // namespace flotilla::hotel
