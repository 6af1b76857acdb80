#include "db/background_work.hpp"

#include <algorithm>
#include <optional>
#include <string>

#include "flotilla/detail/background_lists.hpp"
#include "flotilla/detail/hex.hpp"
#include "state/access/permissions.hpp"
#include "state/apply/jobs.hpp"
#include "state/rows/failed_timers.hpp"
#include "state/rows/timers.hpp"
#include "state/txn/database.hpp"
#include "state/txn/txn_state.hpp"

namespace flotilla::db {
namespace {

/// Adds nothing for the table's own row.
void add_job(const state::Rows& rows, const KeyValue& pair, std::vector<Status::Job>& jobs) {
  const auto id = static_cast<std::int64_t>(state::id_of_key(pair.first, {}).value_or(0));
  state::JobRow row;
  if (id == 0 || !decode_value(pair.second, row)) return;
  const std::string timer = state::tagged_timer_id(row.due, state::tag_of(state::TimerOwner::job, id));
  Status::Job& job = jobs.emplace_back(id, std::move(row.command), row.rows_done, detail::hex_of(timer));
  std::optional<state::TimerFailure> failure;
  if (state::read_timer_failure(rows, timer, failure) == 0 && failure) job.failure = failure->message;
}

}  // namespace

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
    add_job(rows, pair, work.jobs);
    return work.jobs.size() < listed_jobs_max;
  });
  return code == 0 ? work : BackgroundWork();
}

}  // namespace flotilla::db

namespace flotilla::detail {

BackgroundPage<Status::Job> list_jobs(const ReadTxn& txn, std::int64_t after, std::size_t count_max) {
  const Table jobs = txn.table(state::jobs_table);
  BackgroundPage<Status::Job> page{.total = std::max<std::uint64_t>(jobs.size(), 1) - 1};
  const std::string first = state::id_key({}, static_cast<std::uint64_t>(after) + 1);
  for (const auto& [key, value] : jobs.range(first, std::nullopt)) {
    if (page.items.size() == count_max) break;
    db::add_job(ReadTxnState::of(txn).rows(), {key, value}, page.items);
  }
  return page;
}

std::uint64_t count_timers(const ReadTxn& txn, std::uint64_t count_max) {
  ReadTxnState& reader = ReadTxnState::of(txn);
  std::uint64_t count = 0;
  if (const int code = state::count_timers(reader.rows(), count_max, count); code != 0)
    reader.fault(code, "count the timers");
  return count;
}

}  // namespace flotilla::detail
