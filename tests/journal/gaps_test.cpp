#include "journal/journal.hpp"
#include "repair/archive_check.hpp"
#include "support/sim_members.hpp"

namespace flotilla::sim {
namespace {

using namespace std::chrono_literals;

void with_journal(MemberOptions& options) {
  options.journal_dir = options.data_dir / "archive";  // there, it loses power with the member
  options.checkpoint_interval = 50ms;
  options.journal_spool_bytes_max = 512U << 10;
}

Status::Journal journal_of(const SimMember& member) {
  return member.status().journal.value_or(Status::Journal());
}

std::vector<journal::Chain> chains_of(const SimMember& member) {
  return journal::list_chains(member.disk_files(), member.options().journal_dir, member.status().cluster_id).value();
}

/// 0 if a consumer cannot get this entry from the member.
std::uint64_t consumed_digest(const SimMember& member, Index wanted) {
  const auto found = member.member().storage().journal()->read(Index{wanted.value - 1}).value_or(std::nullopt);
  std::uint64_t digest = 0;
  if (!found) return digest;
  found->volume.each([&](Index index, const state::EffectRecord& record, std::string_view) {
    digest = record.digest;
    return index < wanted;
  });
  return digest;
}

TEST_CASE("power losses, kills, closes and compactions leave no gap in a journal") {
  Members members(with_journal);
  SimMember& member = *members.leader();
  for (unsigned round = 0; round < 9; ++round) {
    members.write(member, 2500ms);
    member.compact([] {});
    members.write(member, 170ms + 13ms * round);
    if (round % 3 == 0) member.lose_power([] { return false; });
    if (round % 3 == 1) member.kill();
    if (round % 3 == 2) member.close();
    members.scheduler.run_for(3s);
    REQUIRE(member.start());
  }
  members.scheduler.run_for(10s);
  CHECK(chains_of(member).size() == 1);
  CHECK(journal_of(member).last_index == member.status().applied_index);
  CHECK(repair::check_archive(member.disk_files(), member.options().journal_dir, member.status().cluster_id)
            .value()
            .problems.empty());
}

TEST_CASE("a power loss beside a slow spool leaves no gap, because checkpoints wait for it") {
  Members members(with_journal);
  SimMember& member = *members.leader();
  members.scheduler.run_for(3s);
  const std::string folder = chains_of(member).back().path;
  member.pause_journal(members.scheduler.now() + 1900ms);
  members.write(member, 1500ms);
  member.lose_power([] { return false; });
  REQUIRE(member.start());
  members.scheduler.run_for(10s);
  CHECK(chains_of(member).back().path == folder);
  CHECK(journal_of(member).last_index == member.status().applied_index);
}

TEST_CASE("a first volume outlasts a power loss, together with its folders") {
  files::MemoryFileSystem disk;
  const auto opened =
      journal::Journal::open(disk, {.data_dir = "/", .journal_dir = "/mnt/archive"}, {NodeId{1}}).value();
  journal::Journal& journal = *opened;
  journal.backlog().replaced({Index{5}, 1}, 1);
  REQUIRE(journal.write({1, 2}, journal.backlog().seal()));
  disk.crash([] { return false; });
  CHECK(journal::list_chains(disk, "/mnt/archive", {1, 2}).value().at(0).volumes.size() == 1);
}

TEST_CASE("an entry reaches the archive within the interval, and a consumer much sooner") {
  Members members([](MemberOptions& options) { options.journal_dir = options.data_dir / "archive"; });
  for (const Duration busy : {10ms, 333ms, 1500ms}) {
    members.write(*members.leader(), busy);
    const Index newest = members.leader()->status().applied_index;
    members.scheduler.run_for(100ms);
    CHECK(consumed_digest(*members.follower(), newest) != 0);
    members.scheduler.run_for(1s);
    CHECK(journal_of(*members.follower()).last_index >= newest);
  }
}

TEST_CASE("an archive that hangs stops neither commands nor checkpoints, and the status says what it costs") {
  Members members([](MemberOptions& options) {
    with_journal(options);
    options.journal_spool_bytes_max = 64U << 10;
  });
  SimMember& member = *members.leader();
  for (const std::chrono::seconds time : {4s, 40s}) {
    const Index before = member.status().applied_index;
    member.pause_archive(members.scheduler.now() + time + 100ms);
    members.write(member, time);
    CHECK(member.status().checkpoint_index - before > 45 * static_cast<std::uint64_t>(time.count()));
    CHECK(journal_of(member).failure.has_value());
    CHECK(journal_of(member).behind > time - 1s);
    CHECK(journal_of(member).entries_behind > 150);
    members.scheduler.run_for(10s);
    CHECK_FALSE(journal_of(member).failure.has_value());
    CHECK(journal_of(member).behind == 0s);
    CHECK(journal_of(member).gaps == (time == 4s ? 0 : 1));
    CHECK((journal_of(member).backup_index > before) == (time != 4s));
    CHECK(journal_of(member).first_index <= before);  // the others have filled the gap
  }
  CHECK(journal_of(member).last_gap.find("journal_spool_bytes_max") != std::string::npos);
}

TEST_CASE("a member that gets a snapshot names the gap, fills it, and begins again with a backup") {
  Members members([](MemberOptions& options) {
    with_journal(options);
    short_log(options);
  });
  SimMember& member = *members.follower();
  const std::uint64_t gaps = journal_of(member).gaps;
  members.cut_off(member);
  members.write(*members.leader(), 10s);
  members.scheduler.run_for(6s);
  members.network.heal_all();
  members.scheduler.run_for(20s);
  CHECK(journal_of(member).gaps == gaps + 1);
  CHECK(journal_of(member).last_gap.find("received a copy") != std::string::npos);
  CHECK(journal_of(member).backup_index == member.status().applied_index);
  CHECK(journal_of(member).missing_entries == 0);
  const auto report =
      repair::check_archive(member.disk_files(), member.options().journal_dir, member.status().cluster_id);
  CHECK(report.value().spans.size() == 1);
}

TEST_CASE("the requests for records have the bytes of PROTOCOL.md") {
  Members members(with_journal);
  testing::SimLoop loop(members.scheduler);
  testing::SimTransport transport(members.network, loop, "10.0.0.9");
  const SimMember& member = *members.all[0];
  std::string answer;
  net::Link link(
      loop, transport, {.tag = 0x06, .address = member.address(), .local = {member.status().cluster_id, NodeId{9}, 1}},
      {.up = [](const net::Hello&) {},
       .frame = [&](const net::ReceivedFrame& frame) { answer = std::to_string(frame.type).append(frame.body.view()); },
       .down = [&](const Error&) { answer = "closed"; }});
  members.scheduler.run_for(1s);
  const auto ask = [&](const std::string& body) {
    REQUIRE(link.send(net::to_frame(1, body)));
    members.scheduler.run_for(1s);
    return answer;
  };
  CHECK(ask(std::string(8, '\0')).starts_with("2FLOTJRNL"));
  CHECK(ask(std::string(8, '\xff')).starts_with("2flotilla lineage 1\n"));
  CHECK(ask(std::string(8, '\1')) == "4");
  CHECK(ask("short") == "closed");
}

TEST_CASE("a close makes the backup that the run has not finished") {
  Members members(with_journal);
  SimMember& member = members.add({});
  member.pause_backups(members.scheduler.now() + 1min);
  members.write(member, 100ms);
  const ClusterId cluster = member.status().cluster_id;
  member.close();
  members.scheduler.run_for(3s);
  CHECK(repair::check_archive(member.disk_files(), member.options().journal_dir, cluster).value().backups == 1);
}

TEST_CASE("a member notices that files of its archive have gone, and makes a new backup") {
  Members members(with_journal);
  SimMember& member = *members.leader();
  members.write(member, 3s);
  members.scheduler.run_for(10s);
  const journal::Chain chain = chains_of(member).back();
  const journal::ArchiveFile& middle = chain.volumes[chain.volumes.size() / 2];
  REQUIRE(chain.backups.back().last < middle.before);
  SUBCASE("a backup") {
    REQUIRE(member.disk_files().remove(chain.backup_path(chain.backups.back())));
  }
  SUBCASE("a volume") {
    REQUIRE(member.disk_files().remove(chain.volume_path(middle)));
  }
  members.scheduler.run_for(6min);
  CHECK(journal_of(member).gaps == 1);
  CHECK(journal_of(member).last_gap.find("disappeared") != std::string::npos);
  CHECK(journal_of(member).first_index > middle.last);
  CHECK(chains_of(member).back().backups.back().last == journal_of(member).first_index);
}

TEST_CASE("neither a journal nor a consumer gets what only one member has computed") {
  Members members([](MemberOptions& options) {
    with_journal(options);
    options.journal_interval = 1ms;
  });
  SimMember& member = *members.follower();
  members.leader()->pause_apply(members.scheduler.now() + 500ms);  // so no majority can tell yet
  member.misapply();
  members.write(member, 300ms);
  const Index wrong = member.misapplied();
  REQUIRE(wrong);
  CHECK(journal_of(member).last_index < wrong);
  CHECK(consumed_digest(member, wrong) == 0);
  members.write(*members.leader(), 10s);
  REQUIRE_FALSE(member.status().fenced);
  CHECK(consumed_digest(member, wrong) == consumed_digest(*members.leader(), wrong));
  CHECK(consumed_digest(*members.leader(), wrong) != 0);
  CHECK(chains_of(member).size() == 1);
}

}  // namespace
}  // namespace flotilla::sim
