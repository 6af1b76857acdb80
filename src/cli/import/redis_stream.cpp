#include "cli/import/redis_stream.hpp"

#include <cstdint>
#include <cstdlib>
#include <map>

namespace flotilla::cli {
namespace {

using RedisCommands = std::vector<RedisClient::Words>;

/// What is missing in a reply reads as nothing. The cluster then refuses the command that lacks it.
const RedisReply& element_of(const RedisReply& list, std::size_t position) {
  static const RedisReply nothing;
  return position < list.elements.size() ? list.elements[position] : nothing;
}

const RedisReply& field_of(const RedisReply& map, std::string_view name) {
  std::size_t at = 0;
  while (at < map.elements.size() && map.elements[at].bytes != name) at += 2;
  return element_of(map, at + 1);
}

void append_option(RedisClient::Words& command, const char* name, const RedisReply& value) {
  if (value.kind != RedisReply::nothing) command.insert(command.end(), {name, value.bytes});
}

std::pair<std::uint64_t, std::uint64_t> numbers_of(const std::string& id) {
  return {std::strtoull(id.c_str(), nullptr, 10), std::strtoull(id.c_str() + (id.find('-') + 1), nullptr, 10)};
}

/// An entry that was deleted may still be pending, but only one that exists can be claimed. So it gets a placeholder.
/// Returns the ids of the placeholders.
std::vector<std::string> add_entries(RedisCommands& commands, const std::string& key, const RedisReply& stream) {
  std::map<std::pair<std::uint64_t, std::uint64_t>, RedisClient::Words> adds;
  for (const RedisReply& entry : field_of(stream, "entries").elements) {
    const std::string& id = element_of(entry, 0).bytes;
    RedisClient::Words& add = adds[numbers_of(id)] = {"XADD", key, id};
    for (const RedisReply& word : element_of(entry, 1).elements) add.push_back(word.bytes);
  }
  std::vector<std::string> placeholders;
  for (const RedisReply& group : field_of(stream, "groups").elements) {
    for (const RedisReply& pending : field_of(group, "pending").elements) {
      const std::string& id = element_of(pending, 0).bytes;
      if (adds.emplace(numbers_of(id), RedisClient::Words{"XADD", key, id, "", ""}).second) placeholders.push_back(id);
    }
  }
  if (adds.empty()) commands.push_back({"XADD", key, "MAXLEN", "0", "0-1", "", ""});
  for (auto& [id, add] : adds) commands.push_back(std::move(add));
  return placeholders;
}

void add_group(RedisCommands& commands, const std::string& key, const RedisReply& group) {
  const std::string& name = field_of(group, "name").bytes;
  commands.push_back({"XGROUP", "CREATE", key, name, field_of(group, "last-delivered-id").bytes});
  append_option(commands.back(), "ENTRIESREAD", field_of(group, "entries-read"));
  // An entry that XNACK has released belongs to no consumer. Here it needs one, and its time lets XAUTOCLAIM take it first.
  std::string nameless = "released-by-xnack";
  for (const RedisReply& consumer : field_of(group, "consumers").elements) {
    commands.push_back({"XGROUP", "CREATECONSUMER", key, name, field_of(consumer, "name").bytes});
    if (commands.back().back().empty()) nameless.clear();
  }
  for (const RedisReply& pending : field_of(group, "pending").elements) {
    const std::string& owner = element_of(pending, 1).bytes;
    commands.push_back(
        {"XCLAIM", key, name, owner.empty() ? nameless : owner, "0", element_of(pending, 0).bytes, "FORCE", "JUSTID"});
    append_option(commands.back(), "TIME", element_of(pending, 2));
    append_option(commands.back(), "RETRYCOUNT", element_of(pending, 3));
  }
}

}  // namespace

RedisCommands commands_for_stream(const std::string& key, const RedisReply& stream) {
  RedisCommands commands;
  const std::vector<std::string> placeholders = add_entries(commands, key, stream);
  for (const RedisReply& group : field_of(stream, "groups").elements) add_group(commands, key, group);
  // A stream remembers what XDEL has removed, so placeholders of trimmed entries are trimmed, too.
  const std::string& first = element_of(element_of(field_of(stream, "entries"), 0), 0).bytes;
  commands.push_back({"XTRIM", key, first.empty() ? "MAXLEN" : "MINID", first.empty() ? "0" : first});
  for (const std::string& id : placeholders) commands.push_back({"XDEL", key, id});
  commands.push_back({"XSETID", key, field_of(stream, "last-generated-id").bytes});
  append_option(commands.back(), "ENTRIESADDED", field_of(stream, "entries-added"));
  append_option(commands.back(), "MAXDELETEDID", field_of(stream, "max-deleted-entry-id"));
  return commands;
}

}  // namespace flotilla::cli
