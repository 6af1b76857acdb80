#include "net/links/link.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <unordered_map>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "base/log_sink.hpp"
#include "base/printable.hpp"
#include "base/random.hpp"
#include "base/rare_line.hpp"
#include "flotilla/detail/cause.hpp"
#include "net/links/channel.hpp"
#include "net/wire/address.hpp"
#include "net/wire/known_hosts.hpp"

namespace flotilla::net {
namespace {

constexpr Duration back_off_min = std::chrono::milliseconds(50);
constexpr Duration back_off_max = std::chrono::seconds(2);
// A connection that lasted this long resets the delay before the next dial.
constexpr Duration stable_after = std::chrono::seconds(1);
// Accepted connections of one service that have not sent their hello yet, or were refused.
constexpr std::size_t greeting_max = 8;
// All unfinished frames of a service together may take the memory of this many frames of the largest size.
constexpr std::size_t unfinished_frames_max = 8;

/// Dials within one machine cost almost nothing, and a new member waits for them (member/cluster/second_cluster.hpp).
Duration back_off_max_for(const Address& address) {
  return is_loopback(address) ? 2 * back_off_min : back_off_max;
}

}  // namespace

Duration redial_pause_max(const Address& address) {
  return back_off_max_for(address) * 3 / 2;
}

// --- the dialling side ---------------------------------------------------------------------------------------------

class Link::Impl final : public ChannelOwner {
 public:
  Impl(Loop& loop, Transport& transport, Options options, Events events)
      : loop_(loop),
        transport_(transport),
        options_(std::move(options)),
        events_(std::make_shared<const Events>(std::move(events))),
        random_(options_.seed) {
    dial();
  }
  ~Impl() {
    if (timer_ != 0) loop_.cancel(timer_);
  }

  bool up() const {
    FLOTILLA_ASSERT_ON(loop_);
    return up_;
  }
  bool send(Frame frame) {
    FLOTILLA_ASSERT_ON(loop_);
    return up_ && channel_->send(std::move(frame));
  }
  std::size_t unsent_bytes() const {
    FLOTILLA_ASSERT_ON(loop_);
    return channel_ ? channel_->unsent_bytes() : 0;
  }

  void dial_soon() {
    FLOTILLA_ASSERT_ON(loop_);
    if (channel_) return;  // it has deadlines of its own
    const Duration wait = dialled_at_ + back_off_min - loop_.now();
    if (wait <= Duration::zero()) return dial();
    if (timer_ != 0) dial_after(wait);  // otherwise a dial has just begun
  }

  const Address& address() const { return options_.address; }
  void set_address(const Address& address) {
    FLOTILLA_ASSERT_ON(loop_);
    if (address == options_.address) return;
    options_.address = address;
    const bool was_up = std::exchange(up_, false);
    channel_.reset();
    dials_.clear();
    attempts_ = 0;
    if (was_up) {
      loop_.post([weak = std::weak_ptr<const Events>(events_)] {
        if (const auto events = weak.lock())
          events->down(Error(Errc::closed, "the other member has moved to another address"));
      });
    }
    dial();
  }

 private:
  void dial() {
    if (timer_ != 0) loop_.cancel(std::exchange(timer_, 0));
    dialled_at_ = loop_.now();
    // A dial that began during a network failure may hang, so a new one is worth it. But the oldest goes on, because over a
    // long distance, each dial would otherwise be replaced before it can end.
    if (dials_.size() > 1) dials_.erase(last_dial_);
    const std::uint64_t id = ++last_dial_;
    dials_[id] = transport_.dial(options_.address, options_.dial_timeout,
                                 [this, id](Result<std::unique_ptr<Connection>> result) {
                                   if (result) return greet(std::move(*result));
                                   dial_failed(id, result.error());
                                 });
  }

  void dial_failed(std::uint64_t id, const Error& why) {
    // The newest dial knows best, unless Options::dial is still busy with the oldest.
    if (id == last_dial_ && why != Errc::overloaded) dials_.clear();
    dials_.erase(id);
    if (dials_.empty()) attempt_failed(why);
  }

  void greet(std::unique_ptr<Connection> connection) {
    dials_.clear();
    if (timer_ != 0) loop_.cancel(std::exchange(timer_, 0));
    remote_ = connection->remote();
    connection->give_up_after(options_.limits.unacknowledged_max);
    channel_ = std::make_unique<Channel>(loop_, *this, 0, std::move(connection), options_.limits);
    channel_->greet(options_.tag, options_.local);
    channel_->start({});
  }

