// The answers of a cluster's members, for the tests of assess().
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>
#include <flotilla/health.hpp>

namespace flotilla::health_test {

/// Three voters at "a", "b" and "c", which all answer. The first one leads.
struct Cluster {
  std::vector<MemberInfo> members;
  std::vector<MemberAnswer> answers;

  explicit Cluster(std::size_t voters = 3) {
    for (std::size_t i = 0; i < voters; ++i) {
      members.push_back({.id = NodeId{i + 1}, .address = std::string(1, static_cast<char>('a' + i)), .voter = true});
    }
    for (const MemberInfo& info : members) answers.push_back({info.address, status(info.id)});
    (*this)[0].role = Role::leader;
    for (std::size_t i = 1; i < voters; ++i) (*this)[0].progress.push_back({.id = NodeId{i + 1}, .caught_up = true});
  }
  Status status(NodeId id) const {
    Status status;
    status.cluster_id = {1, 2};
    status.node_id = id;
    status.term = Term{3};
    status.members = members;
    status.leader = members[0];
    status.commit_index = status.applied_index = Index{100};
    return status;
  }
  Status& operator[](std::size_t i) { return *answers[i].status; }
  void stop(std::size_t i, std::chrono::milliseconds before = std::chrono::seconds(41)) {
    answers[i].status = fail(Errc::io_error, "connection refused");
    for (MemberProgress& one : (*this)[0].progress) {
      if (one.id == members[i].id) one.silent = before;
    }
  }
  /// The members that are left know no leader.
  void lose_leader() {
    for (MemberAnswer& answer : answers) {
      if (!answer.status) continue;
      answer.status->role = Role::follower;
      answer.status->leader.reset();
      answer.status->progress.clear();
    }
  }
  /// A member runs with an empty directory.
  void wipe(std::size_t i) {
    Status empty;
    empty.node_id = NodeId{100 + i};
    answers[i].status = empty;
  }
};

inline bool says(const Health& health, std::string_view text) {
  std::string all = summary(health) + "\n";
  for (const Problem& problem : health.problems) all += problem.what + " " + problem.next + "\n";
  CAPTURE(all);
  const bool found = all.find(text) != std::string::npos;
  CHECK_MESSAGE(found, text);
  return found;
}

}  // namespace flotilla::health_test
