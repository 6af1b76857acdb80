#include "state/apply/call_monitor.hpp"

#include <utility>

#include "state/txn/span_hash.hpp"

namespace flotilla::state {

void CallMonitor::watch(const std::string& request_id) {
  const std::lock_guard lock(mutex_);
  watched_.try_emplace(request_id);
  watched_count_ = watched_.size();
}

std::optional<FailedRun> CallMonitor::unwatch(const std::string& request_id) {
  const std::lock_guard lock(mutex_);
  auto node = watched_.extract(request_id);
  watched_count_ = watched_.size();
  if (!node || !node.mapped() || !node.mapped()->index) return std::nullopt;
  return std::move(node.mapped());
}

void CallMonitor::begin_batch() {
  measurements_.clear();
  failures_.clear();
  last_end_ = Clock::now();
}

void CallMonitor::committed() {
  for (const auto& [series, time] : measurements_) series->add_alone(time);
  for (auto& [series, error, index, time] : failures_)
    error.empty() ? CallStats::add_expected_failure(*series)
                  : stats_.add_failure(*series, std::move(error), index, time);
}

std::unique_ptr<detail::QueryScope> CallMonitor::record_reads(const CommandPayload& call, detail::TxnState& txn) {
  if (!may_be_watched(call)) return nullptr;
  const std::lock_guard lock(mutex_);
  return watched_.contains(call.request.id) ? std::make_unique<detail::QueryScope>(txn) : nullptr;
}

void CallMonitor::keep_reads(const CommandPayload& call, std::unique_ptr<detail::QueryScope> scope) {
  if (!scope) return;
  ReadSet reads = scope->take_reads();
  const std::lock_guard lock(mutex_);
  if (const auto at = watched_.find(call.request.id); at != watched_.end())
    at->second = FailedRun{{}, std::move(reads), {}};
}

void CallMonitor::ended(const Ended& ended, detail::TxnState& txn) {
  // Each command begins where the previous one has ended, which saves half of the readings of the clock.
  const Clock::time_point now = Clock::now();
  if (last_series_.first != &ended.command) {
    CallStats::Series*& series = series_[&ended.command];
    if (series == nullptr) series = &stats_.series(CallStats::command, ended.call.name);
    last_series_ = {&ended.command, series};
  }
  measurements_.push_back({last_series_.second, now - std::exchange(last_end_, now)});
  if (ended.result) return;
  const bool is_expected = may_be_watched(ended.call) && complete_failed_run(ended, txn) && !ended.has_thrown;
  failures_.push_back({last_series_.second, is_expected ? "" : CallStats::name_of(ended.result.error()), ended.index,
                       LogTime(std::chrono::microseconds(ended.time))});
}

bool CallMonitor::complete_failed_run(const Ended& ended, detail::TxnState& txn) {
  const std::lock_guard lock(mutex_);
  const auto at = watched_.find(ended.call.request.id);
  if (at == watched_.end() || !at->second) return false;
  FailedRun& run = *at->second;
  run.index = ended.index;
  run.hash = hash_of_spans(txn, run.reads.spans);
  run.has_thrown = ended.has_thrown;
  run.reads.is_incomplete = run.reads.is_incomplete || ended.is_early;
  return true;
}

}  // namespace flotilla::state
