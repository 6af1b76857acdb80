// The status page, which shows a cluster while one looks at it.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "flotilla/detail/thread.hpp"
#include "flotilla/survey.hpp"
#include "http/exchange/exchange.hpp"
#include "http/page/timeline.hpp"

namespace flotilla::http {

/// Returns the address at which the others reach this member.
Address own_address(const Status& status);

/// Asks all members once per second, and ends when nobody looks at the page. The members themselves remember what was before.
/// Thread: any.
class Observer {
 public:
  explicit Observer(DB& db);
  ~Observer();

  /// Keeps the observer running while the returned pointer exists. Returns nullptr if it has already ended.
  std::shared_ptr<const Observer> hold();

  /// The newest message, and its number. Numbers grow by one.
  struct Message {
    std::uint64_t number = 0;
    std::string status;
    std::shared_ptr<const Health> health = {};
  };
  Message newest() const;
  /// A JSON array with the samples of the last ten minutes.
  std::string history() const;

 private:
  void run();
  void look();
  std::string sample(const Survey::Result& result, std::int64_t time_ms) const;
  std::string status(const Survey::Result& result, std::int64_t time_ms, const std::string& sample);
  std::string stages(const Survey::Result& result);

  DB& db_;
  // Used on the thread only:
  std::optional<Survey> survey_;
  Timeline timeline_;
  std::deque<Metrics> leader_metrics_;  ///< of the last ten seconds
  Address measured_;                    ///< the member that they are from

  mutable std::mutex mutex_;
  std::condition_variable stop_;
  bool stopped_ = false;
  std::weak_ptr<const Observer> held_;
  Message newest_;
  std::deque<std::string> samples_;
  detail::Thread thread_;
};

/// All who look at the page share one observer.
class Page {
 public:
  std::shared_ptr<const Observer> observe(DB& db);

 private:
  std::mutex mutex_;
  /// Kept after the last viewer leaves, because destroying it could block a service thread until its survey ends.
  std::unique_ptr<Observer> observer_;
};

}  // namespace flotilla::http
