#include "client/lease_keeper.hpp"

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <ctime>
#include <future>
#include <map>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/fork.hpp"
#include "commands/lease_calls.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/detail/thread.hpp"

namespace flotilla {
namespace {

using std::chrono::milliseconds;

/// Renewals that are due within this time share a call. A failed one is repeated after it.
constexpr milliseconds renewal_step{100};

/// Unlike steady_clock, this goes on while the machine sleeps.
milliseconds time_since_boot() {
  timespec now{};
  ::clock_gettime(CLOCK_BOOTTIME, &now);
  return std::chrono::duration_cast<milliseconds>(std::chrono::seconds(now.tv_sec) +
                                                  std::chrono::nanoseconds(now.tv_nsec));
}

}  // namespace

/// One lease that is kept alive.
class detail::LeaseHolding {
 public:
  LeaseHolding(LeaseId lease, LeaseHandler on_change, std::shared_ptr<client::LeaseKeeper::Agenda> owner)
      : id(lease), agenda(std::move(owner)), handler(std::move(on_change)) {}

  LeaseState state(milliseconds now) const {
    return has_ended ? LeaseState::ended : now < held_until.load() ? LeaseState::held : LeaseState::uncertain;
  }

  const LeaseId id;
  const std::shared_ptr<client::LeaseKeeper::Agenda> agenda;
  std::atomic<milliseconds> held_until{};
  std::atomic<bool> has_ended = false;
  // Guarded by the agenda's mutex:
  LeaseHandler handler;
  LeaseState told = LeaseState::held;
  milliseconds renew_at{};  ///< the maximum while a renewal is under way
  bool is_kept = true;
  std::optional<std::multimap<milliseconds, std::shared_ptr<LeaseHolding>>::iterator> place;
};

/// What the thread, the holders and the completions share. It outlives the keeper.
class client::LeaseKeeper::Agenda : public std::enable_shared_from_this<Agenda> {
 public:
  using Holding = std::shared_ptr<detail::LeaseHolding>;

  Agenda(Send send, std::function<bool()> must_not_wait)
      : send_(std::move(send)), must_not_wait_(std::move(must_not_wait)) {}

  bool is_closed() const { return is_closed_ || forked(); }
  bool forked() const { return forked_since(fork_generation_); }

  Result<Bytes> call(const std::string& command, const Bytes& argument) {
    if (forked()) return fail(Error(Errc::forked));
    const auto promise = std::make_shared<std::promise<Result<Bytes>>>();
    {
      const std::shared_lock sending(sending_);
      if (is_closed_) return fail(Errc::shutting_down, "the client or the database was closed");
      if (must_not_wait_()) return fail(Error(Errc::would_deadlock));
      send_(command, argument, [promise](Result<Bytes> result) { promise->set_value(std::move(result)); });
    }
    return promise->get_future().get();
  }

  void add(const Holding& lease, milliseconds sent, milliseconds lifetime) {
    const std::lock_guard lock(mutex_);
    if (is_closed_) return;
    if (!thread_.joinable()) thread_ = detail::Thread("flotilla-lease", [self = shared_from_this()] { self->run(); });
    confirm(lease, sent, lifetime);
  }

  void remove(const Holding& lease) {
    if (forked()) return;
    LeaseHandler last;  // destroyed after the lock is released, because it may own other leases
    std::unique_lock lock(mutex_);
    lease->is_kept = false;
    plan(lease);
    if (std::this_thread::get_id() != thread_id_) told_.wait(lock, [&] { return telling_ != lease.get(); });
    last.swap(lease->handler);
  }

  void close() {
    if (forked()) return abandon(shared_from_this());
    detail::Thread running;  // its destructor waits for it
    {
      const std::lock_guard sending(sending_);
      is_closed_ = true;
    }
    {
      const std::lock_guard lock(mutex_);
      for (const auto& [time, lease] : due_) lease->place.reset();
      due_.clear();
      running = std::move(thread_);
      if (std::this_thread::get_id() == thread_id_) running.detach();
    }
    wake_.notify_one();
  }

 private:
  // These two require mutex_.
  void confirm(const Holding& lease, milliseconds sent, milliseconds lifetime) {
    lease->held_until = sent + trusted_part(lifetime);
    lease->renew_at = (sent + lifetime / 3) / renewal_step * renewal_step;
    plan(lease);
  }
  /// Enters the next moment at which the thread must look at the lease.
  void plan(const Holding& lease) {
    if (lease->place) due_.erase(*std::exchange(lease->place, std::nullopt));
    if (!lease->is_kept || is_closed_ || lease->told == LeaseState::ended) return;
    milliseconds next =
        lease->told == LeaseState::held ? std::min(lease->renew_at, lease->held_until.load()) : lease->renew_at;
    if (lease->state(time_since_boot()) != lease->told) next = {};
    lease->place = due_.emplace(next, lease);
    if (*lease->place == due_.begin()) wake_.notify_one();
  }

  void run() {
    std::unique_lock lock(mutex_);
    thread_id_ = std::this_thread::get_id();
    while (!is_closed_) {
      const milliseconds now = time_since_boot();
      std::vector<Holding> renewed;
      while (!due_.empty() && due_.begin()->first <= now && renewed.size() < renewals_per_call_max) {
        const Holding lease = due_.begin()->second;
        if (lease->renew_at <= now && !lease->has_ended) {
          lease->renew_at = milliseconds::max();
          renewed.push_back(lease);
        }
        tell(lock, lease);
      }
      if (!renewed.empty()) {
        lock.unlock();
        renew(std::move(renewed));
        lock.lock();
      } else if (due_.empty()) {
        wake_.wait(lock, [this] { return is_closed_ || !due_.empty(); });
      } else {
        // The wait stands still while the machine sleeps, so it is short.
        wake_.wait_for(lock, std::min<milliseconds>(due_.begin()->first - time_since_boot(), std::chrono::seconds(1)));
      }
    }
  }

