#include "lifecycle/story.hpp"

#include <sstream>

#include "lifecycle/releases.hpp"

namespace flotilla::lifecycle {
namespace {

constexpr std::size_t actions_per_story = 60;
constexpr std::size_t parts_per_story = 3;
constexpr unsigned edit_weight = 2;

const Features& all_features() {
  static const Features all = [] {
    Features features;
    for (const auto& [name, make] : feature_makers()) features.push_back(make());
    return features;
  }();
  return all;
}

Feature* find_feature(const Features& features, const std::string& name) {
  const auto found = std::ranges::find(features, name, &Feature::name);
  return found == features.end() ? nullptr : found->get();
}

std::vector<std::pair<const Feature*, std::size_t>> all_edits() {
  std::vector<std::pair<const Feature*, std::size_t>> edits;
  for (const auto& part : all_features()) {
    for (std::size_t version = 1; version < part->versions.size(); ++version) edits.emplace_back(part.get(), version);
  }
  return edits;
}

Features features_of(const Story& story, Record& record) {
  Features features;
  for (const Action& action : story.actions) {
    if (action.verb != "begin") continue;
    Feature& part = *features.emplace_back(feature_makers().at(action.feature)());
    const std::size_t first = action.number % part.versions.size();
    part.rollout = {first, first, first, {first, first, first}};
    record.lines.push_back(
        fmt::format("the program has {} in the version \"{}\"", part.name, part.versions[first].name));
  }
  for (const auto& feature : all_features()) {
    if (feature->versions.empty()) features.push_back(feature_makers().at(feature->name)());
  }
  return features;
}

void perform(World& world, const Action& action) {
  Feature* const feature = find_feature(world.features(), action.feature);
  if (feature == nullptr || action.verb == "begin") return;
  world.begin_action(action.number);
  if (action.verb == "edit") {
    if (feature->edits_of(feature->rollout.target).empty()) return;
    if (feature->rollout.is_pending()) finish_release(world);
    const std::vector<std::size_t> edits = feature->edits_of(feature->rollout.base);
    if (!edits.empty()) make_edit(world, *feature, edits[world.draw(edits.size())]);
  } else {
    std::ranges::find(feature->verbs, action.verb, &Verb::name)->act(world);
  }
  world.check(world.any_running());
}

}  // namespace

std::size_t seeds_per_round() {
  return all_edits().size();
}

std::vector<std::string> expected_counts() {
  std::vector<std::string> names{"stories with a write buffer"};
  for (const auto& feature : all_features())
    names.insert(names.end(), feature->expected.begin(), feature->expected.end());
  for (const auto& [part, version] : all_edits())
    names.push_back(fmt::format("{}: {}: drawn", part->name, part->versions[version].name));
  return names;
}

Story draw_story(std::uint64_t seed) {
  Random random(~seed);
  Story story{seed, {}};
  std::vector<Action> choices;
  const auto offer = [&](const Feature& feature) {
    for (const Verb& verb : feature.verbs) choices.insert(choices.end(), verb.weight, {feature.name, verb.name});
  };
  const auto draw_until = [&](std::size_t size) {
    while (story.actions.size() < size) {
      story.actions.push_back(choices[random.below(choices.size())]);
      story.actions.back().number = random.below(10'000);
    }
  };

  // The seed names the first edit. The other parts also begin with a version that has edits.
  const auto edits = all_edits();
  std::vector<Action> first_edits;
  for (std::size_t at = seed % edits.size(); first_edits.size() < parts_per_story; at = random.below(edits.size())) {
    const auto [part, version] = edits[at];
    if (std::ranges::count(first_edits, part->name, &Action::feature) > 0) continue;
    const std::size_t first = part->version_named(part->versions[version].after);
    const std::vector<std::size_t> possible = part->edits_of(first);
    const std::size_t position = std::ranges::find(possible, version) - possible.begin();
    story.actions.push_back({part->name, "begin", first});
    first_edits.push_back({part->name, "edit", position + possible.size() * random.below(1000)});
    offer(*part);
  }
  draw_until(parts_per_story + random.below(12));
  for (const auto& feature : all_features()) {
    if (feature->versions.empty()) offer(*feature);
  }
  for (const Action& edit : first_edits) {
    draw_until(story.actions.size() + random.below(5));
    story.actions.push_back(edit);
    choices.insert(choices.end(), edit_weight, edit);
  }
  draw_until(actions_per_story);
  return story;
}

std::optional<Violation> play(const Story& story, Record& record) try {
  World world(story.seed, features_of(story, record), record);
  if (const auto done = world.migrate(0); !done) return Violation("the first migration fails", done.error().message());
  for (const Action& action : story.actions) perform(world, action);
  world.begin_action(story.seed);
  finish_release(world);
  world.revive();
  for (const auto& feature : world.features()) feature->finish(world);
  for (std::size_t member = 0; member < member_count; ++member) world.check(member);
  return std::nullopt;
} catch (const Violation& violation) {
  return violation;
} catch (const std::exception& thrown) {
  return Violation("an unexpected exception", thrown.what());
}

Story shrink(Story story, const std::string& rule) {
  for (std::size_t span = (story.actions.size() + 1) / 2; span > 0;) {
    const std::size_t before = story.actions.size();
    for (std::size_t end = before; end > 0; end -= std::min(end, span)) {
      Story shorter = story;
      const auto last = shorter.actions.begin() + static_cast<std::ptrdiff_t>(end);
      shorter.actions.erase(last - static_cast<std::ptrdiff_t>(std::min(end, span)), last);
      Record record;
      const auto violation = play(shorter, record);
      if (violation && violation->rule == rule) story = std::move(shorter);
    }
    if (span > 1 || story.actions.size() == before) span /= 2;
  }
  return story;
}

std::string text_of(const std::vector<Action>& actions) {
  std::string text;
  for (const auto& [feature, verb, number] : actions)
    text += fmt::format("{}{}.{}:{}", text.empty() ? "" : " ", feature, verb, number);
  return text;
}

std::vector<Action> parse_actions(const std::string& text) {
  std::vector<Action> actions;
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    Action& action = actions.emplace_back();
    std::istringstream in(word);
    std::getline(std::getline(in, action.feature, '.'), action.verb, ':') >> action.number;
    const Feature* const feature = in && in.eof() ? find_feature(all_features(), action.feature) : nullptr;
    const bool needs_versions = action.verb == "begin" || action.verb == "edit";
    if (feature == nullptr || (needs_versions ? feature->versions.empty()
                                              : std::ranges::count(feature->verbs, action.verb, &Verb::name) == 0))
      throw std::invalid_argument(fmt::format("\"{}\" is not an action", word));
  }
  return actions;
}

}  // namespace flotilla::lifecycle
