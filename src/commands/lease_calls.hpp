// The commands that the holders of leases call.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "commands/command_label.hpp"
#include "flotilla/lease.hpp"
#include "flotilla/typed.hpp"

namespace flotilla {

/// Returns the lifetime of each lease in milliseconds, or 0 if it has ended or belongs to another caller.
inline constexpr Command<std::vector<std::int64_t>(std::vector<model::LeaseId>)> renew_leases_call{
    "flotilla:renew_leases"};
/// Returns false in those cases.
inline constexpr Command<bool(model::LeaseId)> end_lease_call{"flotilla:end_lease"};
static_assert(renew_leases_call.name() == renew_leases_command && end_lease_call.name() == end_lease_command);

inline constexpr std::size_t renewals_per_call_max = 4096;

}  // namespace flotilla
