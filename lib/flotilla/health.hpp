// How well a cluster is: whether it is available, how many members may still fail, what is wrong, and what to do next.
//
//   #include <iostream>
//   #include <flotilla/flotilla.hpp>
//   #include <flotilla/health.hpp>
//
//   auto db = flotilla::DB::open(options, {}).value();
//   db.barrier().get().value();  // now there is a leader
//   const flotilla::Health health = flotilla::assess({{db.status().listen, db.status()}});
//   std::cout << flotilla::summary(health) << "\n";
//   for (const flotilla::Problem& problem : health.problems) std::cout << problem.what << " " << problem.next << "\n";
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/error.hpp"
#include "flotilla/status.hpp"
#include "flotilla/types.hpp"

namespace flotilla {

/// What came of the question to one member.
struct MemberAnswer {
  Address address;        ///< the address that was asked
  Result<Status> status;  ///< or why there is no answer
};

enum class Condition : std::uint8_t {
  healthy,      ///< commands succeed, and all members work
  degraded,     ///< commands succeed, but something needs attention
  unavailable,  ///< commands fail or wait
};

/// Something that is wrong, in whole sentences.
struct Problem {
  std::string what;
  std::string next;  ///< what to do about it; empty if `what` says it
  /// A short name for programs and alerts, such as "member_silent". It stays the same while the sentences change.
  std::string kind = {};
  Address member = {};  ///< the member that it concerns, if the rule is about single members
};

/// A member of the configuration, and what it has answered.
struct MemberHealth {
  MemberInfo info;
  std::optional<Status> status;  ///< nullopt: this member has not answered, or it has lost its data
  /// How many committed entries the member still has to apply. nullopt: not known.
  std::optional<std::uint64_t> behind;
  std::string lacks = {};             ///< see MemberProgress::lacks
  std::string snapshot_failure = {};  ///< see MemberProgress::snapshot_failure; only set once the member has stalled
  bool works = false;                 ///< the member answers, has no fault, and stores the leader's commands
  bool has_room = false;              ///< it works, and would accept new commands as the leader
  bool lost = false;                  ///< another member answers at its address, so its data may be lost
  bool foreign = false;               ///< that other member belongs to another cluster
  bool misplaced = false;             ///< that other member belongs at another address of this cluster
};

struct Health {
  Condition condition = Condition::unavailable;
  ClusterId cluster_id;  ///< zero if no member of a cluster has answered
  std::optional<MemberInfo> leader;
  Term term;
  std::size_t voters = 0;             ///< of the configuration
  std::size_t working = 0;            ///< of the voters
  std::size_t needed = 0;             ///< this many voters are a majority
  std::size_t may_fail = 0;           ///< so many more voters may fail, whichever they are, and commands still succeed
  std::vector<MemberHealth> members;  ///< in the order of their addresses
  /// Addresses that were asked and are not in the configuration, where another cluster or a copy of a member answers.
  std::vector<Address> outsiders;
  std::vector<Problem> problems;  ///< the worst first
  /// The steps of the stored schema that are not done, as the leader reports them. A failed one is also among the problems.
  std::vector<Status::Step> steps = {};
  std::vector<Problem> notes = {};  ///< what does not affect `condition`: steps that run or are pending, and advice
  /// Addresses that were asked and are not in the configuration, where a member runs that belongs to no cluster yet.
  std::vector<Address> newcomers = {};
};

/// Judges what the members have said. Ask all members of the cluster at about the same time.
Health assess(const std::vector<MemberAnswer>& answers);

/// Whether both members are working followers that vote, and `from` cannot connect to `to`.
bool is_link_broken(const MemberHealth& from, const MemberHealth& to);
/// How many voters may fail, whichever they are, so that each one left reaches a majority, and one has room for commands.
std::size_t failures_tolerated(const std::vector<MemberHealth>& members);
/// Describes a change of the voters that some member has in its log, and that may still take effect.
std::optional<Problem> unfinished_change(const std::vector<MemberHealth>& members);

/// One sentence, such as "healthy, 3 of 3 voters work, 1 may fail".
std::string summary(const Health& health);
std::string_view to_string(Condition condition) noexcept;
/// What the member does, in a word or two: "leader", "learner", "no answer", "data lost" and so on.
std::string_view role_of(const MemberHealth& member) noexcept;

}  // namespace flotilla
