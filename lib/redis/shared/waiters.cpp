#include "redis/shared/waiters.hpp"

#include "redis/keyspace/space.hpp"

namespace flotilla::redis {
namespace {

/// A client without rivals has a queue of its own. SWAPDB concerns all clients, so they have no rivals for its row.
std::string queue_name(std::uint64_t id, const std::string& rivalry, const Waiters::RowName& row) {
  return rivalry.empty() || row.second == meta_table ? std::to_string(id) : rivalry;
}

}  // namespace

// Subscriptions must end without the lock, because they wait for their handlers, which take it.

Waiters::~Waiters() {
  std::map<RowName, Queues> ended;
  const std::lock_guard lock(mutex_);
  ended.swap(queues_);
}

std::uint64_t Waiters::add(const Rows& rows, const std::string& rivalry, Wake wake) {
  std::unique_lock lock(mutex_);
  const std::uint64_t id = ++ids_;
  clients_.emplace(id, Client{rows, rivalry, std::move(wake)});
  Rows fresh;
  for (const RowName& row : rows) {
    if (!queues_.contains(row)) fresh.push_back(row);
    queues_[row].by_rivalry[queue_name(id, rivalry, row)].insert(id);
  }
  lock.unlock();
  for (const RowName& row : fresh) subscribe(row);
  return id;
}

void Waiters::subscribe(const RowName& row) {
  auto begun = db_.subscribe({.table = row.second, .prefix = row.first}, [this, row](const News&) {
    const std::lock_guard lock(mutex_);
    if (const auto at = queues_.find(row); at != queues_.end()) wake(at->second, {});
  });
  const std::lock_guard lock(mutex_);
  if (begun) std::swap(queues_.at(row).changes, *begun);
}

bool Waiters::take_turn(std::uint64_t id) {
  const std::lock_guard lock(mutex_);
  Client& client = clients_.at(id);
  if (client.woken) {
    client.gives_way = false;
  } else if (!client.gives_way) {
    end_turn(client);
  }
  return std::exchange(client.woken, false);
}

bool Waiters::is_first(std::uint64_t id, const RowName& row) {
  const std::lock_guard lock(mutex_);
  Client& client = clients_.at(id);
  const std::set<std::uint64_t>& queue = queues_.at(row).by_rivalry.at(queue_name(id, client.rivalry, row));
  if (*queue.begin() == id) return true;
  const std::uint64_t previous = *std::prev(queue.find(id));
  client.gives_way = true;
  clients_.at(previous).behind.insert(id);
  if (!clients_.at(previous).gives_way) wake(previous, client.writers);  // otherwise, its turn comes anyway
  return false;
}

void Waiters::end_turn(Client& client) {
  for (const std::uint64_t id : std::exchange(client.behind, {})) {
    if (clients_.contains(id)) wake(id, client.writers);
  }
  client.writers.clear();
}

void Waiters::remove(std::uint64_t id, std::span<const std::string_view> written) {
  std::map<RowName, Queues> ended;
  const std::lock_guard lock(mutex_);
  Client client = std::move(clients_.at(id));
  clients_.erase(id);
  for (const RowName& row : client.rows) {
    const auto at = queues_.find(row);
    if (at == queues_.end()) continue;  // the client has named a key twice
    auto& all = at->second.by_rivalry;
    const auto queue = all.try_emplace(queue_name(id, client.rivalry, row)).first;
    queue->second.erase(id);
    if (queue->second.empty()) {
      all.erase(queue);
    } else {
      wake(*queue->second.begin(), client.writers);
    }
    if (all.empty()) ended.insert(queues_.extract(at));
  }
  wake(written, client.writers);
  end_turn(client);
}

void Waiters::serve(std::span<const std::string_view> keys, std::shared_ptr<void> writer) {
  const std::lock_guard lock(mutex_);
  wake(keys, {Hold{std::move(writer), ids_}});
}

void Waiters::wake(std::uint64_t id, const Writers& writers) {
  Client& client = clients_.at(id);
  for (const Hold& writer : writers) {
    if (id <= writer.newest) client.writers.insert(writer);
  }
  if (!std::exchange(client.woken, true)) client.wake();
}

void Waiters::wake(const Queues& queues, const Writers& writers) {
  for (const auto& [rivalry, ids] : queues.by_rivalry) wake(*ids.begin(), writers);
}

/// It wakes the clients of all databases, because a transaction or MOVE can write to any of them.
void Waiters::wake(std::span<const std::string_view> keys, const Writers& writers) {
  for (const std::string_view key : keys) {
    const RowName first(Space::row_name(key), "");
    for (auto at = queues_.lower_bound(first); at != queues_.end() && at->first.first == first.first; ++at) {
      wake(at->second, writers);
    }
  }
}

}  // namespace flotilla::redis
