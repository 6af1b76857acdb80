// The holder's side of a lease. Commands grant leases with model/leases.hpp. docs/background.md#leases
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "flotilla/error.hpp"

namespace flotilla::detail {
class LeaseHolding;  // src/client/lease_keeper.cpp
}

namespace flotilla::model {

/// Names a lease, and is its fencing number: a later lease has a higher one. It is below 2^53, so JavaScript can hold it.
using LeaseId = std::int64_t;

enum class LeaseState : std::uint8_t {
  held,       ///< the lease cannot have expired
  uncertain,  ///< no renewal has been confirmed in time. Stop relying on the lease until it is held again
  ended,      ///< this is final
};
/// Gets `held` within keep_alive(), and then each change of the state. Those come on the thread that renews all leases of its Client or DB,
/// so it must not block.
using LeaseHandler = std::function<void(LeaseState)>;

/// Keeps a lease alive until this object is destroyed, or its Client or DB is closed. The lease then runs out. Move-only. Any thread
/// may call its functions.
class [[nodiscard]] KeptLease {
 public:
  KeptLease() = default;
  KeptLease(KeptLease&&) noexcept = default;
  KeptLease& operator=(KeptLease&& other) noexcept;
  /// Waits until the handler is not running, unless the handler itself is the caller. The handler is not called again.
  ~KeptLease();

  LeaseId id() const;
  /// Reads the clock, so it is right even if the process has just been paused, and the handler has not run yet.
  LeaseState state() const;
  bool is_held() const { return state() == LeaseState::held; }
  /// Ends the lease now, so that its call runs soon. It stops the renewals and the handler even if it fails with an error of DB::command().
  [[nodiscard]] Result<void> release();

  /// For the library. Use Client::keep_alive() or DB::keep_alive().
  explicit KeptLease(std::shared_ptr<detail::LeaseHolding> holding);

 private:
  std::shared_ptr<detail::LeaseHolding> holding_;
};

}  // namespace flotilla::model
