// What one member has done, and how long it took; see DB::metrics().
//
//   #include <iostream>
//   #include <flotilla/flotilla.hpp>
//   #include <flotilla/standard.hpp>
//
//   auto db = flotilla::DB::open(options, flotilla::standard_commands()).value();
//   db.command("noop", {}).get().value();
//   const flotilla::Metrics metrics = db.metrics();
//   std::cout << metrics.command.count << " command, p99 below 1 minute: "
//             << (metrics.command.p99 < std::chrono::minutes(1)) << "\n";
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/error.hpp"
#include "flotilla/types.hpp"

namespace flotilla {

/// Durations measured since the database was opened. The percentiles p50, p99 and p999 cover only the last 30 to 60 seconds, so that
/// they show a new problem. They are at most an eighth too high and never too low.
struct Distribution {
  std::uint64_t count = 0;  ///< number of measurements
  std::chrono::nanoseconds sum{0};
  std::chrono::nanoseconds p50{0};
  std::chrono::nanoseconds p99{0};
  std::chrono::nanoseconds p999{0};
  std::chrono::nanoseconds longest{0};
  std::uint64_t recent_count = 0;  ///< the measurements that the percentiles cover. Without any, those are 0

  std::chrono::nanoseconds mean() const noexcept {
    return count == 0 ? std::chrono::nanoseconds(0) : sum / static_cast<std::int64_t>(count);
  }
};

/// Sizes measured since the database was opened. The percentiles are as in a Distribution.
struct Sizes {
  std::uint64_t count = 0;  ///< number of measurements
  std::uint64_t sum = 0;
  std::uint64_t p50 = 0;
  std::uint64_t p99 = 0;
  std::uint64_t largest = 0;
};

/// What happened on this member in a recent period. To get rates, divide by `time`.
struct Recent {
  std::chrono::milliseconds time{0};     ///< length of the period; 0 until the member has run for a second
  std::uint64_t commands = 0;            ///< commands called here that were applied
  std::chrono::nanoseconds p50{0};       ///< median latency of these commands, from the call to the result
  std::chrono::nanoseconds p99{0};       ///< 99th percentile of the same latency
  std::uint64_t applied_entries = 0;     ///< log entries applied, whichever member was called
  std::uint64_t reads = 0;               ///< as in Metrics
  std::uint64_t linearizable_reads = 0;  ///< as in Metrics
  std::chrono::nanoseconds sync_p99{0};  ///< of the log's syncs; 0 if there was none
};

/// Calls that failed for the same reason.
struct FailedCalls {
  Errc reason{};
  std::uint64_t count = 0;
};

/// The first fields are the stages of a command, in order. Some stages handle many commands together, as a group, block
/// or batch. Such a stage is measured once for all of them. The text before each colon says what is measured. All
/// numbers count from DB::open().
struct Metrics {
  Distribution queue;       ///< each command called here: from the call until the loop thread takes it
  Distribution log_wait;    ///< each group of log writes: how long its oldest write waited for the previous group
  Distribution log_write;   ///< each block of the log: encoding and writing it
  Distribution log_sync;    ///< each block of the log: syncing it. A group is one block, unless it fills a segment
  Distribution quorum;      ///< each group of new entries on the leader: from appending until they are committed
  Distribution apply_wait;  ///< each batch of committed entries: how long its oldest one waited for the previous batch
  Distribution apply;       ///< each batch: running the commands and committing the LMDB transaction
  Distribution completion;  ///< each batch: delivering results to the callers on this member
  Distribution command;     ///< each command called here that was applied: from the call until its result is delivered
  Sizes batch_entries;      ///< each batch: how many entries it had
  std::uint64_t logged_entries = 0;   ///< entries written to this member's log
  std::uint64_t applied_entries = 0;  ///< entries applied on this member
  /// Commands that ran for a second or longer on this member, and so held up all later ones. The log names them.
  std::uint64_t slow_commands = 0;
  std::uint64_t reads = 0;               ///< all read transactions that were begun here
  std::uint64_t linearizable_reads = 0;  ///< linearizable reads and barriers here that a leader has confirmed
  /// Commands, linearizable reads and barriers that were called here and failed, for each reason that has occurred.
  std::vector<FailedCalls> failed_calls;

  Recent last_second;       ///< the last full second
  Recent last_ten_seconds;  ///< a shorter period right after a start

  /// The calls of one command, query or HTTP route. Each member runs all commands, but only the queries and routes that it is asked for.
  struct Calls {
    std::string kind;  ///< "command", "query" or "route"
    std::string
        name;  ///< as the program declares it, such as "GET /notes/{id}". Requests without a route count as "other"
    std::uint64_t failures = 0;  ///< for a route, the answers with a status of 400 or more
    Distribution time = {};      ///< of each call: running the function, or until the answer of a route begins
  };
  std::vector<Calls> calls;  ///< those that were called, sorted by kind and name

  /// A call that has failed. It has no message, because that may quote the arguments.
  struct Failure {
    std::string kind;
    std::string name;
    std::chrono::milliseconds time{0};  ///< since 1970. A command has the time of its log entry
    std::string error;                  ///< the name of a typed error or of an Errc, or an HTTP status
    std::uint64_t index = 0;            ///< the log entry of a command; otherwise 0
  };
  std::vector<Failure> recent_failures;  ///< at most 50, the newest first

  /// Something that this member has seen happen to itself or to another one.
  struct Event {
    enum class Kind : std::uint8_t {
      started,     ///< `number` is its Status::incarnation
      leads,       ///< `number` is the term
      leaderless,  ///< it has begun to know no leader, for two seconds or longer
      silent,      ///< it has stopped answering the leader, for two seconds or longer
      answers,     ///< it answers the leader again
      joined,
      removed,
      snapshot,  ///< it has installed one
    };
    Kind kind = Kind::started;
    Address member;
    std::uint64_t number = 0;
    std::chrono::milliseconds age{0};  ///< unlike a time, this does not depend on the machine's clock
  };
  std::vector<Event> events;  ///< at most 50, the newest first

  /// The highest Recent::sync_p99 in each ten seconds of the last ten minutes, the oldest first.
  std::vector<std::chrono::nanoseconds> sync_history;
};

/// The name of the enumerator, such as "silent".
std::string_view to_string(Metrics::Event::Kind kind) noexcept;

}  // namespace flotilla
