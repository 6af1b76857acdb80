// What a terminal enters for each of the five transactions, and what it shows.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "rows.hpp"

namespace tpcc {

/// A customer. This is also the input of the transaction Order-Status.
struct Who {
  Id w, d;
  std::variant<Id, std::string> number_or_last_name;
};
struct Wanted {
  Id item, supplier, quantity;
};
struct NewOrderIn {
  Id w, d, c;
  std::vector<Wanted> lines;
};
struct PaymentIn {
  Id w, d;
  Who who;
  Cents amount;
};
struct DeliveryIn {
  Id w, carrier;
};
struct StockLevelIn {
  Id w, d, threshold;
};
using Input = std::variant<NewOrderIn, PaymentIn, DeliveryIn, Who, StockLevelIn>;

struct Priced {
  std::string name;
  Id stock;
  bool brand;
  Cents price, amount;
};
struct NewOrderOut {
  Id order;
  std::string last, credit;
  Rate discount, w_tax, d_tax;
  Time entered;
  Cents total;
  std::vector<Priced> lines;
};
/// The error of an order with an item that does not exist. The terminal must still show these fields.
struct BadItem {
  Id order;
  std::string last, credit;
  static constexpr std::string_view error_name = "bad_item";
};
struct PaymentOut {
  Id c;
  Address warehouse, district, customer;
  std::string first, middle, last, phone, credit, remarks;
  Time since, paid;
  Cents limit, balance;
  Rate discount;
};
/// For each district, the order that was delivered, or 0.
using DeliveryOut = std::vector<Id>;
struct Shipped {
  Id item, supplier, quantity;
  Cents amount;
  std::optional<Time> delivered;
};
struct OrderStatusOut {
  Id c;
  std::string first, middle, last;
  Cents balance;
  Id order;
  Time entered;
  std::optional<Id> carrier;
  std::vector<Shipped> lines;
};

}  // namespace tpcc
