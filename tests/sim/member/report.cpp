#include "report.hpp"

#include <algorithm>
#include <functional>

#include <fmt/format.h>

namespace flotilla::sim {
namespace {

/// If a family never strikes in this many seeds, that is an error and not chance.
constexpr std::size_t seeds_enough = 2000;

using Value = std::function<double(const Counts&)>;

/// One line: name, total over all seeds, and minimum, 10th, 50th and 90th percentile and maximum per seed.
std::string line_of(std::string_view name, const std::vector<Counts>& seeds, const Value& value) {
  std::vector<double> values;
  std::transform(seeds.begin(), seeds.end(), std::back_inserter(values), value);
  std::sort(values.begin(), values.end());
  double total = 0;
  for (const double one : values) total += one;
  const auto at = [&](double part) { return values[static_cast<std::size_t>(part * double(values.size() - 1))]; };
  return fmt::format("  {:<22}{:>12.0f}{:>10.0f}{:>10.0f}{:>10.0f}{:>10.0f}{:>10.0f}\n", name, total, at(0), at(0.1),
                     at(0.5), at(0.9), at(1));
}

/// The lines for the seeds with steps.
std::string text_of_steps(std::vector<Counts> seeds) {
  std::erase_if(seeds, [](const Counts& counts) { return !counts.steps; });
  if (seeds.empty()) return {};
  std::string text = fmt::format("  in the {} seeds with steps:\n", seeds.size());
  const auto line = [&](std::string_view name, auto field) {
    text += line_of(name, seeds,
                    [field](const Counts& counts) { return static_cast<double>(counts.steps.value().*field); });
  };
  line("edits", &StepCounts::edits);
  line("  during a step", &StepCounts::edits_in_steps);
  line("  refused duplicates", &StepCounts::duplicates);
  line("  in version 2", &StepCounts::second_versions);
  line("  version 2 demanded", &StepCounts::demanded);
  line("begun: record", &StepCounts::records);
  line("begun: layout", &StepCounts::layouts);
  line("begun: index", &StepCounts::indexes);
  line("  again, after failing", &StepCounts::retries);
  line("begun: drop index", &StepCounts::index_drops);
  line("begun: drop table", &StepCounts::table_drops);
  line("refused as too early", &StepCounts::early);
  line("faults in a step", &StepCounts::faults);
  line("elections in a step", &StepCounts::elections);
  line("snapshots in a step", &StepCounts::installs);
  line("upgrades", &StepCounts::upgrades);
  line("rollbacks", &StepCounts::rollbacks);
  line("too old: no start", &StepCounts::refused_starts);
  line("too old: stopped", &StepCounts::stops);
  line("compared with model", &StepCounts::comparisons);
  return text;
}

}  // namespace

std::string Report::text() const {
  if (seeds_.empty()) return {};
  std::string text =
      fmt::format("  {:<22}{:>12}{:>10}{:>10}{:>10}{:>10}{:>10}\n", "", "all seeds", "min", "10%", "50%", "90%", "max");
  const auto line = [&](std::string_view name, auto field) {
    text += line_of(name, seeds_, [field](const Counts& counts) { return static_cast<double>(counts.*field); });
  };
  line("events", &Counts::events);
  line("commands", &Counts::commands);
  line("  succeeded", &Counts::succeeded);
  line("  refused", &Counts::refused);
  line("  outcome unknown", &Counts::unknown);
  line("reads", &Counts::reads);
  line("elections", &Counts::elections);
  line("truncations", &Counts::truncations);
  line("snapshots installed", &Counts::installs);
  line("compactions", &Counts::compactions);
  line("entries consumed", &Counts::consumed);
  line("restores", &Counts::restores);
  line("configurations", &Counts::configurations);
  line("crashes", &Counts::crashes);
  line("starts", &Counts::starts);
  text += line_of("simulated seconds", seeds_,
                  [](const Counts& counts) { return std::chrono::duration<double>(counts.simulated).count(); });
  for (std::size_t i = 0; i < families; ++i) {
    text += line_of(fmt::format("fault {}", to_string(static_cast<Family>(i))), seeds_,
                    [i](const Counts& counts) { return static_cast<double>(counts.faults[i]); });
  }
  return text + text_of_steps(seeds_);
}

std::string Report::missing() const {
  std::string names;
  for (std::size_t i = 0; i < families && seeds_.size() >= seeds_enough; ++i) {
    const bool struck = std::any_of(seeds_.begin(), seeds_.end(), [i](const Counts& one) { return one.faults[i] > 0; });
    if (!struck) names += fmt::format(" {}", to_string(static_cast<Family>(i)));
  }
  return names;
}

}  // namespace flotilla::sim
