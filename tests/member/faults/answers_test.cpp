// A caller gets an answer only after a majority has computed the same writes. Real members run in virtual time.
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "flotilla/detail/cause.hpp"
#include "support/supervised.hpp"

using namespace flotilla;
using namespace flotilla::sim;

namespace {

/// The command `stamp` writes and returns a letter that depends on the member. `quote` only returns it.
struct Stamping : Supervised {
  using Answer = std::shared_ptr<std::optional<Result<Bytes>>>;

  /// The first letter is that of the leader.
  explicit Stamping(std::string of_members) : Supervised(1, of_members.size()), letters(std::move(of_members)) {
    for (std::size_t i = 0; i < all.size(); ++i) {
      all[i]->options().on_crash = [] {};  // so that a start can tell a kill from a power loss
      all[i]->set_more_commands([this, i] {
        Commands more;
        more.add("quote", [this, i](WriteTxn&, const Args&) -> Result<Bytes> { return letters.substr(i, 1); });
        more.add("stamp", [this, i](WriteTxn& txn, const Args&) {
          return txn.table("stamps").put("last", letters.substr(i, 1)).map([&] { return letters.substr(i, 1); });
        });
        return more;
      });
    }
    start_all();
    await_whole();
    for (std::size_t i = 0; i < all.size(); ++i) write(i, 1);
    lead(0);
  }
  bool until(const std::function<bool()>& done) { return scheduler.run_until(done, 20s); }
  void lead(std::size_t i) {
    all[i]->change(services::Change::transfer(all[i]->id()), 10s);
    REQUIRE(until([&] { return all[i]->status().role == Role::leader; }));
    scheduler.run_for(200ms);
  }
  Answer begin(std::size_t through, std::string_view command, const std::string& request_id = {},
               std::chrono::milliseconds timeout = 10s) {
    auto answer = std::make_shared<std::optional<Result<Bytes>>>();
    const Completion done = [answer](Result<Bytes> result) { *answer = std::move(result); };
    all[through]->member().command(command, {}, member::Done(done), {.timeout = timeout, .request_id = request_id});
    return answer;
  }
  Result<Bytes> call(std::size_t through, std::string_view command, const std::string& request_id = {}) {
    const Answer answer = begin(through, command, request_id);
    REQUIRE(until([&] { return answer->has_value(); }));
    return **answer;
  }
  Result<void> ask(std::size_t through, services::Change change) {
    std::optional<Result<void>> answer;
    all[through]->member().change(std::move(change), [&](Result<void> result) { answer = std::move(result); }, {});
    REQUIRE(until([&] { return answer.has_value(); }));
    return *answer;
  }
  std::optional<Bytes> stamp_on(std::size_t i) {
    const ReadTxn txn = all[i]->member().read().value();
    return txn.table("stamps").get("last").transform([](std::string_view letter) { return Bytes(letter); });
  }
  /// Commits a stamp, and kills the leader before it has heard another vote. Returns the entry.
  state::EntryId inherit_stamp() {
    for (std::size_t i = 1; i < all.size(); ++i) all[i]->pause_apply(scheduler.now() + 300ms);
    begin(0, "stamp");
    scheduler.run_for(200ms);
    const state::EntryId entry = state::id_of(all[0]->core().unapplied_at(all[0]->core().last_index()));
    all[0]->kill();
    return entry;
  }
  /// Checks that the running members come to store this letter, and that they all answer calls without a snapshot.
  void check_settled_on(const std::optional<Bytes>& letter) {
    for (std::size_t i = 0; i < all.size(); ++i) {
      if (!all[i]->running()) continue;
      write(i, 1);
      CHECK(stamp_on(i) == letter);
      CHECK(all[i]->status().snapshots_installed == 0);
    }
  }

  std::string letters;
};

bool is_dispute(const Error& error) {
  return detail::cause_of(error).has(detail::Cause::dispute);
}

}  // namespace

TEST_SUITE_BEGIN("member.answers");

TEST_CASE("a caller on a member that differs gets the answer of the majority") {
  Stamping members("abb");
  CHECK(members.call(0, "stamp") == "b");
  members.check_settled_on("b");
}

