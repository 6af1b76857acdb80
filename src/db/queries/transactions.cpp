// Runs the attempts of a transaction on a member: see flotilla/detail/attempt.hpp.
#include <algorithm>
#include <chrono>
#include <random>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "commands/command_label.hpp"
#include "db/db_impl.hpp"
#include "flotilla/detail/attempt.hpp"
#include "flotilla/model/errors.hpp"
#include "net/port/stream_gate.hpp"
#include "schema/declared/schema_access.hpp"

namespace flotilla::detail {
namespace {

using Clock = std::chrono::steady_clock;

constexpr unsigned conflicts_max = 50;

Attempt::StopReason stop_at(DbImpl& db, Clock::time_point deadline) {
  return [&db, deadline]() -> std::optional<Error> {
    if (db.queries().pool().is_stopped()) return Error(Errc::shutting_down, "the database was closed");
    if (Clock::now() < deadline) return std::nullopt;
    return Error(Errc::timeout, "the transaction has not finished reading in time. Read less, or raise the timeout");
  };
}

void submit_commit(DbImpl& db, const Commit& commit, member::Done done, const CallOptions& options) {
  if (db.declarations().writable.empty()) {
    return done(fail(Errc::invalid_argument,
                     "the program of this member has no table that transactions may write, so it commits none. Pass "
                     "tables to model::writable(), or use --tables"));
  }
  const std::vector<std::string_view> args(commit.args.begin(), commit.args.end());
  db.submit(commit.command, args, std::move(done), options);
}

/// One call of DB::transact(). Thread: the caller's.
class Transacting {
 public:
  using Function = std::function<Result<Bytes>(Attempt&)>;

  Transacting(DbImpl& db, std::string_view name, std::string_view arguments, const Function& function,
              const CallOptions& options)
      : db_(db), name_(name), arguments_(arguments), function_(function), options_(options) {
    runs_in_this_thread = true;
  }
  Transacting(const Transacting&) = delete;
  Transacting& operator=(const Transacting&) = delete;
  ~Transacting() { runs_in_this_thread = false; }

  static inline thread_local bool runs_in_this_thread = false;

  Result<Bytes> run() {
    for (unsigned conflicts = 1;; ++conflicts) {
      const Clock::time_point begun = Clock::now();
      Result<Bytes> result = attempt();
      const auto conflict = result ? std::nullopt : model::error_as<Conflict>(result.error());
      if (!conflict) return result;
      const Clock::duration spent = Clock::now() - begun, pause = pause_after(conflicts, spent);
      // An attempt that the deadline cuts short would leave its outcome unknown.
      if (conflicts == conflicts_max || Clock::now() + pause + 2 * spent + timeout_ / 10 > deadline_) {
        return fail(
            Errc::timeout,
            fmt::format("the transaction has had no effect, because each of its {} attempts conflicted, the last "
                        "one in {}. Change rows that many callers share in a command, or keep sums in a total",
                        conflicts, conflict->what));
      }
      std::this_thread::sleep_for(pause);
    }
  }

 private:
  static Clock::duration pause_after(unsigned conflicts, Clock::duration attempt) {
    if (conflicts == 1) return {};
    thread_local std::minstd_rand random(std::random_device{}());
    const auto longest =
        std::min<Clock::duration>(attempt * (1 << std::min(conflicts - 1, 6U)), std::chrono::seconds(1));
    return Clock::duration(std::uniform_int_distribution<Clock::rep>(0, longest.count())(random));
  }

  std::chrono::milliseconds time_left() const {
    return std::max(std::chrono::ceil<std::chrono::milliseconds>(deadline_ - Clock::now()), {});
  }

  /// The function first reads the local state, because the log will judge its reads anyway. If it writes nothing, a linearizable
  /// snapshot must confirm them, or else the function runs again in that one.
  Result<Bytes> attempt() {
    Result<ReadTxn> txn = db_.read_local();
    std::optional<Attempt> attempt;
    const auto run_function = [&] {
      attempt.emplace(*txn, member_, options_.caller);
      return attempt->run([&] { return function_(*attempt); }, stop_at(db_, deadline_));
    };
    if (!txn) return fail(txn.error());
    if (auto ran = run_function(); !ran) return fail(ran.error());
    if (!attempt->has_writes()) {
      const std::uint64_t revision = state::schema_revision(*txn);
      txn = fail(Error(Errc::closed));  // so that it keeps no pages during the wait
      txn = db_.read_after({}, {.timeout = time_left()});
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
    CallOptions options = options_;
    for (;;) {
      options.timeout = time_left();
      if (!options_.request_id.empty()) options.request_id = fmt::format("{}/{}", options_.request_id, ++commits_);
      member::BlockedCalls::Caller blocked(db_.blocked_calls());
      submit_commit(db_, call, member::Done(blocked), options);
      Result<Bytes> result = blocked.wait();
      const auto conflict = result ? std::nullopt : model::error_as<Conflict>(result.error());
      // A conflict from before this attempt's snapshot is one that the log remembers of an earlier call.
      if (!conflict || conflict->index > seen.value || options.request_id.empty()) return result;
    }
  }

  DbImpl& db_;
  const std::string_view name_;
  const std::string_view arguments_;
  const Function& function_;
  const CallOptions& options_;
  const Attempt::Member member_{db_.declarations(), db_.options().entry_bytes_max};
  const Clock::time_point deadline_ = net::until(options_.timeout.value_or(db_.options().command_timeout));
  const Clock::duration timeout_ = deadline_ - Clock::now();
  /// It grows only after a conflict in the log, so a later call with this request id finds no gap before the commit.
  unsigned commits_ = 0;
};

}  // namespace

Attempt::Member Attempt::Member::of(DB& db) {
  const DbImpl& impl = *DbAccess::impl_of(db);
  return {impl.declarations(), impl.options().entry_bytes_max};
}

Result<Bytes> transact(DB& db, std::string_view name, std::string_view arguments,
                       const std::function<Result<Bytes>(Attempt&)>& function, const CallOptions& options) {
  DbImpl* const impl = DbAccess::impl_of(db);
  if (impl == nullptr) return fail(db.read().error());
  if (auto refused = impl->refuse()) return fail(std::move(*refused));
  if (impl->would_block_itself()) return fail(Error(Errc::would_deadlock));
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
  return Transacting(*impl, name, arguments, function, options).run();
}

void start_attempt_read(DB& db, bool is_sql,
                        std::function<Result<Bytes>(const ReadTxn&, const Attempt::StopReason&)> read,
                        CompletionOf<Bytes> done) {
  DbImpl& impl = *DbAccess::impl_of(db);
  const Clock::time_point deadline = impl.queries().deadline_of({});
  const auto work = [&impl, deadline, read = std::move(read), done = std::move(done)](const Error* refusal) {
    const Result<ReadTxn> txn = refusal != nullptr ? fail(*refusal) : impl.read_local();
    if (!txn) return done(fail(txn.error()));
    Result<Bytes> result = fail(Errc::overloaded, "this member has too little memory for the read");
    static_cast<void>(net::thrown_by([&] { result = read(*txn, stop_at(impl, deadline)); }));
    done(std::move(result));
  };
  impl.queries().submit(is_sql ? sql_query : "", deadline, work);
}

void start_commit(DB& db, const Commit& commit, CompletionOf<Bytes> done, const CallOptions& options) {
  submit_commit(*DbAccess::impl_of(db), commit, member::Done(std::move(done)), options);
}

}  // namespace flotilla::detail
