// Queries that a service adds to a running member with offer_query(). See flotilla/detail/host.hpp.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "flotilla/command.hpp"

namespace flotilla::db {

/// The handles that add() returns keep this object alive, because they may outlive the member. Thread: any.
class OfferedQueries : public std::enable_shared_from_this<OfferedQueries> {
 public:
  /// Returns a handle whose destruction removes the query. If the name is taken, it adds nothing and returns nullptr.
  std::shared_ptr<void> add(const std::string& name, model::QueryFn run) {
    const auto remove = [self = shared_from_this(), name](void*) {
      const std::lock_guard lock(self->mutex_);
      self->all_.erase(name);
    };
    std::unique_lock lock(mutex_);
    const bool is_new = all_.emplace(name, std::move(run)).second;
    lock.unlock();
    return is_new ? std::shared_ptr<void>(this, remove) : nullptr;
  }
  bool has(std::string_view name) {
    const std::lock_guard lock(mutex_);
    return all_.contains(name);
  }
  /// The query runs under the lock, so that destroying its handle waits for it.
  Result<Bytes> run(std::string_view name, const ReadTxn& txn, const Args& args) {
    const std::lock_guard lock(mutex_);
    const auto query = all_.find(name);
    return query == all_.end() ? fail(Errc::not_found, "the service has ended") : query->second(txn, args);
  }

 private:
  std::mutex mutex_;
  std::map<std::string, model::QueryFn, std::less<>> all_;
};

}  // namespace flotilla::db
