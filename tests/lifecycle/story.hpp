// Draws, plays and shrinks the life of one application.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lifecycle/world.hpp"

namespace flotilla::lifecycle {

/// Each action is possible in any state, so any of them can be left out. Besides its own verbs, a part has `begin`, which
/// puts a version of it into the first program, and `edit`.
struct Action {
  std::string feature;
  std::string verb;
  std::uint64_t number = 0;  ///< decides the details
};

struct Story {
  std::uint64_t seed = 0;  ///< decides the options and the timing of the cluster
  std::vector<Action> actions;
};

/// So many consecutive seeds make each edit at least once.
std::size_t seeds_per_round();
/// What a round must have counted.
std::vector<std::string> expected_counts();

Story draw_story(std::uint64_t seed);
std::optional<Violation> play(const Story& story, Record& record);
/// Leaves out actions until each remaining one is needed to break the rule.
Story shrink(Story story, const std::string& rule);

/// Actions are written as "users.write:17 users.edit:2".
std::string text_of(const std::vector<Action>& actions);
/// Throws std::invalid_argument for an unknown action.
std::vector<Action> parse_actions(const std::string& text);

}  // namespace flotilla::lifecycle
