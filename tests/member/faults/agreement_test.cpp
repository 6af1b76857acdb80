// Members compare what their commands did. One that differs takes the majority's records, and one whose data is damaged gets its
// database from another member. Three real members run in virtual time.
#include <doctest/doctest.h>

#include <map>

#include "support/change_bytes.hpp"
#include "support/supervised.hpp"

using namespace flotilla;
using namespace flotilla::sim;

namespace {

struct Agreeing : Supervised {
  explicit Agreeing(std::size_t count = 3, std::uint64_t seed = 1) : Supervised(seed, count) {
    start_all();
    await_whole();
    for (std::size_t i = 0; i < count; ++i) {
      if (all[i]->status().role == Role::leader) leader = i;
    }
    follower = leader == 0 ? 1 : 0;
  }
  bool until(Duration longest, const std::function<bool()>& done) { return scheduler.run_until(done, longest); }
  bool is_fenced(std::size_t i) {
    const auto diverged = all[i]->status().diverged;
    return diverged && mentions(diverged->message(), "serves no reads");
  }
  bool is_readable(std::size_t i) { return all[i]->content().second.value != 0; }
  /// Whether the database of this member was replaced, and the wrong one is kept.
  bool is_healed(std::size_t i) {
    return !all[i]->status().diverged && all[i]->status().snapshots_installed > 0 &&
           std::filesystem::exists(all[i]->options().data_dir / "quarantine" / "data.mdb");
  }
  /// Whether this member has been outvoted so often, and has caught up without a snapshot.
  bool is_corrected(std::size_t i, std::uint64_t calls = 1) {
    const Status status = all[i]->status();
    return status.differing_commands.size() == 1 && status.differing_commands[0].outvoted == calls &&
           status.applied_index == all[leader]->status().last_index && status.snapshots_installed == 0;
  }
  /// Does what a background check does when it finds damage.
  void damage(std::size_t i) {
    all[i]->member().storage().store().disk().record_damage(Error(Errc::damaged, "a page is malformed"));
    REQUIRE(until(5s, [&] { return is_fenced(i); }));
  }
  /// Makes every command write a text that may depend on the member.
  void also_write(const std::function<std::string(std::size_t)>& text) {
    for (std::size_t i = 0; i < all.size(); ++i) {
      all[i]->set_also([text, i](WriteTxn& txn) { static_cast<void>(txn.table("also").put("text", text(i))); });
    }
  }
  /// Runs one command, and returns its entry.
  Index write_entry() {
    Index entry;
    all[leader]->set_also([&](WriteTxn& txn) { entry = txn.index(); });
    write(leader, 1);
    all[leader]->set_also({});
    return entry;
  }
  std::size_t leader = 0;
  std::size_t follower = 0;
};

}  // namespace

TEST_SUITE_BEGIN("member.agreement");

TEST_CASE("a member that differs shows only the writes of the majority, and needs no snapshot (P8)") {
  Agreeing members;
  std::size_t wrong = members.follower;
  SUBCASE("a follower") {}
  SUBCASE("the leader") {
    wrong = members.leader;
  }
  members.write(members.leader, 1);
  members.scheduler.after_step = [&] {
    const ReadTxn txn = members[wrong].member().read().value();
    REQUIRE(txn.table("wrong").size() == 0);
  };
  members[wrong].misapply();
  members.write(wrong, 100);
  CHECK(members.until(1s, [&] { return members.is_corrected(wrong); }));
  members.scheduler.after_step = {};
  CHECK(members[members.leader].status().role == Role::leader);
  members.check_equal();
}

TEST_CASE("the status names a command that has differed until a new build runs") {
  Agreeing members;
  members[members.follower].misapply();
  members.write(members.leader, 1);
  members.scheduler.run_for(1s);
  members[members.follower].kill();
  members.start(members.follower);
  members.write(members.follower, 1);
  members.scheduler.run_for(1h);
  REQUIRE(members.is_corrected(members.follower));
  CHECK(members[members.follower].status().differing_commands[0].command == "append");
  members.close(members.follower);
  members[members.follower].options().build_id = "corrected";
  members.start(members.follower);
  members.write(members.follower, 1);
  members.scheduler.run_for(1s);
  CHECK(members[members.follower].status().differing_commands.empty());
}

