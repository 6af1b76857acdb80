#include "member/report/reporting.hpp"

#include <algorithm>
#include <chrono>

namespace flotilla::member {

Reporting::Reporting(const Context& context, Driver& driver)
    : context_(context),
      driver_(driver),
      opened_at_(context.platform.loop.now()),
      announcer_(context.platform.loop, context.platform.feed, context.options),
      events_(opened_at_),
      readiness_(context, driver) {
  const auto& applied = context.data_dir.store().applied().configuration.members;
  board_.begin(context.identity, context.platform.mux.address(),
               driver.core().holds_entries() ? applied : std::vector<MemberInfo>());
}

void Reporting::publish(const std::string& why_no_leader) {
  if (board_.publish(driver_.core(), why_no_leader)) announcer_.members(driver_.core().configuration());
}

void Reporting::end_turn() {
  if (!driver_.core().leader_id()) is_ready_ = false;
  if (is_ready_ || !driver_.core().leader_id() || driver_.has_stopped()) return;
  readiness_.tick();
  board_.amend([this](Status& status) { update_readiness(status); });
}

void Reporting::update_readiness(Status& status) {
  readiness_.judge(status);
  is_ready_ = status.not_ready.empty();
}

void Reporting::stop() {
  board_.end(std::nullopt);
  recently_.end();
}

void Reporting::report(Metrics& metrics) const {
  recently_.report(metrics);
  events_.report(context_.platform.loop.now(), metrics);
}

Status Reporting::status() const {
  const state::Store& store = context_.data_dir.store();
  Status status = board_.get();
  status.uptime = std::chrono::duration_cast<std::chrono::milliseconds>(context_.platform.loop.now() - opened_at_);
  status.applied_index = store.applied_index();
  // After a snapshot was installed, the database may be ahead of the commit index that the loop has published.
  status.commit_index = std::max(status.commit_index, status.applied_index);
  status.log_bytes = driver_.log_writer().log_bytes();
  status.state_bytes = store.disk().file_bytes();
  status.readers = store.databases().readers();
  status.oldest_reader_age = store.databases().oldest_reader_age();
  status.pinned_bytes = store.databases().pinned_bytes();
  status.old_versions = context_.data_dir.program().old_versions(status.first_index);
  status.features = context_.data_dir.program().features(status.first_index, status.members);
  if (const auto failed = store.machine().failed_timers()) {
    for (const auto& [command, count] : failed->by_command) status.failed_timers.push_back({command, count});
  }
  status.steps = context_.data_dir.program().steps();
  // A failed migration step is reported only once a checkpoint includes the failure. An operator may react by starting
  // a corrected program at once, which could not replay the failed entry.
  for (Status::Step& step : status.steps) {
    if (step.state != Status::Step::State::failed || !store.disk().has_unsaved_failure()) continue;
    step.state = Status::Step::State::running;
    step.failure.clear();
  }
  return status;
}

}  // namespace flotilla::member
