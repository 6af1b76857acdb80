// The declared tables of the cluster in features/history.cpp. Each release edits a field of the orders, which refer to
// customers, and which a job pages through with a stored cursor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "flotilla/command.hpp"
#include "lifecycle/archived_cluster.hpp"

namespace flotilla::lifecycle {

/// What the data means, whichever release has stored it.
struct Shop {
  static constexpr std::size_t newest_release = 4;
  struct Order {
    int customer = 0;
    int size = 0;
    friend bool operator==(const Order&, const Order&) = default;
  };

  static void add_release(Commands& commands, std::size_t release);
  static Shop read(const ReadTxn& txn);
  /// Returns the orders as `flotilla export` shows them, by their keys.
  static std::map<std::string, std::string> exported(const ReadTxn& txn);
  /// Does the same for the events of a consumer.
  static void receive(const model::EventPage& page, std::map<std::string, std::string>& copy);

  /// Makes one call, and compares its result with the model.
  void work(World& world, ArchivedCluster& cluster);

  std::map<int, Order> orders;
  int cursor = 0;  ///< the job goes on with the first order from here on

  friend bool operator==(const Shop&, const Shop&) = default;
};

}  // namespace flotilla::lifecycle
