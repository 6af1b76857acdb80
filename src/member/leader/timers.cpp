#include "member/leader/timers.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/log_sink.hpp"
#include "flotilla/detail/cause.hpp"
#include "member/driver/context.hpp"
#include "state/values/payload.hpp"

namespace flotilla::member {
namespace {

/// Pause after a round that could append nothing, for example because a voter lacks the commands.
constexpr Duration pause = std::chrono::milliseconds(100);
/// While other timers keep the rounds busy, commands that a voter lacked are tried again this often.
constexpr Duration lacking_retry = std::chrono::seconds(1);
/// With more commands than this in the log that are not applied yet, a round waits for them.
constexpr std::size_t appended_max = 1000;

}  // namespace

Timers::Timers(const Parts& parts, const Options& options)
    : parts_(parts), log_sink_(options.log_sink), tick_(tick_interval(options)) {}

void Timers::advance() {
  FLOTILLA_ASSERT_ON(parts_.loop);
  const raft::Core& core = parts_.driver.core();
  const Index applied = parts_.store.applied_index();
  const std::uint64_t due = parts_.store.machine().next_timer();  // read last, so that it is not older than `applied`
  if (due == state::no_timer || core.role() != Role::leader || searching_ || stopped_) return;
  if (core.term() != std::exchange(term_, core.term())) {
    appended_.clear();
    rest_.clear();
    next_round_ = Duration{};
    lacking_.clear();
    reported_.clear();
  }
  std::erase_if(appended_, [applied](const auto& timer) { return timer.second <= applied; });
  if (parts_.loop.now() < next_round_ || appended_.size() > appended_max) return;
  if (!appended_.empty() && parts_.loop.now() < begun_ + tick_ / 2) return;
  const std::uint64_t now = parts_.timekeeper.log_time();
  if (due > now) return wake_at(due, now);
  if (rest_.empty() && parts_.loop.now() >= lacking_since_ + lacking_retry) lacking_.clear();
  searching_ = true;
  begun_ = parts_.loop.now();
  parts_.apply.post([this, now, rest = rest_, lacking = lacking_, appended = appended_] {
    auto found = parts_.store.due_timers(now, rest, [&](std::string_view id, std::string_view name) {
      return appended.contains(id) || lacking.contains(name);
    });
    parts_.loop.post([this, found = std::move(found)]() mutable {
      searching_ = false;
      if (!found) {
        next_round_ = parts_.loop.now() + pause;
        failures_.write(parts_.loop.now(), log_sink_, LogLevel::warning, "the timers cannot be read: {}",
                        found.error().message());
      }
      append(found ? std::move(*found) : state::DueTimers());
    });
  });
}

bool Timers::due_within(Duration span) const {
  const std::uint64_t first = parts_.store.machine().next_timer();
  return first != state::no_timer && first <= parts_.timekeeper.log_time() + span / std::chrono::microseconds(1);
}

std::chrono::milliseconds Timers::overdue() const {
  const std::uint64_t first = parts_.store.machine().next_timer();
  if (first == state::no_timer || parts_.driver.core().role() != Role::leader) return {};
  const std::uint64_t now = parts_.timekeeper.log_time();
  return std::chrono::milliseconds((now - std::min(first, now)) / 1000);
}

void Timers::wake_at(std::uint64_t due, std::uint64_t now) {
  if (due - now >= static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::microseconds>(tick_).count())) {
    return;  // a tick comes first
  }
  if (alarm_ != 0 && alarm_due_ == due) return;
  if (alarm_ != 0) parts_.loop.cancel(alarm_);
  alarm_due_ = due;
  alarm_ = parts_.loop.after(std::chrono::microseconds(due - now), [this] {
    alarm_ = 0;
    advance();
  });
}

void Timers::append(state::DueTimers due) {
  const raft::Core& core = parts_.driver.core();
  if (stopped_ || core.role() != Role::leader || core.term() != term_) return;
  const Index before = core.last_index();
  const std::size_t known = lacking_.size();
  bool refused = due.has_early_ones;
  for (SharedBytes& command : due.commands) {
    const auto timer = state::decode_command(command.view()).value();
    const std::string name(timer.name);
    if (lacking_.contains(name)) continue;
    std::string id(timer.request.id);
    const auto error = parts_.leadership.append(std::move(command));
    if (!error) {
      appended_.emplace(std::move(id), core.last_index());
      continue;
    }
    refused = true;
    if (*error == Errc::map_full) continue;  // commands that only remove data are still accepted
    if (*error == Errc::invalid_argument) {  // other timers of this command may have other arguments
      if (!reported_.insert(name).second) continue;
      log_line(log_sink_, LogLevel::warning,
               "a timer of the command '{}' waits until all voters can decode its arguments: {}", name,
               error->message());
      continue;
    }
    if (*error != Errc::unknown_command) {  // such as a full disk, or a transfer of leadership
      due.rest.clear();
      break;
    }
    lacking_.insert(name);
    lacking_since_ = parts_.loop.now();
    // The decision that has suspended a command has a line of its own.
    if (detail::cause_of(*error).has(detail::Cause::skipped_entry) || !reported_.insert(name).second) continue;
    log_line(log_sink_, LogLevel::warning,
             "timers of the command '{}' wait, because not every voter has it with the same parameters, or it needs a "
             "step. They run once all "
             "voters are "
             "started with a program that registers it, and it has migrated",
             name);
  }
  const bool learned = lacking_.size() != known;  // then the next round looks at all again, but skips these
  // Unless timers that must wait are in the way, each round begins at the front, where commands may have added timers.
  const bool passes_over = refused || !lacking_.empty() || !rest_.empty();
  rest_ = passes_over && !learned ? std::move(due.rest) : std::string();
  if (core.last_index() != before) return;
  if (learned || !rest_.empty()) return advance();
  if (!refused && lacking_.empty()) return;  // the commands of all timers that are due are in the log
  // The steps of a job follow each other closely, so they must not pause with the timers that wait.
  if (!appended_.empty()) return;
  const std::uint64_t now = parts_.timekeeper.log_time();
  if (const std::uint64_t next = std::max(due.next, now);
      next - now < static_cast<std::uint64_t>(pause / std::chrono::microseconds(1))) {
    next_round_ = parts_.loop.now() + std::chrono::microseconds(next - now);
    return wake_at(next, now);
  }
  next_round_ = parts_.loop.now() + pause;
  lacking_.clear();
}

void Timers::stop() {
  FLOTILLA_ASSERT_ON(parts_.loop);
  stopped_ = true;
  if (alarm_ != 0) parts_.loop.cancel(std::exchange(alarm_, 0));
}

}  // namespace flotilla::member
