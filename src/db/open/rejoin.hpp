// Options::rejoin_if_damaged
#pragma once

#include <optional>
#include <vector>

#include "datadir/identity.hpp"
#include "flotilla/options.hpp"
#include "flotilla/status.hpp"

namespace flotilla::db {

/// Succeeds if these members are a healthy majority of the cluster to which the member at `own` belongs. Each status must be from
/// after a linearizable read, which shows that its member has all committed entries.
[[nodiscard]] Result<void> check_dispensable(const std::vector<Status>& others, const Address& own,
                                             const std::optional<datadir::Identity>& identity);

/// Empties the directory whose start has failed with `damage`, if the other members confirm that. Otherwise returns `damage` with the reason.
[[nodiscard]] Result<void> prepare_rejoin(const Options& options, const Error& damage);

}  // namespace flotilla::db
