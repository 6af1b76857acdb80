#include "schema/program.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "commands/command_label.hpp"
#include "commands/declarations.hpp"
#include "schema/migration/findings.hpp"
#include "schema/migration/plan.hpp"
#include "schema/migration/steps.hpp"
#include "state/txn/needs.hpp"
#include "state/values/shape.hpp"

namespace flotilla::state {
namespace {

VersionInUse in_use(const std::string& command, const Nodes& nodes) {
  return nodes.versions != nullptr && nodes.versions->contains(command) ? nodes.versions->at(command) : VersionInUse();
}

/// Whether a log that begins at `first_index` may have this version of a command, or a later call may use it.
bool is_needed(const std::string& command, unsigned version, const Nodes& nodes, Index first_index) {
  const VersionInUse used = in_use(command, nodes);
  // After a rollback, the next call returns to an older version.
  const auto has_it = [label = command_label(command, used.version)](const auto& member) {
    return std::ranges::binary_search(member.second, label);
  };
  return version >= used.version || first_index < used.since || !std::ranges::all_of(nodes.commands, has_it);
}

}  // namespace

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
  add_signatures(shapes, commands_);
  add_notes(shapes);
  if (settings_.run) settings_.run->add_to(shapes);
  return shapes;
}

std::vector<OldVersion> Program::old_versions(Index first_index) const {
  std::vector<OldVersion> old;
  const auto known = store_.machine().nodes();
  for (const auto& [name, versions] : commands_.all()) {
    if (versions.size() < 2 || is_feature_command(name)) continue;
    for (const auto& [version, command] : versions) {
      if (version != versions.rbegin()->first)
        old.push_back({name, version, is_needed(name, version, *known, first_index)});
    }
  }
  return old;
}

std::vector<FeatureStatus> Program::features(Index first_index, const std::vector<MemberInfo>& members) const {
  std::vector<FeatureStatus> all;
  if (!notes_.features) return all;
  const auto known = store_.machine().nodes();
  for (const auto& [name, feature] : *notes_.features) {
    const std::string command = command_of_feature(name);
    FeatureStatus& status =
        all.emplace_back(FeatureStatus{.name = name,
                                       .has_old_branches = feature.has_old_branches,
                                       .needs_old_branches = is_needed(command, feature_off, *known, first_index)});
    const auto lacks_it = [&, label = command_label(command, feature_on)](const MemberInfo& member) {
      const auto labels = known->commands.find(member.id);
      return member.voter && labels != known->commands.end() && !std::ranges::binary_search(labels->second, label);
    };
    if (const auto voter = std::ranges::find_if(members, lacks_it); voter != members.end()) {
      status.waits_for = voter->address.empty() ? "this member's start" : "the program of " + voter->address;
    } else if (const auto need = unmet_need(command, feature_on);
               need && in_use(command, *known).version != feature_on) {
      status.waits_for = "the migration of " + *need;
    }
    status.is_on = status.waits_for.empty();
  }
  return all;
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
  const LoggedFindings found =
      all_have_same_meanings() ? unlogged_differences(declarations(), *stored) : LoggedFindings();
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
