#include "redis/channels.hpp"

#include <limits>

#include <fmt/core.h>

#include "redis/text.hpp"
#include "redis/writer.hpp"

namespace flotilla::redis {
namespace {

constexpr std::string_view messages_topic = "redis:messages";

/// The expensive patterns of one client must not take the steps for the ordinary patterns of others.
std::optional<bool> match_channel(Matcher& matcher, std::string_view pattern, std::string_view channel) {
  matcher.reserve(1024);
  return matcher.try_match(pattern, channel);
}

Letter letter_of(std::initializer_list<std::string_view> words) {
  Writer out;
  out.array(words.size());
  for (const std::string_view word : words) out.bulk(word);
  return {Letter::message, out.take()};
}

Letter letter_of(Channels::Kind kind, std::string_view channel, std::string_view message) {
  if (kind != Channels::monitor) return letter_of({kind == Channels::shard ? "smessage" : "message", channel, message});
  Writer out;
  out.status(message);
  return {Letter::message, out.take()};
}

}  // namespace

void publish(WriteTxn& txn, std::string_view channel, std::string_view message, Channels::Kind kind) {
  txn.notify(messages_topic, sortable(std::uint64_t{kind} << 56 | channel.size()).append(channel).append(message));
}

std::string monitor_line(LogTime time, unsigned database, std::string_view client,
                         std::span<const std::string_view> words) {
  constexpr std::string_view special = "\\\"\n\r\t\a\b";
  const std::int64_t microseconds = time.time_since_epoch().count();
  std::string line =
      fmt::format("{}.{:06} [{} {}]", microseconds / 1'000'000, microseconds % 1'000'000, database, client);
  for (const std::string_view word : words) {
    line += " \"";
    for (const char c : word) {
      if (const std::size_t at = special.find(c); at != std::string_view::npos) {
        line += {'\\', "\\\"nrtab"[at]};
      } else {
        c >= ' ' && c <= '~' ? line += c : line += "\\x" + hex_of({&c, 1});
      }
    }
    line += '"';
  }
  return line;
}

Channels::Channels(DB& db)
    : feed_(
          db, {.topic = std::string(messages_topic)}, [this](std::span<const Event> events) { hear(events); },
          [this] { expel_all(); }) {}

void Channels::subscribe(Kind kind, std::string_view name, const Client& client, Index since) {
  const std::lock_guard lock(mutex_);
  names_[kind][std::string(name)].emplace(client, since);
  monitored_ = !names_[monitor].empty();
}

void Channels::unsubscribe(Kind kind, std::string_view name, const Client& client) {
  const std::lock_guard lock(mutex_);
  const auto at = names_[kind].find(name);
  if (at == names_[kind].end()) return;
  at->second.erase(client);
  if (at->second.empty()) names_[kind].erase(at);
  monitored_ = !names_[monitor].empty();
}

std::size_t Channels::subscribers(Kind kind, std::string_view name) const {
  const std::lock_guard lock(mutex_);
  const auto at = names_[kind].find(name);
  return at == names_[kind].end() ? 0 : at->second.size();
}

std::size_t Channels::receivers(Kind kind, std::string_view channel) const {
  std::size_t count = subscribers(kind, channel);
  if (kind != plain) return count;
  const std::lock_guard lock(mutex_);
  Matcher matcher;
  for (const auto& [name, clients] : names_[pattern])
    count += match_channel(matcher, name, channel).value_or(false) ? clients.size() : 0;
  return count;
}

std::vector<std::string> Channels::names(Kind kind, std::string_view wanted) const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> found;
  Matcher matcher;
  for (const auto& [name, clients] : names_[kind]) {
    matcher.reserve(256);
    if (matcher.matches(wanted, name)) found.push_back(name);
  }
  return found;
}

void Channels::show(std::string_view line) {
  deliver(monitor, "", line, Index{std::numeric_limits<std::uint64_t>::max()});
}

void Channels::hear(std::span<const Event> events) {
  for (const Event& event : events) {
    const auto kind = static_cast<unsigned char>(event.value.at(0));
    const std::uint64_t size = unsortable(event.value.substr(1, 7));
    if (kind < pattern) deliver(Kind(kind), event.value.substr(8, size), event.value.substr(8 + size), event.index);
  }
}

void Channels::deliver(Kind kind, std::string_view channel, std::string_view message, Index index) {
  const auto post = [index](const Clients& clients, const Letter& letter) {
    for (const auto& [client, since] : clients) {
      if (since < index) client->post(letter);
    }
  };
  const std::lock_guard lock(mutex_);
  if (const auto at = names_[kind].find(channel); at != names_[kind].end())
    post(at->second, letter_of(kind, channel, message));
  if (kind != plain) return;
  Matcher matcher;
  for (const auto& [name, clients] : names_[pattern]) {
    const std::optional<bool> found = match_channel(matcher, name, channel);
    if (!found.has_value()) {  // its subscribers may miss this message
      for (const auto& [client, since] : clients) client->expel();
    } else if (*found && !std::ranges::all_of(clients, [](const auto& one) { return one.first->is_expelled(); })) {
      post(clients, letter_of({"pmessage", name, channel, message}));
    }
  }
}

/// A client of Redis knows that it has missed no message as long as its connection lasts.
void Channels::expel_all() {
  const std::lock_guard lock(mutex_);
  for (const auto& of_kind : names_) {
    for (const auto& [name, clients] : of_kind) {
      for (const auto& [client, since] : clients) client->expel();
    }
  }
}

}  // namespace flotilla::redis
