// The keys and rows of TPC-C. `w`, `d`, `c` and `o` are the numbers of a warehouse, a district, a customer and an order. The
// row of a customer differs between month_one.hpp and month_two.hpp.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>

namespace tpcc {

using Id = std::int32_t;
using Cents = std::int64_t;
using Rate = std::int32_t;  ///< in 1/100 of a percent
using Time = std::int64_t;  ///< in microseconds since 1970

constexpr Id district_count = 10;

/// The size of a database. TPC-C demands these numbers of items and customers.
struct Scale {
  Id warehouses = 2;
  Id items = 100'000;
  Id customers = 3'000;  ///< in each district
};

struct DistrictKey {
  Id w, d;
};
struct CustomerKey {
  Id w, d, c;
};
struct OrderKey {
  Id w, d, o;
};
struct LineKey {
  Id w, d, o, number;
};
struct StockKey {
  Id w, item;
};

struct Address {
  std::string street_1, street_2, city, state, zip;
};
struct Warehouse {
  std::string name;
  Address address;
  Rate tax;
  Cents ytd;  ///< the payments of the year to date
};
struct District {
  std::string name;
  Address address;
  Rate tax;
  Cents ytd;
  Id next_order;
};
struct History {
  CustomerKey customer;
  DistrictKey district;
  Time paid;
  Cents amount;
  std::string data;
};
struct Order {
  Id c;
  Time entered;
  std::optional<Id> carrier;
  Id line_count;
  bool all_local;
};
struct Line {
  Id item, supplier;
  std::optional<Time> delivered;
  Id quantity;
  Cents amount;
  std::string info;
};
struct Item {
  Id image;
  std::string name;
  Cents price;
  std::string data;
};
struct Stock {
  Id quantity;
  std::array<std::string, district_count> info;
  Id ytd, orders, remote;
  std::string data;
};

}  // namespace tpcc
