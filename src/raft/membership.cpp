// Changes of members (thesis 4). A configuration is in force as soon as it is in the log.
#include <algorithm>
#include <utility>

#include "base/assert.hpp"
#include "flotilla/detail/cause.hpp"
#include "raft/state.hpp"

namespace flotilla::raft {
namespace {

bool is_voter_among(const std::vector<MemberInfo>& members, NodeId id) {
  return std::any_of(members.begin(), members.end(),
                     [id](const MemberInfo& member) { return member.id == id && member.voter; });
}

/// Number of voters that are in only one of the two lists.
std::size_t voters_changed(const std::vector<MemberInfo>& from, const std::vector<MemberInfo>& to) {
  const auto missing_in = [](const std::vector<MemberInfo>& others) {
    return [&others](const MemberInfo& member) { return member.voter && !is_voter_among(others, member.id); };
  };
  const auto gone = std::count_if(from.begin(), from.end(), missing_in(to));
  const auto come = std::count_if(to.begin(), to.end(), missing_in(from));
  return static_cast<std::size_t>(gone + come);
}

std::vector<MemberInfo> voters_of(const std::vector<MemberInfo>& members) {
  std::vector<MemberInfo> voters;
  std::copy_if(members.begin(), members.end(), std::back_inserter(voters),
               [](const MemberInfo& member) { return member.voter; });
  return voters;
}

}  // namespace

/// The entry has a term in which no member was elected. That is safe: no other member writes the first entry of this
/// cluster, and none can be elected without the configuration in it.
void Core::State::bootstrap(Configuration configuration, std::uint64_t time) {
  FLOTILLA_ASSERT(last_index() == origin_index && !offer.has_value() && leading() == nullptr);
  FLOTILLA_ASSERT(valid(configuration) && configuration.is_voter(options.id));
  const Term first_term = tail.term_at(origin_index).value_or(Term{}).next();
  if (term < first_term) become_follower(first_term, NodeId{});
  Entry entry{first_term, origin_index.next(), EntryType::configuration, time, 0, SharedBytes(encode(configuration))};
  seal(entry);
  tail.append(std::move(entry));
  adopt(origin_index.next(), std::move(configuration));
}

Result<Core::Position> Core::State::propose_configuration(Configuration wanted, std::uint64_t time) {
  if (std::optional<Error> error = refuse_change(wanted)) return fail(std::move(*error));
  // If only one voter differs, every majority of the old voters meets every majority of the new ones (thesis 4.1).
  if (voters_changed(configuration().members, wanted.members) > 1) {
    wanted.outgoing = voters_of(configuration().members);
  }
  FLOTILLA_ASSERT(valid(wanted));
  return Position{term, append_configuration(std::move(wanted), time)};
}

std::optional<Error> Core::State::refuse_change(const Configuration& wanted) const {
  if (leading() == nullptr)
    return Error(Errc::not_leader, "this member does not lead. Nothing was changed. Ask the leader",
                 flotilla::detail::Cause::unchanged);
  if (leading()->transfer.has_value())
    return Error(Errc::proposal_dropped, "leadership is being transferred. Nothing was changed. Ask the next leader",
                 flotilla::detail::Cause::unchanged);
  if (wanted.joint() || !valid(wanted))
    return Error(Errc::invalid_argument,
                 "the list of members is not valid. Nothing was changed. It needs a voter and distinct ids",
                 flotilla::detail::Cause::unchanged);
  if (wanted.members == configuration().members)
    return Error(Errc::invalid_argument, "the cluster already has these members. Nothing was changed",
                 flotilla::detail::Cause::unchanged);
  // Otherwise two leaders could each commit a change by majorities that do not meet (Ongaro, raft-dev, July 2015).
  if (!own_term_committed())
    return Error(Errc::overloaded, "this leader has not committed an entry yet. Nothing was changed. Try again later",
                 flotilla::detail::Cause::unchanged);
  if (configuration().joint() || configuration_index() > commit_index) {
    return Error(Errc::overloaded,
                 "another change of members is in progress. This one was not started. Try again later");
  }
  if (!would_have_quorum(wanted))
    return Error(
        Errc::overloaded,
        "this leader has not heard lately from a majority of the wanted voters. Nothing was changed. Start them first",
        flotilla::detail::Cause::unchanged);
  const bool removes =
      std::ranges::any_of(configuration().members, [&](const MemberInfo& one) { return !wanted.contains(one.id); });
  if ((removes || voters_changed(configuration().members, wanted.members) > 0) && !allows_voters(wanted)) {
    return Error(Errc::overloaded,
                 "the present or the wanted voters have not confirmed the newest entries. Nothing was changed. Check "
                 "the status, and try again",
                 flotilla::detail::Cause::unchanged);
  }
  return std::nullopt;
}

/// A change after which no majority answers could never be undone.
bool Core::State::would_have_quorum(const Configuration& wanted) const {
  const auto heard = [this](NodeId id) -> std::optional<bool> {
    const Progress* member = progress_of(id);
    return id == options.id ||
           (member != nullptr && !member->rolled_back && member->silent_ticks < options.election_ticks);
  };
  return quorum_vote(wanted, heard) == VoteResult::won;
}

Index Core::State::append_configuration(Configuration configuration, std::uint64_t time) {
  FLOTILLA_ASSERT(configuration_index() <= commit_index);
  const Index index = append(EntryType::configuration, SharedBytes(encode(configuration)), time);
  adopt(index, std::move(configuration));
  // The quorum may have become smaller, so that more entries are committed.
  advance_commit();
  return index;
}

void Core::State::adopt(Index index, Configuration configuration) {
  FLOTILLA_ASSERT(index > configuration_index());
  FLOTILLA_ASSERT(valid(configuration));
  configurations.push_back({index, std::move(configuration)});
  configuration_dirty = true;
  if (leading() != nullptr) follow_members();
}

/// A leader tracks the progress of all members. It also tracks removed members for a while, to tell them.
void Core::State::follow_members() {
  std::vector<Progress>& progress = leading()->progress;
  for (NodeId id : configuration().ids()) {
    if (id == options.id || progress_of(id) != nullptr) continue;
    progress.emplace_back(id, last_index());
  }
  for (Progress& member : progress) {
    const bool leaving = !configuration().contains(member.id());
    if (leaving && !member.leaving) member.leaving_ticks = 0;
    member.leaving = leaving;
  }
  std::sort(progress.begin(), progress.end(),
            [](const Progress& left, const Progress& right) { return left.id() < right.id(); });
}

void Core::State::drop_configurations_after(Index last_kept) {
  while (configuration_index() > last_kept) {
    FLOTILLA_ASSERT(configurations.size() > 1);
    configurations.pop_back();
    configuration_dirty = true;
  }
}

void Core::State::drop_old_configurations() {
  const auto above = std::find_if(configurations.begin(), configurations.end(),
                                  [this](const ConfigurationAt& at) { return at.index > commit_index; });
  FLOTILLA_ASSERT(above != configurations.begin());
  configurations.erase(configurations.begin(), std::prev(above));
  FLOTILLA_ASSERT(!configurations.empty());
}

/// Does what a committed configuration requires of the leader.
void Core::State::follow_configuration() {
  FLOTILLA_ASSERT(leading() != nullptr);
  if (configuration_index() > commit_index) return;
  if (configuration().joint()) return allows_voters({configuration().members, {}}) ? leave_joint() : void();
  if (must_leave()) transfer_and_step_down();
}

/// This happens exactly once, because the new configuration is in force as soon as it is appended.
void Core::State::leave_joint() {
  FLOTILLA_ASSERT(configuration().joint());
  append_configuration(Configuration{configuration().members, {}}, tail.last_time());
}

void Core::State::forget_removed() {
  if (configuration_index() > commit_index) return;
  const unsigned patience = 3 * options.election_ticks;
  std::erase_if(leading()->progress, [&](Progress& member) {
    if (!member.leaving) return false;
    const bool told = member.match_index() >= configuration_index() && member.commit_sent >= configuration_index();
    return told || ++member.leaving_ticks > patience;
  });
}

}  // namespace flotilla::raft
