// Virtual time. All threads of a simulated cluster run as actors in one real thread, and a seed determines everything.
//
// A SimScheduler owns the clock and the events of all actors. A SimLoop is one actor, such as the loop, log or apply
// thread of a member. Time passes only in run_for(), run_until() and step(). Tasks that are posted to an actor run in
// order. With set_post_delay(), each of them is delayed by a random time, so that every seed interleaves the actors
// differently.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/executor.hpp"
#include "base/random.hpp"

namespace flotilla::testing {

class SimScheduler {
 public:
  using EventId = std::uint64_t;

  explicit SimScheduler(std::uint64_t seed = 1) : random_(seed) {}
  SimScheduler(const SimScheduler&) = delete;
  SimScheduler& operator=(const SimScheduler&) = delete;

  /// Runs after each event, if it is set.
  std::function<void()> after_step;

  Duration now() const { return now_; }
  /// Number of events that have run. Together with the clock, it identifies the course of a run.
  std::uint64_t steps() const { return steps_; }

  std::uint64_t random() { return random_.next(); }
  /// Uniform in [0, bound). Requires: bound > 0.
  std::uint64_t below(std::uint64_t bound) { return random_.below(bound); }
  /// Uniform in [least, most].
  Duration between(Duration least, Duration most) {
    if (most <= least) return least;
    return least + Duration(static_cast<std::int64_t>(below(static_cast<std::uint64_t>((most - least).count()) + 1)));
  }
  bool chance(double probability) { return static_cast<double>(random() >> 11) * 0x1p-53 < probability; }

  /// Runs `task` as `actor` at `when`, after the events that are already due then. nullptr: it belongs to no actor.
  EventId at(Duration when, const void* actor, Task task) {
    const EventId id = ++last_event_;
    const Key key{std::max(when, now_), id};
    events_.emplace(key, Event{actor, std::move(task)});
    keys_.emplace(id, key);
    return id;
  }
  void cancel(EventId id) {
    const auto at = keys_.find(id);
    if (at == keys_.end()) return;
    const auto node = events_.extract(at->second);  // destroyed last, because its destructor may call cancel()
    keys_.erase(at);
  }
  /// Destroys all events of an actor without running them.
  void forget(const void* actor) {
    paused_.erase(actor);
    prolonged_.erase(actor);
    event_times_.erase(actor);
    std::vector<Task> dropped;
    for (auto at = events_.begin(); at != events_.end();) {
      if (at->second.actor != actor) {
        ++at;
        continue;
      }
      dropped.push_back(std::move(at->second.task));
      keys_.erase(at->first.second);
      at = events_.erase(at);
    }
  }

  /// Runs everything that this actor has to do, now and in order.
  void finish(const void* actor) {
    paused_.erase(actor);
    prolonged_.erase(actor);
    event_times_.erase(actor);
    for (;;) {
      const auto next = std::find_if(events_.begin(), events_.end(),
                                     [actor](const auto& event) { return event.second.actor == actor; });
      if (next == events_.end()) return;
      auto node = events_.extract(next);
      keys_.erase(node.key().second);
      const void* const before = std::exchange(current_, actor);
      node.mapped().task();
      current_ = before;
    }
  }

  /// Pauses an actor: its events wait until `until` and then run in order.
  void pause(const void* actor, Duration until) { paused_[actor] = std::max(paused_[actor], until); }

  /// Makes the next event of this actor take until `until`. Its changes are visible immediately. The tasks that it
  /// posts arrive at the end, and the other events of the actor wait until then.
  void prolong(const void* actor, Duration until) { prolonged_[actor] = until; }
  /// Does that for the event that runs now.
  void prolong_current(Duration until) { told_at_ = until; }
  /// Makes each event of this actor take a random time of at most `longest`, in the same way.
  void set_event_time(const void* actor, Duration longest) { event_times_[actor] = longest; }
  /// The time when tasks arrive that the current event posts. Not before now.
  Duration told_at() const { return std::max(now_, told_at_); }

