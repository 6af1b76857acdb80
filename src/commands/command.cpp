#include "flotilla/command.hpp"

#include <algorithm>
#include <atomic>
#include <stdexcept>

#include <fmt/format.h>

#include "commands/command_label.hpp"
#include "commands/declarations.hpp"
#include "commands/signatures.hpp"

namespace flotilla {

std::string_view Args::operator[](std::size_t position) const {
  if (position >= values_.size()) {
    throw std::out_of_range(
        fmt::format("argument {} does not exist: the call has {} arguments, counted from 0", position, values_.size()));
  }
  return values_[position];
}

Result<void> Args::expect(std::size_t count) const {
  return expect(count, count);
}

Result<void> Args::expect(std::size_t least, std::size_t most) const {
  if (values_.size() >= least && values_.size() <= most) return {};
  if (least == most) {
    return fail(Errc::invalid_argument,
                fmt::format("wrong number of arguments: {} given, {} needed", values_.size(), least));
  }
  return fail(Errc::invalid_argument,
              fmt::format("wrong number of arguments: {} given, {} to {} needed", values_.size(), least, most));
}

namespace {

/// Returns what is invalid; empty if nothing is.
std::string find_wrong(std::string_view name, unsigned version, const CommandFn& run) {
  if (name.empty()) return "a command has an empty name";
  if (name.size() > Commands::name_bytes_max) {
    return fmt::format("the name of the command '{}' has {} bytes, at most {} are allowed", name, name.size(),
                       Commands::name_bytes_max);
  }
  if (parse_label(name).version != 1) {
    return fmt::format("the name '{}' ends like that of a version. Call Commands::add() with the version as a number",
                       name);
  }
  if (version < 1 || version > Commands::version_max) {
    return fmt::format("the command '{}' has the version {}, but versions are numbered from 1 to {}", name, version,
                       Commands::version_max);
  }
  return run ? std::string() : fmt::format("the command '{}' has no function", name);
}

}  // namespace

struct Commands::Rest {
  std::string wrong;  ///< what is invalid; empty if nothing is
  detail::Declarations declarations;
  std::map<std::string, Hint, std::less<>> hints;
  std::map<std::string, ReadBudget, std::less<>> budgets;
  /// A number for each call of insert(). Copies keep it, so two parts of a program can both include a third one.
  std::map<std::string, std::uint64_t> registrations;
};

const detail::Declarations& detail::Declarations::of(const Commands& commands) {
  static const Declarations none;
  return commands.rest_ ? commands.rest_->declarations : none;
}

detail::Declarations& detail::Declarations::to_change(Commands& commands) {
  if (!commands.rest_) commands.rest_ = std::make_unique<Commands::Rest>();
  return commands.rest_->declarations;
}

Commands::Commands() = default;
Commands::Commands(const Commands& other)
    : commands_(other.commands_), rest_(other.rest_ ? std::make_unique<Rest>(*other.rest_) : nullptr) {}
Commands::Commands(Commands&&) noexcept = default;
Commands& Commands::operator=(const Commands& other) {
  return *this = Commands(other);
}
Commands& Commands::operator=(Commands&&) noexcept = default;
Commands::~Commands() = default;

Commands& Commands::add(std::string name, CommandFn run) {
  return add(std::move(name), 1, std::move(run));
}

Commands& Commands::add_removing(std::string name, CommandFn run) {
  return add_removing(std::move(name), 1, std::move(run));
}

Commands& Commands::add(std::string name, unsigned version, CommandFn run) {
  return insert(std::move(name), version, {std::move(run), false});
}

Commands& Commands::add_removing(std::string name, unsigned version, CommandFn run) {
  return insert(std::move(name), version, {std::move(run), true});
}

Commands& Commands::insert(std::string name, unsigned version, Version added) {
  if (!rest_) rest_ = std::make_unique<Rest>();
  if (rest_->wrong.empty()) rest_->wrong = find_wrong(name, version, added.run);
  if (added.types) complete_signature(*added.types);
  const auto at = commands_.try_emplace(std::move(name)).first;
  const bool is_new = at->second.insert_or_assign(version, std::move(added)).second;
  static constinit std::atomic<std::uint64_t> count = 0;
  rest_->registrations[command_label(at->first, version)] = ++count;
  rest_->declarations.table_commands.erase(at->first);
  // Each declaration adds the hidden commands that it needs.
  if (!is_new && !is_hidden(*this, at->first) && !is_holders_command(at->first) && rest_->wrong.empty()) {
    rest_->wrong = fmt::format(
        "the command '{}' is registered twice. Give one of them another name or version, or pass "
        "it to Commands::replace()",
        command_label(at->first, version));
  }
  return *this;
}

Commands& Commands::add(const Commands& other) {
  add_all(detail::Declarations::to_change(*this), detail::Declarations::of(other));
  if (other.rest_ && rest_->wrong.empty()) rest_->wrong = other.rest_->wrong;
  for (const auto& [name, versions] : other.commands_) {
    for (const auto& [version, added] : versions) {
      const std::string label = command_label(name, version);
      const std::uint64_t registration = other.rest_->registrations.at(label);
      if (find(name, version) == nullptr || rest_->registrations.at(label) != registration)
        insert(name, version, added);
      rest_->registrations[label] = registration;
    }
  }
  for (const std::string& name : detail::Declarations::of(other).table_commands) {
    if (commands_.at(name).size() == 1) rest_->declarations.table_commands.insert(name);
  }
  for (const auto& [name, hint] : other.hints()) prefetch(name, hint);
  if (!other.rest_) return *this;
  for (const auto& [name, budget] : other.rest_->budgets) read_budget(name, budget);
  return *this;
}

Commands& Commands::replace(const Commands& other) {
  for (const auto& [name, versions] : other.commands_) {
    for (const auto& [version, added] : versions) commands_[name].erase(version);
  }
  return add(other);
}

Commands& Commands::prefetch(std::string name, Hint hint) {
  if (!rest_) rest_ = std::make_unique<Rest>();
  rest_->hints.insert_or_assign(std::move(name), std::move(hint));
  return *this;
}

const std::map<std::string, Commands::Hint, std::less<>>& Commands::hints() const noexcept {
  static const Rest none;
  return (rest_ ? *rest_ : none).hints;
}

Commands& Commands::read_budget(std::string name, ReadBudget budget) {
  if (!rest_) rest_ = std::make_unique<Rest>();
  rest_->budgets.insert_or_assign(std::move(name), budget);
  return *this;
}

ReadBudget Commands::read_budget_of(std::string_view name) const {
  if (!rest_) return {};
  const auto at = rest_->budgets.find(name);
  return at == rest_->budgets.end() ? ReadBudget() : at->second;
}

Commands& Commands::add_query(std::string name, model::QueryFn run, std::optional<CommandTypes> types) {
  if (types) complete_signature(*types);
  flotilla::add_query(
      detail::Declarations::to_change(*this), name,
      std::make_shared<const detail::QueryDeclaration>(detail::QueryDeclaration{std::move(run), std::move(types)}));
  return *this;
}

const Commands::Version* Commands::version_of(std::string_view name, unsigned version) const {
  const auto versions = commands_.find(name);
  if (versions == commands_.end()) return nullptr;
  const auto at = versions->second.find(version);
  return at == versions->second.end() ? nullptr : &at->second;
}

std::size_t Commands::size() const noexcept {
  return std::ranges::count_if(commands_, [this](const auto& command) { return !is_hidden(*this, command.first); });
}

const CommandFn* Commands::find(std::string_view name, unsigned version) const {
  const Version* const found = version_of(name, version);
  return found == nullptr ? nullptr : &found->run;
}

bool Commands::removes(std::string_view name, unsigned version) const {
  const Version* const found = version_of(name, version);
  return found != nullptr && found->removes;
}

std::vector<CommandInfo> Commands::describe() const {
  std::vector<CommandInfo> all;
  for (const auto& [name, versions] : commands_) {
    if (is_hidden(*this, name)) continue;
    CommandInfo& info = all.emplace_back(CommandInfo{name});
    for (const auto& [version, command] : versions) {
      if (command.types) info.types = command.types;
    }
    const bool is_standard = detail::Declarations::of(*this).table_commands.contains(name);
    info.answers_yes_or_no = is_standard && name != "put" && name != "cas" && name != "noop";
  }
  return all;
}

Result<void> Commands::check() const {
  if (rest_ && !rest_->wrong.empty()) return fail(Errc::invalid_argument, rest_->wrong);
  if (std::string wrong = find_wrong(detail::Declarations::of(*this)); !wrong.empty())
    return fail(Errc::invalid_argument, std::move(wrong));
  for (const auto& [name, hint] : hints()) {
    if (!commands_.contains(name))
      return fail(Errc::invalid_argument,
                  fmt::format("prefetch() names the command '{}', which is not registered", name));
    if (!hint) return fail(Errc::invalid_argument, fmt::format("prefetch() of the command '{}' has no function", name));
  }
  if (rest_) {
    for (const auto& [name, budget] : rest_->budgets) {
      if (!commands_.contains(name))
        return fail(Errc::invalid_argument,
                    fmt::format("read_budget() names the command '{}', which is not registered", name));
    }
  }
  std::size_t count = 0;
  for (const auto& [name, versions] : commands_) count += versions.size();
  if (count > commands_max) {
    return fail(Errc::invalid_argument, fmt::format("{} commands, at most {} are allowed", count, commands_max));
  }
  return {};
}

}  // namespace flotilla
