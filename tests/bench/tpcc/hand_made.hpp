// Month one's schema without declared indexes: each is a table that the program
// writes itself. It does the least that this workload needs. Only put() of a new row writes an index, and a search by name
// reads no customer.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include <flotilla/model.hpp>
#include "tpcc/month_one.hpp"

namespace tpcc::hand_made {

using month_one::Customer;

struct NameKey {
  Id w, d;
  std::string last, first;
  Id c;
};
struct CustomerOrderKey {
  Id w, d, c, o;
};
struct TheIndex {};

template <class Rows, class Index>
struct Customers : Rows {
  Index index;

  void put(const CustomerKey& key, const Customer& row) {
    Rows::put(key, row);
    index.put({key.w, key.d, row.last, row.first, key.c}, true);
  }
  auto by(TheIndex, Id w, Id d, const std::string& last) const { return index.prefix(w, d, last); }
};

template <class Rows, class Index>
struct Orders : Rows {
  Index index;

  void put(const OrderKey& key, const Order& row) {
    Rows::put(key, row);
    index.put({key.w, key.d, row.c, key.o}, true);
  }

  struct OfCustomer {
    const Orders& orders;
    CustomerKey of;

    auto last() const {
      const OrderKey key{of.w, of.d, orders.index.prefix(of.w, of.d, of.c).last().value().first.o};
      return flotilla::model::Found<std::pair<OrderKey, Order>>({key, orders.at(key)});
    }
  };
  OfCustomer by(TheIndex, Id w, Id d, Id c) const { return {*this, {w, d, c}}; }
};

struct Schema {
  using CustomerRow = Customer;
  static constexpr auto remarks = &Customer::data;
  static constexpr TheIndex by_name{}, by_customer{};

  static constexpr auto warehouses = model::table<Id, Warehouse>("warehouse");
  static constexpr auto districts = model::table<DistrictKey, District>("district");
  static constexpr auto customer_rows = model::table<CustomerKey, Customer>("customer");
  static constexpr auto customers_by_name = model::table<NameKey, bool>("customer_by_name");
  static constexpr auto history = model::table<std::int64_t, History>("history");
  static constexpr auto order_rows = model::table<OrderKey, Order>("order");
  static constexpr auto orders_by_customer = model::table<CustomerOrderKey, bool>("order_by_customer");
  static constexpr auto new_orders = model::table<OrderKey, bool>("new_order");
  static constexpr auto lines = model::table<LineKey, Line>("order_line");
  static constexpr auto items = model::table<Id, Item>("item");
  static constexpr auto stock = model::table<StockKey, Stock>("stock");
  static constexpr auto scale = model::table<Id, Scale>("scale");
  static constexpr model::Sequence history_numbers{"history"};

  static flotilla::Commands tables() {
    return flotilla::Commands().add(warehouses, districts, customer_rows, customers_by_name, history, order_rows,
                                    orders_by_customer, new_orders, lines, items, stock, scale);
  }
  static auto customers(auto& txn) {
    return Customers<decltype(customer_rows(txn)), decltype(customers_by_name(txn))>{customer_rows(txn),
                                                                                     customers_by_name(txn)};
  }
  static auto orders(auto& txn) {
    return Orders<decltype(order_rows(txn)), decltype(orders_by_customer(txn))>{order_rows(txn),
                                                                                orders_by_customer(txn)};
  }
};

}  // namespace tpcc::hand_made
