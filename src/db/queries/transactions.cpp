// Runs the attempts of a transaction on a member: see flotilla/detail/attempt.hpp.
#include <chrono>
#include <random>
#include <thread>
#include <utility>

#include "commands/command_label.hpp"
#include "db/db_impl.hpp"
#include "db/queries/transacting.hpp"
#include "net/port/stream_gate.hpp"

namespace flotilla::detail {
namespace {

void submit_commit(DbImpl& db, const Commit& commit, member::Done done, const CallOptions& options) {
  const std::vector<std::string_view> args(commit.args.begin(), commit.args.end());
  db.submit(commit.command, args, std::move(done), options);
}

class RealHost final : public TransactionHost {
 public:
  explicit RealHost(DbImpl& db) : db_(db) {}

  const Declarations& program() const override { return db_.declarations(); }
  const Options& options() const override { return db_.options(); }
  Result<ReadTxn> read_local() override { return db_.read_local(); }
  Result<ReadTxn> read_linearizable(std::chrono::milliseconds timeout) override {
    return db_.read_after({}, {.timeout = timeout});
  }
  Result<Bytes> commit(const Commit& call, const CallOptions& options) override {
    member::BlockedCalls::Caller blocked(db_.blocked_calls());
    submit_commit(db_, call, member::Done(blocked), options);
    return blocked.wait();
  }

  bool is_closing() const override { return db_.queries().pool().is_stopped(); }
  Clock::time_point now() const override { return Clock::now(); }
  void back_off(Clock::duration longest) override {
    thread_local std::minstd_rand random(std::random_device{}());
    std::this_thread::sleep_for(Clock::duration(std::uniform_int_distribution<Clock::rep>(0, longest.count())(random)));
  }

 private:
  DbImpl& db_;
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
  RealHost host(*impl);
  return transact(host, name, arguments, function, options);
}

void start_attempt_read(DB& db, bool is_sql,
                        std::function<Result<Bytes>(const ReadTxn&, const Attempt::StopReason&)> read,
                        CompletionOf<Bytes> done) {
  DbImpl& impl = *DbAccess::impl_of(db);
  const auto deadline = impl.queries().deadline_of({});
  const auto work = [&impl, deadline, read = std::move(read), done = std::move(done)](const Error* refusal) {
    const Result<ReadTxn> txn = refusal != nullptr ? fail(*refusal) : impl.read_local();
    if (!txn) return done(fail(txn.error()));
    const auto stop_reason = [&] {
      return reason_to_stop(impl.queries().pool().is_stopped(), std::chrono::steady_clock::now() >= deadline);
    };
    Result<Bytes> result = fail(Errc::overloaded, "this member has too little memory for the read");
    static_cast<void>(net::thrown_by([&] { result = read(*txn, stop_reason); }));
    done(std::move(result));
  };
  impl.queries().submit(is_sql ? sql_query : "", deadline, work);
}

void start_commit(DB& db, const Commit& commit, CompletionOf<Bytes> done, const CallOptions& options) {
  DbImpl& impl = *DbAccess::impl_of(db);
  if (auto possible = check_commits(impl.declarations()); !possible) return done(fail(possible.error()));
  submit_commit(impl, commit, member::Done(std::move(done)), options);
}

}  // namespace flotilla::detail
