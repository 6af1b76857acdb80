#include "state/apply/jobs.hpp"

#include <algorithm>
#include <utility>

#include "commands/command_label.hpp"
#include "state/access/permissions.hpp"
#include "state/apply/own_timers.hpp"

namespace flotilla {
namespace {

constexpr std::uint64_t job_rows_max = 16'384;
/// The pause after a step that has visited no row, in microseconds. Such a job waits for something, and must not fill the log.
constexpr std::int64_t fruitless_pause = 100'000;

std::string key_of_job(model::JobId job) {
  return state::id_key({}, static_cast<std::uint64_t>(job));
}

void arrange_turn(WriteTable& jobs, model::JobId job, state::JobRow row, std::span<const std::string_view> cursor) {
  detail::WriteTxnState& command = state::command_of(jobs);
  // The extra microsecond gives each timer of the job an id of its own.
  row.due = command.time() + static_cast<std::uint64_t>(row.pacer.pause) + 1;
  state::written_or_throw(command.schedule(row.due, row.command, cursor, state::tag_of(state::TimerOwner::job, job)));
  jobs.put(key_of_job(job), encode_value(row));
}

}  // namespace

model::JobId model::start_job(WriteTxn& txn, const JobCall& call) {
  WriteTable jobs = txn.table(state::jobs_table);
  state::command_of(jobs).require_command(call.name, "the job");
  const JobId job = state::own_row<JobId>(jobs, state::last_job_key).value_or(0) + 1;
  jobs.put(state::last_job_key, encode_value(job));
  const auto now = static_cast<std::int64_t>(state::command_of(jobs).time());
  arrange_turn(jobs, job, {.command = std::string(call.name), .pacer = {txn.index().value, now, now}}, call.views());
  return job;
}

bool model::cancel_job(WriteTxn& txn, JobId job) {
  WriteTable jobs = txn.table(state::jobs_table);
  const auto row = state::own_row<state::JobRow>(jobs, key_of_job(job));
  if (!row) return false;
  jobs.remove(key_of_job(job));
  detail::WriteTxnState& command = state::command_of(jobs);
  const std::string tag = state::tag_of(state::TimerOwner::job, job);
  if (!state::written_or_throw(command.cancel_tagged(tag)))
    state::written_or_throw(command.forget_failed_timer(state::tagged_timer_id(row->due, tag)));
  return true;
}

std::optional<model::JobState> model::find_job(Reader txn, JobId job) {
  const Table jobs = txn.table(state::jobs_table);
  const auto row = state::own_row<state::JobRow>(jobs, key_of_job(job));
  if (!row) return std::nullopt;
  const detail::WriteTxnState* const command = detail::TableAccess::command_of(jobs);
  const bool is_running =
      command != nullptr && state::number_of(state::TimerOwner::job, command->findings().timer) == job;
  return JobState{row->rows_done, !is_running && !state::has_timer(jobs, state::tag_of(state::TimerOwner::job, job))};
}

detail::JobTurn detail::take_job_turn(WriteTxn& txn) {
  WriteTable jobs = txn.table(state::jobs_table);
  const WriteTxnState& command = state::command_of(jobs);
  const auto job = state::number_of(state::TimerOwner::job, command.findings().timer);
  if (!job) return {};
  auto row = state::own_row<state::JobRow>(jobs, key_of_job(*job));
  if (!row) return {.job = *job};
  const bool works = row->pacer.advance(command.index().value, static_cast<std::int64_t>(command.time()), job_rows_max,
                                        jobs.size() - 1);
  jobs.put(key_of_job(*job), encode_value(*row));
  return {*job, works ? row->pacer.rows : 0};
}

void detail::end_job_turn(WriteTxn& txn, const JobTurn& turn, const model::Progress& progress,
                          std::span<const std::string_view> cursor) {
  WriteTable jobs = txn.table(state::jobs_table);
  auto row = state::own_row<state::JobRow>(jobs, key_of_job(turn.job));
  if (!row) return;  // the step has cancelled its own job
  if (progress.is_done) return void(jobs.remove(key_of_job(turn.job)));
  row->rows_done += progress.rows;
  // A short batch says nothing about the cost of a full one.
  if (progress.rows < turn.rows / 2)
    row->pacer.rows = std::min(row->pacer.rows, std::max(progress.rows, state::Pacer::first_rows));
  if (turn.rows > 0 && progress.rows == 0) {
    row->pacer.turn = state::Pacer::Turn::waits;
    row->pacer.pause = fruitless_pause;
  }
  arrange_turn(jobs, turn.job, std::move(*row), cursor);
}

void state::retry_job(WriteTxn& txn, model::JobId job, std::span<const std::string_view> cursor) {
  WriteTable jobs = txn.table(jobs_table);
  auto row = own_row<JobRow>(jobs, key_of_job(job));
  if (!row) return;
  row->pacer = {row->pacer.index, row->pacer.time, row->pacer.time};  // the batch may have been too large
  arrange_turn(jobs, job, std::move(*row), cursor);
}

}  // namespace flotilla
