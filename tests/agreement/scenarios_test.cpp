// Replays the counterexamples of tests/spin/answers.pml. A scenario begins with the name of the bug that the model needs for it, and
// checks that the code takes the right step where that bug takes the wrong one.
#include <doctest/doctest.h>

#include <array>
#include <initializer_list>
#include <map>
#include <optional>
#include <set>
#include <string_view>

#include "agreement/tally.hpp"
#include "agreement/voter.hpp"

using namespace flotilla;
using namespace flotilla::agreement;
using Ruling = Dispute::Ruling;

namespace {

constexpr NodeId a{1};
constexpr NodeId b{2};
constexpr NodeId c{3};
constexpr Index first{1};
constexpr Index second{2};

raft::Configuration voters(std::initializer_list<NodeId> ids) {
  raft::Configuration configuration;
  for (const NodeId id : ids) configuration.members.push_back({.id = id, .address = "a:1", .voter = true});
  return configuration;
}

/// Each letter stands for the writes of one entry. A capital letter has the same writes, but another result.
Vote vote_after(std::uint64_t digest, char letter) {
  const bool is_capital = letter < 'a';
  return {.digest = digest * 256 + static_cast<unsigned char>(letter | ' '), .result = is_capital ? 2U : 1U};
}

/// Three members, whose logs have ten entries of the current term unless a scenario says otherwise.
struct Trio {
  Trio() { elect(a, first); }

  /// The entries before `start` are inherited.
  void elect(NodeId id, Index start) {
    leader = id;
    term_start = start;
    term = Term{term.value + 1};
    tally.emplace(term, false);
    for (auto& [member, voter] : members) voter.enter(term);
  }
  void run(NodeId id, std::string_view letters) {
    Voter& voter = members.at(id);
    for (const char letter : letters) voter.vote(vote_after(voter.own().newest().digest, letter));
  }
  Voter::Log whole_log() const { return {.durable = Index{10}, .durable_term = term, .committed = committed}; }
  Report report_of(NodeId id, const Voter::Log& log) const {
    Report report;
    members.at(id).report(log, std::nullopt, report);
    return report;
  }
  void report(std::initializer_list<NodeId> ids) {
    for (const NodeId id : ids) tally->heard(id, report_of(id, whole_log()));
  }
  LeaderLog log() const {
    return {.members = configuration,
            .term_start = term_start,
            .committed = committed,
            .decision = members.at(leader).standing().decision,
            .knows_decisions = knows_decisions,
            .agreed = members.at(leader).agreed()};
  }
  /// Returns the last confirmed entry.
  Index count() {
    Voter& voter = members.at(leader);
    tally->count(log(), voter.confirmed());
    voter.compare(committed);
    return voter.confirmed().last();
  }
  void tell(NodeId id) {
    const Votes& confirmed = members.at(leader).confirmed();
    members.at(id).learn({.term = term, .newest = confirmed.last(), .votes = confirmed});
    members.at(id).compare(committed);
  }
  Ruling ruling(Index unwanted = {}) {
    count();
    const auto answers = [this](NodeId id) { return !silent.contains(id); };
    return tally->dispute(log(), members.at(leader).confirmed(), answers, unwanted).ruling;
  }
  Voter& operator[](NodeId id) { return members.at(id); }

  std::map<NodeId, Voter> members{{a, Voter({})}, {b, Voter({})}, {c, Voter({})}};
  raft::Configuration configuration = voters({a, b, c});
  std::set<NodeId> silent;
  NodeId leader;
  Term term;
  Index term_start;
  Index committed{10};
  bool knows_decisions = true;
  std::optional<Tally> tally;
};

}  // namespace

TEST_SUITE_BEGIN("agreement.scenarios");

TEST_CASE("a majority confirms, with or without the leader, and only within the commit index") {
  Trio trio;
  trio.run(a, "y");
  trio.run(b, "xx");
  trio.run(c, "xx");
  trio.report({a, b});
  CHECK(trio.count() == Index());
  trio.report({c});
  trio.committed = first;
  CHECK(trio.count() == first);
  CHECK(trio[a].differs() == first);
  trio.committed = second;
  CHECK(trio.count() == second);
  CHECK(trio[b].agreed() == Index());
  trio.tell(b);
  CHECK(trio[b].agreed() == second);
}

TEST_CASE("a majority confirms a result of which a member without its data knows only the digest") {
  for (const bool results_differ : {false, true}) {
    Trio trio;
    trio.run(a, "xx");
    trio.run(b, results_differ ? "Xx" : "xx");
    trio[c].begin({.mark = {first, trio[a].own().at(first).digest}});
    trio[c].make_void(true);
    trio.report({a, c});
    CHECK(trio.count() == first);
    CHECK(trio[a].agreed() == Index());
    trio.report({b});
    CHECK(trio.count() == second);
    CHECK(trio[a].agreed() == (results_differ ? Index() : second));
  }
}

