#include "redis/table/catalogue.hpp"

#include <algorithm>
#include <unordered_map>

#include "redis/resp/text.hpp"
#include "redis/table/call.hpp"
#include "redis/table/session_commands.hpp"

namespace flotilla::redis {
namespace catalogue_rows {
namespace {

void add(Catalogue& all, const std::string& name, const Traits& traits, int arity = 0) {
  Description one{.name = name, .categories = split(traits.categories), .arity = arity};
  if (!one.is_in("fast")) one.categories.emplace_back("slow");
  for (const KeyRule& rule : {traits.keys, traits.more_keys}) {
    if (!rule.flags.empty()) one.keys.push_back(rule);
  }
  all.emplace(name, std::move(one));
}

void add_subcommands(Catalogue& all, const std::string& command, const Subcommands& subcommands) {
  for (const std::string_view word : split(subcommands.names)) {
    const std::size_t colon = word.find(':');
    add(all, command + '|' + std::string(word.substr(0, colon)), subcommands.traits,
        static_cast<int>(integer_of(word.substr(colon + 1)).value()));
  }
}

/// How many words follow an option of SORT, GEORADIUS or XREAD. They must not be taken for options themselves.
std::int64_t values_of(std::string_view option) {
  if (is(option, "LIMIT") || is(option, "GROUP")) return 2;
  for (const std::string_view word : {"BY", "GET", "COUNT", "BLOCK", "STORE", "STOREDIST"}) {
    if (is(option, word)) return 1;
  }
  return 0;
}

/// Returns the positions of the first and the last key. If there is no key, the first is after the last.
std::pair<std::int64_t, std::int64_t> places_of(const KeyRule& rule, std::span<const std::string_view> words) {
  const std::int64_t size = std::ssize(words);
  std::pair<std::int64_t, std::int64_t> found{1, 0};
  if (rule.first >= size) return found;
  if (rule.kind == KeyRule::range) return {rule.first, rule.last < 0 ? size + rule.last : rule.last};
  if (rule.kind == KeyRule::counted) {
    const std::int64_t count = integer_of(words[rule.first]).value_or(0);
    if (count > 0 && count < size - rule.first) found = {rule.first + 1, rule.first + count};
    return found;
  }
  for (std::int64_t i = rule.first; i < size; i += 1 + values_of(words[i])) {
    if (rule.kind == KeyRule::streams && is(words[i], "STREAMS")) return {i + 1, i + (size - i - 1) / 2};
    if (rule.kind == KeyRule::stored && (is(words[i], "STORE") || is(words[i], "STOREDIST"))) found = {i + 1, i + 1};
  }
  return found;
}

/// The options of two commands decide what they do with their key.
std::string_view flags_of(const Description& command, const KeyRule& rule, std::span<const std::string_view> words) {
  const auto has = [words](std::size_t first, std::string_view option) {
    return first < words.size() && std::any_of(words.begin() + first, words.end(),
                                               [option](std::string_view word) { return is(word, option); });
  };
  if (command.name == "set" && has(3, "GET")) return key::exchanges.flags;
  if (command.name == "bitfield" && !has(2, "SET") && !has(2, "INCRBY")) return key::gets.flags;
  return rule.flags;
}

}  // namespace
}  // namespace catalogue_rows

bool Description::is_in(std::string_view category) const {
  return std::find(categories.begin(), categories.end(), category) != categories.end();
}

Catalogue catalogue_of(const CommandTable& table) {
  using namespace catalogue_rows;
  Catalogue all;
  for (const auto& [name, command] : table.all()) {
    add(all, name, command.traits);
    for (const Subcommands& subcommands : command.subcommands) add_subcommands(all, name, subcommands);
  }
  for (const SessionCommand& command : session_rows::all) {
    const std::string name(command.name);
    add(all, name, command.traits);
    add_subcommands(all, name, command.subcommands);
    add_subcommands(all, name, command.more_subcommands);
  }
  return all;
}

const Description* describe(std::span<const std::string_view> words) {
  // Never destroyed, because a DB may still check rights while the process exits.
  static const auto& all = *new auto([] {
    std::unordered_map<std::string_view, const Description*> made;
    for (const auto& [name, one] : catalogue()) made.emplace(name, &one);
    return made;
  }());
  const auto command = words.empty() ? all.end() : all.find(lower(words[0]));
  if (command == all.end() || command->second->arity != 0) return nullptr;
  if (words.size() == 1 || !command->second->keys.empty()) return command->second;
  const auto subcommand = all.find(command->second->name + '|' + lower(words[1].substr(0, 32)));
  return (subcommand == all.end() ? command : subcommand)->second;
}

std::vector<KeyUse> keys_of(std::span<const std::string_view> words) {
  std::vector<KeyUse> keys;
  const Description* const command = describe(words);
  if (command == nullptr) return keys;
  for (const KeyRule& rule : command->keys) {
    const auto [first, last] = catalogue_rows::places_of(rule, words);
    const std::string_view flags = catalogue_rows::flags_of(*command, rule, words);
    for (std::int64_t i = first; i <= last && i < std::ssize(words); i += rule.step) {
      keys.push_back({static_cast<std::size_t>(i), flags});
    }
  }
  return keys;
}

}  // namespace flotilla::redis
