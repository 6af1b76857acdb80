// Plays the lives of applications on three simulated members: edits of the program, right and wrong ones, among writes,
// upgrades, migrations and crashes. The rules:
// - Every answer agrees with the model, or is refused with a cause that is true.
// - No acknowledged write is lost, and no member diverges.
// - The remedy that an error names works.
// - No acknowledged write breaks a constraint that all members declare.
// - A right edit is accepted.
#include <unistd.h>

#include <charconv>
#include <csignal>
#include <cstdio>

#include "lifecycle/story.hpp"

namespace flotilla::lifecycle {
namespace {

constexpr std::string_view usage = R"(usage: lifecycle [OPTION...]
Without an option, it also plays the rare stories that have failed before.
  --from SEED      the first seed (default: 1)
  --seeds COUNT    how many stories to play (default: one for each edit)
  --story ACTIONS  play only these actions, as a failure prints them
  --survey         go on after a failure, and do not shrink it
  --counts         also print the counts of each edit
  --verbose        print each action and the logs of the members
)";

struct Settings {
  std::string program;
  std::uint64_t from = 1;
  std::uint64_t seeds = seeds_per_round();
  std::optional<std::vector<Action>> actions = {};
  bool is_survey = false;
  bool prints_all_counts = false;
  bool is_verbose = false;
};

std::uint64_t parse_number(const std::string& text) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || *end != '\0') throw std::invalid_argument(fmt::format("\"{}\" is not a number", text));
  return number;
}

Settings parse_settings(const std::vector<std::string>& words) {
  Settings settings{words.at(0)};
  for (std::size_t at = 1; at < words.size(); ++at) {
    const std::string& option = words[at];
    const auto value = [&] {
      return ++at < words.size() ? words[at] : throw std::invalid_argument(option + " needs a value");
    };
    if (option == "--from") {
      settings.from = parse_number(value());
    } else if (option == "--seeds") {
      settings.seeds = parse_number(value());
    } else if (option == "--story") {
      settings.actions = parse_actions(value());
    } else if (option == "--survey") {
      settings.is_survey = true;
    } else if (option == "--counts") {
      settings.prints_all_counts = true;
    } else if (option == "--verbose") {
      settings.is_verbose = true;
    } else {
      throw std::invalid_argument("there is no option " + option);
    }
  }
  if (settings.actions) settings.seeds = 1;
  return settings;
}

/// A failed assertion of the library ends the process, so a signal handler has to name the seed.
std::string last_words;

void say_last_words(int signal) {
  [[maybe_unused]] const auto written = ::write(STDERR_FILENO, last_words.data(), last_words.size());
  std::signal(signal, SIG_DFL);
  std::raise(signal);
}

void report(const Settings& settings, const Story& story) {
  Record record;
  const auto violation = play(story, record);
  fmt::print("The story:\n");
  for (const std::string& line : record.lines) fmt::print("  {}\n", line);
  fmt::print("  FAILED: {}\n", violation ? violation->what() : "the same story passes when it is played again");
  fmt::print("Repeat it with: {} --from {} --story '{}'\n", settings.program, story.seed, text_of(story.actions));
}

bool run(const Settings& settings) {
  Record record{settings.is_verbose};
  std::uint64_t failed = 0;
  for (std::uint64_t seed = settings.from; seed - settings.from < settings.seeds; ++seed) {
    last_words = fmt::format("Repeat it with: {} --from {} --seeds 1 --verbose\n", settings.program, seed);
    const Story story = settings.actions ? Story{seed, *settings.actions} : draw_story(seed);
    record.lines.clear();
    const auto violation = play(story, record);
    if (!violation) continue;
    ++failed;
    fmt::print("seed {}: {}: {}\n", seed, violation->rule, violation->what());
    if (settings.is_survey) continue;
    report(settings, settings.actions ? story : shrink(story, violation->rule));
    return false;
  }
  for (const auto& [what, count] : record.counts) {
    const bool is_of_edit = feature_makers().contains(what.substr(0, what.find(':')));
    if (settings.prints_all_counts || !is_of_edit) fmt::print("{:9} {}\n", count, what);
  }
  fmt::print("{} of {} seeds passed\n", settings.seeds - failed, settings.seeds);
  for (const std::string& what : expected_counts()) {
    if (settings.seeds < seeds_per_round() || record.counts.contains(what)) continue;
    fmt::print("FAILED: no story has counted \"{}\"\n", what);
    ++failed;
  }
  return failed == 0;
}

struct RareStory {
  std::uint64_t seed;
  const char* actions;
  const char* counted;  ///< shows that the story still reaches its case
};

constexpr auto rare_stories = std::to_array<RareStory>({
    // The leader changes while the correction of a failed step is being deployed.
    {700179, "items.begin:0 items.edit:5999 release.upgrade_all:9051 cluster.wait:3302", "migrations failed"},
    {701021, "items.begin:0 items.edit:5159 release.upgrade:4034", "migrations failed"},
    // After a rollback, a member replays a write that only the newer program can judge.
    {800780,
     "logins.begin:1 logins.write:8283 logins.edit:3590 release.upgrade_all:7310 logins.write:9523 "
     "release.roll_back:8519",
     "snapshots after a changed replay"},
    // A rollback switches a feature off again.
    {1, "memos.begin:0 memos.edit:0 release.upgrade_all:1 memos.edit_row:1 release.roll_back:1 memos.edit_row:2",
     "calls that a feature has left"},
    // The only survivor has taken a snapshot in place of events that the consumer has not read.
    {800157, "history.episode:7816", "recoveries that lose unread events"},
    // A restore rewinds the consumer to events that only replaced members have archived.
    {37758457, "history.episode:8386 history.episode:7518", "the cluster is restored"},
});

bool play_rare_stories(const Settings& settings) {
  return std::ranges::all_of(rare_stories, [&](const RareStory& rare) {
    last_words =
        fmt::format("Repeat it with: {} --from {} --story '{}' --verbose\n", settings.program, rare.seed, rare.actions);
    Record record;
    const auto violation = play({rare.seed, parse_actions(rare.actions)}, record);
    if (!violation && record.counts.contains(rare.counted)) return true;
    fmt::print("FAILED: {}\n{}",
               violation ? violation->what() : fmt::format("a rare story has not counted \"{}\"", rare.counted),
               last_words);
    return false;
  });
}

}  // namespace
}  // namespace flotilla::lifecycle

int main(int count, char** words) try {
  using namespace flotilla::lifecycle;
  std::setvbuf(stdout, nullptr, _IOLBF, BUFSIZ);
  std::signal(SIGABRT, say_last_words);
  const Settings settings = parse_settings({words, words + count});
  return (count > 1 || play_rare_stories(settings)) && run(settings) ? 0 : 1;
} catch (const std::invalid_argument& wrong) {
  fmt::print(stderr, "lifecycle: {}\n{}", wrong.what(), flotilla::lifecycle::usage);
  return 2;
}
