// Three real members in virtual time. Tests can pause their disks and threads.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "sim/member/member.hpp"
#include "support/temp_dir.hpp"

namespace flotilla::sim {

/// Makes the log drop old entries early, so that members that were away need a snapshot.
inline void short_log(MemberOptions& options) {
  options.trailing_entries = 5;
  options.checkpoint_interval = std::chrono::milliseconds(20);
  options.log_cache_bytes = 1u << 10;
}

struct Members {
  explicit Members(std::function<void(MemberOptions&)> adjust_all = {}) : adjust(std::move(adjust_all)) {
    add({});
    add({"10.0.0.1:7000"});
    add({"10.0.0.1:7000"});
    const auto formed = [this] {
      const auto lines = all[0]->status().members;
      return lines.size() == 3 && std::all_of(lines.begin(), lines.end(), [](auto& line) { return line.voter; });
    };
    REQUIRE(scheduler.run_until(formed, std::chrono::seconds(120)));
    scheduler.run_for(std::chrono::seconds(5));
  }
  /// Starts another member, which joins through these addresses. Without addresses, it bootstraps the cluster.
  SimMember& add(std::vector<Address> join) {
    MemberOptions options;
    options.host = "10.0.0." + std::to_string(all.size() + 1);
    options.data_dir = directory / std::to_string(all.size());
    options.bootstrap = join.empty();
    options.join = std::move(join);
    options.disk_delay = options.apply_delay = std::chrono::microseconds(100);
    if (adjust) adjust(options);
    all.push_back(std::make_unique<SimMember>(scheduler, network, history, oracle, options));
    REQUIRE(all.back()->start().has_value());
    return *all.back();
  }
  /// Returns nullptr if no member leads.
  SimMember* leader() {
    for (const auto& member : all) {
      if (member->running() && member->status().role == Role::leader) return member.get();
    }
    return nullptr;
  }
  SimMember* follower() {
    SimMember* const leads = leader();
    const auto at = std::find_if(all.begin(), all.end(), [leads](const auto& member) { return member.get() != leads; });
    return leads == nullptr ? nullptr : at->get();
  }
  /// Adds a member that has all data, but no vote.
  SimMember& add_learner() {
    adjust = [before = adjust](MemberOptions& options) {
      if (before) before(options);
      options.join_as_learner = true;
    };
    SimMember& learner = add({"10.0.0.1:7000"});
    REQUIRE(scheduler.run_until([&] { return learner.member().read().has_value(); }, std::chrono::seconds(120)));
    scheduler.run_for(std::chrono::seconds(15));
    return learner;
  }
  /// Separates one member from all others.
  void cut_off(const SimMember& one) {
    for (const auto& member : all) {
      if (member.get() != &one) network.partition(one.host(), member->host());
    }
  }
  /// Calls one command after another on `at` for the time `span`.
  void write(SimMember& at, Duration span) {
    for (const Duration end = scheduler.now() + span; scheduler.now() < end;) {
      at.append("list", false, std::chrono::seconds(30));
      scheduler.run_for(std::chrono::milliseconds(20));
    }
  }
  void pause_disks_but(const SimMember* spared, Duration span) {
    for (const auto& member : all) {
      if (member->running() && member.get() != spared) member->pause_disk(scheduler.now() + span);
    }
  }

  std::function<void(MemberOptions&)> adjust;
  test::TempDir directory;
  testing::SimScheduler scheduler{11};
  testing::SimNetwork network{scheduler};
  History history;
  Oracle oracle{[this](std::string what) { history.broken(std::move(what)); }};
  std::vector<std::unique_ptr<SimMember>> all;
};

}  // namespace flotilla::sim
