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
#include "base/log_sink.hpp"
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
  LeaseHolding(model::LeaseId lease, model::LeaseHandler on_change, std::shared_ptr<client::LeaseKeeper::Agenda> owner)
      : id(lease), agenda(std::move(owner)), handler(std::move(on_change)) {}

  model::LeaseState state(milliseconds now) const {
    return has_ended                 ? model::LeaseState::ended
           : now < held_until.load() ? model::LeaseState::held
                                     : model::LeaseState::uncertain;
  }

  const model::LeaseId id;
  const std::shared_ptr<client::LeaseKeeper::Agenda> agenda;
  std::atomic<milliseconds> held_until{};
  std::atomic<bool> has_ended = false;
  // Guarded by the agenda's mutex:
  model::LeaseHandler handler;
  model::LeaseState told = model::LeaseState::held;
  milliseconds renew_at{};  ///< the maximum while a renewal is under way
  bool is_kept = true;
  std::optional<std::multimap<milliseconds, std::shared_ptr<LeaseHolding>>::iterator> place;
};

/// What the thread, the holders and the completions share. It outlives the keeper.
class client::LeaseKeeper::Agenda : public std::enable_shared_from_this<Agenda> {
 public:
  using Holding = std::shared_ptr<detail::LeaseHolding>;

  explicit Agenda(Owner owner) : owner_(std::move(owner)) {}

  /// The other leases must still be renewed if it throws.
  void call_handler(const model::LeaseHandler& handler, model::LeaseState state) {
    const auto log = [this](std::string_view what) {
      const std::shared_lock sending(sending_);
      if (!is_closed_) log_line(owner_.log_sink, LogLevel::error, "the handler of a lease has thrown: {}", what);
    };
    try {
      handler(state);
    } catch (const std::exception& thrown) {
      log(thrown.what());
    } catch (...) {
      log("something that is not a std::exception");
    }
  }

  bool is_closed() const { return is_closed_ || forked(); }
  bool forked() const { return forked_since(fork_generation_); }

  Result<Bytes> call(const std::string& command, const Bytes& argument) {
    if (forked()) return fail(Error(Errc::forked));
    const auto promise = std::make_shared<std::promise<Result<Bytes>>>();
    {
      const std::shared_lock sending(sending_);
      if (is_closed_) return fail(Errc::shutting_down, "the client or the database was closed");
      if (owner_.must_not_wait()) return fail(Error(Errc::would_deadlock));
      owner_.send(command, argument, [promise](Result<Bytes> result) { promise->set_value(std::move(result)); });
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
    model::LeaseHandler last;  // destroyed after the lock is released, because it may own other leases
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
    if (!lease->is_kept || is_closed_ || lease->told == model::LeaseState::ended) return;
    milliseconds next =
        lease->told == model::LeaseState::held ? std::min(lease->renew_at, lease->held_until.load()) : lease->renew_at;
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
    const model::LeaseState state = lease->state(time_since_boot());
    const bool has_changed = std::exchange(lease->told, state) != state;
    plan(lease);
    if (!has_changed || !lease->handler) return;
    {
      const model::LeaseHandler handler = lease->handler;  // the handler may destroy its lease
      telling_ = lease.get();
      lock.unlock();
      call_handler(handler, state);
    }
    lock.lock();
    telling_ = nullptr;
    told_.notify_all();
  }

  void renew(std::vector<Holding> leases) {
    std::vector<model::LeaseId> ids;
    ids.reserve(leases.size());
    for (const Holding& lease : leases) ids.push_back(lease->id);
    const auto done = [self = shared_from_this(), leases = std::move(leases),
                       sent = time_since_boot()](const Result<Bytes>& answer) {
      self->take_answer(leases, sent, renew_leases_call.result(answer));
    };
    const std::shared_lock sending(sending_);
    if (!is_closed_) owner_.send(std::string(renew_leases_command), flotilla::encode_value(ids), done);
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
  const Owner owner_;
  std::shared_mutex sending_;  ///< keeps the owner from closing while its functions run
  std::atomic<bool> is_closed_ = false;
  std::mutex mutex_;  ///< guards the rest
  std::condition_variable wake_;
  std::condition_variable told_;
  std::multimap<milliseconds, Holding> due_;
  const detail::LeaseHolding* telling_ = nullptr;
  detail::Thread thread_;
  std::thread::id thread_id_;
};

client::LeaseKeeper::LeaseKeeper(Owner owner) : agenda_(std::make_shared<Agenda>(std::move(owner))) {}

Result<model::KeptLease> client::LeaseKeeper::keep(model::LeaseId lease, model::LeaseHandler handler) {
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
  if (handler) agenda_->call_handler(handler, model::LeaseState::held);
  const auto holding = std::make_shared<detail::LeaseHolding>(lease, std::move(handler), agenda_);
  try {
    agenda_->add(holding, sent, lifetime);
  } catch (const std::system_error& refused) {
    return fail(Errc::io_error, fmt::format("no thread could be started to renew the lease: {}", refused.what()));
  }
  return model::KeptLease(holding);
}

void client::LeaseKeeper::close() {
  agenda_->close();
}

model::KeptLease::KeptLease(std::shared_ptr<detail::LeaseHolding> holding) : holding_(std::move(holding)) {}

model::KeptLease& model::KeptLease::operator=(model::KeptLease&& other) noexcept {
  if (this != &other) {
    const model::KeptLease old(std::exchange(holding_, std::move(other.holding_)));
  }
  return *this;
}

model::KeptLease::~KeptLease() {
  if (holding_) holding_->agenda->remove(holding_);
}

model::LeaseId model::KeptLease::id() const {
  return holding_ ? holding_->id : 0;
}

model::LeaseState model::KeptLease::state() const {
  const model::LeaseState state = holding_ ? holding_->state(time_since_boot()) : model::LeaseState::ended;
  return state == model::LeaseState::held && holding_->agenda->is_closed() ? model::LeaseState::uncertain : state;
}

Result<void> model::KeptLease::release() {
  if (!holding_) return {};
  holding_->agenda->remove(holding_);
  holding_->has_ended = true;
  return holding_->agenda->call(std::string(end_lease_command), flotilla::encode_value(holding_->id))
      .map([](const Bytes&) {});
}

}  // namespace flotilla