  void on_hello(Channel&, const Hello& remote) override {
    if (auto wrong = check(remote)) return attempt_failed(*wrong);
    note_useful(options_.address, remote_);
    channel_->open();
    up_ = true;
    up_since_ = loop_.now();
    const auto events = events_;
    events->up(remote);
  }

  std::optional<Error> check(const Hello& remote) const {
    const Hello& local = options_.local;
    if (local.cluster_id && !remote.cluster_id) {
      return Error(Errc::wrong_cluster, fmt::format("{} has no data and belongs to no cluster yet", options_.address));
    }
    if (local.cluster_id && local.cluster_id != remote.cluster_id) {
      return Error(Errc::wrong_cluster, fmt::format("{} belongs to another cluster", options_.address),
                   detail::Cause::another_cluster);
    }
    if (options_.expected && options_.expected != remote.node_id) {
      return Error(Errc::wrong_cluster, fmt::format("{} is member {:016x}, not {:016x}", options_.address,
                                                    remote.node_id.value, options_.expected.value));
    }
    if (local.node_id && local.node_id == remote.node_id) {
      return Error(Errc::wrong_cluster, fmt::format("{} is this member itself", options_.address));
    }
    return std::nullopt;
  }

  void on_frame(Channel&, ReceivedFrame frame) override {
    const auto events = events_;
    events->frame(std::move(frame));
  }

  void on_broken(Channel&, const Error& error) override { attempt_failed(error); }

  void attempt_failed(const Error& why) {
    const Error error = why;  // a copy, because `why` may belong to the channel
    dials_.clear();
    if (channel_ && !up_) note_useless(options_.address, remote_);
    channel_.reset();
    if (std::exchange(up_, false) && loop_.now() - up_since_ >= stable_after) attempts_ = 0;
    log_line(options_.log_sink, LogLevel::debug, "link to {}: {}", options_.address, error.message());
    dial_after(back_off());
    const auto events = events_;
    events->down(error);
  }

  void dial_after(Duration delay) {
    if (timer_ != 0) loop_.cancel(timer_);
    timer_ = loop_.after(delay, [this] {
      timer_ = 0;
      dial();
    });
  }

  Duration back_off() {
    const Duration delay = std::min(back_off_max_for(options_.address), back_off_min * (1 << std::min(attempts_, 6u)));
    ++attempts_;
    return delay + delay * static_cast<std::int64_t>(random_.below(1024)) / 2048;
  }

  Loop& loop_;
  Transport& transport_;
  Options options_;
  const std::shared_ptr<const Events> events_;  // a handler may destroy the link while it runs
  Random random_;
  unsigned attempts_ = 0;
  Duration dialled_at_{};
  std::map<std::uint64_t, std::shared_ptr<void>> dials_;  // at most two, oldest first
  std::uint64_t last_dial_ = 0;
  Address remote_;  // of channel_
  std::unique_ptr<Channel> channel_;
  Loop::TimerId timer_ = 0;
  bool up_ = false;
  Duration up_since_{};
};

Link::Link(Loop& loop, Transport& transport, Options options, Events events)
    : impl_(std::make_unique<Impl>(loop, transport, std::move(options), std::move(events))) {}

Link::~Link() = default;

bool Link::up() const {
  return impl_->up();
}

bool Link::send(Frame frame) {
  return impl_->send(std::move(frame));
}

std::size_t Link::unsent_bytes() const {
  return impl_->unsent_bytes();
}

const Address& Link::address() const {
  return impl_->address();
}

void Link::set_address(const Address& address) {
  impl_->set_address(address);
}

void Link::dial_soon() {
  impl_->dial_soon();
}

// --- the accepting side --------------------------------------------------------------------------------------------

class LinkServer::Impl final : public ChannelOwner {
 public:
  Impl(Loop& loop, Mux& mux, Options options, Events events)
      : loop_(loop),
        mux_(mux),
        options_(std::move(options)),
        events_(std::make_shared<const Events>(std::move(events))) {
    const Result<void> added =
        mux_.add(options_.tag, [this](std::unique_ptr<Connection> connection, std::string initial) {
          accept(std::move(connection), initial);
        });
    FLOTILLA_ASSERT(added.has_value());
  }
  ~Impl() { mux_.remove(options_.tag); }

