#include "member/leader/command_sets.hpp"

#include <algorithm>
#include <list>
#include <set>

#include <fmt/format.h>

#include "commands/command_label.hpp"
#include "schema/migration/steps.hpp"
#include "state/earlier/sessions.hpp"

namespace flotilla::member {
namespace {

using Labels = std::vector<std::string>;

/// `own` are the commands of this member.
std::optional<Labels> commands_of(NodeId id, const state::Nodes& nodes, const Labels& own) {
  const auto commands = nodes.commands.find(id);
  if (commands == nodes.commands.end()) return std::nullopt;
  const auto shapes = nodes.shapes.find(id);
  return state::earlier::commands_after_upgrade(commands->second,
                                                shapes == nodes.shapes.end() ? state::Shapes() : shapes->second, own);
}

bool has(const Labels& commands, std::string_view label) {
  return std::binary_search(commands.begin(), commands.end(), label);
}

bool has_any_version(const Labels& commands, std::string_view name) {
  return std::any_of(commands.begin(), commands.end(),
                     [&](const std::string& label) { return parse_label(label).name == name; });
}

/// Returns the labels that are in all lists.
Labels common_to(const std::vector<const Labels*>& lists) {
  if (lists.empty()) return {};
  Labels common = *lists.front();
  for (const Labels* list : lists) std::erase_if(common, [&](const std::string& label) { return !has(*list, label); });
  return common;
}

}  // namespace

void CommandSets::update(const raft::Configuration& configuration, std::shared_ptr<const state::Nodes> nodes) {
  if (nodes == nodes_ && configuration == configuration_) return;
  configuration_ = configuration;
  nodes_ = std::move(nodes);
  const auto is_applied = [&](const auto& one) {
    const auto run = nodes_->runs.find(one.first);
    return run != nodes_->runs.end() && run->second.incarnation >= one.second.incarnation;
  };
  std::erase_if(inherited_, is_applied);
  std::erase_if(registering_, is_applied);
  compare();
}

void CommandSets::inherit(const std::vector<raft::Entry>& sessions) {
  nodes_.reset();
  inherited_.clear();
  registering_.clear();
  for (const raft::Entry& entry : sessions) {
    const auto session = state::decode_session(entry.payload.view());
    if (!session) continue;
    state::SessionPayload& newest = inherited_.try_emplace(session->node_id, *session).first->second;
    if (session->incarnation > newest.incarnation) newest = *session;
  }
}

const Labels* CommandSets::recorded_commands(NodeId id) const {
  const auto at = recorded_.find(id);
  return at == recorded_.end() ? nullptr : &at->second;
}

void CommandSets::collect_commands() {
  recorded_.clear();
  for (const NodeId id : configuration_.ids()) {
    if (const auto at = inherited_.find(id); at != inherited_.end()) {
      recorded_[id] = state::earlier::commands_after_upgrade(at->second.commands, at->second.shapes, own_);
    } else if (auto commands = commands_of(id, *nodes_, own_)) {
      recorded_[id] = std::move(*commands);
    }
  }
}

void CommandSets::registers(const state::SessionPayload& session) {
  registering_[session.node_id] = session;
  compare();
}

void CommandSets::compare() {
  collect_commands();
  std::vector<const Labels*> lists;
  std::vector<const state::Shapes*> shapes{&own_shapes_};
  std::map<std::uint64_t, const state::Shapes*> learners;
  for (const NodeId id : configuration_.ids()) {
    const Labels* const recorded = recorded_commands(id);
    const auto registering = registering_.find(id);
    if (!configuration_.is_voter(id)) {
      if (nodes_->shapes.contains(id) && nodes_->runs.contains(id))
        learners[nodes_->runs.at(id).session] = &nodes_->shapes.at(id);
      if (registering != registering_.end()) learners[registering->second.session] = &registering->second.shapes;
      if (const auto at = inherited_.find(id); at != inherited_.end())
        learners[at->second.session] = &at->second.shapes;
      continue;
    }
    if (recorded != nullptr) lists.push_back(recorded);
    if (registering != registering_.end()) lists.push_back(&registering->second.commands);
    if (const auto at = nodes_->shapes.find(id); at != nodes_->shapes.end()) shapes.push_back(&at->second);
    if (registering != registering_.end()) shapes.push_back(&registering->second.shapes);
    if (const auto at = inherited_.find(id); at != inherited_.end()) shapes.push_back(&at->second.shapes);
  }
  common_.clear();
  common_labels_ = lists.empty() ? own_ : common_to(lists);
  for (const std::string& label : common_labels_) {
    const CommandLabel command = parse_label(label);
    unsigned& newest = common_[std::string(command.name)];
    newest = std::max(newest, command.version);
  }
  collect_shapes(shapes);
  const auto is_own = [this](const auto& member) { return member.second == own_shapes_; };
  awaits_own_session_ = std::ranges::none_of(nodes_->shapes, is_own) &&
                        (nodes_->versions != nullptr || state::ProgramNotes::in(own_shapes_));
  rollout_ = ProgramRollout(shapes, learners);
  const std::vector<std::string> reported = std::exchange(without_version_, {});
  partial_.clear();
  std::set<std::string_view> names;
  for (const Labels* list : lists) {
    for (const std::string& label : *list) names.insert(parse_label(label).name);
  }
  for (const std::string_view name : names) {
    if (mixed_.contains(name) && std::ranges::count(reported, name) > 0) without_version_.emplace_back(name);
    if (common_.contains(name)) continue;
    const auto has_it = [name](const Labels* list) { return has_any_version(*list, name); };
    if (std::all_of(lists.begin(), lists.end(), has_it) || std::ranges::count(reported, name) > 0) {
      without_version_.emplace_back(name);
    } else {
      partial_.emplace(name);  // that is normal during an upgrade, so it only matters if somebody calls it
    }
  }
}

void CommandSets::refused(std::string_view command) {
  if (const auto at = partial_.find(command); at != partial_.end())
    without_version_.push_back(std::move(partial_.extract(at).value()));
}

void CommandSets::examine(std::string_view command, std::string_view payload) {
  if (!mixed_.contains(command) || std::ranges::count(without_version_, command) > 0) return;
  const auto call = state::decode_command(payload);
  const auto shapes = shapes_.find(command);
  if (!call || shapes == shapes_.end() || !call->caller.signature.empty() || rollout_.converts(command)) return;
  const auto fits = [&](const state::Shape& shape) { return shape.check(call->args).has_value(); };
  if (std::ranges::any_of(shapes->second, fits) && !std::ranges::all_of(shapes->second, fits))
    without_version_.emplace_back(command);
}

void CommandSets::collect_shapes(const std::vector<const state::Shapes*>& voters) {
  shapes_.clear();
  mixed_.clear();
  declarations_.clear();
  for (const state::Shapes* shapes : voters) {
    if (const auto at = shapes->find(schema_command); at != shapes->end()) declarations_.insert(at->second);
  }
  for (const auto& [name, version] : common_) {
    const std::string label = command_label(name, version);
    std::set<std::string_view> texts;
    for (const state::Shapes* shapes : voters) {
      if (const auto at = shapes->find(label); at != shapes->end()) texts.insert(at->second);
    }
    if (texts.size() > 1) mixed_.insert(name);
    for (const std::string_view text : texts) {
      if (auto shape = state::Shape::parse(text)) shapes_[name].push_back(std::move(*shape));
    }
  }
}

std::optional<Error> CommandSets::refuse_timer(const state::CommandPayload& timer) const {
  if (awaits_own_session_) return Error(Errc::overloaded, "the leader has not yet recorded its program");
  const auto shapes = shapes_.find(timer.name);
  if (shapes == shapes_.end()) return std::nullopt;
  for (const state::Shape& shape : shapes->second) {
    if (auto fits = shape.check_timer(timer.args); !fits) return fits.error();
  }
  return std::nullopt;
}

std::optional<Error> CommandSets::refuse_step(std::string_view payload) const {
  const auto call = state::decode_command(payload);
  const auto program = call ? state::program_of_step(call->args) : std::nullopt;
  if (!program || (common_.contains(call->name) && declarations_.size() == 1 && declarations_.contains(*program)))
    return std::nullopt;
  return Error(Errc::unknown_command,
               "not all voters declare the same tables, so no step was begun. Call migrate again when "
               "all of them run the same program");
}

unsigned CommandSets::version_before(std::string_view command, unsigned version) const {
  unsigned newest = 0;
  for (auto at = std::ranges::lower_bound(common_labels_, command);
       at != common_labels_.end() && at->starts_with(command); ++at) {
    const CommandLabel label = parse_label(*at);
    if (label.name == command && label.version < version) newest = std::max(newest, label.version);
  }
  return newest;
}

Result<unsigned> CommandSets::version(std::string_view command) const {
  if (const auto at = common_.find(command); at != common_.end()) return at->second;
  for (const NodeId id : configuration_.ids()) {
    if (!configuration_.is_voter(id)) continue;
    const Labels* commands = recorded_commands(id);
    if (commands == nullptr || has_any_version(*commands, command)) continue;
    return fail(Errc::unknown_command,
                fmt::format("member {:016x} has no command '{}', so the call was not applied. Start every voter with a "
                            "program that has the command, then call it again",
                            id.value, command));
  }
  return fail(Errc::unknown_command,
              fmt::format("the voters have no common version of the command '{}', so the call was not applied. Start "
                          "them with programs that share a version, then call it again",
                          command));
}

std::optional<std::string> lacks_commands(NodeId id, const raft::Configuration& configuration,
                                          const state::Nodes& nodes) {
  const auto recorded = nodes.commands.find(id);
  if (recorded == nodes.commands.end())
    return fmt::format("member {:016x} has not recorded its commands yet", id.value);
  const Labels* const commands = &recorded->second;
  std::set<std::string, std::less<>> wanted;
  std::set<std::string, std::less<>> found;
  std::list<Labels> of_voters;
  std::vector<const Labels*> lists;
  for (const NodeId voter : configuration.ids()) {
    if (auto labels = configuration.is_voter(voter) ? commands_of(voter, nodes, *commands) : std::nullopt)
      lists.push_back(&of_voters.emplace_back(std::move(*labels)));
  }
  for (const std::string& label : common_to(lists)) {
    const std::string_view name = parse_label(label).name;
    wanted.emplace(name);
    if (has(*commands, label)) found.emplace(name);
  }
  for (const std::string& name : wanted) {
    if (found.contains(name)) continue;
    return fmt::format("all voters have {}, but member {:016x} lacks it or has only other versions",
                       command_in_words(name), id.value);
  }
  return std::nullopt;
}

}  // namespace flotilla::member
