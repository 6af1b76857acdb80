// What must be true of a database of examples/tpcc after month two's steps.
#pragma once

#include <algorithm>
#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "flotilla/model.hpp"
#include "flotilla/testing.hpp"
#include "tpcc/month_two.hpp"
#include "tpcc/population.hpp"
#include "tpcc/program.hpp"

namespace tpcc::test {

constexpr Scale small{.warehouses = 2, .items = 200, .customers = 15};
constexpr std::size_t customer_count = std::size_t{small.warehouses} * district_count * small.customers;

template <class T>
std::string error_of(const flotilla::Result<T>& result) {
  return result ? "" : result.error().message();
}

inline std::vector<std::pair<std::string, std::string>> pairs_of(const flotilla::ReadTxn& txn, std::string_view table) {
  std::vector<std::pair<std::string, std::string>> pairs;
  for (const auto& [key, value] : txn.table(table).all()) pairs.emplace_back(key, value);
  return pairs;
}

/// Copies the rows into a new database, which thus has indexes without a past.
inline void check_indexes_against_new_ones(const flotilla::ReadTxn& txn) {
  using Schema = month_two::Schema;
  static constexpr flotilla::Command<void()> copy{"copy"};
  std::vector<std::pair<CustomerKey, month_two::Customer>> customers;
  std::vector<std::pair<OrderKey, Order>> orders;
  for (const auto& row : Schema::customers(txn).all()) customers.push_back(row);
  for (const auto& row : Schema::orders(txn).all()) orders.push_back(row);
  flotilla::Commands commands;
  commands.add(Schema::warehouses, Schema::districts);
  commands.add(Schema::customers, Schema::orders).add(copy, [&](flotilla::WriteTxn& to) {
    for (const auto& [key, row] : customers) {
      static_cast<void>(Schema::warehouses(to).insert(key.w, {}));
      static_cast<void>(Schema::districts(to).insert({key.w, key.d}, {}));
    }
    for (const auto& [key, row] : customers) Schema::customers(to).put(key, row);
    for (const auto& [key, row] : orders) Schema::orders(to).put(key, row);
  });
  flotilla::testing::Scratch scratch(commands);
  REQUIRE(error_of(scratch.call(copy)).empty());
  const flotilla::ReadTxn fresh = scratch.read();
  CHECK(fresh.table("customer.by_name").size() == customer_count);
  CHECK(fresh.table("customer.by_balance").size() == customer_count);
  CHECK(fresh.table("order.by_customer").size() == orders.size());
  // The rows are equal only if the step has converted each of them.
  for (const std::string table : {"customer.by_name", "customer.by_balance", "order.by_customer", "customer"}) {
    CAPTURE(table);
    CHECK(pairs_of(txn, table) == pairs_of(fresh, table));
  }
}

inline void check_month_two(const flotilla::ReadTxn& txn) {
  using Schema = month_two::Schema;
  const Program program = month_two_program();
  CHECK(program.violated_conditions(txn) == std::set<int>());
  const auto verified = flotilla::model::verify(txn, program.commands);
  CHECK_MESSAGE(verified.has_value(), error_of(verified));
  check_indexes_against_new_ones(txn);

  std::vector<Cents> balances;
  for (const auto& [key, customer] : Schema::customers(txn).by(Schema::by_balance)) {
    balances.push_back(customer.balance);
    const auto loaded = make_customer<month_two::Customer>(small, key, 0);
    CHECK(customer.tier == loaded.discount / 1000);
    if (customer.credit == "GC") CHECK(customer.notes == loaded.notes);
  }
  REQUIRE(balances.size() == customer_count);
  CHECK(std::is_sorted(balances.begin(), balances.end()));
  CHECK(balances.front() < -first_payment);
}

}  // namespace tpcc::test
