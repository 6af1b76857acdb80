// Limits the read transactions that stay open while a client reads, so that slow clients cannot use up all of them.
#pragma once

#include <atomic>
#include <memory>
#include <utility>

#include "flotilla/db.hpp"

namespace flotilla::http {

/// Thread: any. Copies share one count.
class Listings {
 public:
  explicit Listings(unsigned max) : max_(max) {}

  /// Counts `txn` until the last copy of the result is gone. Passes on its error, or returns `overloaded` at the limit.
  Result<std::shared_ptr<const ReadTxn>> hold(Result<ReadTxn> txn) const {
    if (!txn) return fail(txn.error());
    const auto held = std::make_shared<Held>(std::move(txn).value(), count_);
    if (held->number > max_) {
      return fail(Errc::overloaded, "too many clients are receiving rows (HttpOptions::listings_max). Try again later");
    }
    return std::shared_ptr<const ReadTxn>(held, &held->txn);
  }

 private:
  using Count = std::shared_ptr<std::atomic<unsigned>>;
  struct Held {
    Held(ReadTxn read, Count shared) : txn(std::move(read)), count(std::move(shared)), number(++*count) {}
    ~Held() { --*count; }
    ReadTxn txn;
    const Count count;
    const unsigned number;
  };

  unsigned max_;
  Count count_ = std::make_shared<std::atomic<unsigned>>(0);
};

}  // namespace flotilla::http
