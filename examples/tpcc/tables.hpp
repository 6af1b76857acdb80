// The tables that both months share.
#pragma once

#include <cstdint>

#include <flotilla/model.hpp>
#include "rows.hpp"

namespace tpcc {

namespace model = flotilla::model;

struct Tables {
  static constexpr auto warehouses = model::table<Id, Warehouse>("warehouse");
  static constexpr auto of_warehouse = model::reference("of_warehouse", warehouses);
  static constexpr auto districts = model::table<DistrictKey, District>("district", of_warehouse);
  static constexpr auto of_district = model::reference("of_district", districts);
  static constexpr model::TableName<CustomerKey> a_customer{"customer"};

  // TPC-C removes no row to which another one refers, so only the reference that a query uses has an index.
  static constexpr auto items = model::table<Id, Item>("item");
  static constexpr auto of_item = model::reference("of_item", items, &StockKey::item).unindexed();
  static constexpr auto stock = model::table<StockKey, Stock>("stock", of_warehouse, of_item);

  static constexpr auto paid_by = model::reference("paid_by", a_customer, &History::customer).unindexed();
  static constexpr auto paid_in = model::reference("paid_in", districts, &History::district).unindexed();
  static constexpr auto history = model::table<std::int64_t, History>("history", paid_by, paid_in);

  static constexpr auto by_customer =
      model::reference("by_customer", a_customer, &OrderKey::w, &OrderKey::d, &Order::c);
  static constexpr auto orders = model::table<OrderKey, Order>("order", by_customer);
  static constexpr auto of_order = model::reference("of_order", orders);
  static constexpr auto new_orders = model::table<OrderKey, bool>("new_order", of_order);
  static constexpr auto from_stock = model::reference("from_stock", stock, &Line::supplier, &Line::item).unindexed();
  static constexpr auto lines = model::table<LineKey, Line>("order_line", of_order, from_stock);

  static constexpr auto scale = model::table<Id, Scale>("scale");  ///< has one row, with the key 0

  static constexpr model::Sequence history_numbers{"history"};
};

}  // namespace tpcc
