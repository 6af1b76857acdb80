// What the terminals enter, and how their results are added up.
#pragma once

#include <cstdint>
#include <functional>

#include "random.hpp"
#include "screens.hpp"

namespace tpcc {

/// 45 % orders, 43 % payments, and 4 % of each other kind. One order in 100 has an item that does not exist.
Input next_input(Random& random, const Scale& scale);

/// Is asked before each transaction, with the number of those that have begun.
using GoesOn = std::function<bool(std::int64_t begun)>;

struct Tally {
  std::int64_t done = 0;         ///< includes those that were rolled back
  std::int64_t rolled_back = 0;  ///< orders with a bad item
  std::int64_t unanswered = 0;   ///< for example during an election
  /// A sum over the results. Two databases that run the same inputs, one at a time, must have the same one.
  std::int64_t checksum = 0;

  void add(const NewOrderOut& out);
  void add(const BadItem& bad);
  void add(const PaymentOut& out);
  void add(const DeliveryOut& out);
  void add(const OrderStatusOut& out);
  void add(Id low_stock);

  friend bool operator==(const Tally&, const Tally&) = default;

 private:
  void count(std::int64_t sum);
};

}  // namespace tpcc
