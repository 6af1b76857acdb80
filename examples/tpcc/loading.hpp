// The commands that fill a new database. Each does nothing if it has run before, so every member may load at every start.
#pragma once

#include <algorithm>

#include "population.hpp"
#include "program.hpp"
#include "transactions.hpp"

namespace tpcc {

template <class Schema>
Scale run_choose_scale(WriteTxn& txn, const Scale& wanted) {
  static_cast<void>(Schema::scale(txn).insert(0, wanted));
  return Schema::scale(txn).at(0);
}

template <class Schema>
void run_load_goods(WriteTxn& txn, Id w, Id first) {
  auto stock = Schema::stock(txn);
  if (stock.contains({w, first})) return;
  const Scale scale = Schema::scale(txn).at(0);
  static_cast<void>(Schema::warehouses(txn).insert(w, make_warehouse(scale, w)));
  const Id last = std::min(first + goods_per_command - 1, scale.items);
  for (Id item = first; item <= last; ++item) {
    if (w == 1) Schema::items(txn).put(item, make_item(item));
    stock.put({w, item}, make_stock({w, item}));
  }
}

template <class Schema>
void run_load_district(WriteTxn& txn, Id w, Id d) {
  const Scale scale = Schema::scale(txn).at(0);
  const Time now = time_of(txn);
  if (!Schema::districts(txn).insert({w, d}, make_district(scale, {w, d}))) return;
  for (Id c = 1; c <= scale.customers; ++c) {
    Schema::customers(txn).put({w, d, c}, make_customer<typename Schema::CustomerRow>(scale, {w, d, c}, now));
    Schema::history(txn).put(Schema::history_numbers.next(txn), make_history({w, d, c}, now));
  }
  for (const auto& [key, order, lines] : make_orders(scale, {w, d}, now)) {
    Schema::orders(txn).put(key, order);
    if (!order.carrier) Schema::new_orders(txn).put(key, true);
    Id number = 0;
    for (const Line& line : lines) Schema::lines(txn).put({w, d, key.o, ++number}, line);
  }
}

}  // namespace tpcc