  bool send(ConnectionId id, Frame frame) {
    FLOTILLA_ASSERT_ON(loop_);
    const auto at = sessions_.find(id);
    return at != sessions_.end() && at->second.channel->send(std::move(frame));
  }
  void drop(ConnectionId id) {
    FLOTILLA_ASSERT_ON(loop_);
    greeting_.erase(id);
    sessions_.erase(id);
  }
  /// Members of another cluster must not take part in this one.
  void set_local(const Hello& local) {
    FLOTILLA_ASSERT_ON(loop_);
    const bool another = options_.local.cluster_id && options_.local.cluster_id != local.cluster_id;
    options_.local = local;
    if (another) drop_if([](const Session&) { return true; }, "this member belongs to another cluster now");
  }
  Address foreign_caller() const {
    const bool is_foreign = foreign_.cluster_id != options_.local.cluster_id;  // this member may have joined it since
    return is_foreign && loop_.now() < foreign_until_ ? printable(foreign_.address) : Address();
  }

  std::size_t connections() const {
    FLOTILLA_ASSERT_ON(loop_);
    const auto up = [](const auto& entry) { return entry.second.up; };
    return static_cast<std::size_t>(std::count_if(sessions_.begin(), sessions_.end(), up));
  }
  bool is_receiving(ConnectionId id, std::uint8_t type, Duration since) const {
    FLOTILLA_ASSERT_ON(loop_);
    const auto at = sessions_.find(id);
    if (at == sessions_.end()) return false;
    const Channel& channel = *at->second.channel;
    return channel.is_reading(type) && channel.last_received() >= since;
  }

 private:
  struct Session {
    std::unique_ptr<Channel> channel;
    Hello remote;
    bool up = false;
  };

  void accept(std::unique_ptr<Connection> connection, std::string_view initial) {
    // Connections that send only the tag must not take the places of members. If there are too many, the oldest is
    // closed.
    if (greeting_.size() >= greeting_max) sessions_.erase(greeting_.extract(greeting_.begin()).value());
    const ConnectionId id = ++last_id_;
    greeting_.insert(id);
    Channel* const channel =
        (sessions_[id].channel = std::make_unique<Channel>(loop_, *this, id, std::move(connection), options_.limits))
            .get();
    channel->start(initial);
  }

  void on_hello(Channel& channel, const Hello& remote) override {
    if (remote.cluster_id && remote.cluster_id != options_.local.cluster_id) {
      foreign_ = remote;
      foreign_until_ = loop_.now() + 3 * back_off_max;
    }
    if (auto wrong = check(remote)) return refuse(channel, *wrong);
    const ConnectionId id = channel.id();
    const auto events = events_;
    const std::weak_ptr<const bool> alive = alive_;
    drop_older(remote);
    if (alive.expired() || !sessions_.contains(id)) return;
    const Result<void> admitted = events->up(id, remote);
    if (alive.expired()) return;
    const auto at = sessions_.find(id);  // the service may have dropped it inside up()
    if (at == sessions_.end()) return;
    if (!admitted) return refuse(channel, admitted.error());
    at->second.up = true;
    at->second.remote = remote;
    greeting_.erase(id);
    channel.accept(options_.local);
    if (connections() > options_.connections_max) {
      end_most_silent([](const Session& session) { return session.up; }, "too many connections to this service");
    }
  }

  std::optional<Error> check(const Hello& remote) const {
    const Hello& local = options_.local;
    const bool same = local.cluster_id && local.cluster_id == remote.cluster_id;
    const bool unknown = !local.cluster_id || !remote.cluster_id;
    if (!same && !(unknown && options_.admit_unknown_cluster)) {
      const bool is_empty = !local.cluster_id || (remote.cluster_id && events_->has_data && !events_->has_data());
      return Error(Errc::wrong_cluster,
                   is_empty             ? "this member has no data and belongs to no cluster yet"
                   : !remote.cluster_id ? "a member that belongs to no cluster yet must join first"
                                        : "this member belongs to another cluster",
                   is_empty || !remote.cluster_id ? detail::CauseSet() : detail::Cause::another_cluster);
    }
    if (remote.node_id && remote.node_id == local.node_id) {
      return Error(Errc::wrong_cluster,
                   remote.session == local.session
                       ? "this member has dialled its own address, which is normal while it joins"
                       : "this member runs a copy of the caller's directory, and so forms another cluster",
                   remote.session == local.session ? detail::CauseSet() : detail::Cause::another_cluster);
    }
    // A second connection of the same run is harmless, because each connection has an id. One of an earlier run comes
    // from an older copy of the directory.
    const auto newer = [&](const auto& entry) {
      const Session& other = entry.second;
      return other.up && remote.node_id && other.remote.node_id == remote.node_id &&
             other.remote.incarnation > remote.incarnation;
    };
    if (std::any_of(sessions_.begin(), sessions_.end(), newer)) {
      return Error(Errc::rolled_back, "a later run of this member is connected");
    }
    return std::nullopt;
  }

