#include "schema/program.hpp"

#include <algorithm>
#include <utility>

#include "base/log_sink.hpp"
#include "commands/command_label.hpp"
#include "commands/declarations.hpp"
#include "schema/migration/findings.hpp"
#include "schema/migration/plan.hpp"
#include "schema/migration/steps.hpp"
#include "state/values/shape.hpp"

namespace flotilla::state {

Program::Program(Store& store, Settings settings)
    : store_(store), commands_(store.commands()), notes_(store.own_notes()), settings_(std::move(settings)) {
  settings_.log_sink = log_sink_or_default(settings_.log_sink);
}

std::vector<std::string> Program::command_names() const {
  std::vector<std::string> names;
  for (const auto& [name, versions] : commands_.all()) names.push_back(name);
  return names;
}

std::vector<std::string> Program::command_labels() const {
  std::vector<std::string> labels;
  for (const auto& [name, versions] : commands_.all()) {
    for (const auto& [version, command] : versions) labels.push_back(command_label(name, version));
  }
  std::sort(labels.begin(), labels.end());
  return labels;
}

Shapes Program::command_shapes() const {
  Shapes shapes = shapes_of(commands_);
  add_constraint_notes(shapes, declarations());
  add_notes(shapes);
  if (settings_.run) settings_.run->add_to(shapes);
  return shapes;
}

std::vector<OldVersion> Program::old_versions(Index first_index) const {
  std::vector<OldVersion> old;
  const auto known = store_.machine().nodes();
  for (const auto& [name, versions] : commands_.all()) {
    if (versions.size() < 2) continue;
    const bool has_changed = known->versions != nullptr && known->versions->contains(name);
    const VersionInUse in_use = has_changed ? known->versions->at(name) : VersionInUse();
    // After a rollback, the next call returns to an older version.
    const auto has_it = [label = command_label(name, in_use.version)](const auto& member) {
      return std::ranges::binary_search(member.second, label);
    };
    const bool is_settled = first_index >= in_use.since && std::ranges::all_of(known->commands, has_it);
    for (const auto& [version, command] : versions) {
      if (version != versions.rbegin()->first) old.push_back({name, version, !is_settled || version >= in_use.version});
    }
  }
  return old;
}

std::vector<Status::Step> Program::steps() const {
  return plan_steps(declarations(), *store_.databases().get()->catalog(), all_have_same_meanings());
}

std::optional<std::string> Program::unmet_need(std::string_view command, unsigned version) const {
  const auto& all = declarations().needs;
  const auto versions = all.find(command);
  if (versions == all.end() || !versions->second.contains(version)) return std::nullopt;
  return first_unmet(versions->second.at(version), *store_.databases().get()->catalog());
}

std::optional<Result<StepCall>> Program::complete_step(std::string_view command,
                                                       std::span<const std::string_view> args) const {
  if (!changes_schema(commands_, command)) return std::nullopt;
  return complete_step_call(commands_, *store_.databases().get()->catalog(), args);
}

std::optional<StepCall> Program::unlogged_findings() const {
  const auto stored = store_.schema();
  if (!stored || store_.fenced() || store_.disk().damage()) return std::nullopt;
  // While the programs differ, an index may be wrong for this one only.
  LoggedFindings found = all_have_same_meanings() ? unlogged_differences(declarations(), *stored) : LoggedFindings();
  found.truncations = store_.machine().deferred_work().truncations.missing_from(stored->findings().truncations);
  return found == LoggedFindings() ? std::nullopt : std::optional(findings_call(found));
}

bool Program::have_same_meanings(const Nodes& nodes) const {
  return std::ranges::all_of(nodes.shapes, [&](const auto& member) {
    // The row of this member may still be that of its last run. A row without commands is that of a removed member, or
    // of a program that has no tables.
    if (member.first == self_ || nodes.commands.at(member.first).empty()) return true;
    const auto notes = ProgramNotes::in(member.second);
    return notes && notes->meanings == notes_.meanings;
  });
}

bool Program::all_have_same_meanings() const {
  const std::shared_ptr<const Nodes> nodes = store_.machine().nodes();
  const std::lock_guard lock(mutex_);
  if (std::exchange(nodes_, nodes) != nodes) have_same_meanings_ = have_same_meanings(*nodes);
  return have_same_meanings_;
}

}  // namespace flotilla::state
