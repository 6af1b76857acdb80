#include "redis/shared/tracking.hpp"

#include <algorithm>
#include <random>

#include <fmt/format.h>

#include "flotilla/detail/host.hpp"
#include "redis/resp/text.hpp"
#include "redis/table/entry.hpp"

namespace flotilla::redis {
namespace {

void add_prefixes(std::set<std::string>& prefixes, const std::vector<std::string_view>& more) {
  constexpr std::size_t prefixes_max = 1024;
  if (prefixes.size() + more.size() > prefixes_max)
    refuse(fmt::format("ERR a client can track at most {} prefixes", prefixes_max));
  for (auto prefix = more.rbegin(); prefix != more.rend(); ++prefix) {
    for (const std::string& other : prefixes) {
      if (other == *prefix || !(other.starts_with(*prefix) || prefix->starts_with(other))) continue;
      refuse(
          fmt::format("ERR Prefix '{}' overlaps with the prefix '{}'. Prefixes for a single client must not overlap.",
                      *prefix, other));
    }
    prefixes.emplace(*prefix);
  }
}

std::uint64_t random_mark() {
  std::random_device device;
  return std::uint64_t{device()} << 32 | device();
}

}  // namespace

TrackingOptions::TrackingOptions(std::span<const std::string_view> words, const TrackingOptions* before) {
  std::vector<std::string_view> given;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const Mode named = is(words[i], "BCAST")    ? broadcast
                       : is(words[i], "OPTIN")  ? opt_in
                       : is(words[i], "OPTOUT") ? opt_out
                                                : all_reads;
    if (named != all_reads) {
      if (mode != all_reads && mode != named) refuse("ERR You can use only one of BCAST, OPTIN and OPTOUT");
      mode = named;
    } else if (is(words[i], "NOLOOP")) {
      no_loop = true;
    } else if (is(words[i], "PREFIX") && i + 1 < words.size()) {
      given.push_back(words[++i]);
    } else if (is(words[i], "REDIRECT") && i + 1 < words.size() && integer_of(words[i + 1]) > 0) {
      redirect = static_cast<std::uint64_t>(*integer_of(words[++i]));
    } else {
      refuse(syntax_error);
    }
  }
  if (mode != broadcast && !given.empty()) refuse("ERR PREFIX option requires BCAST mode to be enabled");
  if (before != nullptr) {
    const bool compatible = std::min(mode, before->mode) == all_reads && std::max(mode, before->mode) != broadcast;
    if (mode != before->mode && !compatible)
      refuse("ERR You can't switch the mode before disabling tracking for this client");
    prefixes = before->prefixes;
  }
  add_prefixes(prefixes, given);
  if (mode == broadcast && given.empty()) prefixes = {""};
}

Tracking::Tracking(DB& db)
    : db_(db),
      first_mark_(random_mark()),
      feed_(
          db, {}, [this](std::span<const Event> events) { hear(events); },
          [this] {
            const std::lock_guard lock(mutex_);
            invalidate_all();
          }) {}

void Tracking::turn_on(std::uint64_t id, UserId user, const TrackingOptions& options, std::shared_ptr<Mailbox> own,
                       std::shared_ptr<Mailbox> target) {
  const std::lock_guard lock(mutex_);
  Client& client = clients_.try_emplace(id, Client{options}).first->second;
  client = Client{options, std::move(own), std::move(target), std::move(client.rows)};
  client.user = std::move(user);
  client.own->hold(Held::prefixes, 0);
  for (const std::string& prefix : options.prefixes) client.own->hold_more(Held::prefixes, indexed_bytes(prefix));
  if (options.mode == TrackingOptions::broadcast) broadcast_ids_.insert(id);
}

void Tracking::set_user(std::uint64_t id, UserId user) {
  const std::lock_guard lock(mutex_);
  clients_.at(id).user = std::move(user);
}

void Tracking::turn_off(std::uint64_t id) {
  const std::lock_guard lock(mutex_);
  const auto client = clients_.extract(id);
  if (!client) return;
  broadcast_ids_.erase(id);
  for (const Held kind : {Held::prefixes, Held::tracked_keys}) client.mapped().own->hold(kind, 0);
  for (const std::string_view row : client.mapped().rows) {
    const auto key = keys_.find(row);
    key->second.readers.erase(id);
    if (key->second.readers.empty()) keys_.erase(key);
  }
}

void Tracking::remember(std::uint64_t id, std::string_view key) {
  const std::lock_guard lock(mutex_);
  const auto [at, is_new] = keys_.try_emplace(Space::row_name(key));
  if (is_new) at->second.name = key;
  at->second.readers.insert(id);
  Client& client = clients_.at(id);
  if (client.rows.insert(at->first).second) client.own->hold_more(Held::tracked_keys, indexed_bytes(at->second.name));
  shrink();
}

void Tracking::set_keys_max(std::size_t count) {
  const std::lock_guard lock(mutex_);
  keys_max_ = count;
  shrink();
}

