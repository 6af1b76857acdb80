#include "member/faults/skipping.hpp"

#include <utility>

#include <fmt/format.h>

#include "base/build_id.hpp"

namespace flotilla::member {
namespace {

/// So many election timeouts suffice to find a leader and to hear of its decision.
constexpr unsigned postponed_elections = 4;

}  // namespace

Skipping::Skipping(const Context& context, Driver& driver, Applying& applying)
    : context_(context),
      driver_(driver),
      applying_(applying),
      postponed_(context.data_dir.inherited().postponed),
      postponed_until_(context.platform.loop.now() + postponed_elections * context.options.election_timeout) {
  applying_.postpone_from(postponed_);
  hold(context.data_dir.inherited().held);
}

void Skipping::hold(Index entry) {
  if (entry > applying_.passed_on()) applying_.confirming().hold(entry, build_id(context_.options.build_id));
}

void Skipping::decided(const state::Decision& decision) {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  using enum state::Decision::Kind;
  if (decision.kind == abstain) hold(decision.entry);
  if (decision.kind == abstain || decision.kind == fail || decision.kind == fail_command) unwanted_ = decision.entry;
}

void Skipping::tick() {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  const Confirming& confirming = applying_.confirming();
  if (postponed_) {
    // If the others have run it, their record gets this member past it.
    const bool is_confirmed = postponed_ <= confirming.voter().newest_confirmed();
    const bool has_failed = confirming.has_failed(postponed_);
    if (is_confirmed && !has_failed) hold(postponed_);
    if (is_confirmed || has_failed || context_.platform.loop.now() >= postponed_until_) postponed_ = {};
    applying_.postpone_from(postponed_);
  }
  const auto running = unwanted_ ? context_.data_dir.store().machine().running() : std::nullopt;
  // The next start must find the decision in the log, or it would run the entry again.
  if (!running || running->index != unwanted_ || driver_.core().stable_index() < driver_.core().commit_index()) return;
  // No thread can be taken out of a command.
  const Error why(Errc::stopped, fmt::format("this process ends, because that is the only way to leave the command of "
                                             "entry {}, which is being skipped. Start it again",
                                             std::exchange(unwanted_, {}).value));
  context_.platform.end_process ? context_.platform.end_process(why) : context_.fail_stop(why);
}

}  // namespace flotilla::member
