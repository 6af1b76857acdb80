#include "member/apply/agreement.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/log_sink.hpp"
#include "flotilla/detail/cause.hpp"
#include "raft/quorum.hpp"

namespace flotilla::member {
namespace {

constexpr std::size_t entries_max = 1024;
/// A disagreement without a majority is reported only after this time. Usually the digest of another voter arrives
/// sooner and decides which data is right.
constexpr Duration contest_patience = std::chrono::seconds(2);

}  // namespace

std::string Agreement::text_of(const Difference& where) const {
  const Index first = where.agreed.next();
  if (first == where.differs) return first == named_.first ? named_.second : fmt::format("entry {}", first.value);
  return fmt::format("one of the entries {} to {}", first.value, where.differs.value);
}

void Agreement::voted(NodeId member, const DigestAt& mark) {
  FLOTILLA_ASSERT_ON(loop_);
  if (core_.configuration().contains(member)) add(member, mark);
}

void Agreement::confirmed(Index index, bool is_binding) {
  FLOTILLA_ASSERT_ON(loop_);
  confirmed_ = index;
  are_votes_binding_ = is_binding;
  for (Difference* const known : {&differences_[core_.id()], &contested_}) {
    known->agreed = std::max(known->agreed, index);
    if (known->differs <= index) known->differs = {};
  }
}

void Agreement::add(NodeId member, const DigestAt& mark) {
  Digests& digests = digests_[mark.index];
  digests[member] = mark.digest;  // after its database was replaced, a member may report another digest
  judge(mark.index, digests);
  if (digests_.size() > entries_max) digests_.erase(digests_.begin());
}

/// The digest that a majority of all voters has; nullopt if there is none yet.
std::optional<std::uint64_t> Agreement::majority_of(const Digests& digests) const {
  for (const auto& [member, digest] : digests) {
    const auto agrees = [&, wanted = digest](NodeId id) -> std::optional<bool> {
      const auto at = digests.find(id);
      return at == digests.end() ? std::nullopt : std::optional(at->second == wanted);
    };
    if (raft::quorum_vote(core_.configuration(), agrees) == raft::VoteResult::won) return digest;
  }
  return std::nullopt;
}

/// A digest includes all digests before it. So members that agree at an entry have agreed at all earlier ones.
void Agreement::judge(Index index, const Digests& digests) {
  const auto note = [index](Difference& known, bool agrees) {
    if (agrees) {
      known.agreed = std::max(known.agreed, index);
      if (known.differs <= index) known.differs = {};
    } else if (index > known.agreed && (!known.differs || index < known.differs)) {
      known.differs = index;
    }
  };
  const auto majority = majority_of(digests);
  if (majority) {
    for (const auto& [member, digest] : digests) note(differences_[member], digest == *majority);
  }
  const bool equal = std::all_of(digests.begin(), digests.end(),
                                 [&](const auto& one) { return one.second == digests.begin()->second; });
  const bool contested = !majority && !equal;
  if (contested && !contested_.differs) contested_since_ = loop_.now();
  if (contested) contestants_ = digests;
  if (contested || majority) note(contested_, !contested);
}

std::optional<Agreement::Difference> Agreement::own_difference() const {
  return differs(core_.id()) ? std::optional(differences_.at(core_.id())) : std::nullopt;
}

bool Agreement::differs(NodeId member) const {
  const auto at = differences_.find(member);
  return at != differences_.end() && at->second.differs && core_.configuration().contains(member);
}

void Agreement::set_fenced(NodeId member, bool fenced) {
  FLOTILLA_ASSERT_ON(loop_);
  // A member that is joining may not know the others yet. So unknown ones are dropped only if they take too much room.
  const bool is_full = fenced_.size() > 2 * raft::members_max;
  std::erase_if(fenced_, [&](NodeId id) { return id == member || (is_full && !core_.configuration().contains(id)); });
  if (fenced) fenced_.insert(member);
}

void Agreement::replaced(const DigestAt& begin) {
  FLOTILLA_ASSERT_ON(loop_);
  // Later digests are those of the new database, because it includes everything that the old one did.
  for (auto at = digests_.begin(); at != digests_.end() && at->first <= begin.index; ++at) at->second.erase(core_.id());
  differences_.erase(core_.id());
}

std::string Agreement::name_of(NodeId member) const {
  const MemberInfo* const known = core_.configuration().find(member);
  return known == nullptr ? fmt::format("{:016x}", member.value) : known->address;
}

std::optional<Error> Agreement::differences() const {
  std::vector<std::string> texts;
  for (const auto& [member, where] : differences_) {
    if (!differs(member)) continue;
    texts.push_back(
        fmt::format("the data of {} has differed from that of a majority since {}", name_of(member), text_of(where)));
  }
  const bool is_dispute = contested_.differs && loop_.now() - contested_since_ >= contest_patience;
  if (is_dispute) texts.push_back(contest());
  if (texts.empty()) return std::nullopt;
  return Error(Errc::diverged,
               fmt::format("{}. A command depends on more than its arguments and its transaction, or the "
                           "members run programs in which it was edited without a new version. It can also mean that "
                           "a disk or memory has changed a value, that only some members have skipped an entry, "
                           "or that an old copy of a directory was started, so "
                           "keep every directory that you replace",
                           fmt::join(texts, "; ")),
               is_dispute ? detail::Cause::dispute : detail::CauseSet());
}

std::string Agreement::contest() const {
  std::vector<std::string> digests;
  for (const auto& [member, digest] : contestants_) {
    digests.push_back(fmt::format("{} ({:016x})", name_of(member), digest));
  }
  return fmt::format(
      "the members have had different data since {}, and no majority of the voters agrees.{} These members were "
      "compared: {}",
      text_of(contested_), are_votes_binding_ ? "" : " All of them therefore continue to serve.",
      fmt::join(digests, ", "));
}

void Agreement::tick() {
  FLOTILLA_ASSERT_ON(loop_);
  const auto found = differences();
  if (found && !warned_) log_line(log_sink_, LogLevel::warning, "{}", found->message());
  warned_ = found.has_value();
}

}  // namespace flotilla::member
