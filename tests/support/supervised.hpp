// Real members in virtual time whose options never change, even if they lose their disks.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include "sim/member/member.hpp"
#include "support/temp_dir.hpp"

namespace flotilla::sim {

using namespace std::chrono_literals;

inline bool mentions(std::string_view text, std::string_view part) {
  return text.find(part) != std::string_view::npos;
}

/// Members that are always restarted with the same options, as by a supervisor such as systemd.
struct Supervised {
  static std::vector<Address> addresses(std::size_t count) {
    std::vector<Address> all;
    for (std::size_t i = 1; i <= count; ++i) all.push_back("10.0.0." + std::to_string(i) + ":7000");
    return all;
  }
  explicit Supervised(std::uint64_t seed = 1, std::size_t count = 3) : scheduler(seed) {
    for (std::size_t i = 0; i < count; ++i) {
      MemberOptions options;
      options.host = "10.0.0." + std::to_string(i + 1);
      options.data_dir = directory / std::to_string(i);
      options.cluster = addresses(count);
      options.disk_delay = options.apply_delay = 100us;
      options.log_sink = [this](LogLevel level, std::string_view line) {
        if (level >= LogLevel::warning) warnings.emplace_back(line);
      };
      all.push_back(std::make_unique<SimMember>(scheduler, network, history, oracle, options));
    }
  }
  SimMember& operator[](std::size_t i) { return *all[i]; }
  void start(std::size_t i) { REQUIRE(all[i]->start().has_value()); }
  void start_all() {
    for (std::size_t i = 0; i < all.size(); ++i) start(i);
  }
  void close(std::size_t i) {
    all[i]->close();
    REQUIRE(scheduler.run_until([&] { return !all[i]->running(); }, 60s));
  }
  void lose_disk(std::size_t i) {
    if (all[i]->running()) all[i]->kill();
    all[i]->lose_disk();
  }
  /// Whether all members run, and form one cluster whose voters are exactly these members.
  bool is_whole() {
    return std::all_of(all.begin(), all.end(), [&](const auto& member) {
      if (!member->running()) return false;
      const Status status = member->status();
      const auto is_voter = [&](const auto& other) {
        const MemberInfo* line = member->core().configuration().find(other->id());
        return line != nullptr && line->voter && line->address == other->address();
      };
      return status.leader && status.cluster_id == all[0]->status().cluster_id && status.members.size() == all.size() &&
             !member->core().configuration().joint() && std::all_of(all.begin(), all.end(), is_voter);
    });
  }
  void await_whole() {
    if (!scheduler.run_until([&] { return is_whole(); }, 60s)) fail_with("the members do not form a cluster");
  }
  void fail_with(std::string what) {
    for (const auto& member : all) {
      if (!member->running()) continue;
      const Status status = member->status();
      what += fmt::format("\n{} {:016x}: {} in term {}, {} of {} committed, {} members; {}; {}", member->host(),
                          member->id().value, to_string(status.role), status.term.value, status.commit_index.value,
                          status.last_index.value, status.members.size(), why(*member),
                          status.fault ? status.fault->message() : "no fault");
      for (const MemberInfo& line : status.members) what += fmt::format("; {:016x} at {}", line.id.value, line.address);
    }
    FAIL(what, "\n", history.describe_last(5), history.first_broken().value_or(""));
  }
  static std::string why(const SimMember& member) {
    const auto reason = member.status().no_leader;
    return reason ? reason->message() : "no reason given";
  }
  /// Requires: a member leads.
  SimMember& leader() {
    const auto leads = [](const auto& member) { return member->running() && member->status().role == Role::leader; };
    const auto at = std::find_if(all.begin(), all.end(), leads);
    REQUIRE(at != all.end());
    return **at;
  }
  /// Calls `count` commands on one member and waits until all have succeeded.
  void write(std::size_t through, std::size_t count = 10) {
    const std::size_t before = history.succeeded();
    for (std::size_t i = 0; i < count; ++i) all[through]->append("k", false, 30s);
    const auto written = [&] { return history.succeeded() == before + count; };
    if (!scheduler.run_until(written, 40s)) fail_with("commands did not succeed");
  }
  /// Checks that all members have the same contents, and that the history of calls is linearizable.
  void check_equal() {
    const Index last = all[0]->status().last_index;
    const auto applied = [&] {
      return std::all_of(all.begin(), all.end(), [&](const auto& one) { return one->status().applied_index >= last; });
    };
    REQUIRE(scheduler.run_until(applied, 30s));
    for (const auto& member : all) CHECK(member->content().first == all[0]->content().first);
    history.check();
    CHECK_MESSAGE(!history.first_broken(), history.first_broken().value_or(""));
  }

  std::vector<std::string> warnings;  ///< warnings and errors that the members logged
  test::TempDir directory;
  testing::SimScheduler scheduler;
  testing::SimNetwork network{scheduler};
  History history;
  /// Whether all entries belong to one log, which the oracle assumes. Set it to false if members may give up a cluster
  /// before it has committed anything.
  bool one_log = true;
  Oracle oracle{[this](std::string what) {
    if (one_log) history.broken(std::move(what));
  }};
  std::vector<std::unique_ptr<SimMember>> all;
};

}  // namespace flotilla::sim
