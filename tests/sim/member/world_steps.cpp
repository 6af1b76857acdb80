// The part of the simulated cluster in a Rollout: it restarts the members, and waits for the steps at the end.
#include <algorithm>

#include "world.hpp"

namespace flotilla::sim {

using namespace std::chrono_literals;

void World::roll_out() {
  if (healing_) return;
  SimMember* const member = calm_ ? nullptr : rollout_->operate();
  // A member in trouble gets its program when that is over.
  if (member != nullptr && member->running() && !troubles_[member].family && !troubles_[member].set_back) {
    if (verbose_) note("gets another program", *member);
    if (scheduler_.chance(0.5)) {
      member->close([this, member] { up_later(*member, 300ms); });
    } else {
      member->kill();
      up_later(*member, 300ms);
    }
  }
  later(rollout_->pause(), [this] { roll_out(); });
}

void World::finish_steps() {
  const auto none_has = [this](auto is_open) {
    return std::ranges::none_of(members_, [&](const auto& member) {
      return !member->running() || std::ranges::any_of(member->status().steps, is_open);
    });
  };
  const auto none_runs = [&] {
    return none_has([](const Status::Step& step) { return step.state == Status::Step::State::running; });
  };
  // With a long Options::apply_interval, the leader needs seconds for a row. So the limit is for each piece, not for the step.
  const auto steps_of_first = [this] {
    return members_.front()->running() ? members_.front()->status().steps : std::vector<Status::Step>();
  };
  while (!history_.first_broken() && !none_runs()) {
    const std::vector<Status::Step> before = steps_of_first();
    run_until_healed("a step that has begun does not go on", [&] { return steps_of_first() != before || none_runs(); });
  }
  constexpr int changes_max = 2000;
  Duration next = scheduler_.now();
  const auto migrates = [&] {
    if (scheduler_.now() < next) return false;
    next = scheduler_.now() + 500ms;
    if (SimMember& member = any(); member.running()) rollout_->migrate(member);
    return none_has([](const Status::Step&) { return true; }) && rollout_->is_filled();
  };
  bool has_ended = false;
  for (int changes = 0; !has_ended && !history_.first_broken(); ++changes) {
    if (changes == changes_max) return broken("in a healed cluster, the migration goes on without end: " + describe());
    const std::vector<Status::Step> before = steps_of_first();
    run_until_healed(
        "the migration does not go on", [&] { return (has_ended = migrates()) || steps_of_first() != before; }, 120s);
  }
  if (history_.first_broken()) return;
  for (const auto& member : members_) rollout_->check_end(*member);
}

}  // namespace flotilla::sim
