// The schema a month later. Customers have a tier, `data` is named `notes`, and there is an index by balance. The difference
// from month_one.hpp is the whole change.
#pragma once

#include <string>

#include "tables.hpp"

namespace tpcc::month_two {

struct CustomerV1 {
  std::string first, middle, last;
  Address address;
  std::string phone;
  Time since;
  std::string credit;
  Cents limit;
  Rate discount;
  Cents balance, ytd_payment;
  Id payments, deliveries;
  std::string notes;
};

struct Customer {
  std::string first, middle, last;
  Address address;
  std::string phone;
  Time since;
  std::string credit;
  Cents limit;
  Rate discount;
  Cents balance, ytd_payment;
  Id payments, deliveries;
  std::string notes;
  Id tier;  ///< 0 for a new customer. Those of month one get a tier for each 10 % of their discount
};

struct Schema : Tables {
  using CustomerRow = Customer;
  static constexpr auto remarks = &Customer::notes;  ///< lets the transactions of both months name this field
  static constexpr auto by_name =
      model::index("by_name", &CustomerKey::w, &CustomerKey::d, &Customer::last, &Customer::first);
  static constexpr auto by_balance = model::index("by_balance", &Customer::balance);
  static constexpr auto customers = model::table<CustomerKey, Customer>(
      "customer", of_district, by_name, by_balance, model::renamed<"data", "notes">,
      model::layout<CustomerV1, Customer>("with_tier", [](Customer& row) { row.tier = row.discount / 1000; }));
};

}  // namespace tpcc::month_two
