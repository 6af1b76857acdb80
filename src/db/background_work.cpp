#include "db/background_work.hpp"

#include <algorithm>
#include <optional>
#include <string>

#include "flotilla/detail/hex.hpp"
#include "state/access/permissions.hpp"
#include "state/apply/jobs.hpp"
#include "state/rows/failed_timers.hpp"
#include "state/rows/timers.hpp"
#include "state/txn/database.hpp"

namespace flotilla::db {

// This avoids a ReadTxn, which would make a follower believe that the application reads from it.
BackgroundWork find_background_work(const state::Store& store) {
  constexpr std::size_t listed_jobs_max = 20;
  BackgroundWork work;
  const auto database = store.fenced() ? nullptr : store.databases().get();
  if (!database) return work;
  const auto catalog = database->catalog();
  const auto jobs = catalog->find(state::jobs_table);
  const auto leases = catalog->find(state::leases_table);
  if (jobs == catalog->end() && leases == catalog->end()) return work;
  state::buffer::MergedPairs stored;
  const auto txn = database->read_applied(stored);
  if (!txn) return work;
  state::CheckedPairs pairs(stored, *catalog);
  // Each table has one row of its own, and a lease has two.
  const auto rows_in = [&](auto table) {
    std::uint64_t count = 0;
    return table != catalog->end() && pairs.count(table->second.dbi, count) == 0 && count > 0 ? count - 1 : 0;
  };
  work.job_count = rows_in(jobs);
  work.lease_count = rows_in(leases) / 2;
  if (work.job_count == 0) return work;
  const state::Rows rows(stored, database->environment().reserved());
  const int code = pairs.each(jobs->second.dbi, {}, [&](const KeyValue& pair) {
    const auto id = static_cast<std::int64_t>(state::id_of_key(pair.first, {}).value_or(0));
    state::JobRow row;
    if (id == 0 || !decode_value(pair.second, row)) return true;
    const std::string timer = state::tagged_timer_id(row.due, state::tag_of(state::TimerOwner::job, id));
    Status::Job& job = work.jobs.emplace_back(id, std::move(row.command), row.rows_done, detail::hex_of(timer));
    std::optional<state::TimerFailure> failure;
    if (state::read_timer_failure(rows, timer, failure) == 0 && failure) job.failure = failure->message;
    return work.jobs.size() < listed_jobs_max;
  });
  return code == 0 ? work : BackgroundWork();
}

}  // namespace flotilla::db
