#include "member/apply/dispute.hpp"

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <vector>

#include "support/led_core.hpp"

namespace {

using flotilla::NodeId;
using flotilla::member::Dispute;
using flotilla::member::Ruling;

/// Each letter is the digest of one voter. A voter with `?` is absent, and one with `-` abstains.
Dispute dispute_of(std::string_view votes) {
  Dispute dispute;
  dispute.configurations = {{flotilla::test::voters(votes.size()), {}}};
  for (std::size_t i = 0; i < votes.size(); ++i) {
    if (votes[i] == '-') dispute.abstaining[NodeId{i + 1}] = 1;
    if (votes[i] != '-' && votes[i] != '?') dispute.digests[NodeId{i + 1}] = static_cast<unsigned char>(votes[i]);
  }
  return dispute;
}

/// Returns "wait", "fail" or the chosen digest.
std::string ruling_on(const Dispute& dispute) {
  std::vector<NodeId> holders;
  for (const auto& [id, digest] : dispute.digests) holders.push_back(id);
  const Ruling ruling = flotilla::member::rule_on(dispute, holders);
  if (ruling.kind != Ruling::Kind::choose) return ruling.kind == Ruling::Kind::wait ? "wait" : "fail";
  return {static_cast<char>(dispute.digests.at(ruling.member))};
}

std::string ruling_on(std::string_view votes) {
  return ruling_on(dispute_of(votes));
}

}  // namespace

TEST_SUITE_BEGIN("member.dispute");

TEST_CASE("the leader chooses its own data if no digest can reach a majority") {
  CHECK(ruling_on("abc") == "a");
  CHECK(ruling_on("ab") == "a");
  CHECK(ruling_on("ab-") == "a");
  CHECK(ruling_on("abcd?") == "a");
}

TEST_CASE("an absent voter counts for every digest") {
  CHECK(ruling_on("ab?") == "wait");
  CHECK(ruling_on("aabb?") == "wait");
  CHECK(ruling_on("abc??") == "wait");
  CHECK(ruling_on("abbc?") == "b");
  CHECK(ruling_on("-a?") == "a");
  CHECK(ruling_on("-??") == "wait");
}

TEST_CASE("votes that are only missing need no decision") {
  CHECK(ruling_on("a?") == "wait");
  CHECK(ruling_on("aa???") == "wait");
}

TEST_CASE("an entry fails once the voters that may run it are no majority") {
  CHECK(ruling_on("-") == "fail");
  CHECK(ruling_on("a-") == "fail");
  CHECK(ruling_on("--?") == "fail");
  CHECK(ruling_on("--a") == "fail");
  CHECK(ruling_on("--???") == "wait");
}

TEST_CASE("after a decision was reopened, only its digest can have been confirmed") {
  Dispute dispute = dispute_of("?bc");
  dispute.reopened = 'a';
  CHECK(ruling_on(dispute) == "b");
  dispute = dispute_of("?ba");
  dispute.reopened = 'a';
  CHECK(ruling_on(dispute) == "a");
}

TEST_CASE("a digest that the voters before a change may have confirmed is not given up") {
  Dispute dispute = dispute_of("ab");
  dispute.configurations.push_back({flotilla::test::voters(3), {}});
  CHECK(ruling_on(dispute) == "wait");
}

TEST_SUITE_END();