TEST_CASE("if no majority agrees, the call fails, and the status names the command") {
  Stamping members("abc");
  for (std::size_t caller = 0; caller < 3; ++caller) {
    const Duration begun = members.scheduler.now();
    const Error error = members.call(caller, "stamp").error();
    CHECK(members.scheduler.now() - begun < 300ms);
    CHECK(error == Errc::command_failed);
    CHECK(mentions(error.message(), "stamp"));
    members.check_settled_on(std::nullopt);
  }
  members.scheduler.run_for(5s);
  for (const auto& member : members.all) {
    const Status status = member->status();
    CHECK(mentions(status.decision, "the command stamp of entry"));
    REQUIRE(status.differing_commands.size() == 1);
    CHECK(status.differing_commands[0].failed == 3);
    CHECK_FALSE(status.unconfirmed);
    CHECK_FALSE(status.diverged);
  }
}

TEST_CASE("two voters that differ go on while the third is down, and one decision fails all waiting calls") {
  Stamping members("abb");
  members[2].kill();
  const Duration begun = members.scheduler.now();
  std::vector<Stamping::Answer> answers;
  for (std::size_t i = 0; i < 50; ++i) answers.push_back(members.begin(i % 2, "stamp"));
  members.write(1, 1);
  REQUIRE(
      members.until([&] { return std::ranges::all_of(answers, [](const auto& one) { return one->has_value(); }); }));
  CHECK(members.scheduler.now() - begun < 4 * members[0].options().election_timeout);
  for (const auto& answer : answers) CHECK((*answer)->error() == Errc::command_failed);
  members.start(2);
  members.check_settled_on(std::nullopt);
}

TEST_CASE("an inherited dispute waits for the silent voter, and calls and reads say so") {
  Stamping members("abc");
  const state::EntryId entry = members.inherit_stamp();
  members.scheduler.run_for(10s);
  const std::size_t leader = members[1].status().role == Role::leader ? 1 : 2;
  const Error refused = members.call(leader, "quote").error();
  CHECK(is_dispute(refused));
  CHECK(mentions(refused.message(), "the command stamp of entry"));
  CHECK(mentions(refused.message(), "flotilla skip " + state::to_text(entry)));
  std::optional<Result<Index>> read;
  members[leader].member().barrier([&](Result<Index> reached) { read = std::move(reached); }, {});
  REQUIRE(members.until([&] { return read.has_value(); }));
  CHECK(is_dispute(read->error()));
  CHECK(members.stamp_on(leader) == std::nullopt);
  CHECK_FALSE(members.ask(leader, services::Change::remove(members[0].id())));
  CHECK(members[leader].status().decision.empty());
  SUBCASE("until it returns with the vote that it had given") {
    members.letters[0] = 'b';
  }
  SUBCASE("although the others are restarted with equal programs") {
    members.letters = "bbb";
    for (const std::size_t i : {1U, 2U}) members.close(i);
  }
  SUBCASE("until an operator skips it") {
    CHECK(members.ask(leader, services::Change::skip(entry)));
    members.check_settled_on(std::nullopt);
  }
  for (std::size_t i = 0; i < 3; ++i) {
    if (!members[i].running()) members.start(i);
  }
  members.check_settled_on(std::nullopt);
}

TEST_CASE("an inherited entry is confirmed when the silent voter returns with the vote of another one") {
  Stamping members("bbc");
  members.inherit_stamp();
  members.scheduler.run_for(10s);
  members.letters[0] = 'c';
  members.start(0);
  members.check_settled_on("b");
}

TEST_CASE("a leader that is cut off shows nothing of what it has run, and drops it") {
  Stamping members("aaa");
  for (const std::size_t i : {1U, 2U}) members.network.partition(members[0].host(), members[i].host());
  const auto answer = members.begin(0, "stamp", {}, 1s);
  members.scheduler.run_for(100ms);
  CHECK(members[0].member().storage().store().machine().recorded_through() > members[0].status().applied_index);
  CHECK(members.stamp_on(0) == std::nullopt);
  members.scheduler.run_for(5s);
  CHECK((*answer)->error() == Errc::outcome_unknown);
  SUBCASE("while it runs") {}
  SUBCASE("after a restart") {
    members[0].kill();
    members.start(0);
    CHECK(members.stamp_on(0) == std::nullopt);
  }
  members.write(1, 1);
  members.network.heal_all();
  members.check_settled_on(std::nullopt);
}

