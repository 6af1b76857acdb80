// Jobs (flotilla/model/jobs.hpp). FORMAT.md#jobs
//
// A job is a chain of timers with one tag, each of which starts the next. The arguments of the timer are its cursor. So its steps run once,
// wait for voters that lack them, and are kept if they fail, as any timer is. A row has its pace and its progress.
//
// Invariant: a job with a row has a timer, unless its last step has failed.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "flotilla/model/jobs.hpp"
#include "state/values/pacer.hpp"

namespace flotilla::state {

/// The key of a job is id_key() without a prefix. That of the newest id comes after all of them.
inline constexpr std::string_view last_job_key = "last";

struct JobRow {
  std::string command;
  std::uint64_t due = 0;  ///< of its newest timer
  std::uint64_t rows_done = 0;
  Pacer pacer = {};
};

/// Gives a job that has failed its timer back. Does nothing if the job is gone.
void retry_job(WriteTxn& txn, model::JobId job, std::span<const std::string_view> cursor);

}  // namespace flotilla::state
