// What members tell their applications and logs. Real members run in virtual time.
#include <algorithm>
#include <map>
#include <set>
#include <stdexcept>

#include <doctest/doctest.h>

#include "member/report/announcer.hpp"
#include "support/sim_members.hpp"

using namespace flotilla;
using namespace flotilla::sim;
using namespace std::chrono_literals;
using Kind = MemberEvent::Kind;

namespace {

/// The events and log lines of each member, by its host.
struct Heard {
  void operator()(MemberOptions& options) {
    options.on_event = [this, host = options.host](const MemberEvent& event) {
      CHECK_FALSE(event.text.empty());
      events[host].push_back(event);
    };
    options.log_sink = [this, host = options.host](LogLevel level, std::string_view line) {
      if (level == LogLevel::info && line.find(" leads in term ") != line.npos) leader_lines[host].emplace_back(line);
    };
  }
  std::vector<MemberEvent> of(const SimMember& member, Kind kind) {
    std::vector<MemberEvent> found;
    for (const MemberEvent& event : events[member.host()]) {
      if (event.kind == kind) found.push_back(event);
    }
    return found;
  }

  std::map<std::string, std::vector<MemberEvent>> events;
  std::map<std::string, std::vector<std::string>> leader_lines;
};

}  // namespace

TEST_SUITE_BEGIN("member.announcer");

TEST_CASE("each change of the leader is one line in the log of each member, and one event") {
  Heard heard;
  Members members([&](MemberOptions& options) { heard(options); });
  for (int round = 0; round < 5; ++round) {
    CAPTURE(round);
    SimMember* const old = members.leader();
    REQUIRE(old != nullptr);
    members.cut_off(*old);
    const auto replaced = [&] {
      return std::any_of(members.all.begin(), members.all.end(),
                         [&](auto& one) { return one.get() != old && one->status().role == Role::leader; });
    };
    REQUIRE(members.scheduler.run_until(replaced, 60s));
    members.network.heal_all();
    members.scheduler.run_for(10s);
    SimMember* const leader = members.leader();
    REQUIRE(leader != nullptr);
    for (const auto& member : members.all) {
      CAPTURE(member->host());
      const Status status = member->status();
      const auto& lines = heard.leader_lines[member->host()];
      CHECK(std::set<std::string>(lines.begin(), lines.end()).size() == lines.size());
      CHECK(lines.back().ends_with("leads in term " + std::to_string(status.term.value)));
      CHECK(status.leader_changes == lines.size());
      CHECK(status.leader_known_for > 5s);
      CHECK(status.leader_known_for < 11s);
      const MemberEvent last = heard.of(*member, Kind::leader).back();
      CHECK(last.member == leader->id());
      CHECK(last.term == status.term);
    }
  }
}

TEST_CASE("a member tells which members the cluster has, and which snapshots it sends and installs") {
  Heard heard;
  Members members([&](MemberOptions& options) {
    short_log(options);
    heard(options);
  });
  SimMember* const leader = members.leader();
  SimMember* const away = members.follower();
  REQUIRE(leader != nullptr);
  CHECK(heard.of(*leader, Kind::members).back().text.starts_with("the cluster has 3 members: "));
  away->kill();
  members.write(*leader, 3s);
  away->options().bulk_delay = 300ms;  // makes the transfer visible
  REQUIRE(away->start().has_value());
  const std::size_t sent = heard.of(*leader, Kind::snapshot_sent).size();
  const auto sends = [&] { return !leader->status().snapshots.empty() && !away->status().snapshots.empty(); };
  REQUIRE(members.scheduler.run_until(sends, 30s));
  const SnapshotTransfer sending = leader->status().snapshots.front();
  CHECK(sending.sending);
  CHECK(sending.member == away->id());
  CHECK(sending.total_bytes > 0);
  const SnapshotTransfer receiving = away->status().snapshots.front();
  CHECK_FALSE(receiving.sending);
  CHECK(receiving.member == leader->id());
  CHECK(receiving.total_bytes == sending.total_bytes);
  members.scheduler.run_for(20s);
  CHECK(leader->status().snapshots.empty());
  CHECK(away->status().snapshots.empty());
  REQUIRE(heard.of(*leader, Kind::snapshot_sent).size() == sent + 1);
  CHECK(leader->status().snapshots_sent == sent + 1);
  const MemberEvent last = heard.of(*leader, Kind::snapshot_sent).back();
  const MemberEvent installed = heard.of(*away, Kind::snapshot_installed).back();
  CHECK(last.member == away->id());
  CHECK(last.index == installed.index);
  CHECK(installed.index > Index{});
}

TEST_CASE("a handler that hangs fills no memory, and one that throws misses nothing") {
  testing::SimScheduler scheduler;
  testing::SimLoop loop(scheduler);
  testing::SimLoop feed(scheduler);
  std::size_t events = 0;
  std::size_t lines = 0;
  std::size_t complaints = 0;
  Options options;
  options.on_event = [&](const MemberEvent&) {
    ++events;
    throw std::runtime_error("on purpose");
  };
  options.log_sink = [&](LogLevel, std::string_view line) {
    lines += line == "news";
    complaints += line.starts_with("Options::on_event did not receive an event");
  };
  member::Announcer announcer(loop, feed, options);
  scheduler.pause(&feed, 1h);
  loop.post([&] {
    for (int i = 0; i < 1100; ++i) announcer.tell(LogLevel::info, {.text = "news"});
  });
  scheduler.run_for(1min);
  CHECK(events == 0);
  CHECK(lines == 1100);
  CHECK(complaints == 1);
  scheduler.run_for(2h);
  CHECK(events == 1000);
  loop.post([&] { announcer.tell(LogLevel::info, {.text = "news"}); });
  scheduler.run_for(1s);
  CHECK(events == 1001);
}

TEST_SUITE_END();
