#include "member/apply/answers.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace flotilla::member {
namespace {

/// Largest number of calls that are completed before the loop is woken for the next calls of their callers.
constexpr std::size_t told_together = 32;

}  // namespace

void Answers::hold(std::vector<state::Outcome>& outcomes, Index last) {
  for (state::Outcome& outcome : outcomes) {
    if (outcome.call.session == calls_.session() && outcome.index > held_through_) held_.push_back(std::move(outcome));
  }
  held_through_ = std::max(held_through_, last);
}

void Answers::forget_from(Index index) {
  std::erase_if(held_, [index](const state::Outcome& outcome) { return outcome.index >= index; });
  held_through_ = std::min(held_through_, index.previous());
}

void Answers::release(Index published, EndedCalls& ended, Executor* executor) {
  const Duration now = loop_.now();
  const auto end = std::ranges::partition_point(held_, [published](const auto& one) { return one.index <= published; });
  std::span<state::Outcome> untold(held_.begin(), end);
  const bool has_any = !untold.empty();
  ended.sequences.reserve(ended.sequences.size() +
                          untold.size());  // no exception may leave a caller answered but asleep
  // Callers may issue their next call immediately. The loop is woken only after a group of them, so one turn serves many
  // of these calls.
  for (; executor != nullptr && untold.size() > told_together; untold = untold.subspan(told_together)) {
    const HoldWakes hold(loop_);
    for (state::Outcome& outcome : untold.first(told_together)) end_call(outcome, now, ended);
  }
  if (executor != nullptr) executor->continue_with(loop_);  // a task may do this only once
  for (state::Outcome& outcome : untold) end_call(outcome, now, ended);
  calls_.blocked()->wake();
  held_.erase(held_.begin(), end);
  if (has_any) completion_.add(loop_.now() - now);
}

/// Completes the call if this process still waits for it.
void Answers::end_call(state::Outcome& outcome, Duration now, EndedCalls& ended) {
  if (outcome.call.sequence == 0) {
    has_session_ = true;
    ended.session_outcomes.push_back(std::move(outcome.result));
  } else if (auto done = calls_.take(outcome.call.sequence)) {
    command_.add(now - done->begun);
    if (!done->is_blocked()) calls_.blocked()->wake();  // a completion may take long
    (*done)(std::move(outcome.result), false);
    ended.sequences.push_back(outcome.call.sequence);
  }
}

void Answers::report(Metrics& metrics) const {
  metrics.completion = completion_.distribution();
  metrics.command = command_.distribution();
}

}  // namespace flotilla::member
