#include "member/report/recently.hpp"

#include <algorithm>
#include <chrono>
#include <numeric>

namespace flotilla::member {
namespace {

constexpr std::size_t history_max = 600;
constexpr std::chrono::seconds sync_step{10};
constexpr std::int64_t sync_steps = 60;

Histogram::Counts added_between(const Histogram::Counts& older, Histogram::Counts newer) {
  for (std::size_t i = 0; i < newer.size(); ++i) newer[i] -= older[i];
  return newer;
}

}  // namespace

void Recently::add(Duration now, const Totals& totals) {
  samples_[count_ % samples_.size()] = {now, totals};
  ++count_;
  if (count_ < 2) return;
  const Sample& before = samples_[(count_ - 2) % samples_.size()];
  const Sample& oldest = samples_[count_ < samples_.size() ? 0 : count_ % samples_.size()];
  const Recent second = difference(before, newest());
  const Recent ten_seconds = difference(oldest, newest());
  const std::lock_guard lock(mutex_);
  second_ = second;
  ten_seconds_ = ten_seconds;
  history_.push_back(second);
  if (history_.size() > history_max) history_.pop_front();
  Duration& highest = syncs_[now / sync_step];
  highest = std::max(highest, second.sync_p99);
  syncs_.erase(syncs_.begin(), syncs_.upper_bound(now / sync_step - sync_steps));
}

std::vector<Recent> Recently::history() const {
  const std::lock_guard lock(mutex_);
  return {history_.begin(), history_.end()};
}

Recent Recently::difference(const Sample& older, const Sample& newer) {
  const Histogram::Counts commands = added_between(older.totals.commands, newer.totals.commands);
  return {.time = std::chrono::duration_cast<std::chrono::milliseconds>(newer.at - older.at),
          .commands = std::accumulate(commands.begin(), commands.end(), std::uint64_t{0}),
          .p50 = Histogram::percentile(commands, 0.5),
          .p99 = Histogram::percentile(commands, 0.99),
          .applied_entries = newer.totals.applied_entries - older.totals.applied_entries,
          .reads = newer.totals.reads - older.totals.reads,
          .linearizable_reads = newer.totals.linearizable_reads - older.totals.linearizable_reads,
          .sync_p99 = Histogram::percentile(added_between(older.totals.syncs, newer.totals.syncs), 0.99)};
}

void Recently::end() {
  const std::lock_guard lock(mutex_);
  second_ = ten_seconds_ = {};
}

void Recently::report(Metrics& metrics) const {
  const std::lock_guard lock(mutex_);
  metrics.last_second = second_;
  metrics.last_ten_seconds = ten_seconds_;
  for (const auto& [step, highest] : syncs_) {
    metrics.sync_history.resize(step - syncs_.begin()->first);  // a member that stood still has left out steps
    metrics.sync_history.push_back(highest);
  }
}

}  // namespace flotilla::member