  /// Sets the clock to the time of the next event and runs it. Returns false if there is none.
  bool step() {
    if (events_.empty()) return false;
    last_actor_ = nullptr;
    auto node = events_.extract(events_.begin());
    now_ = node.key().first;
    if (const auto paused = paused_.find(node.mapped().actor); paused != paused_.end()) {
      if (paused->second > now_) {
        node.key().first = paused->second;
        keys_[node.key().second] = node.key();
        events_.insert(std::move(node));
        return true;
      }
      paused_.erase(paused);
    }
    keys_.erase(node.key().second);
    ++steps_;
    last_actor_ = node.mapped().actor;
    const void* const before = std::exchange(current_, node.mapped().actor);
    if (const auto lasting = event_times_.find(current_); lasting != event_times_.end()) {
      told_at_ = now_ + between(Duration::zero(), lasting->second);
    }
    if (const auto prolonged = prolonged_.extract(current_); !prolonged.empty()) told_at_ = prolonged.mapped();
    if (told_at_ > now_) pause(current_, told_at_);
    node.mapped().task();
    told_at_ = {};
    current_ = before;
    if (after_step) after_step();
    return true;
  }
  void run_for(Duration span) {
    const Duration end = now_ + span;
    while (!events_.empty() && events_.begin()->first.first <= end) step();
    now_ = end;
  }
  /// Runs events until `done()` returns true. Returns false after `limit`, or if no events are left.
  template <class Done>
  bool run_until(Done&& done, Duration limit = std::chrono::minutes(10)) {
    const Duration end = now_ + limit;
    while (!done()) {
      if (events_.empty() || events_.begin()->first.first > end) return false;
      step();
    }
    return true;
  }

  /// The actor whose event runs. nullptr between events, when the test may act as any actor.
  const void* current() const { return current_; }
  /// The actor whose event ran in the last step; nullptr if it belonged to no actor.
  const void* last_actor() const { return last_actor_; }

 private:
  using Key = std::pair<Duration, EventId>;
  struct Event {
    const void* actor;
    Task task;
  };
  Random random_;
  Duration now_ = std::chrono::seconds(1);
  std::uint64_t steps_ = 0;
  EventId last_event_ = 0;
  std::map<Key, Event> events_;
  std::unordered_map<EventId, Key> keys_;
  std::unordered_map<const void*, Duration> paused_;
  std::unordered_map<const void*, Duration> prolonged_;
  std::unordered_map<const void*, Duration> event_times_;
  Duration told_at_{};
  const void* current_ = nullptr;
  const void* last_actor_ = nullptr;
};

/// One actor. Destroying or stopping it ends the simulated thread, and destroys its queued tasks without running them.
class SimLoop final : public Loop {
 public:
  explicit SimLoop(SimScheduler& scheduler) : scheduler_(scheduler) {}
  ~SimLoop() override { stop(); }
  SimLoop(const SimLoop&) = delete;
  SimLoop& operator=(const SimLoop&) = delete;

  SimScheduler& scheduler() { return scheduler_; }
  /// Sets the longest random delay of a posted task.
  void set_post_delay(Duration longest) { post_delay_ = longest; }
  /// Sets the speed of this actor's clock relative to the simulated time.
  void set_clock_rate(double rate) { clock_rate_ = rate; }
  void stop() {
    stopped_ = true;
    scheduler_.forget(this);
  }

  /// Runs what was posted so far, then stops, as a thread does that is joined.
  void finish() {
    scheduler_.finish(this);
    stop();
  }

  void post(Task task) override {
    if (stopped_) return;
    if (const Duration told_at = scheduler_.told_at(); told_at > scheduler_.now()) {
      // last_post_ stays, because tasks from other actors do not wait for this one.
      scheduler_.at(std::max(told_at, last_post_), this, std::move(task));
      return;
    }
    last_post_ = std::max(last_post_, scheduler_.now() + scheduler_.between(Duration::zero(), post_delay_));
    scheduler_.at(last_post_, this, std::move(task));
  }
  bool is_current() const override { return scheduler_.current() == this || scheduler_.current() == nullptr; }
  Duration now() const override { return scaled(scheduler_.now(), clock_rate_); }
  TimerId after(Duration delay, Task task) override {
    if (stopped_) return ++spent_;
    // Adds 2 ns, so that rounding never makes the timer early by this actor's own clock.
    const Duration wait =
        scaled(std::max(delay, Duration::zero()), 1 / clock_rate_) + Duration(clock_rate_ == 1 ? 0 : 2);
    return scheduler_.at(scheduler_.now() + wait, this, std::move(task));
  }
  void cancel(TimerId id) override {
    if (!stopped_) scheduler_.cancel(id);
  }

 private:
  static Duration scaled(Duration time, double rate) {
    return rate == 1 ? time : Duration(static_cast<std::int64_t>(static_cast<double>(time.count()) * rate));
  }

  SimScheduler& scheduler_;
  double clock_rate_ = 1;
  Duration post_delay_ = Duration::zero();
  Duration last_post_{};
  TimerId spent_ = 0;
  bool stopped_ = false;
};

}  // namespace flotilla::testing