TEST_CASE("a member refuses reads until it has what readers may have seen at its address") {
  Stamping members("aaa");
  CHECK(members.call(2, "stamp") == "a");
  SUBCASE("after a power loss") {
    members[2].lose_power([] { return false; });
  }
  SUBCASE("after the loss of its disk") {
    members.lose_disk(2);
  }
  members.start(2);
  members[2].pause_apply(members.scheduler.now() + 1s);
  CHECK(members[2].member().read().error() == Errc::no_leader);
  REQUIRE(members.until([&] { return members[2].member().read().has_value(); }));
  CHECK(members.stamp_on(2) == "a");
}

TEST_CASE("an answer stays although one of its two voters is lost and the third has computed something else") {
  Stamping members("abb");
  members[0].pause_apply(members.scheduler.now() + 500ms);
  CHECK(members.call(1, "stamp") == "b");
  for (const std::size_t i : {0U, 2U}) members[i].kill();
  members.start(0);
  members.check_settled_on("b");
}

TEST_CASE("a dispute waits for a voter that cannot run the entry, but may have voted for it before a power loss") {
  Stamping members("aba");
  const Index entry = members.inherit_stamp().index;
  members[2].lose_power([] { return false; });
  members[2].set_more_commands([] { return Commands(); });
  for (const std::size_t i : {0U, 2U}) members.start(i);
  members.scheduler.run_for(30s);
  CHECK(members.leader().status().confirmed_index < entry);
}

TEST_CASE("an entry that has failed takes no effect when a power loss makes it run again") {
  Stamping members("abc");
  CHECK(members.call(0, "stamp").error() == Errc::command_failed);
  members.check_settled_on(std::nullopt);
  members.scheduler.run_for(1s);
  members.write(0, 1);
  for (const auto& member : members.all) member->lose_power([] { return false; });
  members.letters = "aaa";
  members.start_all();
  members.check_settled_on(std::nullopt);
}

TEST_CASE("after a power loss, a voter that is far behind takes the snapshot of the only other one") {
  Supervised members;
  for (const auto& member : members.all) {
    member->options().trailing_entries = 8;
    member->options().checkpoint_interval = 1s;
  }
  members.start_all();
  members.await_whole();
  for (std::size_t i = 0; i < 3; ++i) members.write(i, 1);
  members.close(2);
  for (int i = 0; i < 40; ++i) members.write(0);
  members.scheduler.run_for(10s);
  for (const std::size_t i : {0U, 1U}) members[i].lose_power([] { return false; });
  members.start(0);
  members.start(2);
  members.write(2, 1);
  CHECK(members[2].status().snapshots_installed == 1);
}

TEST_CASE("a result that only a minority has computed reaches no caller with a request id") {
  Stamping members("abb");
  members.call(0, "quote").value();  // so that the next two calls are in flight together
  const std::array early{members.begin(0, "quote", "order-17"), members.begin(0, "quote", "order-17")};
  members.scheduler.run_for(1s);
  for (const auto& answer : early) CHECK(answer->value() == "b");
  for (const std::size_t caller : {0U, 1U, 0U}) CHECK(members.call(caller, "quote", "order-17") == "b");
  CHECK(members[0].status().snapshots_installed == 0);
}

TEST_CASE("a slow voter delays no call while a majority is fast") {
  Stamping members("aaa");
  members[2].pause_apply(members.scheduler.now() + 1min);
  for (const std::size_t caller : {0U, 1U}) {
    const Duration begun = members.scheduler.now();
    CHECK(members.call(caller, "stamp") == "a");
    CHECK(members.scheduler.now() - begun < 15ms);
  }
}

TEST_SUITE_END();
