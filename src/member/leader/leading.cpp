#include "member/leader/leading.hpp"

#include <algorithm>

namespace flotilla::member {

Leading::Leading(const Context& context, Driver& driver, const Agreement& agreement, Space& space)
    : context_(context),
      timekeeper_(context.platform.loop, driver.core(), context.platform.wall_clock, context.options.log_sink),
      leadership_({.loop = context.platform.loop,
                   .driver = driver,
                   .store = context.data_dir.store(),
                   .space = space,
                   .timekeeper = timekeeper_,
                   .agreement = agreement},
                  context.options, context.address),
      timers_({.loop = context.platform.loop,
               .apply = context.platform.apply,
               .store = context.data_dir.store(),
               .driver = driver,
               .timekeeper = timekeeper_,
               .leadership = leadership_},
              context.options),
      join_requests_(context, driver, context.data_dir.store(), leadership_) {}

void Leading::tick() {
  if (timekeeper_.tick() && context_.peers.consensus) context_.peers.consensus->tell_clock();
  leadership_.tick();
  timers_.advance();
}

void Leading::stop() {
  timers_.stop();
  join_requests_.forget_addresses();
}

void Leading::report(Status& status) {
  status.silent_voters = leadership_.silent_voters();
  status.commands_without_version = leadership_.commands_without_version();
  timekeeper_.report(status);
  status.timers_overdue = std::min(timers_.overdue(), status.leader_known_for);
  for (MemberProgress& member : status.progress) member.lacks = leadership_.lacks(member.id);
}

}  // namespace flotilla::member
