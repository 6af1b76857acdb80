// What `flotilla may-stop` has announced about this member. The others learn it from its status, so that two members never
// both count on the other one to stay.
#pragma once

#include <chrono>
#include <mutex>

#include "client/protocol.hpp"
#include "flotilla/status.hpp"

namespace flotilla::db {

/// A notice ends by itself, because the program that gave it may be interrupted, or the stop may not follow. Thread: any.
class StopNotice {
 public:
  Result<void> set(client::StopIntent intent) {
    if (intent > client::StopIntent::stops) return fail(Errc::invalid_argument, "the kind of the stop is unknown");
    const std::lock_guard lock(mutex_);
    intent_ = intent;
    end_ = std::chrono::steady_clock::now() + std::chrono::seconds(intent == client::StopIntent::stops ? 60 : 10);
    return {};
  }

  void report(Status& status) const {
    const std::lock_guard lock(mutex_);
    if (intent_ == client::StopIntent::none || std::chrono::steady_clock::now() >= end_) return;
    status.waits_to_stop = true;
    if (intent_ == client::StopIntent::stops && status.not_ready.empty())
      status.not_ready = "this member is about to stop";
  }

 private:
  mutable std::mutex mutex_;
  client::StopIntent intent_ = client::StopIntent::none;
  std::chrono::steady_clock::time_point end_;
};

}  // namespace flotilla::db
