// What `flotilla status` says about jobs.
#include <fmt/format.h>

#include "health/assessment.hpp"
#include "health/symptoms.hpp"

namespace flotilla::symptoms {

Problems describe_jobs(const Status& status) {
  Problems notes;
  for (const Status::Job& job : status.jobs) {
    if (job.failure) {
      notes.push_back({fmt::format("The job {} ({}) has failed after {} rows: {}", job.id, job.command, job.rows_done,
                                   sentence(*job.failure)),
                       fmt::format("`flotilla timers retry {}` lets it go on, and `drop` ends it.", job.timer)});
    } else {
      notes.push_back({fmt::format("The job {} ({}) has done {} rows.", job.id, job.command, job.rows_done),
                       fmt::format("`flotilla timers cancel {}` would end it.", job.timer)});
    }
  }
  if (status.job_count > status.jobs.size())
    notes.push_back({fmt::format("There are {} more jobs.", status.job_count - status.jobs.size()),
                     "`flotilla timers` lists their next steps."});
  return notes;
}

}  // namespace flotilla::symptoms
