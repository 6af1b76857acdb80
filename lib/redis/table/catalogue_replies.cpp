// COMMAND and its subcommands.
#include <algorithm>

#include "redis/resp/text.hpp"
#include "redis/table/call.hpp"
#include "redis/table/catalogue.hpp"

namespace flotilla::redis {
namespace catalogue_replies {
namespace {

using Arities = std::map<std::string_view, int>;

void write_flags(Writer& out, const std::vector<std::string_view>& flags, const std::string& prefix = {}) {
  out.set(flags.size());
  for (const std::string_view flag : flags) out.status(prefix + std::string(flag));
}

std::vector<std::string_view> flags_of(const Description& command) {
  std::vector<std::string_view> flags;
  if (command.is_in("read")) flags.emplace_back("readonly");
  for (const std::string_view flag : {"write", "admin", "pubsub", "blocking", "fast"}) {
    if (command.is_in(flag)) flags.push_back(flag);
  }
  // The patterns of SORT_RO and the option KEYS of MIGRATE name keys that no rule finds.
  const bool moves = command.name == "sort_ro" || command.name == "migrate" ||
                     (!command.keys.empty() && command.keys.back().kind != KeyRule::range);
  if (moves) flags.emplace_back("movablekeys");
  return flags;
}

/// Writes one half of a key specification.
void write_search(Writer& out, std::string_view half, std::string_view type,
                  std::initializer_list<std::pair<std::string_view, int>> numbers, std::string_view keyword = {}) {
  out.bulk(half);
  out.map(2);
  for (const std::string_view word : {std::string_view("type"), type, std::string_view("spec")}) out.bulk(word);
  out.map(numbers.size() + (keyword.empty() ? 0 : 1));
  if (!keyword.empty()) {
    out.bulk("keyword");
    out.bulk(keyword);
  }
  for (const auto& [name, number] : numbers) {
    out.bulk(name);
    out.integer(number);
  }
}

void write_rule(Writer& out, const KeyRule& rule) {
  out.map(3);
  out.bulk("flags");
  write_flags(out, split(rule.flags));
  switch (rule.kind) {
    case KeyRule::range: {
      const int last = rule.last < 0 ? rule.last : rule.last - rule.first;
      write_search(out, "begin_search", "index", {{"index", rule.first}});
      return write_search(out, "find_keys", "range", {{"lastkey", last}, {"keystep", rule.step}, {"limit", 0}});
    }
    case KeyRule::counted:
      write_search(out, "begin_search", "index", {{"index", rule.first}});
      return write_search(out, "find_keys", "keynum", {{"keynumidx", 0}, {"firstkey", 1}, {"keystep", 1}});
    case KeyRule::streams:
      write_search(out, "begin_search", "keyword", {{"startfrom", rule.first}}, "STREAMS");
      return write_search(out, "find_keys", "range", {{"lastkey", -1}, {"keystep", 1}, {"limit", 2}});
    case KeyRule::stored:  // the client has to ask by COMMAND GETKEYS
      write_search(out, "begin_search", "unknown", {});
      return write_search(out, "find_keys", "unknown", {});
  }
}

std::vector<std::string_view> subcommands_of(std::string_view name) {
  std::vector<std::string_view> names;
  const std::string prefix = std::string(name) + '|';
  for (auto at = catalogue().lower_bound(prefix); at != catalogue().end() && at->first.starts_with(prefix); ++at) {
    names.push_back(at->first);
  }
  return names;
}

/// Returns the description with its arity. That is 0 if this server does not have the command.
Description description_of(std::string_view name, const Arities& arities) {
  if (!arities.contains(name.substr(0, name.find('|')))) return {};
  const auto known = catalogue().find(name);
  Description command = known == catalogue().end() ? Description{.name = std::string(name)} : known->second;
  if (arities.contains(name)) command.arity = arities.at(name);
  return command;
}

void write_info(Writer& out, std::string_view name, const Arities& arities) {
  const Description command = description_of(name, arities);
  if (command.arity == 0) return out.null();
  out.array(10);
  out.bulk(name);
  out.integer(command.arity);
  write_flags(out, flags_of(command));
  KeyRule fixed{.first = 0, .step = 0};
  for (const KeyRule& rule : command.keys) {
    if (rule.kind != KeyRule::range) continue;
    if (fixed.first == 0) fixed = rule;
    fixed.last = rule.last;
  }
  for (const int number : {fixed.first, fixed.last, fixed.step}) out.integer(number);
  write_flags(out, command.categories, "@");
  out.set(0);  // tips for clients of Redis Cluster
  out.set(command.keys.size());
  for (const KeyRule& rule : command.keys) write_rule(out, rule);
  const auto subcommands = subcommands_of(name);
  out.array(subcommands.size());
  for (const std::string_view subcommand : subcommands) write_info(out, subcommand, arities);
}

void write_infos(Writer& out, std::span<const std::string_view> names, const Arities& arities) {
  if (names.size() > 4096)
    refuse("ERR COMMAND INFO takes at most 4096 names. Without names, it describes all commands");
  out.array(names.empty() ? arities.size() : names.size());
  for (const std::string_view name : names) write_info(out, lower(name), arities);
  if (!names.empty()) return;
  for (const auto& [name, arity] : arities) write_info(out, name, arities);
}

void write_names(Writer& out, std::span<const std::string_view> filter, const Arities& arities) {
  const auto by = [filter](std::string_view kind) {
    return filter.size() == 3 && is(filter[0], "FILTERBY") && is(filter[1], kind);
  };
  if (!filter.empty() && !by("PATTERN") && !by("ACLCAT") && !by("MODULE")) refuse(syntax_error);
  std::vector<std::string_view> names;
  for (const auto& [name, arity] : arities) {
    names.push_back(name);
    for (const std::string_view subcommand : subcommands_of(name)) names.push_back(subcommand);
  }
  Matcher matcher;
  const std::string category = by("ACLCAT") ? lower(filter[2]) : "";
  std::erase_if(names, [&](std::string_view name) {
    if (by("PATTERN")) return !matcher.matches(filter[2], name, true);
    return by("ACLCAT") ? !description_of(name, arities).is_in(category) : by("MODULE");
  });
  out.array(names.size());
  for (const std::string_view name : names) out.bulk(name);
}

void write_keys(Writer& out, std::span<const std::string_view> words, bool with_flags, const Arities& arities) {
  const Description* const known = describe(words);
  const Description command = description_of(known != nullptr ? known->name : lower(words[0]), arities);
  if (command.arity == 0) refuse("ERR Invalid command specified");
  if (command.keys.empty()) refuse("ERR The command has no key arguments");
  if (!fits(words.size(), command.arity)) refuse("ERR Invalid number of arguments specified for command");
  const std::vector<KeyUse> keys = keys_of(words);
  if (keys.empty() && !command.is_in("scripting")) refuse("ERR Invalid arguments specified for command");
  out.array(keys.size());
  for (const KeyUse& key : keys) {
    if (with_flags) out.array(2);
    out.bulk(words[key.position]);
    if (with_flags) write_flags(out, split(key.flags));
  }
}

void answer(Writer& out, std::span<const std::string_view> words, const Arities& arities) {
  if (words.size() == 1) return write_infos(out, {}, arities);
  const std::string subcommand = subcommand_of("command", Args(words.subspan(1)));
  const auto rest = words.subspan(2);
  if (subcommand == "count") return out.integer(std::ssize(arities));
  if (subcommand == "info") return write_infos(out, rest, arities);
  if (subcommand == "list") return write_names(out, rest, arities);
  if (subcommand == "docs") return out.map(0);
  if (subcommand == "help") return write_help(out, "command");
  write_keys(out, rest, subcommand == "getkeysandflags", arities);
}

}  // namespace
}  // namespace catalogue_replies

std::string subcommand_of(std::string_view command, const Args& args) {
  const std::string word(args[0].substr(0, 128));
  const auto known = catalogue().find(std::string(command) + '|' + lower(word));
  if (known == catalogue().end()) refuse("ERR unknown subcommand '" + word + "'. Try " + upper(command) + " HELP.");
  if (!fits(args.size() + 1, known->second.arity))
    refuse("ERR wrong number of arguments for '" + known->first + "' command");
  return lower(word);
}

void write_help(Writer& out, std::string_view command) {
  const auto names = catalogue_replies::subcommands_of(command);
  out.array(names.size() + 1);
  out.status(upper(command) + " <subcommand> [<argument> ...]. Subcommands are:");
  for (const std::string_view name : names) out.status(upper(name.substr(command.size() + 1)));
}

void answer_command(Writer& out, std::span<const std::string_view> words,
                    const std::map<std::string_view, int>& arities) {
  try {
    catalogue_replies::answer(out, words, arities);
  } catch (const Refusal& refusal) {
    out.error(refusal.text);
  }
}

}  // namespace flotilla::redis
