// The tables that both months share.
#pragma once

#include <cstdint>

#include <flotilla/model.hpp>
#include "rows.hpp"

namespace tpcc {

namespace model = flotilla::model;

struct Tables {
  static constexpr auto by_customer = model::index("by_customer", &OrderKey::w, &OrderKey::d, &Order::c);

  static constexpr auto warehouses = model::table<Id, Warehouse>("warehouse");
  static constexpr auto districts = model::table<DistrictKey, District>("district");
  static constexpr auto history = model::table<std::int64_t, History>("history");
  static constexpr auto orders = model::table<OrderKey, Order>("order", by_customer);
  static constexpr auto new_orders = model::table<OrderKey, bool>("new_order");
  static constexpr auto lines = model::table<LineKey, Line>("order_line");
  static constexpr auto items = model::table<Id, Item>("item");
  static constexpr auto stock = model::table<StockKey, Stock>("stock");
  static constexpr auto scale = model::table<Id, Scale>("scale");  ///< has one row, with the key 0

  static constexpr model::Sequence history_numbers{"history"};
};

}  // namespace tpcc
