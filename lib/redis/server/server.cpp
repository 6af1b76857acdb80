#include "redis/server/server.hpp"

#include <cstdlib>
#include <utility>

#include "flotilla/detail/host.hpp"
#include "redis/resp/text.hpp"
#include "redis/server/calls.hpp"
#include "redis/table/scripts.hpp"
#include "redis/table/session_commands.hpp"

namespace flotilla::redis {

namespace {

namespace asio = boost::asio;

/// Ends with the server, or with the thread.
void look_again(const std::weak_ptr<Server>& weak, const std::shared_ptr<asio::steady_timer>& timer) {
  timer->expires_after(peer_refresh_interval);
  timer->async_wait([weak, timer](const boost::system::error_code& cancelled) {
    const auto server = weak.lock();
    if (cancelled || !server) return;
    look_again(weak, timer);
    server->peers(timer->get_executor()).refresh();
    server->topology();  // notes when there was a leader
  });
}

}  // namespace

Server::Server(DB& database, std::shared_ptr<const CommandTable> offered, Options wanted)
    : db(database), table(std::move(offered)), options(std::move(wanted)), waiters(database), channels(database) {}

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
  const ReadResult txn = detail::Host(db).read();
  if (!txn) refuse("TRYAGAIN " + txn.error().message());
  const auto rules = txn->table(users_table).get(user);
  require_intact(*txn);
  return std::optional<std::string>(rules);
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
  const ReadResult txn = detail::Host(db).read();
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

void Server::limit_idleness(std::chrono::seconds limit) {
  const std::lock_guard lock(mutex_);
  if (idle_max_.exchange(limit) == limit) return;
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

Peers& Server::peers(const asio::any_io_executor& thread) {
  std::call_once(looks_, [&] {
    peers_.refresh();
    look_again(weak_from_this(), std::make_shared<asio::steady_timer>(thread));
  });
  return peers_;
}

Topology Server::topology() {
  constexpr std::chrono::seconds election_max{4};
  const Status status = db.status();
  const auto leader = db.leader();
  const auto voters = static_cast<std::size_t>(std::ranges::count(status.members, true, &MemberInfo::voter));
  Topology now{.is_master_down = !leader, .term = status.term, .quorum = voters / 2 + 1};
  for (const MemberInfo& member : status.members) {
    const bool is_other = member.id != status.node_id;
    const Topology::Other seen{member.id, is_other && peers_.is_down(member.address)};
    if (is_other) now.others[member.address] = seen;
    now.replicas[member.address] = seen;
  }
  const std::lock_guard lock(mutex_);
  if (leader) last_leader_ = {leader->address, Clock::now()};
  if (Clock::now() < last_leader_.second + election_max) now.master = last_leader_.first;
  now.replicas.erase(now.master);
  return now;
}

}  // namespace flotilla::redis
