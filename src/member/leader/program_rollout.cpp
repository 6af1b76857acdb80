#include "member/leader/program_rollout.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/codec.hpp"

namespace flotilla::member {
namespace {

/// Returns the session of the member that made the call, or 0 for the command of a timer.
std::uint64_t session_of_call(std::string_view payload) {
  return Decoder(payload).u64();
}

}  // namespace

ProgramRollout::ProgramRollout(const std::vector<const state::Shapes*>& voters,
                               const std::map<std::uint64_t, const state::Shapes*>& learners)
    : voters_(voters) {
  for (const state::ProgramNotes& voter : voters_.known())
    unmaintained_.insert(voter.retired.begin(), voter.retired.end());
  for (const auto& [session, shapes] : learners) {
    const auto is_same = [learner = shapes](const state::Shapes* voter) { return *voter == *learner; };
    if (std::ranges::any_of(voters, is_same)) continue;
    std::vector<const state::Shapes*> all = voters;
    all.push_back(shapes);
    with_learner_.emplace(session, state::Programs(all));
  }
}

std::optional<Error> ProgramRollout::refuse(std::string_view command, std::string_view payload) const {
  const auto learner = with_learner_.find(session_of_call(payload));
  const auto* const dispute = (learner == with_learner_.end() ? voters_ : learner->second).dispute(command);
  if (dispute == nullptr || !dispute->misreads || dispute->converts) return std::nullopt;
  return Error(
      Errc::unknown_command,
      fmt::format("the call was not applied, because between the members' programs, {}. Call it again when all "
                  "of them run the same program",
                  dispute->why));
}

}  // namespace flotilla::member
