#include "redis/server/listing.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace flotilla::redis {

void Listing::start(std::function<bool(bool fails)> unblock) {
  Server::Client client{.address = connection_.stream().remote(), .since = local_time(), .activity = activity_};
  client.mailbox = connection_.mailbox();
  client.unblock = std::move(unblock);
  id_ = server_.add(std::move(client));
}

void Listing::set_name(std::string_view name) {
  if (std::any_of(name.begin(), name.end(), [](char c) { return c < '!' || c > '~'; }))
    throw Refusal{"ERR Client names cannot contain spaces, newlines or special characters."};
  std::string(name).swap(name_);  // an assignment would keep the memory of a longer name
  connection_.mailbox()->hold(Held::name, indexed_bytes(name));
  server_.change(id_, [name](Server::Client& client) { std::string(name).swap(client.name); });
}

void Listing::set_user(std::string_view name) {
  server_.change(id_, [name](Server::Client& client) { client.user = name; });
}

void Listing::record(std::string_view name, std::span<const std::string_view> words, Clock::duration time,
                     bool failed) {
  server_.counts.count(name, time, failed);
  const auto microseconds = std::chrono::duration_cast<std::chrono::microseconds>(time);
  server_.latencies.add(microseconds);
  // The commands of a transaction are logged one by one.
  if (server_.slow_log.wants(microseconds) && name != "exec")
    server_.slow_log.add(words, microseconds, connection_.stream().remote(), name_);
}

}  // namespace flotilla::redis
