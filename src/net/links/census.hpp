// The connections that a port has accepted.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>

#include "net/links/access_rule.hpp"
#include "net/wire/transport.hpp"

namespace flotilla::net {

/// Who uses a connection, as its first byte tells.
enum class Use : std::uint8_t { unknown, application, member };

/// The connections whose clients have yet to show their credentials. They give way to new connections. Thread: any.
class Strangers {
 public:
  /// Returns an id above 0. `expel` must only post something to the thread of the connection.
  std::uint64_t add(const std::string& host, std::function<void()> expel) {
    const std::lock_guard lock(mutex_);
    by_age_.emplace(++last_id_, Stranger{host, std::move(expel)});
    by_host_.emplace(host, last_id_);
    return last_id_;
  }
  void remove(std::uint64_t id) {
    const std::lock_guard lock(mutex_);
    if (!take(id)) --leaving_;
  }
  /// Expels the oldest stranger of one host, or of all hosts. Returns false if there is none.
  bool expel_oldest(const std::optional<std::string>& host) {
    std::unique_lock lock(mutex_);
    const auto first = by_host_.lower_bound({host.value_or(""), 0});
    if (first == by_host_.end() || (host && first->first != *host)) return false;
    const auto expel = take(host ? first->second : by_age_.begin()->first);
    ++leaving_;
    lock.unlock();
    expel();
    return true;
  }
  /// How many were expelled, but are still open.
  unsigned leaving() const {
    const std::lock_guard lock(mutex_);
    return leaving_;
  }

 private:
  struct Stranger {
    std::string host;
    std::function<void()> expel;
  };
  std::function<void()> take(std::uint64_t id) {
    auto node = by_age_.extract(id);
    if (!node) return nullptr;
    by_host_.erase({std::move(node.mapped().host), id});
    return std::move(node.mapped().expel);
  }

  mutable std::mutex mutex_;
  std::map<std::uint64_t, Stranger> by_age_;
  std::set<std::pair<std::string, std::uint64_t>> by_host_;
  std::uint64_t last_id_ = 0;
  unsigned leaving_ = 0;
};

/// Counts open connections. Connections share it, because they may outlive the mux, and end on any thread.
class Census {
 public:
  Strangers strangers;

  unsigned open() const {
    const std::lock_guard lock(mutex_);
    return open_;
  }
  unsigned of(Use use) const {
    const std::lock_guard lock(mutex_);
    return uses_[static_cast<std::size_t>(use)];
  }
  unsigned of(const std::string& host) const {
    const std::lock_guard lock(mutex_);
    const auto at = per_address_.find(host);
    return at == per_address_.end() ? 0 : at->second;
  }
  void begin(const std::string& host) {
    const std::lock_guard lock(mutex_);
    ++open_;
    ++uses_[static_cast<std::size_t>(Use::unknown)];
    ++per_address_[host];
  }
  void classify(Use use) {
    const std::lock_guard lock(mutex_);
    --uses_[static_cast<std::size_t>(Use::unknown)];
    ++uses_[static_cast<std::size_t>(use)];
  }
  void end(const std::string& host, Use use) {
    const std::lock_guard lock(mutex_);
    --open_;
    --uses_[static_cast<std::size_t>(use)];
    const auto at = per_address_.find(host);
    if (--at->second == 0) per_address_.erase(at);
  }

 private:
  mutable std::mutex mutex_;
  unsigned open_ = 0;
  std::array<unsigned, 3> uses_{};
  std::unordered_map<std::string, unsigned> per_address_;
};

/// A connection that the census counts until it is destroyed.
class Counted final : public Connection {
 public:
  Counted(std::shared_ptr<Census> census, std::shared_ptr<const AccessRule> access_rule,
          std::unique_ptr<Connection> connection, std::string host)
      : census_(std::move(census)),
        access_rule_(std::move(access_rule)),
        connection_(std::move(connection)),
        host_(std::move(host)) {
    census_->begin(host_);
  }
  ~Counted() override {
    set_stranger(nullptr);
    census_->end(host_, use_);
  }
  /// `expel`: see Strangers::add(); nullptr if the client is no longer a stranger.
  void set_stranger(std::function<void()> expel) {
    if (stranger_id_ != 0) census_->strangers.remove(std::exchange(stranger_id_, 0));
    if (expel) stranger_id_ = census_->strangers.add(host_, std::move(expel));
  }
  void classify(Use use) {
    use_ = use;
    census_->classify(use);
  }
  const std::string& host() const { return host_; }
  const AccessRule& access_rule() const { return *access_rule_; }

  using Connection::send;
  void start(ConnectionHandler& handler) override { connection_->start(handler); }
  void pause() override { connection_->pause(); }
  void resume() override { connection_->resume(); }
  void send(std::vector<SharedBytes> parts) override { connection_->send(std::move(parts)); }
  std::size_t send_at_once(std::string_view bytes) override { return connection_->send_at_once(bytes); }
  std::size_t unsent_bytes() const override { return connection_->unsent_bytes(); }
  void finish() override { connection_->finish(); }
  Address remote() const override { return connection_->remote(); }
  Peer peer() const override { return connection_->peer(); }
  bool unfinished() const override { return connection_->unfinished(); }
  void move_to(Loop& loop) override { connection_->move_to(loop); }

 private:
  const std::shared_ptr<Census> census_;
  const std::shared_ptr<const AccessRule> access_rule_;
  const std::unique_ptr<Connection> connection_;
  const std::string host_;
  Use use_ = Use::unknown;
  std::uint64_t stranger_id_ = 0;
};

}  // namespace flotilla::net
