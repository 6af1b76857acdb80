#include "redis/server.hpp"

#include <cstdlib>
#include <utility>

#include "redis/text.hpp"

namespace flotilla::redis {

Server::Server(DB& database, std::shared_ptr<const CommandTable> commands, Options settings)
    : db(database), table(std::move(commands)), options(std::move(settings)), waiters(database), channels(database) {
  // What client libraries and frameworks ask for.
  settings_ = {{"appendfsync", "always"},
               {"appendonly", "yes"},
               {"databases", std::to_string(databases_max)},
               {"maxmemory", "0"},
               {"maxmemory-policy", "noeviction"},
               {"proto-max-bulk-len", "536870912"},
               {"save", ""},
               {"slave-read-only", "no"},
               {"replica-read-only", "no"},
               {"timeout", "0"}};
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
  unable_ = status.role == Role::leader ? std::nullopt : status.refusing;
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

void Server::set(std::string_view name, std::string_view value) {
  const std::lock_guard lock(mutex_);
  settings_[lower(name)] = value;
}

}  // namespace flotilla::redis
