#include "member/apply/tally.hpp"

#include <doctest/doctest.h>

#include <optional>
#include <string_view>
#include <vector>

#include "support/led_core.hpp"
#include "testing/files/memory_file.hpp"
#include "testing/sim_loop.hpp"

using namespace flotilla;

namespace {

/// Member 1 of three voters. Each letter of a chain is the digest of one entry, from entry 1 on.
struct Counting {
  explicit Counting(std::string_view own) {
    const state::Voting voting{.some_wait = true};
    votes.use({}, voting);
    votes.keep(files, "/votes", true);
    std::vector<state::Vote> chain;
    for (const char digest : own) chain.push_back({.digest = static_cast<unsigned char>(digest)});
    votes.add(chain, voting);
    tally.count();
  }
  void hear(std::uint64_t member, std::string_view chain, const services::Standing& standing = {}) {
    services::VoteReport report{standing, true, {}};
    for (std::size_t i = 0; i < chain.size(); ++i)
      report.votes.add(Index{i + 1}, {.digest = static_cast<unsigned char>(chain[i])});
    tally.heard(NodeId{member}, report);
    tally.count();
  }
  void decide(Index index, Index entry, char digest) {
    const state::Decided decided{{.entry = entry, .digest = static_cast<unsigned char>(digest), .index = index}, {}};
    decisions.update(&decided);
    tally.count();
  }
  bool takes(const services::Backing& backing) const { return tally.may_replace(backing, Index{9}).has_value(); }

  testing::SimScheduler scheduler{1};
  testing::SimLoop loop{scheduler};
  files::MemoryFileSystem files;
  raft::Core core = test::core_of(test::voters(3));
  Options options;
  state::OwnVotes votes;
  member::Decisions decisions{core};
  member::Tally tally{loop, core, votes, decisions, options};
};

}  // namespace

TEST_SUITE_BEGIN("member.tally");

TEST_CASE("answers are released as far as a majority has the same digests") {
  Counting member("abcd");
  CHECK(member.votes.released() == Index{});
  member.hear(2, "abXY");
  CHECK(member.votes.released() == Index{2});
  member.hear(3, "abc");
  CHECK(member.votes.released() == Index{3});
}

TEST_CASE("void votes, those under another decision and those of strangers confirm nothing") {
  Counting member("ab");
  member.hear(2, "ab", {.is_void = true});
  member.hear(3, "ab", {.decision = Index{7}});
  member.hear(4, "ab", {.confirmed = Index{2}});
  CHECK(member.votes.released() == Index{});
}

TEST_CASE("a member that a decision has overruled confirms nothing more, even with a majority") {
  Counting member("ab");
  member.decide(Index{5}, Index{2}, 'X');
  member.hear(2, "ab", {.decision = Index{5}});
  CHECK(member.tally.overruled_at() == Index{2});
  CHECK(member.votes.released() < Index{2});
  CHECK(member.tally.standing().is_void);
}

TEST_CASE("a snapshot may replace only votes that its sender shares, has overruled or has seen confirmed") {
  Counting member("abc");
  CHECK_FALSE(member.takes({}));
  CHECK_FALSE(member.takes({.confirmed = Index{2}, .vote = {Index{2}, 'b'}}));
  CHECK_FALSE(member.takes({.confirmed = Index{1}, .vote = {Index{3}, 'X'}}));
  CHECK(member.takes({.confirmed = Index{3}}));
  CHECK(member.takes({.vote = {Index{3}, 'c'}}));
  CHECK(member.takes({.confirmed = Index{2}, .vote = {Index{2}, 'X'}}));
  member.decide(Index{5}, Index{2}, 'X');
  CHECK(member.takes({.decision = Index{5}}));
  CHECK_FALSE(member.takes({.decision = Index{4}}));
}

TEST_CASE("a member asks for a snapshot that includes an operator's choice, also if it has not got that far") {
  Counting member("ab");
  CHECK(member.tally.needed_in_snapshot() == Index{2});
  const state::Decided decided{{.is_by_operator = true, .entry = Index{4}, .digest = 'X', .index = Index{5}}, {}};
  member.decisions.update(&decided);
  member.tally.count();
  CHECK_FALSE(member.tally.may_replace(services::Backing{.decision = Index{5}}, Index{3}));
  CHECK(member.tally.may_replace(services::Backing{.decision = Index{5}}, member.tally.needed_in_snapshot()));
}

TEST_CASE("a member that abstains takes a snapshot only once that entry is settled") {
  Counting member("ab");
  member.tally.abstain(Index{3}, 1);
  CHECK_FALSE(member.takes({.confirmed = Index{2}, .vote = {Index{2}, 'b'}}));
  CHECK(member.takes({.confirmed = Index{3}}));
}

TEST_CASE("a member that has not run a settled entry takes only the data that was chosen") {
  Counting member("ab");
  member.decide(Index{5}, Index{3}, 'X');
  CHECK_FALSE(member.takes({.confirmed = Index{2}}));
  CHECK(member.takes({.confirmed = Index{2}, .decision = Index{5}}));
}

TEST_CASE("a voter whose data has differed before the disputed entry counts as unknown") {
  Counting member("abc");
  member.hear(2, "abX");
  member.hear(3, "aYZ");
  const member::Dispute dispute = member.tally.dispute();
  CHECK(dispute.entry == Index{3});
  CHECK(dispute.digests.size() == 2);
  CHECK_FALSE(dispute.digests.contains(NodeId{3}));
}

TEST_CASE("a read of a database that was replaced is lost, unless it had been released") {
  Counting member("ab");
  member.hear(2, "aX");
  member.votes.use({Index{3}, 'Y'}, member.tally.own().voting);
  member.hear(2, "aXY");
  using enum state::OwnVotes::Verdict;
  CHECK(member.votes.judge({Index{1}, 'a'}) == released);
  CHECK(member.votes.judge({Index{2}, 'b'}) == lost);
  CHECK(member.votes.judge({Index{3}, 'Y'}) == released);
}

TEST_SUITE_END();
