// A caller gets an answer only after a majority has computed the same writes. Real members run in virtual time.
#include <doctest/doctest.h>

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
  explicit Stamping(std::string of_members, bool last_confirms = true, bool others_confirm = true)
      : Supervised(1, of_members.size()), letters(std::move(of_members)) {
    for (std::size_t i = 0; i < all.size(); ++i) {
      all[i]->options().confirm_answers = i + 1 == all.size() ? last_confirms : others_confirm;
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
  Answer begin(std::size_t through, std::string_view command, const std::string& request_id = {}) {
    auto answer = std::make_shared<std::optional<Result<Bytes>>>();
    const Completion done = [answer](Result<Bytes> result) { *answer = std::move(result); };
    all[through]->member().command(command, {}, member::Done(done), {.timeout = 10s, .request_id = request_id});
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
  /// Checks that the running members come to store this letter, and that they all answer calls.
  void check_settled_on(const std::string& letter) {
    for (std::size_t i = 0; i < all.size(); ++i) {
      if (!all[i]->running()) continue;
      write(i, 1);
      CHECK(all[i]->member().read().value().table("stamps").get("last") == letter);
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

TEST_CASE("if all members differ, the log decides, and the status names the command") {
  Stamping members("abc");
  for (std::size_t caller = 0; caller < 3; ++caller) {
    CHECK(members.call(caller, "stamp") == "a");
    members.check_settled_on("a");
  }
  members.scheduler.run_for(5s);
  for (const auto& member : members.all) {
    CHECK(mentions(member->status().decision, "the command stamp of entry"));
    CHECK_FALSE(member->status().unconfirmed);
    CHECK_FALSE(member->status().diverged);
  }
}

TEST_CASE("if two voters differ and the third is down, calls and reads wait with that cause") {
  Stamping members("abc");
  members[2].kill();
  const Error sent = members.call(0, "stamp").error();
  CHECK(sent == Errc::outcome_unknown);
  CHECK(is_dispute(sent));
  CHECK(mentions(sent.message(), "the command stamp of entry"));
  const Error refused = members.call(1, "stamp").error();
  CHECK(refused == Errc::timeout);
  CHECK(is_dispute(refused));
  std::optional<Result<Index>> read;
  members[0].member().barrier([&](Result<Index> reached) { read = std::move(reached); }, {});
  REQUIRE(members.until([&] { return read.has_value(); }));
  CHECK(is_dispute(read->error()));
  CHECK(members[0].status().decision.empty());
  SUBCASE("until it returns") {
    members.letters[2] = 'b';
    members.start(2);
    members.check_settled_on("b");
  }
  SUBCASE("until it returns with a third outcome, although the others have been restarted") {
    for (const std::size_t i : {0U, 1U}) members.close(i);
    members.start_all();
    members.write(2, 1);
    members.check_settled_on(std::string(members[2].member().read().value().table("stamps").get("last").value()));
  }
  SUBCASE("until an operator decides") {
    CHECK(members.ask(0, services::Change::decide(members[2].id())).error() == Errc::invalid_argument);
    CHECK(members.ask(0, services::Change::decide(members[1].id())));
    members.check_settled_on("b");
    members.start(2);
    members.check_settled_on("b");
  }
}

TEST_CASE("an operator cannot overrule members that agree") {
  Stamping members("aaa");
  CHECK(members.ask(1, services::Change::decide(members[1].id())).error() == Errc::invalid_argument);
}

TEST_CASE("an answer stays although one of its two voters is lost and the third has computed something else") {
  Stamping members("abb");
  members[0].pause_apply(members.scheduler.now() + 500ms);
  CHECK(members.call(1, "stamp") == "b");
  for (const std::size_t i : {0U, 2U}) members[i].kill();
  members.start(0);
  members.check_settled_on("b");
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

TEST_CASE("a decision whose member is lost is superseded") {
  Stamping members("abc");
  members[0].pause_copies(members.scheduler.now() + 1min);
  members.begin(0, "stamp");
  REQUIRE(members.until([&] { return members[1].status().abstains && members[2].status().abstains; }));
  members[0].kill();
  members.write(1, 1);
  const std::string letter(members[1].member().read().value().table("stamps").get("last").value());
  CHECK(letter != "a");
  members.network.heal_all();
  members.start(0);
  members.check_settled_on(letter);
}

TEST_CASE("the leader decides nothing that a member may have answered early") {
  Stamping members("abc", false);
  CHECK(members.call(2, "stamp") == "c");
  members.scheduler.run_for(10s);
  CHECK(members[0].status().decision.empty());
  CHECK(members[0].status().unconfirmed);
  CHECK(members.ask(0, services::Change::decide(members[2].id())));
  members.check_settled_on("c");
}

TEST_CASE("a leader that an operator has overruled passes its data to nobody") {
  Stamping members("abc", false, false);
  CHECK(members.call(1, "stamp") == "b");
  members.scheduler.run_for(5s);
  const auto installed = members[2].status().snapshots_installed;
  // Until the chosen member hears of the decision, the leader cannot hand over to it.
  members.network.partition(members[0].host(), members[1].host());
  CHECK(members.ask(0, services::Change::decide(members[1].id())));
  members.scheduler.run_for(3s);
  CHECK(members[2].status().snapshots_installed == installed);
  members.network.heal_all();
  members.check_settled_on("b");
}

TEST_CASE("a slow voter computes the data of the leader after an operator has overruled that") {
  for (const bool confirms : {false, true}) {
    for (const bool has_heard : {false, true}) {
      CAPTURE(confirms);
      CAPTURE(has_heard);
      Stamping members("aba", confirms, confirms);
      members[2].pause_apply(members.scheduler.now() + 5s);
      members.begin(0, "stamp");
      members.scheduler.run_for(4s);
      const auto cut = [&] { members.network.partition(members[0].host(), members[1].host()); };
      if (!has_heard) cut();
      CHECK(members.ask(0, services::Change::decide(members[1].id())));
      if (has_heard) REQUIRE(members.until([&] { return !members[1].status().decision.empty(); }));
      cut();
      members.scheduler.run_for(5s);
      members.network.heal_all();
      members.scheduler.run_for(5s);
      // A member that has not heard of its choice gives up its data to the majority, so the operator must decide again.
      if (!has_heard) CHECK(members.ask(0, services::Change::decide(members[0].id())));
      members.check_settled_on(has_heard ? "b" : "a");
    }
  }
}

TEST_CASE("no voter leaves while the voters differ about an entry") {
  Stamping members("abc");
  members[2].kill();
  members.begin(0, "stamp");
  members.scheduler.run_for(3s);
  CHECK_FALSE(members.ask(0, services::Change::remove(members[2].id())));
  CHECK_FALSE(members.ask(0, services::Change::remove(members[1].id())));
  CHECK(members[0].status().decision.empty());
}

TEST_CASE("a result that only a minority has computed reaches no caller with a request id") {
  Stamping members("abb");
  CHECK(members.call(0, "quote", "order-17").error() == Errc::already_applied);
  CHECK(members.call(1, "quote", "order-17") == "b");
  CHECK(members.call(0, "quote", "order-17").error() == Errc::already_applied);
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
