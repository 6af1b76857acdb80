// Tells systemd when a member is ready, for units with Type=notify; see sd_notify(3).
#pragma once

#include <chrono>
#include <string>

#include "flotilla/status.hpp"

namespace flotilla::cli {

/// It does nothing without the variable NOTIFY_SOCKET. Thread: one at a time.
class ServiceManager {
 public:
  /// To be called regularly while the member runs.
  void report(const Status& status);

 private:
  std::string last_message_;
  std::chrono::steady_clock::time_point had_leader_at_ = std::chrono::steady_clock::now();
  bool has_started_ = false;
};

}  // namespace flotilla::cli
