#include "db/threads/job_queue.hpp"

#include <algorithm>
#include <string>
#include <system_error>
#include <utility>

#include <sys/resource.h>

#include "net/port/stream_gate.hpp"

namespace flotilla::db {
namespace {

/// How often the terms of waiting jobs are checked.
constexpr std::chrono::milliseconds look_interval{20};

thread_local const JobQueue* queue_of_this_thread = nullptr;

bool is_scan(const Job& job) {
  return job.kind == Job::Kind::scan || job.kind == Job::Kind::copy;
}

bool is_capped(const Job& job) {
  return job.kind == Job::Kind::capped;
}

Error queue_stopped() {
  return {Errc::shutting_down, "the database was closed"};
}

/// An exception of a completion must not end the thread, and there is no caller left to tell.
void end_job(const Job& job, const Error& why) {
  static_cast<void>(net::thrown_by([&] { job.fail(why); }));
}

}  // namespace

std::optional<Error> JobTerms::why_over() const {
  if (abandoned && abandoned()) return Error(Errc::closed, "the caller has gone");
  if (std::chrono::steady_clock::now() < deadline) return std::nullopt;
  return Error(Errc::timeout, std::string(too_late));
}

void JobQueue::set_limits(std::size_t reads_max, std::size_t waiting_max) {
  const Lock lock(mutex_);
  settings_.reads_max = reads_max;
  settings_.waiting_max = waiting_max;
}

void JobQueue::submit(Job job) {
  Lock lock(mutex_);
  if (const auto refused = make_room_for(job)) {
    lock.unlock();
    return job.fail(*refused);
  }
  waiting_.push_back(std::move(job));
  waiting_scans_ += is_scan(waiting_.back()) ? 1 : 0;
  waiting_capped_ += is_capped(waiting_.back()) ? 1 : 0;
  if (watching_ == 0 || can_begin(waiting_.back())) wake_one();
}

/// Requires: mutex_ is held.
std::optional<Error> JobQueue::make_room_for(const Job& job) {
  if (stopped_) return queue_stopped();
  const bool too_many_scans = is_scan(job) && waiting_scans_ >= waiting_scans_max;
  const bool too_many_capped =
      is_capped(job) && waiting_capped_ >= std::min(waiting_capped_max, (settings_.waiting_max + 1) / 2);
  if (too_many_capped || too_many_scans || waiting_.size() >= settings_.waiting_max)
    return Error(Errc::overloaded, "too many " + std::string(settings_.jobs) + " wait on this member; try again later");
  const std::size_t running_max = settings_.reads_max + (scans_ || waiting_scans_ > 0 || is_scan(job) ? 1 : 0);
  // One thread more than can run jobs, so that one is always free to end those that wait in vain.
  const std::size_t wanted = std::min(running_max + 1, reads_ + (scans_ ? 1 : 0) + waiting_.size() + 1);
  try {
    if (threads_.size() < wanted) threads_.emplace_back(settings_.thread_name, [this] { serve(); });
  } catch (const std::system_error&) {
    if (threads_.empty())
      return Error(Errc::io_error, "the member could not start a thread. Raise its limit of processes");
  }
  return std::nullopt;
}

void JobQueue::refuse_jobs() {
  Lock lock(mutex_);
  stopped_ = true;
  const std::list<Job> waiting = std::exchange(waiting_, {});
  lock.unlock();
  changed_.notify_all();
  for (const Job& job : waiting) end_job(job, queue_stopped());
}

bool JobQueue::runs_jobs() {
  const Lock lock(mutex_);
  return reads_ > 0 || scans_;
}

void JobQueue::stop() {
  refuse_jobs();
  Lock lock(mutex_);
  const std::vector<detail::Thread> threads = std::exchange(threads_, {});
  lock.unlock();  // before they are joined
}

bool JobQueue::can_begin(const Job& job) const {
  if (is_capped(job) && capped_ >= std::max<std::size_t>(1, settings_.reads_max / 2)) return false;
  if (!is_scan(job)) return reads_ < settings_.reads_max;
  return !scans_ && (job.kind != Job::Kind::copy || room_.expired());
}

std::list<Job>::iterator JobQueue::find_next() {
  if (reads_ == settings_.reads_max && waiting_scans_ == 0) return waiting_.end();  // thousands of reads may wait
  return std::ranges::find_if(waiting_, [this](const Job& job) { return can_begin(job); });
}

bool JobQueue::is_current() const {
  return queue_of_this_thread == this;
}

/// A thread that begins a job wakes the next one. So a burst of short jobs does not wake a thread for each.
void JobQueue::wake_one() {
  if (sleeping_ > 0 && !std::exchange(is_waking_, true)) changed_.notify_one();
}

void JobQueue::sleep(Lock& lock) {
  ++sleeping_;
  if (waiting_.empty()) {
    changed_.wait(lock);
  } else {
    ++watching_;
    changed_.wait_for(lock, look_interval);
    --watching_;
  }
  --sleeping_;
  is_waking_ = false;
}

void JobQueue::serve() {
  queue_of_this_thread = this;
  // On Linux, this concerns only the calling thread.
  if (settings_.niceness != 0) ::setpriority(PRIO_PROCESS, 0, ::getpriority(PRIO_PROCESS, 0) + settings_.niceness);
  Lock lock(mutex_);
  while (!stopped_) {
    const auto next = find_next();
    if (next != waiting_.end()) {
      run(next, lock);
    } else if (!waiting_.empty() && std::chrono::steady_clock::now() >= next_look_) {
      end_unwanted(lock);
    } else {
      sleep(lock);
    }
  }
}

void JobQueue::run(std::list<Job>::iterator next, Lock& lock) {
  std::list<Job> taken;
  taken.splice(taken.end(), waiting_, next);
  const Job& job = taken.front();
  const bool scans = is_scan(job);
  Job::Room room = job.kind == Job::Kind::copy ? std::make_shared<char>() : nullptr;
  if (room) room_ = room;
  scans_ = scans_ || scans;
  reads_ += scans ? 0 : 1;
  waiting_scans_ -= scans ? 1 : 0;
  const std::size_t capped = is_capped(job) ? 1 : 0;
  capped_ += capped;
  waiting_capped_ -= capped;
  // Another thread now watches those that wait, or runs one.
  if (!waiting_.empty() && (watching_ == 0 || find_next() != waiting_.end())) wake_one();
  lock.unlock();
  if (const auto over = settings_.begins_late_jobs ? std::nullopt : job.terms.why_over()) {
    end_job(job, *over);
  } else if (const auto thrown = net::thrown_by([&] { job.run(job.terms, std::move(room)); })) {
    end_job(job, Error(Errc::overloaded, "the member could not read its data: " + *thrown));
  }
  room.reset();
  taken.clear();  // without the lock, because a job may own anything
  lock.lock();
  scans_ = scans_ && !scans;
  reads_ -= scans ? 0 : 1;
  capped_ -= capped;
}

void JobQueue::end_unwanted(Lock& lock) {
  next_look_ = std::chrono::steady_clock::now() + look_interval;
  std::vector<std::pair<Job, Error>> ended;
  std::erase_if(waiting_, [&ended](Job& job) {
    auto over = job.terms.why_over();
    if (over) ended.emplace_back(std::move(job), *over);
    return over.has_value();
  });
  waiting_scans_ = std::ranges::count_if(waiting_, is_scan);
  waiting_capped_ = std::ranges::count_if(waiting_, is_capped);
  lock.unlock();
  for (const auto& [job, why] : ended) end_job(job, why);
  ended.clear();
  lock.lock();
}

}  // namespace flotilla::db