/// Goes round all keys, so that it does not always hit the same ones.
void Tracking::shrink() {
  while (keys_max_ != 0 && keys_.size() > keys_max_) {
    auto key = keys_.upper_bound(evicted_);
    if (key == keys_.end()) key = keys_.begin();
    evicted_ = key->first;
    invalidate(key, "");
  }
}

bool Tracking::is_broken(std::uint64_t id) const {
  const std::lock_guard lock(mutex_);
  return clients_.at(id).broken;
}

std::size_t Tracking::clients() const {
  const std::lock_guard lock(mutex_);
  return clients_.size();
}

std::string Tracking::info() const {
  const std::lock_guard lock(mutex_);
  std::size_t items = 0;
  std::set<std::string_view> prefixes;
  for (const auto& [id, client] : clients_) {
    items += client.rows.size();
    prefixes.insert(client.options.prefixes.begin(), client.options.prefixes.end());
  }
  return fmt::format("tracking_total_keys:{}\r\ntracking_total_items:{}\r\ntracking_total_prefixes:{}\r\n",
                     keys_.size(), items, prefixes.size());
}

void Tracking::hear(std::span<const Event> events) {
  for (auto first = events.begin(); first != events.end();) {
    const auto end =
        std::find_if(first, events.end(), [first](const Event& event) { return event.index != first->index; });
    const std::lock_guard lock(mutex_);
    if (clients_.empty()) return;
    hear_entry({std::exchange(first, end), end});
  }
}

void Tracking::hear_entry(std::span<const Event> events) {
  std::string_view writer;
  Changed changed;
  for (const Event& event : events) {
    if (event.table == marks_topic) writer = event.value;
    if (event.table == flushes_topic || (event.table == meta_table && event.key == databases_row))
      return invalidate_all();
    if (!event.table.starts_with("redis:k")) continue;
    if (event.operation == Write::Operation::clear) return invalidate_all();
    if (const auto key = keys_.find(event.key); key != keys_.end()) invalidate(key, writer);
    if (broadcast_ids_.empty()) continue;
    std::optional<std::string_view>& name = changed[event.key];
    if (event.key.ends_with('\0')) {
      name = event.key.substr(0, event.key.size() - 1);
    } else if (event.operation == Write::Operation::put) {
      name = Space::key_of(event.key, event.value);
    }
  }
  for (const std::uint64_t id : broadcast_ids_) {
    Client& client = clients_.at(id);
    if (writer == mark_of(id)) continue;
    Matcher matcher;
    for (const std::string& prefix : client.options.prefixes) broadcast(client, prefix, changed, matcher);
  }
}

/// A writer with NOLOOP remains a reader, because it may have read the key again before this runs.
void Tracking::invalidate(Keys::iterator key, std::string_view writer) {
  std::erase_if(key->second.readers, [&](std::uint64_t id) {
    if (writer == mark_of(id)) return false;
    Client& client = clients_.at(id);
    client.rows.erase(key->first);
    client.own->hold_less(Held::tracked_keys, indexed_bytes(key->second.name));
    tell(client, {key->second.name});
    return true;
  });
  if (key->second.readers.empty()) keys_.erase(key);
}

void Tracking::invalidate_all() {
  for (auto& [id, client] : clients_) {
    client.rows.clear();
    client.own->hold(Held::tracked_keys, 0);
    tell(client, {});
  }
  keys_.clear();
}

bool Tracking::keep_readable(const UserId& user, std::vector<std::string_view>& keys, Matcher& matcher) const {
  if (keys.empty() || user.name.empty()) return true;
  const ReadResult txn = detail::Host(db_).read();
  if (!txn) return false;
  const User rights = user.rights(txn->table(users_table).get(user.name));
  if (txn->error()) return false;
  bool decided = true;
  std::erase_if(keys, [&](std::string_view key) {
    const std::optional<bool> allowed = rights.may_read(key, matcher);
    decided = decided && allowed.has_value();
    return !allowed.value_or(false);
  });
  return decided;
}

void Tracking::broadcast(Client& client, const std::string& prefix, const Changed& changed, Matcher& matcher) {
  const std::string_view begin =
      std::string_view(prefix).substr(0, 256);  // the row of a long key has only its beginning
  std::vector<std::string_view> keys;
  for (auto at = changed.lower_bound(begin); at != changed.end() && at->first.starts_with(begin); ++at) {
    if (!at->second) return tell(client, {});
    if (at->second->starts_with(prefix)) keys.push_back(*at->second);
  }
  if (!keep_readable(client.user, keys, matcher)) return tell(client, {});
  if (!keys.empty()) tell(client, keys);
}

void Tracking::tell(Client& client, const std::vector<std::string_view>& keys) {
  Writer out;
  keys.empty() ? out.null() : write_all(out, keys);
  if (client.target->post({Letter::invalidation, out.take()})) return;
  client.broken = true;
  out.array(2);
  out.bulk("tracking-redir-broken");
  out.integer(static_cast<std::int64_t>(client.options.redirect));
  client.own->post({Letter::notice, out.take()});
}

}  // namespace flotilla::redis
