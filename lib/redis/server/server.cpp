#include "redis/server/server.hpp"

#include <cstdlib>
#include <utility>

#include "redis/resp/text.hpp"
#include "redis/table/scripts.hpp"
#include "redis/table/session_commands.hpp"

namespace flotilla::redis {

namespace {

/// A setting that has an effect on this member.
struct NumberSetting {
  std::string_view name;
  std::int64_t least;
  std::optional<std::int64_t> initial;  ///< nullopt: it comes from the options of the database
  void (*apply)(Server&, std::int64_t);
};
constexpr NumberSetting number_settings[] = {
    {"slowlog-log-slower-than", -1, 10'000, [](Server& s, std::int64_t n) { s.slow_log.threshold_us = n; }},
    {"slowlog-max-len", 0, 128, [](Server& s, std::int64_t n) { s.slow_log.length_max = n; }},
    {"latency-monitor-threshold", 0, 0, [](Server& s, std::int64_t n) { s.latencies.threshold_ms = n; }},
    {"tracking-table-max-keys", 0, 1'000'000, [](Server& s, std::int64_t n) { s.tracking.set_keys_max(n); }},
    {"client-memory-max-bytes", 1 << 20, std::nullopt,
     [](Server& s, std::int64_t n) { detail::limit_client_memory(s.db.streams(), n); }},
};

// Unknown settings are kept only so that CONFIG GET returns them.
constexpr std::size_t settings_max = 1000;
constexpr std::size_t setting_bytes_max = 4096;

/// Returns why a setting cannot have this value, or nothing.
std::string_view objection_to_setting(const std::string& name, std::string_view value) {
  if ((name == "maxmemory" && value != "0") || (name == "maxmemory-policy" && value != "noeviction"))
    return "this server never removes keys to save memory";
  if (name == "requirepass" && !value.empty()) return "the password is an option of the member; see docs/redis.md";
  if (name.size() + value.size() > setting_bytes_max) return "the name or the value is too long";
  if (name.starts_with("tls-")) return "TLS is set by the options of the member; see SECURITY.md";
  for (const char* fixed :
       {"bind", "cluster-enabled", "daemonize", "databases", "dir", "port", "replicaof", "slaveof"}) {
    if (name == fixed) return "can't set immutable config";
  }
  for (const NumberSetting& setting : number_settings) {
    if (name == setting.name && integer_of(value) < setting.least) return "argument is not an integer or out of range";
  }
  return {};
}

}  // namespace

Server::Server(DB& database, std::shared_ptr<const CommandTable> offered, Options settings)
    : db(database), table(std::move(offered)), options(std::move(settings)), waiters(database), channels(database) {
  // What client libraries and frameworks ask for.
  settings_ = {{"appendfsync", "always"},
               {"appendonly", "yes"},
               {"client-memory-max-bytes", std::to_string(detail::client_memory_limit(db.streams()))},
               {"databases", std::to_string(databases_max)},
               {"maxmemory", "0"},
               {"maxmemory-policy", "noeviction"},
               {"proto-max-bulk-len", std::to_string(string_bytes_max)},
               {"save", ""},
               {"slave-read-only", "no"},
               {"replica-read-only", "no"},
               {"timeout", "0"}};
  for (const NumberSetting& setting : number_settings) {
    if (setting.initial) set(setting.name, std::to_string(*setting.initial));
  }
}

std::uint64_t Server::add(Client client) {
  const std::lock_guard lock(mutex_);
  client.id = ++connections;
  const std::uint64_t id = client.id;
  clients_.emplace(id, std::move(client));
  return id;
}

void Server::change(std::uint64_t id, const std::function<void(Client&)>& edit) {
  const std::lock_guard lock(mutex_);
  if (const auto at = clients_.find(id); at != clients_.end()) edit(at->second);
}

void Server::remove(std::uint64_t id) {
  const std::lock_guard lock(mutex_);
  clients_.erase(id);
}

std::vector<Server::Client> Server::clients() const {
  const std::lock_guard lock(mutex_);
  std::vector<Client> all;
  for (const auto& [id, client] : clients_) all.push_back(client);
  return all;
}

std::optional<Server::Client> Server::client(std::uint64_t id) const {
  const std::lock_guard lock(mutex_);
  const auto at = clients_.find(id);
  return at == clients_.end() ? std::nullopt : std::optional(at->second);
}

std::optional<std::string> Server::rules_of(std::string_view user) const {
  if (user == default_user)
    return "on " + User::without_password(options.password.empty() ? "nopass" : '>' + options.password) +
           " ~* &* +@all";
  const ReadResult txn = db.read();
  if (!txn) refuse("TRYAGAIN " + txn.error().message());
  return std::optional<std::string>(txn->table(users_table).get(user));
}

const CommandInfo* Server::other_command(std::string_view name) const {
  if (name == common_entry || name.starts_with("redis_") || name.starts_with("redis:"))
    return nullptr;  // they are ours
  const CommandInfo* found = nullptr;
  for (const CommandInfo& info : db.commands()) {
    if (lower(info.name) != name) continue;
    if (found != nullptr) return nullptr;  // rules of users could not tell them apart
    found = &info;
  }
  return found;
}

bool Server::may_write(const Words& words) const {
  const Command* const command = table->find(words[0]);
  if (command == nullptr) return find_session_command(words[0]) == nullptr;
  // The manual of Redis counts PFCOUNT among the commands that a pause holds back.
  if (command->entry != scripts_entry) return command->kind >= Command::writes || command->name == "pfcount";
  const ReadResult txn = db.read();
  return !txn || script_may_write(*txn, words);
}

void Server::pause(Clock::time_point until, bool all) {
  const std::lock_guard lock(mutex_);
  writes_paused_ = std::max(writes_paused_.load(), until);
  if (all) all_paused_ = std::max(all_paused_.load(), until);
}

void Server::unpause() {
  const std::lock_guard lock(mutex_);
  writes_paused_ = all_paused_ = Clock::time_point();
  for (const auto& [id, one] : clients_) one.mailbox->ring();
}

SharedCalls& Server::shared_calls(const boost::asio::any_io_executor& thread) {
  const std::lock_guard lock(mutex_);
  return shared_calls_.try_emplace(std::this_thread::get_id(), db, thread).first->second;
}

std::optional<Error> Server::unable() {
  constexpr std::int64_t interval = 200;
  const std::int64_t now = local_time();
  const std::lock_guard lock(mutex_);
  if (std::abs(now - looked_at_) < interval) return unable_;
  looked_at_ = now;
  const Status status = db.status();
  // While its map only has no room for new data, a member still applies what the leader accepts.
  const bool only_refuses =
      status.refusing && *status.refusing == Errc::map_full && status.unwritten == Unwritten::nothing;
  unable_ = status.role == Role::leader || only_refuses ? std::nullopt : status.refusing;
  return unable_;
}

std::uint64_t Server::commands_per_second() {
  const std::int64_t now = local_time();
  const std::uint64_t count = commands;
  const std::lock_guard lock(mutex_);
  if (now - counted_at_ >= 1000) {
    per_second_ = (count - std::exchange(counted_, count)) * 1000 /
                  static_cast<std::uint64_t>(now - std::exchange(counted_at_, now));
  }
  return per_second_;
}

std::map<std::string, std::string> Server::settings() const {
  const std::lock_guard lock(mutex_);
  return settings_;
}

void Server::check_settings(std::span<const std::string_view> pairs) {
  if (pairs.size() % 2 != 0) refuse(syntax_error);
  const auto fail = [](std::string_view name, std::string_view why) {
    refuse("ERR CONFIG SET failed (possibly related to argument '" + std::string(name) + "') - " + std::string(why));
  };
  std::map<std::string, std::string_view> wanted;
  for (std::size_t i = 0; i < pairs.size(); i += 2) {
    if (!wanted.emplace(lower(pairs[i]), pairs[i + 1]).second) fail(pairs[i], "duplicate parameter");
  }
  for (const auto& [name, value] : wanted) {
    if (const std::string_view why = objection_to_setting(name, value); !why.empty()) fail(name, why);
  }
}

void Server::set(std::string_view name, std::string_view value) {
  const std::lock_guard lock(mutex_);
  if (settings_.size() < settings_max || settings_.contains(lower(name))) settings_[lower(name)] = value;
  for (const NumberSetting& setting : number_settings) {
    if (lower(name) == setting.name) setting.apply(*this, integer_of(value).value());
  }
}

}  // namespace flotilla::redis
