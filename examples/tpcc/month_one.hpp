// The schema with which the program is first released.
#pragma once

#include <string>

#include "tables.hpp"

namespace tpcc::month_one {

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
  std::string data;
};

struct Schema : Tables {
  using CustomerRow = Customer;
  static constexpr auto remarks = &Customer::data;  ///< lets the transactions of both months name this field
  static constexpr auto by_name =
      model::index("by_name", &CustomerKey::w, &CustomerKey::d, &Customer::last, &Customer::first);
  static constexpr auto customers =
      model::table<CustomerKey, Customer>("customer", of_district, by_name);  // a_customer stands for this table
};

}  // namespace tpcc::month_one
