// The rows with which a database begins. Each depends only on the arguments of its function.
#pragma once

#include <string>
#include <vector>

#include "random.hpp"
#include "rows.hpp"

namespace tpcc {

/// What each customer has paid at the beginning.
constexpr Cents first_payment = 1000;

Item make_item(Id item);
Stock make_stock(StockKey key);
Warehouse make_warehouse(const Scale& scale, Id w);
District make_district(const Scale& scale, DistrictKey key);
History make_history(CustomerKey key, Time now);

struct OrderWithLines {
  OrderKey key;
  Order order;
  std::vector<Line> lines;
};
/// One order for each customer. The oldest 70 % are delivered.
std::vector<OrderWithLines> make_orders(const Scale& scale, DistrictKey key, Time now);

Random random_for(char table, Id w, Id d, Id number);
Address make_address(Random& random);

template <class Customer>
Customer make_customer(const Scale& scale, CustomerKey key, Time now) {
  Random random = random_for('c', key.w, key.d, key.c);
  const Id names = name_count(scale);
  return {random.text(8, 16),
          "OE",
          last_name(key.c <= names ? key.c - 1 : random.skewed(255, 0, names - 1, 157)),
          make_address(random),
          random.text(16, 16, '0', '9'),
          now,
          random.percent(10) ? "BC" : "GC",
          5'000'000,
          random.between(0, 5000),
          -first_payment,
          first_payment,
          1,
          0,
          random.text(300, 500)};
}

}  // namespace tpcc