TEST_CASE("the digest of lost data is confirmed unless the operator has given it up") {
  for (const bool is_given_up : {false, true}) {
    Trio trio;
    trio.tally.emplace(trio.term, is_given_up);
    trio.run(a, "x");
    trio.run(b, "x");
    trio[c].begin({.mark = {first, vote_after(0, 'y').digest}});
    trio[c].make_void(true);
    trio.report({c});
    trio.count();
    trio.report({a, b});
    trio.count();
    CHECK((trio[a].agreed() == first) == is_given_up);
  }
}

TEST_CASE("a joint configuration needs a majority of both groups") {
  Trio trio;
  trio.configuration = voters({c});
  trio.configuration.outgoing = voters({a, b, c}).members;
  for (const NodeId id : {a, b, c}) trio.run(id, "x");
  trio.report({a, b});
  CHECK(trio.count() == Index());
  trio.report({c});
  CHECK(trio.count() == first);
}

TEST_CASE("VOTES_UNSYNCED: a vote is reported only once its entry is durable") {
  Trio trio;
  trio.run(b, "xx");
  CHECK(trio.report_of(b, {.durable = first, .durable_term = trio.term, .committed = second}).votes.last() == first);
}

TEST_CASE("REPORTS_STALE_ENTRIES: without an entry of the leader's term, a member reports only committed votes") {
  Trio trio;
  trio.run(a, "xx");
  trio.elect(b, second);
  CHECK(trio.report_of(a, {.durable = second, .durable_term = Term{1}, .committed = first}).votes.last() == first);
}

TEST_CASE("COUNTS_OLD_TERMS: a report of another term does not count") {
  Trio trio;
  for (const NodeId id : {a, c}) trio.run(id, "x");
  const Report old = trio.report_of(a, trio.whole_log());
  trio.elect(c, first);
  trio.tally->heard(a, old);
  trio.report({c});
  CHECK(trio.count() == Index());
}

TEST_CASE("COUNTS_WHILE_DECIDING, COUNTS_BEFORE_DECISION: votes from before a decision confirm nothing") {
  Trio trio;
  trio.run(b, "x");
  trio.run(c, "x");
  trio.report({b, c});
  trio.knows_decisions = false;
  CHECK(trio.count() == Index());
  trio.knows_decisions = true;
  trio[a].follow_decision(second);
  CHECK(trio.count() == Index());
}

TEST_CASE("NO_ADOPTION: a new leader adopts what one member knows to be confirmed") {
  Trio trio;
  trio.run(a, "x");
  trio.run(b, "x");
  trio.run(c, "y");
  trio.report({a, b});
  trio.count();
  trio.tell(b);
  trio.elect(c, second);
  trio.report({b, c});
  CHECK(trio.count() == first);
  CHECK(trio[c].needs_records(false));
}

TEST_CASE("an inherited entry fails only if no leader can have answered it") {
  Trio trio;
  trio.run(a, "y");
  trio.run(c, "x");
  trio.elect(c, second);
  trio.report({a, c});
  SUBCASE("IGNORES_SILENT: a silent voter may have voted, unless an operator skips the entry") {
    trio.silent = {b};
    CHECK(trio.ruling() == Ruling::wait);
    CHECK(trio.ruling(first) == Ruling::hopeless);
  }
  SUBCASE("TRUSTS_INCOMPLETE: so may one whose log lacks the leader's first entry") {
    trio.run(b, "x");
    trio.tally->heard(b, trio.report_of(b, {.durable = first, .durable_term = Term{1}}));
    CHECK(trio.ruling() == Ruling::wait);
  }
  SUBCASE("SURE_AFTER_LOSS: and one that has lost its records") {
    trio[b].begin({.unsure_through = first});
    trio[b].hold(first, 7);
    trio.report({b});
    CHECK(trio.ruling() == Ruling::wait);
  }
  SUBCASE("and one that has yet to redo its records") {
    Voter::Log log = trio.whole_log();
    log.recorded = first;
    trio.tally->heard(b, trio.report_of(b, log));
    CHECK(trio.ruling() == Ruling::wait);
  }
  SUBCASE("a voter that is sure to have no vote may still give one") {
    trio.report({b});
    CHECK(trio.ruling() == Ruling::overdue);
  }
  SUBCASE("three different votes cannot be helped") {
    trio.run(b, "z");
    trio.report({b});
    CHECK(trio.ruling() == Ruling::hopeless);
  }
}

TEST_CASE("BOUND_OUTLIVES_LOG: a member is sure of the entries that replace those it had") {
  Voter voter({.unsure_through = Index{5}});
  voter.truncate(second);
  CHECK(voter.standing().unsure_through == first);
}