  /// The other member has restarted. Connections of its earlier run are at best half-open.
  void drop_older(const Hello& remote) {
    const auto is_older = [&remote](const Session& session) {
      return remote.node_id && session.remote.node_id == remote.node_id &&
             session.remote.incarnation < remote.incarnation;
    };
    drop_if(is_older, "the other member has restarted");
  }

  template <class Condition>
  void drop_if(Condition condition, const char* why) {
    std::vector<ConnectionId> dropped;
    for (const auto& [id, session] : sessions_) {
      if (session.up && condition(session)) dropped.push_back(id);
    }
    const std::weak_ptr<const bool> alive = alive_;
    for (const ConnectionId id : dropped) {
      if (alive.expired()) return;
      ended(id, Error(Errc::closed, why));
    }
  }

  void refuse(Channel& channel, const Error& error) {
    refusals_.write(loop_.now(), options_.log_sink, LogLevel::info, "refused a connection from another member: {}",
                    error.message());
    channel.refuse(error);
  }

  void on_frame(Channel& channel, ReceivedFrame frame) override {
    const auto events = events_;
    events->frame(channel.id(), std::move(frame));
  }

  void on_broken(Channel& channel, const Error& error) override {
    if (error != Errc::version_unsupported || !greeting_.contains(channel.id())) return ended(channel.id(), error);
    refuse(channel, error);
  }

  void on_unfinished(Channel&) override {
    std::size_t bytes = 0;
    for (const auto& [id, session] : sessions_) bytes += session.channel->unfinished_bytes();
    const FrameLimits& limits = options_.limits;
    if (bytes <= std::min(unfinished_frames_max * limits.frame_bytes_max, limits.unfinished_bytes_max)) return;
    end_most_silent([](const Session& session) { return session.channel->unfinished_bytes() > 0; },
                    "too many unfinished frames on this service");
  }

  template <class Predicate>
  void end_most_silent(Predicate&& concerned, std::string why) {
    auto most = sessions_.end();
    for (auto at = sessions_.begin(); at != sessions_.end(); ++at) {
      if (!concerned(at->second)) continue;
      if (most == sessions_.end() || at->second.channel->last_received() < most->second.channel->last_received()) {
        most = at;
      }
    }
    if (most != sessions_.end()) ended(most->first, Error(Errc::overloaded, std::move(why)));
  }

  void ended(ConnectionId id, const Error& why) {
    const auto at = sessions_.find(id);
    if (at == sessions_.end()) return;
    const Error error = why;  // a copy, because `why` may belong to the channel
    const Session session = std::move(at->second);
    sessions_.erase(at);
    greeting_.erase(id);
    if (!session.up) return;
    const auto events = events_;
    events->down(id, error);
  }

  Loop& loop_;
  Mux& mux_;
  RareLine refusals_;
  Hello foreign_;
  Duration foreign_until_{};
  Options options_;
  const std::shared_ptr<const Events> events_;  // a handler may destroy the server while it runs
  const std::shared_ptr<const bool> alive_ = std::make_shared<const bool>(true);
  std::unordered_map<ConnectionId, Session> sessions_;
  std::set<ConnectionId> greeting_;  // sessions that are not up, oldest first
  ConnectionId last_id_ = 0;
};

LinkServer::LinkServer(Loop& loop, Mux& mux, Options options, Events events)
    : impl_(std::make_unique<Impl>(loop, mux, std::move(options), std::move(events))) {}

LinkServer::~LinkServer() = default;

bool LinkServer::send(ConnectionId connection, Frame frame) {
  return impl_->send(connection, std::move(frame));
}

void LinkServer::drop(ConnectionId connection) {
  impl_->drop(connection);
}

void LinkServer::set_local(const Hello& local) {
  impl_->set_local(local);
}

std::size_t LinkServer::connections() const {
  return impl_->connections();
}

bool LinkServer::is_receiving(ConnectionId connection, std::uint8_t type, Duration since) const {
  return impl_->is_receiving(connection, type, since);
}

Address LinkServer::foreign_caller() const {
  return impl_->foreign_caller();
}

}  // namespace flotilla::net