TEST_CASE("a member that differs takes the record of an entry that the others have long published (P8)") {
  Agreeing members;
  members.write(members.leader, 1);
  members.scheduler.run_for(100ms);
  members[members.follower].kill();
  const Index parting = members.write_entry();
  for (int round = 0; round < 60; ++round) members.write(members.leader, 100);
  bool is_gone = false;
  SUBCASE("whose leader has kept the votes") {}
  SUBCASE("and whose votes all have forgotten") {
    for (const std::size_t i : {members.leader, 3 - members.leader - members.follower}) members.close(i);
    members.start(members.leader);
    members.start(3 - members.leader - members.follower);
  }
  SUBCASE("or a snapshot if that record is gone") {
    is_gone = true;
    for (const std::size_t i : {members.leader, 3 - members.leader - members.follower}) {
      members.close(i);
      members[i].lose_redo_log();
      members.start(i);
    }
  }
  bool has_differed = false;
  members[members.follower].set_also([&](WriteTxn& txn) {
    if (txn.index() != parting) return;
    has_differed = true;
    static_cast<void>(txn.table("also").put("text", "wrong"));
  });
  members.start(members.follower);
  members.write(members.follower, 1);
  CHECK(has_differed);
  CHECK(members[members.follower].status().snapshots_installed == (is_gone ? 1 : 0));
  members.check_equal();
}

TEST_CASE("a damaged member serves no reads, and heals from the others") {
  Agreeing members;
  members.write(members.leader, 10);
  members[members.leader].pause_copies(members.scheduler.now() + 60s);
  members.damage(members.follower);
  members.scheduler.run_for(1ms);
  CHECK_FALSE(members.is_readable(members.follower));
  members.write(members.leader, 100);  // the two others go on
  REQUIRE(members.until(2min, [&] { return members.is_healed(members.follower); }));
  members.write(members.follower, 10);
  members.check_equal();
}

TEST_CASE("a new leader does not leave a fenced member as the only voter") {
  Agreeing members;
  const std::size_t wrong = members.follower;
  for (int relapse = 0; relapse < 9; ++relapse) {  // each one doubles the pause before the repair
    REQUIRE(members.until(10min, [&] { return !members[wrong].status().diverged; }));
    members.damage(wrong);
  }
  for (std::size_t i = 0; i < 3; ++i) {
    if (i == wrong) continue;
    members.write(i, 1);
    members.close(i);
    members.start(i);
    members.scheduler.run_for(5s);
  }
  const MemberInfo alone{.id = members[wrong].id(), .address = members[wrong].address(), .voter = true};
  members[3 - members.leader - wrong].change(services::Change::configure({alone}), 5s);
  members.scheduler.run_for(10s);
  REQUIRE(members.is_fenced(wrong));
  REQUIRE(members.is_whole());
}

TEST_CASE("a command that depends on more than its arguments and its transaction is found (G4, P8)") {
  Agreeing members;
  const auto is_other = [follower = members.follower](std::size_t i) { return i == follower; };
  SUBCASE("a clock") {
    members.also_write([&](std::size_t i) {
      const auto now = members.scheduler.now() + (is_other(i) ? Duration(24h) : Duration(0));
      return std::to_string(std::chrono::floor<std::chrono::days>(now).count());
    });
  }
  SUBCASE("the order of addresses") {
    members.also_write([&](std::size_t i) {
      const std::array<char, 2> places{};
      const std::map<const char*, std::string> names{{&places.at(is_other(i) ? 1 : 0), "first "},
                                                     {&places.at(is_other(i) ? 0 : 1), "second "}};
      std::string text;
      for (const auto& [place, name] : names) text += name;
      return text;
    });
  }
  SUBCASE("the build") {
    members.also_write([&](std::size_t i) { return is_other(i) ? "version 2" : "version 1"; });
  }
  members.write(members.leader, 1);
  REQUIRE(members.until(1s, [&] { return members.is_corrected(members.follower); }));
  members.check_equal();
}

TEST_CASE("a value that was changed on the disk is found when a command uses it (P8)") {
  Agreeing members;
  members.write(members.leader, 10);
  members.scheduler.run_for(100ms);
  // The key "k" has the value "10 10": the length of the list and its newest operation.
  REQUIRE(test::change_bytes(members[members.follower].options().data_dir / "state" / "data.mdb", "k10 10", "k90 10") >
          0);
  members.write(members.leader, 1);
  REQUIRE(members.until(5s, [&] { return members.is_fenced(members.follower); }));
  REQUIRE(members.until(20s, [&] { return members.is_healed(members.follower); }));
  members.check_equal();
}

TEST_CASE("a healed database is never ahead of the log") {
  Agreeing members;
  SimMember& wrong = members[members.follower];
  members.write(members.leader, 10);
  members.scheduler.run_for(1min);  // takes a checkpoint
  REQUIRE(test::change_bytes(wrong.options().data_dir / "state" / "data.mdb", "k10 10", "k90 10") > 0);
  members.damage(members.follower);
  // The copy arrives, but the log gets nothing for a while.
  wrong.pause_disk(members.scheduler.now() + 3s);
  members.write(members.leader, 50);
  members.scheduler.run_for(2s);
  CHECK_FALSE(members.is_healed(members.follower));
  wrong.kill();
  REQUIRE(wrong.start());
  REQUIRE(members.until(20s, [&] { return members.is_healed(members.follower); }));
  members.check_equal();
}

