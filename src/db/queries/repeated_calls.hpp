// The form of DB::command_until_known() that does not block.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "flotilla/db.hpp"

namespace flotilla::db {

/// Thread: any.
class RepeatedCalls {
 public:
  struct Wanted {
    std::string name;
    std::vector<Bytes> args;
    Completion done;
    /// If this returns true, the call is not repeated. Its argument says whether an earlier attempt may take effect.
    std::function<bool(bool)> is_given_up = {};
  };

  explicit RepeatedCalls(detail::DbImpl& db) : db_(db) {}

  void start(Wanted wanted, CallOptions options, std::chrono::milliseconds patience);
  /// Completes the calls that pause. The others end with their present attempts.
  void stop();

 private:
  struct Call;
  void attempt(const std::shared_ptr<Call>& call);
  /// Returns false after stop().
  bool pause(const std::shared_ptr<Call>& call, std::chrono::milliseconds span);
  void resume(const std::shared_ptr<Call>& call);

  detail::DbImpl& db_;
  std::mutex mutex_;
  // Guarded by mutex_:
  std::set<std::shared_ptr<Call>> paused_;
  bool stopped_ = false;
};

}  // namespace flotilla::db