TEST_CASE("WAITS_IN_OWN_TERM: a leader fails its own entry although a voter is silent") {
  Trio trio;
  trio.run(a, "y");
  trio.run(b, "x");
  trio.report({a, b});
  trio.silent = {c};
  CHECK(trio.ruling() == Ruling::hopeless);
}

TEST_CASE("BLAMES_LATER_ENTRY: a vote on top of a wrong digest is no conflict") {
  Trio trio;
  trio.run(a, "yx");
  trio.run(b, "xx");
  trio.run(c, "x");
  trio.report({a, b, c});
  CHECK(trio.count() == first);
  CHECK(trio.ruling() == Ruling::none);
}

TEST_CASE("KEEPS_CONFIRMATIONS: a new term forgets what was confirmed beyond a member's own votes") {
  Trio trio;
  trio.run(a, "x");
  trio.run(b, "y");
  trio.run(c, "x");
  trio.report({a, c});
  trio.count();
  trio.tell(b);
  REQUIRE(trio[b].needs_records(false));
  const Confirmation late{.term = trio.term, .newest = first, .votes = trio[a].confirmed()};
  trio.elect(c, second);
  trio[b].learn(late);
  trio[b].compare(trio.committed);
  CHECK_FALSE(trio[b].needs_records(false));
}

TEST_CASE("an outvoted member takes only the confirmed records") {
  Trio trio;
  trio.run(a, "x");
  trio.run(b, "x");
  trio.run(c, "y");
  trio.report({a, b});
  trio.count();
  trio.tell(c);
  CHECK(trio[c].take_records(std::array{vote_after(0, 'z')}) == std::nullopt);
  CHECK(trio[c].take_records(std::array{vote_after(0, 'X')}) == std::nullopt);
  CHECK(trio[c].take_records(std::array{vote_after(0, 'x')}) == first);
  CHECK(trio[c].agreed() == first);
  CHECK_FALSE(trio[c].needs_records(false));
}

TEST_CASE("a member that has missed the confirmed vote for its result asks for the record") {
  Voter voter({});
  const Vote named = vote_after(0, 'X');
  const Vote next = vote_after(named.digest, 'x');
  for (const Vote& vote : {named, next}) voter.vote(vote);
  Votes confirmed({first, named.digest});
  confirmed.push(next);
  voter.learn({.newest = second, .votes = confirmed});
  voter.compare(second);
  CHECK(voter.agreed() == Index());
  CHECK(voter.needs_records(false));
}

TEST_CASE("ANY_SNAPSHOT, SNAPSHOT_FOR_RESULT: a snapshot must reach the last vote, unless a digest is wrong") {
  Trio trio;
  trio.run(a, "x");
  trio.run(c, "x");
  trio.report({a, c});
  trio.count();
  for (const std::string_view letters : {"xx", "Xx", "yx"}) {
    CAPTURE(letters);
    trio[b].begin({});
    trio.run(b, letters);
    trio.tell(b);
    CHECK(trio[b].may_install(first) == (letters == "yx"));
    CHECK(trio[b].may_install(second));
  }
}

TEST_CASE("CHANGE_IGNORES_NEW_VOTERS, CHANGE_CHECKS_LAST_VOTE: the wanted voters must have all confirmed votes") {
  for (const std::string_view letters : {"xx", "Xx", "yx"}) {
    CAPTURE(letters);
    Trio trio;
    trio.configuration = voters({a, b});
    trio.configuration.members.push_back({.id = c, .address = "c:1"});
    trio.run(a, "xx");
    trio.run(b, "xx");
    trio.run(c, letters);
    trio.report({a, b});
    trio.count();
    for (const NodeId id : {b, c}) trio.tell(id);
    trio.report({a, b, c});
    CHECK(trio.tally->have_agreed(voters({b, c}), second) == (letters == "xx"));
  }
}

TEST_CASE("data that was applied without a confirmation is a vote that cannot be dropped") {
  Trio trio;
  const auto start_with = [&](NodeId id, std::uint64_t digest) {
    trio[id].begin({.published = {second, digest}, .is_confirmed = false});
    trio.report({id});
  };
  start_with(a, 1);
  start_with(b, 2);
  CHECK_FALSE(trio[a].is_proven());
  SUBCASE("a majority proves it, and makes the other member wrong") {
    start_with(c, 2);
    CHECK(trio.count() == second);
    CHECK(trio[a].is_wrong());
    trio.tell(b);
    CHECK(trio[b].is_proven());
    trio[a].begin({.published = {second, 2}});
    CHECK_FALSE(trio[a].is_wrong());
  }
  SUBCASE("without a majority, only an operator can help") {
    start_with(c, 3);
    CHECK(trio.ruling() == Ruling::fixed);
  }
}

TEST_SUITE_END();
