// Which member a recovery continues with.
#include <doctest/doctest.h>

#include "repair/doctor.hpp"
#include "repair/recover.hpp"

using namespace flotilla;
using flotilla::repair::Examination;

namespace {

/// An examination of a sound member of a cluster with five voters.
Examination survivor(std::uint64_t id, std::uint64_t term, std::uint64_t index) {
  Examination found;
  found.directory = std::to_string(id);
  found.identity.emplace();
  found.identity->cluster_id = {1, 1};
  found.identity->node_id = NodeId{id};
  found.last = Examination::Last{Term{term}, Index{index}, 0};
  for (std::uint64_t voter = 1; voter <= 5; ++voter) found.configuration.members.push_back({NodeId{voter}, "", true});
  return found;
}

}  // namespace

TEST_SUITE_BEGIN("member.recovery");

TEST_CASE("a recovery takes the log whose last entry has the highest term, and then the longest (A5)") {
  const auto chosen = [](std::vector<Examination> survivors) { return repair::choose_survivor(survivors); };
  CHECK(chosen({survivor(1, 3, 50), survivor(2, 4, 10)}) == std::size_t{1});
  CHECK(chosen({survivor(1, 4, 11), survivor(2, 4, 10)}) == std::size_t{0});
  // Three of five voters can continue without it.
  const auto majority = chosen({survivor(1, 4, 1), survivor(2, 4, 1), survivor(3, 4, 1)});
  CHECK(majority.error() == Errc::invalid_argument);
  Examination stranger = survivor(2, 4, 10);
  stranger.identity->cluster_id = {2, 2};
  CHECK(chosen({survivor(1, 3, 50), stranger}).error() == Errc::invalid_argument);
  Examination damaged = survivor(2, 4, 10);
  damaged.problems.push_back({"log", Error(Errc::damaged)});
  CHECK(chosen({survivor(1, 3, 50), damaged}).error() == Errc::damaged);
}

TEST_CASE("a recovery names a survivor whose entries of an earlier term the lost members may have committed") {
  Examination chosen = survivor(1, 3, 11);
  chosen.log = log::Log::Recovered{.commit_index = Index{9}, .last_index = Index{11}};
  CHECK(repair::may_have_more(survivor(2, 2, 10), chosen));
  CHECK_FALSE(repair::may_have_more(survivor(2, 2, 9), chosen));
  CHECK_FALSE(repair::may_have_more(survivor(2, 3, 10), chosen));
}

TEST_CASE("a recovery does not choose a directory that lacks what another one knows to have happened") {
  const auto at_checkpoint = [](Examination found) {
    found.checkpoint.emplace().index = found.last->index;
    found.content.emplace();
    found.checkpointed_configuration = found.configuration;
    return found;
  };
  Examination newest = at_checkpoint(survivor(1, 9, 50));
  Examination other = at_checkpoint(survivor(2, 4, 40));
  newest.identity->incarnation = 3;
  newest.identity->sessions = {33, 22, 11};
  other.runs[NodeId{1}] = {2, 22};
  REQUIRE(repair::choose_survivor({newest, other}) == std::size_t{0});
  SUBCASE("a start") {
    other.runs[NodeId{1}] = {2, 77};
  }
  SUBCASE("a committed entry") {
    other = at_checkpoint(survivor(2, 4, 51));
  }
  SUBCASE("a removal") {
    other.content->removed.insert(NodeId{1});
  }
  SUBCASE("a new member") {
    other.checkpointed_configuration.members.push_back({NodeId{6}, "", true});
    Examination after_removal = newest;
    after_removal.content->removed.insert(NodeId{6});
    CHECK(repair::choose_survivor({after_removal, other}) == std::size_t{0});
  }
  const auto chosen = repair::choose_survivor({newest, other});
  REQUIRE_FALSE(chosen);
  CHECK(chosen.error().message().find("have different histories") != std::string::npos);
}

TEST_CASE("an old file `node` is not a different history") {
  Examination old = survivor(1, 4, 10);
  Examination other = survivor(2, 4, 10);
  old.identity->incarnation = 1;
  old.identity->sessions = {11};
  old.runs[NodeId{1}] = other.runs[NodeId{1}] = {2, 22};
  CHECK(repair::choose_survivor({old, other}) == std::size_t{1});
  old.last->index = Index{11};
  CHECK(repair::choose_survivor({old, other}) == std::size_t{0});
  other.runs[NodeId{1}] = {2, 77};
  CHECK_FALSE(repair::choose_survivor({old, other}));
  old.runs[NodeId{1}] = {3, 33};
  CHECK_FALSE(repair::choose_survivor({old, other}));
}

TEST_CASE("a recovery prefers a member whose data has not diverged") {
  Examination diverged = survivor(1, 4, 10);
  diverged.diverged = true;
  CHECK(diverged.is_damaged());
  CHECK(repair::choose_survivor({diverged, survivor(2, 4, 10)}) == std::size_t{1});
}

TEST_CASE("a log that begins after its database still counts as the newest one") {
  const auto with_gap = [](std::uint64_t id, std::uint64_t last) {
    Examination found = survivor(id, 4, 16);
    found.needs_salvage = true;
    found.log_after_gap =
        log::Log::Recovered{.first_index = Index{90}, .last_index = Index{last}, .last_term = Term{4}};
    return found;
  };
  std::vector survivors{with_gap(1, 145), with_gap(2, 235)};
  CHECK(repair::better_for_replay(survivors, survivors[0]) == &survivors[1]);
  survivors[0].log = std::exchange(survivors[0].log_after_gap, std::nullopt);
  survivors[0].problems.push_back({"database", Error(Errc::damaged, "it is truncated")});
  CHECK(repair::choose_survivor(survivors).error().message().ends_with("leave this directory out"));
}

TEST_CASE("a refused recovery gives advice that can be followed") {
  const auto says = [](const std::vector<Examination>& survivors, std::string_view text) {
    return repair::choose_survivor(survivors).error().message().find(text) != std::string::npos;
  };
  Examination odd = survivor(4, 4, 1);
  odd.lacks_synced = true;
  CHECK(says({survivor(1, 4, 1), survivor(2, 4, 1), survivor(3, 4, 1), odd}, "Move 4 away"));
  odd.problems.push_back({"directory", Error(Errc::rolled_back)});
  CHECK(says({survivor(1, 4, 1), odd}, "leave it out"));
  CHECK(says({survivor(1, 4, 1), odd}, "That loses the commands that only it has"));
  CHECK_FALSE(says({odd}, "leave it out"));
  CHECK(says({odd}, "remove 4/rolled_back"));
  odd.problems.front().error = Error(Errc::removed);
  CHECK(says({odd}, "`flotilla replay 4 NEW --include-uncertain`"));
  odd.log.emplace().last_term = Term{4};
  odd.log->last_index = Index{9};
  CHECK(says({survivor(1, 4, 8), odd}, "Because it has the newest"));
  Examination later = odd;
  later.log->last_index = Index{20};
  CHECK_FALSE(says({odd, later}, "replay"));
  CHECK_FALSE(says({survivor(1, 4, 9), odd}, "replay"));
}

TEST_CASE("a recovery takes a damaged log only if more of it is left than the others have") {
  Examination damaged = survivor(1, 4, 10);
  damaged.needs_salvage = true;
  CHECK(repair::choose_survivor({damaged, survivor(2, 4, 10)}) == std::size_t{1});
  CHECK(repair::choose_survivor({damaged, survivor(2, 4, 9), survivor(3, 4, 9)}) == std::size_t{0});
}