TEST_CASE("a member keeps the last wrong database, but only while the disk has space") {
  Agreeing members;
  SimMember& member = members[members.follower];
  members.damage(members.follower);
  REQUIRE(members.until(20s, [&] { return members.is_healed(members.follower); }));
  member.break_files({.at = 0, .from_then_on = true, .error = Errc::disk_full});
  members.write(members.leader, 1);
  CHECK(members.until(5s, [&] { return !std::filesystem::exists(member.options().data_dir / "quarantine"); }));
  member.mend_files();
  members.write(members.follower, 1);
  members.check_equal();
}

TEST_CASE("a damaged leader passes its leadership on and heals") {
  Agreeing members;
  members.damage(members.leader);
  members.write(members.follower, 1);
  REQUIRE(members.until(30s, [&] { return members.is_healed(members.leader); }));
  CHECK(members[members.leader].status().role == Role::follower);
  members.write(members.leader, 10);
  members.check_equal();
}

TEST_CASE("a damaged leader passes its leadership to a sound voter") {
  Agreeing members(5);
  std::size_t first = members.follower;  // the one that the leader asks first
  for (std::size_t i = 0; i < 5; ++i) {
    if (i != members.leader && members[i].id() < members[first].id()) first = i;
  }
  for (const std::size_t wrong : {members.leader, first})
    members[wrong].pause_copies(members.scheduler.now() + 60s);  // so that it does not heal
  members.damage(first);
  members.scheduler.run_for(1s);
  members.damage(members.leader);
  const auto leads = [&](const auto& member) { return member->status().role == Role::leader; };
  REQUIRE(members.until(5s, [&] {
    return !leads(members.all[members.leader]) && std::any_of(members.all.begin(), members.all.end(), leads);
  }));
  CHECK(members[first].status().role != Role::leader);
}

TEST_CASE("a call on a damaged member gets its result when the member has healed") {
  Agreeing members;
  members.damage(members.follower);
  members.write(members.follower, 1);
  CHECK(members.is_readable(members.follower));
  CHECK(members.until(1s, [&] { return members.is_healed(members.follower); }));
  members.check_equal();
}

TEST_CASE("a damaged member does not become leader if another voter can (P8)") {
  for (std::uint64_t seed = 1; seed <= 16; ++seed) {
    CAPTURE(seed);
    Agreeing members(3, seed);
    const std::size_t third = 3 - members.leader - members.follower;
    const std::size_t wrong = seed % 2 == 0 ? members.follower : third;
    const std::size_t right = seed % 2 == 0 ? third : members.follower;
    members[members.leader].pause_copies(members.scheduler.now() + 60s);  // so that it does not heal
    members.damage(wrong);
    const auto leads = [&](std::size_t i) { return members[i].status().role == Role::leader; };
    if (seed <= 4) {
      members[members.leader].change(services::Change::transfer(std::nullopt), 10s);
    } else if (seed <= 8) {
      members[members.leader].kill();
    } else {  // the others do not notice at once that it is gone
      for (const std::size_t other : {right, wrong})
        members.network.partition(members[members.leader].host(), members[other].host());
    }
    REQUIRE(members.until(10s, [&] { return leads(right) || leads(wrong); }));
    CHECK(leads(right));
  }
}

TEST_CASE("a member of a cluster whose replay changes results starts without serving, and heals (P8)") {
  Agreeing members;
  const Index entry = members.write_entry();
  members.write(members.leader, 1);
  members.scheduler.run_for(100ms);
  members[members.follower].kill();
  members[members.follower].lose_redo_log();
  members[members.follower].misapply(entry);
  members.start(members.follower);
  CHECK_FALSE(members.is_readable(members.follower));
  CHECK(members.until(1s, [&] { return members.is_fenced(members.follower); }));
  REQUIRE(members.until(20s, [&] { return members.is_healed(members.follower); }));
  members.check_equal();
  members[members.follower].kill();
  members.start(members.follower);
  CHECK(members.is_readable(members.follower));
  members.scheduler.run_for(3s);
  CHECK_FALSE(members.is_fenced(members.follower));
}

TEST_CASE("a member that waits for its data after a start does not become leader, and its previous program can go on") {
  Agreeing members;
  SimMember& member = members[members.follower];
  members.write(members.leader, 2);
  const Index entry = members.write_entry();
  members.scheduler.run_for(20ms);
  members.write(members.leader, 1);
  members.scheduler.run_for(20ms);
  member.kill();
  member.lose_redo_log();
  member.misapply(entry);
  member.options().batch_entries_max = 1;  // so that it commits entries before it finds the difference
  members[members.leader].pause_copies(members.scheduler.now() + 60s);
  members.start(members.follower);
  CHECK_FALSE(members.is_readable(members.follower));
  members[members.leader].change(services::Change::transfer(member.id()), 3s);
  members.scheduler.run_for(5s);
  CHECK(members[members.leader].status().role == Role::leader);
  member.kill();
  member.correct();
  members.start(members.follower);
  CHECK(members.is_readable(members.follower));
}

TEST_SUITE_END();
