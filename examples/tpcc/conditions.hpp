// The consistency conditions of TPC-C, with their numbers in its clause 3.3.2. Number 11 is left out, because it holds only
// until the first delivery.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <tuple>

#include <flotilla/model.hpp>
#include "rows.hpp"

namespace tpcc {

template <class Schema>
class Conditions {
 public:
  /// Returns the numbers of those that do not hold.
  static std::set<int> violated(flotilla::model::Reader txn) {
    Conditions conditions(txn);
    conditions.add_up_history();
    for (const auto& [w, warehouse] : Schema::warehouses(txn).all()) conditions.check_warehouse(w, warehouse);
    return conditions.violated_;
  }

 private:
  explicit Conditions(flotilla::model::Reader txn) : txn_(txn) {}

  void expect(int condition, bool holds) {
    if (!holds) violated_.insert(condition);
  }

  void add_up_history() {
    for (const auto& [number, row] : Schema::history(txn_).all()) {
      paid_to_warehouse_[row.district.w] += row.amount;
      paid_to_district_[{row.district.w, row.district.d}] += row.amount;
      paid_by_[{row.customer.w, row.customer.d, row.customer.c}] += row.amount;
    }
  }

  void check_warehouse(Id w, const Warehouse& warehouse) {
    Cents ytd = 0;
    for (const auto& [key, district] : Schema::districts(txn_).prefix(w)) {
      ytd += district.ytd;
      expect(9, district.ytd == paid_to_district_[{w, key.d}]);
      check_order_numbers(key, district.next_order - 1);
      check_orders(key);
      check_customers(key);
    }
    expect(1, warehouse.ytd == ytd);
    expect(8, warehouse.ytd == paid_to_warehouse_[w]);
  }

  void check_order_numbers(DistrictKey at, Id last) {
    const auto newest = Schema::orders(txn_).prefix(at.w, at.d).last();
    expect(2, newest && newest->first.o == last);
    const auto waiting = Schema::new_orders(txn_).prefix(at.w, at.d);
    if (waiting.empty()) return;
    const Id low = waiting.first().value().first.o;
    const Id high = waiting.last().value().first.o;
    expect(2, high == last);
    expect(3, static_cast<Id>(waiting.count()) == high - low + 1);
  }

  void check_orders(DistrictKey at) {
    delivered_to_.clear();
    std::size_t line_count = 0;
    for (const auto& [key, order] : Schema::orders(txn_).prefix(at.w, at.d)) {
      line_count += order.line_count;
      expect(5, order.carrier.has_value() != Schema::new_orders(txn_).contains(key));
      Id found = 0;
      for (const auto& [line_key, line] : Schema::lines(txn_).prefix(at.w, at.d, key.o)) {
        ++found;
        expect(7, line.delivered.has_value() == order.carrier.has_value());
        if (line.delivered) delivered_to_[order.c] += line.amount;
      }
      expect(6, found == order.line_count);
    }
    expect(4, line_count == Schema::lines(txn_).prefix(at.w, at.d).count());
  }

  void check_customers(DistrictKey at) {
    for (const auto& [key, customer] : Schema::customers(txn_).prefix(at.w, at.d)) {
      expect(10, customer.balance == delivered_to_[key.c] - paid_by_[{at.w, at.d, key.c}]);
      expect(12, customer.balance + customer.ytd_payment == delivered_to_[key.c]);
    }
  }

  flotilla::model::Reader txn_;
  std::map<Id, Cents> paid_to_warehouse_;
  std::map<std::tuple<Id, Id>, Cents> paid_to_district_;
  std::map<std::tuple<Id, Id, Id>, Cents> paid_by_;
  std::map<Id, Cents> delivered_to_;  ///< by customer, for the district that is being checked
  std::set<int> violated_;
};

}  // namespace tpcc
