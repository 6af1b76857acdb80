#include "state/rows/voter_shapes.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/log_sink.hpp"
#include "commands/command_label.hpp"
#include "state/values/run_notes.hpp"

namespace flotilla::state {

void VoterShapes::update(const Sessions& sessions, const Applied& applied) {
  if (nodes_version_ == sessions.nodes_version() && configuration_index_ == applied.configuration_index) return;
  std::map<std::string, std::map<std::string_view, NodeId>> recorded;
  const Shapes own_shapes = shapes_of(program_);
  std::vector<const Shapes*> voters;
  for (const NodeId id : applied.configuration.ids()) {
    const Shapes* const shapes = applied.configuration.is_voter(id) ? sessions.shapes_of(id) : nullptr;
    if (shapes == nullptr) continue;
    voters.push_back(shapes);
    for (const auto& [label, text] : *shapes) recorded[label].emplace(text, id);
    for (const auto& [label, text] : own_shapes) recorded[label];  // a command that no voter types accepts any bytes
  }
  recorded.erase("");  // the notes
  recorded.erase(std::string(RunNotes::label));
  recorded.erase(std::string(verified_label));
  recorded.erase(std::string(definitions_label));
  recorded.erase(std::string(signatures_label));
  programs_ = Programs(voters, own_notes_);
  signatures_.update(sessions, applied, programs_);
  recorded.erase(std::string(constraint_notes_label));
  warn_of_platforms();
  warn_of_interpreters(voters);
  differing_.clear();
  for (const auto& [label, texts] : recorded) {
    const auto mine = own_shapes.find(label);
    if (mine != own_shapes.end() && texts.size() == 1 && texts.contains(mine->second)) continue;
    Differing& command = differing_[label];
    if (mine != own_shapes.end()) command.own = Shape::parse(mine->second);
    for (const auto& [text, id] : texts) {
      if (auto shape = Shape::parse(text)) command.voters.emplace_back(id, std::move(*shape));
    }
  }
  nodes_version_ = sessions.nodes_version();
  configuration_index_ = applied.configuration_index;
}

void VoterShapes::warn_of_platforms() {
  for (const ProgramNotes& voter : programs_.known()) {
    if (voter.platform == own_notes_->platform || std::exchange(has_warned_, true)) continue;
    log_line(
        log_sink_, LogLevel::warning,
        "this program was built with {}, but one that has written this data with {}. Some types differ between them; "
        "see docs/tables.md#portable-types",
        own_notes_->platform, voter.platform);
  }
}

void VoterShapes::warn_of_interpreters(const std::vector<const Shapes*>& voters) {
  std::set<std::string> interpreters;
  for (const Shapes* const shapes : voters) {
    if (const auto run = RunNotes::in(*shapes); run && !run->interpreter.empty()) interpreters.insert(run->interpreter);
  }
  if (std::exchange(interpreters_, interpreters) == interpreters || interpreters.size() < 2) return;
  log_line(log_sink_, LogLevel::warning,
           "the voters run their commands with {}. These may compute different results, and then calls can fail. "
           "Give all members the same version",
           fmt::join(interpreters, " and "));
}

Result<std::optional<Error>> VoterShapes::refuse(const CommandPayload& call, unsigned version, Index entry,
                                                 const EntryRules& rules) const {
  if (const auto* const dispute = programs_.own_dispute(call.name); dispute != nullptr && dispute->misreads) {
    return fail(Errc::unknown_command,
                fmt::format("this program would misread entry {} of the log, because {}", entry.value, dispute->why));
  }
  if (differing_.empty()) return std::nullopt;
  const auto at = differing_.find(command_label(call.name, version));
  if (at == differing_.end()) return std::nullopt;
  const auto& [own, voters] = at->second;
  const auto fits = [&](const Shape& shape) {
    return (rules.pads_timers && call.request.is_timer() ? shape.check_timer(call.args) : shape.check(call.args))
        .has_value();
  };
  const auto accepts = [&](const auto& voter) { return fits(voter.second); };
  const auto refusing = std::ranges::find_if_not(voters, accepts);
  if (refusing == voters.end()) {
    if (!own || fits(*own)) return std::nullopt;
    return fail(Errc::unknown_command,
                fmt::format("entry {} of the log runs the command '{}' with arguments that this program cannot decode, "
                            "because it declares other parameters",
                            entry.value, at->first));
  }
  if (std::ranges::none_of(voters, accepts)) return std::optional(refusing->second.check(call.args).error());
  return std::optional(other_parameters(refusing->first, call.name));
}

}  // namespace flotilla::state
