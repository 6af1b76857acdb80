// Finds the jobs and the leases, for Status::jobs.
#pragma once

#include <cstdint>
#include <vector>

#include "flotilla/status.hpp"
#include "state/store.hpp"

namespace flotilla::db {

struct BackgroundWork {
  std::vector<Status::Job> jobs;
  std::uint64_t job_count = 0;
  std::uint64_t lease_count = 0;
};

/// Thread: apply.
BackgroundWork find_background_work(const state::Store& store);

}  // namespace flotilla::db
