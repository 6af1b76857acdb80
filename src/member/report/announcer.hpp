// Tells the log and the application (Options::on_event) what happens to this member.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "base/executor.hpp"
#include "base/rare_line.hpp"
#include "flotilla/event.hpp"
#include "flotilla/options.hpp"
#include "flotilla/status.hpp"
#include "raft/core.hpp"

namespace flotilla::member {

/// Thread: loop.
class Announcer {
 public:
  /// `feed` runs the handler of the application.
  Announcer(Loop& loop, Executor& feed, const Options& options) : loop_(loop), feed_(feed), options_(options) {}

  /// Writes the text of the event to the log, and passes the event on.
  void tell(LogLevel level, MemberEvent event);
  /// Only passes the event on, because the log already has its text.
  void pass_on(MemberEvent event);

  /// To be called whenever the leader or its term may have changed. Each change is one line in the log.
  void leader(const raft::Core& core);
  /// The cluster now has the members of this configuration.
  void members(const raft::Configuration& now);
  /// To be called regularly. `why`: see Status::diverged.
  void diverged(const std::optional<Error>& why);
  /// `count` is how often a command has differed, and `command` the last one.
  void differed(std::uint64_t count, std::string_view command);

  void report(Status& status) const;

 private:
  Loop& loop_;
  Executor& feed_;
  const Options& options_;
  NodeId leader_;  ///< the one that was announced last, and its term
  Term leader_term_;
  Duration leader_since_{};
  Term counted_term_;
  std::uint64_t leader_changes_ = 0;
  bool diverged_ = false;
  std::uint64_t differences_ = 0;
  std::atomic<unsigned> waiting_ = 0;  ///< events that the handler has not received yet
  RareLine handler_is_behind_;
};

}  // namespace flotilla::member
