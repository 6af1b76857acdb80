// The caller's side of DB::migrate(): it begins one migration step after the other, and waits for each.
#pragma once

#include <chrono>
#include <functional>

#include "flotilla/db.hpp"
#include "schema/migration/steps.hpp"

namespace flotilla::state {

/// The database to migrate, as a member, a client or a simulation reaches it.
struct MigrationTarget {
  std::function<Result<Status>()> status;
  std::function<Result<Bytes>(const StepCall&, const CallOptions&)> call;
  std::function<std::chrono::nanoseconds()> now;
  std::function<void(std::chrono::nanoseconds)> pause;

  /// Returns one that waits in real time.
  static MigrationTarget in_real_time(decltype(status) status, decltype(call) call);
};

[[nodiscard]] Result<void> migrate(const MigrationTarget& database, const model::MigrateOptions& options);

}  // namespace flotilla::state
