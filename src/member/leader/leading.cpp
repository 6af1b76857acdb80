#include "member/leader/leading.hpp"

#include <algorithm>

namespace flotilla::member {

Leading::Leading(const Context& context, Driver& driver, Applying& applying, const SecondCluster& second_cluster,
                 Space& space)
    : context_(context),
      space_(space),
      timekeeper_(context.platform.loop, driver.core(), context.platform.wall_clock, context.options.log_sink),
      arbiter_({context.platform.loop, driver, applying.confirming(), timekeeper_, context.data_dir.store()},
               context.options),
      leadership_({.loop = context.platform.loop,
                   .driver = driver,
                   .store = context.data_dir.store(),
                   .program = context.data_dir.program(),
                   .space = space,
                   .timekeeper = timekeeper_,
                   .fenced = applying.fenced(),
                   .confirming = applying.confirming(),
                   .arbiter = arbiter_,
                   .second_cluster = second_cluster,
                   .find_larger_map = [this](std::size_t bytes) { return placement_.find_larger_map(bytes); }},
                  context.options, context.address),
      timers_({.loop = context.platform.loop,
               .apply = context.platform.apply,
               .store = context.data_dir.store(),
               .driver = driver,
               .timekeeper = timekeeper_,
               .leadership = leadership_},
              context.options),
      join_requests_(context, driver, context.data_dir.store(), leadership_),
      fitness_(context, driver.core()),
      placement_(context, driver.core(), leadership_, space) {}

void Leading::tick(bool has_caught_up, const std::string& obstacle) {
  if (timekeeper_.tick() && context_.peers.consensus) context_.peers.consensus->tell_clock();
  leadership_.tick();
  arbiter_.tick();
  leadership_.advance_migration();
  timers_.advance();
  fitness_.tick();
  const std::string& why_unfit = obstacle.empty() ? fitness_.why_unfit() : obstacle;
  const bool is_fit = has_caught_up && why_unfit.empty() && !space_.refusal() && !placement_.needs_larger_map();
  if (context_.peers.consensus)
    context_.peers.consensus->tell(services::Candidacy{context_.options.priority, is_fit, context_.options.map_size});
  placement_.tick(why_unfit);
}

void Leading::stop() {
  timers_.stop();
  fitness_.stop();
  join_requests_.forget_addresses();
}

void Leading::report(Status& status) {
  status.silent_voters = leadership_.silent_voters();
  status.commands_without_version = leadership_.commands_without_version();
  timekeeper_.report(status);
  status.unfit_to_lead = fitness_.why_unfit();
  status.priority = context_.options.priority;
  status.timers_overdue = std::min(timers_.overdue(), status.leader_known_for);
  for (MemberProgress& member : status.progress) member.lacks = leadership_.lacks(member.id);
}

}  // namespace flotilla::member
