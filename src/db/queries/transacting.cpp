#include "db/queries/transacting.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "flotilla/db.hpp"
#include "flotilla/model/errors.hpp"
#include "schema/declared/schema_access.hpp"

namespace flotilla::detail {
namespace {

constexpr unsigned conflicts_max = 50;
/// A longer one would overflow the clock.
constexpr std::chrono::hours timeout_max{24 * 365};

/// One call of DB::transact(). Thread: the caller's.
class Transacting {
 public:
  using Clock = TransactionHost::Clock;
  using Function = std::function<Result<Bytes>(Attempt&)>;

  Transacting(TransactionHost& host, std::string_view name, std::string_view arguments, const Function& function,
              const CallOptions& options)
      : host_(host), name_(name), arguments_(arguments), function_(function), options_(options) {
    runs_in_this_thread = true;
  }
  Transacting(const Transacting&) = delete;
  Transacting& operator=(const Transacting&) = delete;
  ~Transacting() { runs_in_this_thread = false; }

  static inline thread_local bool runs_in_this_thread = false;

  Result<Bytes> run() {
    for (unsigned conflicts = 1;; ++conflicts) {
      const Clock::time_point begun = host_.now();
      Result<Bytes> result = attempt();
      const auto conflict = result ? std::nullopt : model::error_as<Conflict>(result.error());
      if (!conflict) return result;
      const Clock::duration spent = host_.now() - begun, pause = longest_pause(conflicts, spent);
      // An attempt that the deadline cuts short would leave its outcome unknown.
      if (conflicts == conflicts_max || host_.now() + pause + 2 * spent + timeout_ / 10 > deadline_) {
        return fail(
            Errc::timeout,
            fmt::format("the transaction has had no effect, because each of its {} attempts conflicted, the last "
                        "one in {}. Change rows that many callers share in a command, or keep sums in a total",
                        conflicts, conflict->what));
      }
      if (conflicts > 1) host_.back_off(pause);
    }
  }

 private:
  static Clock::duration longest_pause(unsigned conflicts, Clock::duration attempt) {
    if (conflicts == 1) return {};
    return std::min<Clock::duration>(attempt * (1 << std::min(conflicts - 1, 6U)), std::chrono::seconds(1));
  }

  std::chrono::milliseconds time_left() const {
    return std::max(std::chrono::ceil<std::chrono::milliseconds>(deadline_ - host_.now()), {});
  }

  /// The function first reads the local state, because the log will judge its reads anyway. If it writes nothing, a linearizable
  /// snapshot must confirm them, or else the function runs again in that one.
  Result<Bytes> attempt() {
    Result<ReadTxn> txn = host_.read_local();
    std::optional<Attempt> attempt;
    const auto run_function = [&] {
      attempt.emplace(*txn, member_, options_.caller);
      return attempt->run([&] { return function_(*attempt); },
                          [this] { return reason_to_stop(host_.is_closing(), host_.now() >= deadline_); });
    };
    if (!txn) return fail(txn.error());
    if (auto ran = run_function(); !ran) return fail(ran.error());
    if (!attempt->has_writes()) {
      const std::uint64_t revision = state::schema_revision(*txn);
      txn = fail(Error(Errc::closed));  // so that it keeps no pages during the wait
      txn = host_.read_linearizable(time_left());
      if (!txn) return fail(txn.error());
      const bool is_current = state::schema_revision(*txn) == revision &&
                              Attempt(*txn, member_, options_.caller, attempt->checks()).compare();
      if (auto ran = is_current ? Result<void>() : run_function(); !ran) return fail(ran.error());
    }
    // With a request id, even a failure must ask the log, because it may follow from the writes of an earlier call.
    if (!attempt->has_writes() && options_.request_id.empty()) return attempt->ending();
    const Index seen = txn->index();
    txn = fail(Error(Errc::closed));
    return commit(attempt->commit(name_, arguments_), seen);
  }

  Result<Bytes> commit(const Commit& call, Index seen) {
    if (auto possible = check_commits(host_.program()); !possible) return fail(possible.error());
    CallOptions options = options_;
    for (;;) {
      options.timeout = time_left();
      if (!options_.request_id.empty()) options.request_id = fmt::format("{}/{}", options_.request_id, ++commits_);
      Result<Bytes> result = host_.commit(call, options);
      const auto conflict = result ? std::nullopt : model::error_as<Conflict>(result.error());
      // A conflict from before this attempt's snapshot is one that the log remembers of an earlier call.
      if (!conflict || conflict->index > seen.value || options.request_id.empty()) return result;
    }
  }

  TransactionHost& host_;
  const std::string_view name_;
  const std::string_view arguments_;
  const Function& function_;
  const CallOptions& options_;
  const Attempt::Member member_{host_.program(), host_.options().entry_bytes_max};
  const Clock::duration timeout_ = std::clamp<std::chrono::milliseconds>(
      options_.timeout.value_or(host_.options().command_timeout), {}, timeout_max);
  const Clock::time_point deadline_ = host_.now() + timeout_;
  /// It grows only after a conflict in the log, so a later call with this request id finds no gap before the commit.
  unsigned commits_ = 0;
};

}  // namespace

std::optional<Error> reason_to_stop(bool is_closing, bool is_late) {
  if (is_closing) return Error(Errc::shutting_down, "the database was closed");
  if (!is_late) return std::nullopt;
  return Error(Errc::timeout, "the transaction has not finished reading in time. Read less, or raise the timeout");
}

Result<void> check_commits(const Declarations& program) {
  if (!program.writable.empty()) return {};
  return fail(Errc::invalid_argument,
              "the program of this member has no table that transactions may write, so it commits none. Pass "
              "tables to model::writable(), or use --tables");
}

Result<Bytes> transact(TransactionHost& host, std::string_view name, std::string_view arguments,
                       const std::function<Result<Bytes>(Attempt&)>& function, const CallOptions& options) {
  if (Transacting::runs_in_this_thread) {
    return fail(Errc::invalid_argument,
                "a transaction cannot begin within another one, because it would commit once for each of that one's "
                "attempts. Pass the outer model::Transaction to this function");
  }
  if (name.empty() && !options.request_id.empty()) {
    return fail(Errc::invalid_argument,
                "a transaction with a request id needs a name and its arguments, so that a repetition can be told from "
                "another request. Write db.transact(\"name\", function, options, arguments...)");
  }
  return Transacting(host, name, arguments, function, options).run();
}

}  // namespace flotilla::detail
