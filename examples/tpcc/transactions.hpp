// The five transactions. They are templates only so that both months fit into one program: `Schema` is that of month_one.hpp
// or of month_two.hpp.
//
// A row that must exist is read with at() or update(). If it is missing, the command fails with model::Missing.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include <flotilla/model.hpp>
#include "rules.hpp"
#include "screens.hpp"

namespace tpcc {

using flotilla::Result;
using flotilla::WriteTxn;
using flotilla::model::Reader;

inline Time time_of(WriteTxn& txn) {
  return txn.time().time_since_epoch().count();
}

/// Of several customers with the same last name, this takes the middle one, in the order of their first names.
template <class Schema>
CustomerKey find_customer(Reader txn, const Who& who) {
  if (const Id* const c = std::get_if<Id>(&who.number_or_last_name)) return {who.w, who.d, *c};
  const auto& last = std::get<std::string>(who.number_or_last_name);
  std::vector<Id> found;
  for (const auto& key : Schema::customers(txn).by(Schema::by_name, who.w, who.d, last).keys()) found.push_back(key.c);
  return {who.w, who.d, found.empty() ? 0 : found[(found.size() - 1) / 2]};  // no customer has the number 0
}

template <class Schema>
Result<NewOrderOut> run_new_order(WriteTxn& txn, const NewOrderIn& in) {
  const Warehouse warehouse = Schema::warehouses(txn).at(in.w);
  const District district = Schema::districts(txn).update({in.w, in.d}, [](District& row) { ++row.next_order; });
  const auto customer = Schema::customers(txn).at({in.w, in.d, in.c});
  const Id o = district.next_order - 1;
  const Time now = time_of(txn);
  Schema::orders(txn).put({in.w, in.d, o}, {in.c, now, {}, static_cast<Id>(in.lines.size()), is_all_local(in)});
  Schema::new_orders(txn).put({in.w, in.d, o}, true);

  NewOrderOut out{o, customer.last, customer.credit, customer.discount, warehouse.tax, district.tax, now, 0, {}};
  Id number = 0;
  for (const Wanted& line : in.lines) {
    const auto item = Schema::items(txn).get(line.item);
    if (!item) return flotilla::model::reject(BadItem{o, customer.last, customer.credit});  // rolls all of it back
    const Stock left = Schema::stock(txn).update({line.supplier, line.item}, [&](Stock& row) {
      row.quantity = stock_after(row.quantity, line.quantity);
      row.ytd += line.quantity;
      ++row.orders;
      if (line.supplier != in.w) ++row.remote;
    });
    const Cents amount = line.quantity * item->price;
    Schema::lines(txn).put({in.w, in.d, o, ++number},
                           {line.item, line.supplier, {}, line.quantity, amount, left.info.at(in.d - 1)});
    out.lines.push_back({item->name, left.quantity, is_brand(item->data, left.data), item->price, amount});
    out.total += amount;
  }
  out.total = with_discount_and_taxes(out);
  return out;
}

template <class Schema>
PaymentOut run_payment(WriteTxn& txn, const PaymentIn& in) {
  const Warehouse warehouse = Schema::warehouses(txn).update(in.w, [&](Warehouse& row) { row.ytd += in.amount; });
  const District district = Schema::districts(txn).update({in.w, in.d}, [&](District& row) { row.ytd += in.amount; });
  const CustomerKey key = find_customer<Schema>(txn, in.who);
  const auto customer = Schema::customers(txn).update(key, [&](auto& row) {
    row.balance -= in.amount;
    row.ytd_payment += in.amount;
    ++row.payments;
    std::string& remarks = row.*Schema::remarks;
    if (row.credit == "BC") remarks = (payment_remark(key.c, in) + remarks).substr(0, 500);
  });
  Schema::history(txn).put(Schema::history_numbers.next(txn),
                           {key, {in.w, in.d}, time_of(txn), in.amount, warehouse.name + "    " + district.name});
  return {.c = key.c,
          .warehouse = warehouse.address,
          .district = district.address,
          .customer = customer.address,
          .first = customer.first,
          .middle = customer.middle,
          .last = customer.last,
          .phone = customer.phone,
          .credit = customer.credit,
          .remarks = customer.credit == "BC" ? (customer.*Schema::remarks).substr(0, 200) : "",
          .since = customer.since,
          .paid = time_of(txn),
          .limit = customer.limit,
          .balance = customer.balance,
          .discount = customer.discount};
}

template <class Schema>
DeliveryOut run_delivery(WriteTxn& txn, const DeliveryIn& in) {
  DeliveryOut delivered(district_count);
  for (Id d = 1; d <= district_count; ++d) {
    const auto oldest = Schema::new_orders(txn).prefix(in.w, d).first();
    if (!oldest) continue;
    const OrderKey key = oldest->first;
    Schema::new_orders(txn).remove(key);
    const Order order = Schema::orders(txn).update(key, [&](Order& row) { row.carrier = in.carrier; });
    Cents sum = 0;
    for (const auto& [line_key, stored] : Schema::lines(txn).prefix(in.w, d, key.o)) {
      Line line = stored;
      sum += line.amount;
      line.delivered = time_of(txn);
      Schema::lines(txn).put(line_key, line);
    }
    Schema::customers(txn).update({in.w, d, order.c}, [&](auto& row) {
      row.balance += sum;
      ++row.deliveries;
    });
    delivered[d - 1] = key.o;
  }
  return delivered;
}

template <class Schema>
OrderStatusOut order_status(Reader txn, const Who& who) {
  const CustomerKey key = find_customer<Schema>(txn, who);
  const auto row = Schema::customers(txn).at(key);
  const auto [newest, order] = Schema::orders(txn).by(Schema::by_customer, key.w, key.d, key.c).last().value();
  OrderStatusOut out{key.c, row.first, row.middle, row.last, row.balance, newest.o, order.entered, order.carrier, {}};
  for (const auto& [line_key, line] : Schema::lines(txn).prefix(key.w, key.d, newest.o))
    out.lines.push_back({line.item, line.supplier, line.quantity, line.amount, line.delivered});
  return out;
}

/// Counts the items of the last 20 orders whose stock is low.
template <class Schema>
Id stock_level(Reader txn, const StockLevelIn& in) {
  const Id next = Schema::districts(txn).at({in.w, in.d}).next_order;
  std::set<Id> sold;
  for (const auto& [key, line] : Schema::lines(txn).prefix(in.w, in.d).from(in.w, in.d, next - 20))
    sold.insert(line.item);
  const auto stock = Schema::stock(txn);
  Id low = 0;
  for (const Id item : sold) {
    if (stock.at({in.w, item}).quantity < in.threshold) ++low;
  }
  return low;
}

}  // namespace tpcc
