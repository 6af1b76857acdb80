// Drives the consensus core. In each turn of the loop, the core first gets everything that arrived since the last turn.
// Then it says in a Ready what has to happen, and the driver does that in the order that raft/ready.hpp demands.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "base/executor.hpp"
#include "base/histogram.hpp"
#include "base/queue.hpp"
#include "log/log.hpp"
#include "member/driver/log_writer.hpp"
#include "raft/core.hpp"

namespace flotilla::member {

/// Returns the leader, or nullptr if `core` knows none.
const MemberInfo* find_leader(const raft::Core& core);

/// Measures how long a leader's entries wait for a majority. Thread: loop.
class QuorumTimes {
 public:
  void add(const raft::Core& core, const std::vector<raft::Entry>& appended, Duration now);
  /// Thread: any.
  Distribution distribution() const { return times_.distribution(); }

 private:
  struct Appended {
    Index last;
    Duration at;
  };
  Queue<Appended> uncommitted_;
  Histogram times_;
};

/// Thread: loop. Any thread may call report().
class Driver {
 public:
  struct Events {
    /// Begins a turn, and gives the core everything that has arrived. Returns false if this member has stopped.
    std::function<bool()> begin;
    std::function<void(const raft::Message&)> send;
    /// The log gets the entries from `first` to `last`, and loses all that it had from `first` on.
    std::function<void(Index first, Index last)> logged = [](Index, Index) {};
    /// Handles everything in a Ready except its messages and writes.
    std::function<void(raft::Ready)> ready;
    std::function<void()> end;  ///< ends the turn
    LogWriter::Events log;      ///< the driver itself sets `durable`
  };
  Driver(Loop& loop, Executor& log_executor, log::Log& log, const raft::CoreOptions& options, raft::Restored restored,
         Events events);

  raft::Core& core() { return core_; }
  const raft::Core& core() const { return core_; }
  LogWriter& log_writer() { return log_writer_; }
  const LogWriter& log_writer() const { return log_writer_; }
  /// Schedules a turn. To be called after every input to the core; one turn handles all inputs that came before it.
  void schedule();
  /// Takes a turn now.
  void turn();
  /// Sends no more messages and gives the core no more input. Writes that were submitted to the log may still happen.
  void stop() { stopped_ = true; }
  bool has_stopped() const { return stopped_; }
  /// Sequence of the newest durable write. Sequences increase with each write.
  std::uint64_t durable_sequence() const { return durable_sequence_; }
  /// The entries on the disk are committed up to here. Later ones may be stale, even below the core's commit index.
  Index durable_commit_index() const { return durable_commit_index_; }
  /// Allows the log to delete the entries before `first`, except for the `trailing` ones.
  void trim_log(Index first, log::Trailing trailing);
  void report(Metrics& metrics) const;
  /// See Status::log_waiting.
  Duration write_waiting() const { return unfinished_.empty() ? Duration() : loop_.now() - unfinished_.front().begun; }

 private:
  struct Unfinished {  ///< a Ready that is not durable yet
    std::uint64_t sequence = 0;
    bool writes = false;
    Term term;
    Index index;
    Index commit_index;
    std::vector<raft::Message> messages_after_sync;
    Duration begun{};
  };
  void process(raft::Ready ready);
  void write(raft::Ready& ready);
  void durable(std::uint64_t sequence);
  void release_durable();
  void read_log(const raft::LogRead& wanted);
  void read_backlog();
  LogWriter::Events log_events();

  Loop& loop_;
  const Events events_;
  raft::Core core_;
  LogWriter log_writer_;
  Queue<Unfinished> unfinished_;
  std::uint64_t durable_sequence_ = 0;
  Index durable_commit_index_;
  QuorumTimes quorum_;
  bool is_reading_backlog_ = false;
  bool scheduled_ = false;
  bool stopped_ = false;
};

}  // namespace flotilla::member
