// Records the calls of all clients and their results, and checks that they are linearizable.
//
// Each command records the log index at which it ran. A history is linearizable if two conditions hold. First, its
// results are those of a sequential model that runs the commands in index order. Second, a call that began after
// another one ended has a higher index. Local reads promise less: they are never older than what their own session has
// read or was told. The check is exact and takes O(n log n).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "final_runs.hpp"
#include "flotilla/error.hpp"
#include "flotilla/types.hpp"

namespace flotilla::sim {

class History {
 public:
  /// Identifies one run of one member.
  using Session = std::uint64_t;
  enum class ReadKind : std::uint8_t { local, linearizable };

  /// A client calls a command that appends to the list at `key`. The right result is the new length of the list.
  /// Returns the id of this operation.
  /// `fails`: the command writes, then returns an error, and must have no effect.
  /// `named`: the call has a request id, so it may be repeated.
  std::uint64_t ask(Session session, std::string key, bool fails, bool named = false);
  struct Request {
    std::string key;
    bool fails = false;
  };
  /// A client calls a named operation again. It may use any session, and earlier calls may still be in progress.
  Request repeat(std::uint64_t id);
  /// The named operations whose outcome no caller knows yet.
  std::vector<std::uint64_t> open_requests() const;
  /// A call ends. A call whose member dies never ends. `session`: the session of the call, if it is not the first one.
  void answer(std::uint64_t id, Result<Bytes> result, std::optional<Session> session = {});
  FinalRuns& runs() { return runs_; }
  /// The command has run at `index` on some member, and that run counts.
  void ran(std::uint64_t id, Index index);

  std::uint64_t ask_read(Session session, std::string key, ReadKind kind);
  /// The read sees a list of `length` elements, in a read transaction at `index`.
  void saw(std::uint64_t read, std::size_t length, Index index);

  /// Largest index of an operation acknowledged so far.
  Index acknowledged() const { return acknowledged_; }
  void broken(std::string what) {
    if (!broken_) broken_ = std::move(what);
  }
  const std::optional<std::string>& first_broken() const { return broken_; }

  /// Makes the checks that need the complete history.
  void check();
  /// Describes how the newest `count` operations ended.
  std::string describe_last(std::size_t count) const;
  std::size_t operations() const { return operations_.size(); }
  std::size_t count(Errc code) const;
  std::size_t succeeded() const;
  std::size_t reads() const { return reads_.size(); }
  /// The clocks of a majority were ahead by so many microseconds, so the time of the log may be too.
  void allow_time_ahead(std::uint64_t error) { time_ahead_max_ = error; }
  std::uint64_t time_ahead_max() const { return time_ahead_max_; }

 private:
  std::uint64_t time_ahead_max_ = 0;
  static bool is_disputed(const Error& error) { return error.message().contains("no majority of the members"); }
  struct Operation {
    Session session = 0;
    std::string key;
    bool fails = false;
    bool named = false;
    unsigned calls = 1;
    unsigned ended = 0;
    unsigned refused = 0;
    bool has_failed = false;              ///< by a decision, so it must never take effect
    std::optional<Result<Bytes>> result;  ///< the first that tells the outcome, else the newest

    bool tells(const Result<Bytes>& answer) const {
      return answer || (fails && answer.error() == Errc::command_failed && !is_disputed(answer.error()));
    }
    /// A caller knows whether the command succeeded.
    bool told() const { return result && tells(*result); }
    /// No caller knows whether the command took effect.
    bool open() const { return !told() && !has_failed && refused < calls; }
  };
  struct Read {
    Session session = 0;
    std::string key;
    ReadKind kind = ReadKind::local;
    Index floor;  ///< the read must include this index
    std::size_t length = 0;
    Index index;
  };
  enum class What : std::uint8_t { asked, answered, ran, read_asked, read_saw };
  struct Event {
    What what;
    std::uint64_t id;
    Session session = 0;  ///< answered
  };
  /// What has happened up to one event.
  struct Past {
    Index known;  ///< highest index that any client knows
    std::map<Session, Index> known_to;
    Index newest_run;
  };

  void check_results();
  void check_refused();
  void check_order();
  void check_read(const Read& read, std::uint64_t id, Index newest_run);
  std::optional<Index> index_of(std::uint64_t id) const;

  FinalRuns runs_;
  std::vector<Event> events_;
  std::map<std::uint64_t, Operation> operations_;
  std::map<std::uint64_t, Read> reads_;
  std::map<Index, std::uint64_t> at_;  ///< the operation at each index
  std::map<std::uint64_t, Index> index_of_;
  std::map<std::string, std::vector<Index>> lists_;  ///< the model: the index of each element
  Index acknowledged_;
  std::optional<std::string> broken_;
};

}  // namespace flotilla::sim
