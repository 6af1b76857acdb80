// Runs work that may take long. A member has one queue for backups, comparisons and long reads, one for consumers, one
// for queries and one for routes, so that none of these can hold up the others.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>
#include <vector>

#include "flotilla/detail/host.hpp"
#include "flotilla/detail/thread.hpp"

namespace flotilla::db {

/// The nice value for the threads of queries and routes. When the processors are busy, each of them gets about a third
/// of the time of another thread.
inline constexpr int application_niceness = 5;

/// Says how long the result of a job is still wanted.
struct JobLimits {
  std::chrono::steady_clock::time_point deadline = std::chrono::steady_clock::time_point::max();
  detail::Abandoned abandoned = {};
  /// The message of the error after the deadline.
  std::string_view too_late =
      "the member has not read its data in time. It may have waited for a backup or a comparison";

  /// Returns the reason if the job must stop now. A long job calls this regularly.
  std::optional<Error> stop_reason() const;
};

struct Job {
  enum class Kind : std::uint8_t {
    read,    ///< several run at a time, also beside a job of another kind
    capped,  ///< a read, but these together get at most half of the threads for reads, and at least one
    scan,    ///< reads the whole database, so one runs at a time
    copy,    ///< a scan whose result stays on the disk, so it also waits until the previous result is gone
  };
  /// A job of the kind `copy` stores this in its result, and the next such job begins only once it is destroyed. Other
  /// kinds get nullptr.
  using CopyPermit = std::shared_ptr<void>;

  Kind kind = Kind::read;
  JobLimits limits = {};
  std::function<void(const JobLimits&, CopyPermit)> run;
  /// Called instead of `run` if the job is refused or no longer wanted, and after `run` if that throws.
  std::function<void(const Error&)> fail;
};

/// Jobs begin in the order of their arrival, as far as their kinds allow. The threads start when they are needed.
/// Thread: any.
class JobQueue {
 public:
  /// Each scan that waits may hold a read transaction.
  static constexpr std::size_t waiting_scans_max = 32;
  /// The search for the next job may have to skip all of these, so their number is limited.
  static constexpr std::size_t waiting_capped_max = 1024;

  struct Settings {
    std::size_t reads_max = 1;         ///< how many reads run at a time
    std::size_t waiting_max = 16'384;  ///< a connection has at most one long read in the queue
    const char* thread_name = "flotilla-jobs";
    int niceness = 0;
    std::string_view jobs = "backups, comparisons or long reads";  ///< what errors call them
    /// A job that gets a thread runs even after its deadline, because it checks the deadline itself.
    bool begins_late_jobs = false;
  };

  explicit JobQueue(const Settings& settings) : settings_(settings) {}
  JobQueue(const JobQueue&) = delete;
  JobQueue& operator=(const JobQueue&) = delete;
  ~JobQueue() { stop(); }

  /// Requires: no job has been submitted.
  void set_limits(std::size_t reads_max, std::size_t waiting_max);
  void submit(Job job);
  /// Fails the waiting jobs, and refuses later ones.
  void refuse_jobs();
  bool runs_jobs();
  /// Calls refuse_jobs(), and waits for the running jobs. Requires: the caller is not one of them.
  void stop();
  bool is_stopped() const { return stopped_; }
  /// Whether the caller runs on one of its threads.
  bool is_current() const;

 private:
  using Lock = std::unique_lock<std::mutex>;

  std::optional<Error> admit(const Job& job);
  bool can_begin(const Job& job) const;
  std::list<Job>::iterator find_next();
  void wake_one();
  void sleep(Lock& lock);
  void serve();
  void run(std::list<Job>::iterator next, Lock& lock);
  void fail_expired(Lock& lock);

  Settings settings_;
  std::atomic<bool> stopped_ = false;  ///< changes only under mutex_
  std::mutex mutex_;
  std::condition_variable changed_;
  // All guarded by mutex_:
  std::list<Job> waiting_;
  std::size_t waiting_scans_ = 0;
  std::size_t waiting_capped_ = 0;
  std::size_t running_capped_ = 0;  ///< the running reads that are capped
  std::size_t polling_ = 0;         ///< the sleeping threads that wake up by themselves, to check deadlines
  std::size_t sleeping_ = 0;        ///< all threads that wait for changed_
  bool is_waking_ = false;          ///< one of them has been notified, and has not woken up yet
  std::size_t running_reads_ = 0;
  bool is_scanning_ = false;                                 ///< a scan or a copy is running
  std::weak_ptr<void> copy_permit_;                          ///< expires with the result of the last copy
  std::chrono::steady_clock::time_point next_expiry_check_;  ///< when fail_expired() is due
  std::vector<detail::Thread> threads_;
};

}  // namespace flotilla::db
