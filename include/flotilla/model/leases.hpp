// A lease lasts while its holder renews it, and then runs a call. docs/background.md#leases
//
//   commands.add(model::leases);
//   return model::grant_lease(txn, 10s, log_out(user));       // in a command
//   auto kept = client.keep_alive(lease, on_change).value();  // in its caller
#pragma once

#include <chrono>
#include <span>
#include <string_view>

#include "flotilla/lease.hpp"
#include "flotilla/model/reader.hpp"
#include "flotilla/typed.hpp"

namespace flotilla::detail {

struct LeasesDeclaration {
  const LeasesDeclaration& flotilla_declaration() const { return *this; }
  void add_to(Commands& commands) const;
};
/// Returns the id of the next lease that this command grants.
model::LeaseId next_lease(WriteTxn& txn);
model::LeaseId grant_lease(WriteTxn& txn, std::chrono::milliseconds lifetime, std::string_view command,
                           std::span<const std::string_view> args);

}  // namespace flotilla::detail

namespace flotilla::model {

/// Pass this to Commands::add() on all members.
inline constexpr auto leases = detail::LeasesDeclaration();

/// Grants a lease to the caller. If it is not renewed for `lifetime`, which is 1 s to a year, `end` runs as the command of a timer
/// does. Time in which the cluster has no majority does not count. Throws Rejected unless model::leases and that command are registered.
template <class R>
LeaseId grant_lease(WriteTxn& txn, std::chrono::milliseconds lifetime, const CallOf<R>& end) {
  return detail::grant_lease(txn, lifetime, end.name, end.views());
}
/// Does the same, and `end` gets the id of the lease.
template <class R>
LeaseId grant_lease(WriteTxn& txn, std::chrono::milliseconds lifetime, const Command<R(LeaseId)>& end) {
  return grant_lease(txn, lifetime, end(detail::next_lease(txn)));
}

/// Whether the lease exists. It does until the entry in which its call runs.
bool has_lease(Reader txn, LeaseId lease);

// The next three do not look at who calls. Each returns false if the lease has ended. A holder learns of the end with its next renewal.

/// Gives the lease its whole lifetime again.
bool renew_lease(WriteTxn& txn, LeaseId lease);
/// Lets its call run soon.
bool end_lease(WriteTxn& txn, LeaseId lease);
/// Ends it at once, without its call.
bool cancel_lease(WriteTxn& txn, LeaseId lease);

}  // namespace flotilla::model
