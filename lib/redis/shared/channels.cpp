#include "redis/shared/channels.hpp"

#include <algorithm>
#include <limits>

#include "redis/resp/text.hpp"
#include "redis/resp/writer.hpp"

namespace flotilla::redis {
namespace {

/// Other clients wait while patterns are matched. This many steps take a few tenths of a second.
constexpr std::uint64_t debt_steps_max = 128'000'000;
constexpr std::uint64_t repaid_steps_per_microsecond = 128;
constexpr std::uint64_t steps_per_pattern = 16;

std::uint64_t free_steps(std::string_view channel) {
  return 4096 + 16 * channel.size();
}

/// The limit on its length also limits the lookups in candidates().
std::string_view prefix_of(std::string_view pattern) {
  pattern = pattern.substr(0, 128);
  return pattern.substr(0, pattern.find_first_of("*?[\\"));
}

Letter letter_of(std::initializer_list<std::string_view> words) {
  Writer out;
  out.array(words.size());
  for (const std::string_view word : words) out.bulk(word);
  return {Letter::message, out.take()};
}

Letter letter_of(Channel::Kind kind, std::string_view channel, std::string_view message) {
  if (kind != Channel::monitor) return letter_of({kind == Channel::shard ? "smessage" : "message", channel, message});
  Writer out;
  out.status(message);
  return {Letter::message, out.take()};
}

}  // namespace

Channels::Channels(DB& db)
    : feed_(
          db, {.topic = std::string(messages_topic)}, [this](std::span<const Event> events) { hear(events); },
          [this] { expel_all(); }) {}

void Channels::subscribe(Kind kind, std::string_view name, const Client& client, Index since) {
  const std::lock_guard lock(mutex_);
  const auto at = names_[kind].try_emplace(std::string(name)).first;
  at->second.emplace(client, since);
  if (kind == Channel::pattern) by_prefix_[std::string(prefix_of(name))].emplace(at->first, at);
  monitored_ = !names_[Channel::monitor].empty();
}

void Channels::unsubscribe(Kind kind, std::string_view name, const Client& client) {
  const std::lock_guard lock(mutex_);
  const auto at = names_[kind].find(name);
  if (at == names_[kind].end()) return;
  at->second.erase(client);
  if (at->second.empty()) erase(kind, at);
  monitored_ = !names_[Channel::monitor].empty();
}

void Channels::erase(Kind kind, Names::iterator name) {
  if (kind == Channel::pattern) {
    const auto group = by_prefix_.find(prefix_of(name->first));
    group->second.erase(name->first);
    if (group->second.empty()) by_prefix_.erase(group);
  }
  names_[kind].erase(name);
}

/// Returns the patterns whose prefix begins the channel, sorted by the length of that prefix and then by name.
std::vector<Channels::Trial> Channels::candidates(std::string_view channel) const {
  std::vector<Trial> trials;
  for (std::size_t size = 0; size <= channel.size(); ++size) {
    const std::string_view prefix = channel.substr(0, size);
    const auto group = by_prefix_.lower_bound(prefix);
    if (group == by_prefix_.end() || !group->first.starts_with(prefix)) break;
    if (group->first.size() > size) continue;
    for (const auto& [name, at] : group->second) trials.push_back({at});
  }
  return trials;
}

/// A limit for each message is not enough, because one log entry can have many thousands. So slow messages run up a debt,
/// which only the time between matches repays.
std::vector<Channels::Names::iterator> Channels::matching_patterns(std::string_view channel) {
  const auto pause = (std::chrono::steady_clock::now() - matched_at_) / std::chrono::microseconds(1);
  debt_steps_ -= std::min(debt_steps_, static_cast<std::uint64_t>(pause) * repaid_steps_per_microsecond);
  std::vector<Trial> trials = candidates(channel);
  Matcher matcher;
  for (Trial& trial : trials) {
    matcher.reserve(1024);  // the slow patterns of one client must not take the steps for the ordinary ones of others
    const std::uint64_t before = matcher.steps();
    const std::optional<bool> found = matcher.try_match(trial.pattern->first, channel);
    trial.matches = found.value_or(false);
    trial.steps = steps_per_pattern + matcher.steps() - before;
    debt_steps_ += trial.steps;
    if (!found.has_value()) {  // its subscribers may miss this message
      for (const auto& [client, since] : trial.pattern->second) client->expel();
      trial.pattern->second.clear();
    }
  }
  debt_steps_ -= std::min(debt_steps_, free_steps(channel));
  if (debt_steps_ > debt_steps_max) {
    expel_slowest(trials, free_steps(channel));
    debt_steps_ = 0;
  }
  std::vector<Names::iterator> matching;
  for (const Trial& trial : trials) {
    if (trial.pattern->second.empty()) {
      erase(Channel::pattern, trial.pattern);  // an expelled session may not get to unsubscribe before the last message
    } else if (trial.matches) {
      matching.push_back(trial.pattern);
    }
  }
  matched_at_ = std::chrono::steady_clock::now();
  return matching;
}

/// Expels each client whose own patterns take more than `steps_max`. The subscribers of a pattern share its steps.
void Channels::expel_slowest(std::span<const Trial> trials, std::uint64_t steps_max) {
  std::map<Client, double> shares;
  for (const Trial& trial : trials) {
    const Clients& clients = trial.pattern->second;
    for (const auto& [client, since] : clients)
      shares[client] += static_cast<double>(trial.steps) / static_cast<double>(clients.size());
  }
  for (const auto& [client, share] : shares) {
    if (share > static_cast<double>(steps_max)) client->expel();
  }
  for (const Trial& trial : trials)
    std::erase_if(trial.pattern->second, [](const auto& one) { return one.first->is_expelled(); });
}

std::size_t Channels::subscribers(Kind kind, std::string_view name) const {
  const std::lock_guard lock(mutex_);
  const auto at = names_[kind].find(name);
  return at == names_[kind].end() ? 0 : at->second.size();
}

std::size_t Channels::receivers(Kind kind, std::string_view channel) {
  std::size_t count = subscribers(kind, channel);
  if (kind != Channel::plain) return count;
  const std::lock_guard lock(mutex_);
  for (const auto at : matching_patterns(channel)) count += at->second.size();
  return count;
}

std::vector<std::string> Channels::names(Kind kind, std::string_view wanted) const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> found;
  Matcher matcher;
  for (const auto& [name, clients] : names_[kind]) {
    matcher.reserve(256);
    if (wanted == "*" || matcher.matches(wanted, name)) found.push_back(name);
  }
  return found;
}

void Channels::show(std::string_view line) {
  deliver(Channel::monitor, "", line, Index{std::numeric_limits<std::uint64_t>::max()});
}

void Channels::hear(std::span<const Event> events) {
  for (const Event& event : events) {
    const auto kind = static_cast<unsigned char>(event.value.at(0));
    const std::uint64_t size = unsortable(event.value.substr(1, 7));
    if (kind < Channel::pattern)
      deliver(Kind(kind), event.value.substr(8, size), event.value.substr(8 + size), event.index);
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
  if (kind != Channel::plain) return;
  for (const auto at : matching_patterns(channel)) {
    if (!std::ranges::all_of(at->second, [](const auto& one) { return one.first->is_expelled(); }))
      post(at->second, letter_of({"pmessage", at->first, channel, message}));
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
