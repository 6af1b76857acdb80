// Pages of jobs and leases, and the number of timers, as the console shows them. Applications must not use this.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "flotilla/status.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::detail {

/// The items whose ids follow a given one, in the order of their ids.
template <class Item>
struct BackgroundPage {
  std::vector<Item> items;
  std::uint64_t total = 0;  ///< on all pages
};

struct ListedLease {
  std::int64_t id = 0;
  std::string holder;  ///< empty for a caller with full access
  std::chrono::microseconds lifetime{0};
  std::chrono::microseconds left{0};  ///< unless it is renewed
};

// After a failed read, these functions return less, and ReadTxn::error() says why.

BackgroundPage<Status::Job> list_jobs(const ReadTxn& txn, std::int64_t after, std::size_t count_max);
BackgroundPage<ListedLease> list_leases(const ReadTxn& txn, std::int64_t after, std::size_t count_max);
/// Counts what ReadTxn::timers() lists, but stops at `count_max`, because it has to visit each timer.
std::uint64_t count_timers(const ReadTxn& txn, std::uint64_t count_max);

}  // namespace flotilla::detail