  void tell(std::unique_lock<std::mutex>& lock, const Holding& lease) {
    const LeaseState state = lease->state(time_since_boot());
    const bool has_changed = std::exchange(lease->told, state) != state;
    plan(lease);
    if (!has_changed || !lease->handler) return;
    {
      const LeaseHandler handler = lease->handler;  // the handler may destroy its lease
      telling_ = lease.get();
      lock.unlock();
      try {
        handler(state);
      } catch (...) {  // NOLINT(bugprone-empty-catch): the other leases must still be renewed
      }
    }
    lock.lock();
    telling_ = nullptr;
    told_.notify_all();
  }

  void renew(std::vector<Holding> leases) {
    std::vector<LeaseId> ids;
    ids.reserve(leases.size());
    for (const Holding& lease : leases) ids.push_back(lease->id);
    const auto done = [self = shared_from_this(), leases = std::move(leases),
                       sent = time_since_boot()](const Result<Bytes>& answer) {
      self->take_answer(leases, sent, renew_leases_call.result(answer));
    };
    const std::shared_lock sending(sending_);
    if (!is_closed_) send_(std::string(renew_leases_command), flotilla::encode_value(ids), done);
  }

  void take_answer(const std::vector<Holding>& leases, milliseconds sent,
                   const Result<std::vector<std::int64_t>>& lifetimes) {
    const std::lock_guard lock(mutex_);
    const bool is_answered = lifetimes && lifetimes->size() == leases.size();
    const milliseconds retry_at = time_since_boot() + renewal_step;
    for (std::size_t at = 0; at < leases.size(); ++at) {
      const Holding& lease = leases[at];
      if (is_answered && (*lifetimes)[at] > 0) {
        confirm(lease, sent, milliseconds((*lifetimes)[at]));
        continue;
      }
      if (is_answered) lease->has_ended = true;
      lease->renew_at = retry_at;
      plan(lease);
    }
  }

  const std::uint64_t fork_generation_ = fork_generation();
  const Send send_;
  const std::function<bool()> must_not_wait_;
  std::shared_mutex sending_;  ///< keeps the owner of those two from closing while they run
  std::atomic<bool> is_closed_ = false;
  std::mutex mutex_;  ///< guards the rest
  std::condition_variable wake_;
  std::condition_variable told_;
  std::multimap<milliseconds, Holding> due_;
  const detail::LeaseHolding* telling_ = nullptr;
  detail::Thread thread_;
  std::thread::id thread_id_;
};

client::LeaseKeeper::LeaseKeeper(Send send, std::function<bool()> must_not_wait)
    : agenda_(std::make_shared<Agenda>(std::move(send), std::move(must_not_wait))) {}

Result<KeptLease> client::LeaseKeeper::keep(LeaseId lease, LeaseHandler handler) {
  const milliseconds sent = time_since_boot();
  const auto lifetimes = renew_leases_call.result(
      agenda_->call(std::string(renew_leases_command), flotilla::encode_value(std::vector{lease})));
  if (!lifetimes && detail::cause_of(lifetimes.error()).has(detail::Cause::unregistered))
    return fail(Errc::unknown_command, "the program has no leases: pass model::leases to Commands::add()");
  if (!lifetimes) return fail(lifetimes.error());
  if (lifetimes->size() != 1 || lifetimes->front() <= 0)
    return fail(Errc::not_found, fmt::format("the lease {} has ended, or belongs to another caller", lease));
  const milliseconds lifetime(lifetimes->front());
  // An answer that has taken too long proves nothing.
  if (time_since_boot() >= sent + trusted_part(lifetime))
    return fail(Errc::timeout,
                fmt::format("the renewal of the lease {} took about as long as its lifetime. Try again", lease));
  const auto holding = std::make_shared<detail::LeaseHolding>(lease, std::move(handler), agenda_);
  try {
    agenda_->add(holding, sent, lifetime);
  } catch (const std::system_error& refused) {
    return fail(Errc::io_error, fmt::format("no thread could be started to renew the lease: {}", refused.what()));
  }
  return KeptLease(holding);
}

void client::LeaseKeeper::close() {
  agenda_->close();
}

KeptLease::KeptLease(std::shared_ptr<detail::LeaseHolding> holding) : holding_(std::move(holding)) {}

KeptLease& KeptLease::operator=(KeptLease&& other) noexcept {
  if (this != &other) {
    const KeptLease old(std::exchange(holding_, std::move(other.holding_)));
  }
  return *this;
}

KeptLease::~KeptLease() {
  if (holding_) holding_->agenda->remove(holding_);
}

LeaseId KeptLease::id() const {
  return holding_ ? holding_->id : 0;
}

LeaseState KeptLease::state() const {
  const LeaseState state = holding_ ? holding_->state(time_since_boot()) : LeaseState::ended;
  return state == LeaseState::held && holding_->agenda->is_closed() ? LeaseState::uncertain : state;
}

Result<void> KeptLease::release() {
  if (!holding_) return {};
  holding_->agenda->remove(holding_);
  holding_->has_ended = true;
  return holding_->agenda->call(std::string(end_lease_command), flotilla::encode_value(holding_->id))
      .map([](const Bytes&) {});
}

}  // namespace flotilla
