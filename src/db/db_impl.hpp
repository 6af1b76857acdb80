// The implementation of the public DB: one member with its own threads and sockets. It adds futures, and refuses calls
// that would wait for themselves or that come from a forked process.
#pragma once

#include <atomic>
#include <chrono>
#include <filesystem>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string_view>

#include "base/fork.hpp"
#include "client/issuer_rights.hpp"
#include "client/lease_keeper.hpp"
#include "commands/command_label.hpp"
#include "db/background_work.hpp"
#include "db/clients/stop_notice.hpp"
#include "db/json_callers.hpp"
#include "db/open/preload.hpp"
#include "db/queries/queries.hpp"
#include "db/renewals.hpp"
#include "db/threads/job_queue.hpp"
#include "db/threads/thread_executor.hpp"
#include "db/tokens/end_users.hpp"
#include "flotilla/db.hpp"
#include "member/member.hpp"
#include "net/port/port.hpp"

namespace flotilla::db {
class LiveQueries;
class RepeatedCalls;
class WaitingCalls;
}  // namespace flotilla::db

namespace flotilla::db {
class Cancellation;
class EventReads;
}  // namespace flotilla::db

namespace flotilla::detail {

/// Thread: any.
class DbImpl {
 public:
  static Result<std::shared_ptr<DbImpl>> open(Options options, const Commands& commands);
  ~DbImpl();

  void command(std::string_view name, std::span<const std::string_view> args, member::Done done,
               const CallOptions& call, std::uint64_t until = 0);
  /// Does the same, but also for the commands that commit transactions.
  void submit(std::string_view name, std::span<const std::string_view> args, member::Done done, const CallOptions& call,
              std::uint64_t until = 0);
  /// Whether any command of this member waits for its result.
  bool has_calls() const { return member_->has_calls(); }
  Loop& loop() { return port_->loop(); }
  void barrier(IndexCompletion done, const CallOptions& call, Index at_least = {});
  Result<ReadTxn> read_local();
  /// Returns the log time of the newest applied entry, or 0 if the member no longer works.
  std::uint64_t applied_time();
  /// It includes each command that has been answered.
  Index applied_index() const { return member_->storage().store().applied_index(); }
  std::optional<Error> unverified() const { return member_->unverified(); }
  /// Set while this member lacks its data, or has not regained it after a reboot.
  std::optional<Error> unreadable() const { return member_->storage().store().unreadable(); }
  std::shared_ptr<const member::AgreedTime> agreed_time() const { return member_->agreed_time(); }
  /// See member::Applier::read_at().
  void read_at(Index index, std::function<void(Result<ReadTxn>)> done) { member_->read_at(index, std::move(done)); }
  Result<ReadTxn> read_after(Index at_least, const CallOptions& call);
  using Done = std::function<void(Result<void>)>;
  void change(member::Change change, Done done, const CallOptions& call, files::Cancelled cancelled = {});
  void compact(Done done);
  /// Calls `done` when a local read has this consistency.
  void reach(Consistency consistency, Done done);
  void backup(const std::filesystem::path& path, Consistency consistency, Done done);
  /// A local one, whose `path` may be in the data directory. The caller then removes it.
  void backup_inside(const std::filesystem::path& path, Done done, files::Cancelled cancelled);
  void checkpoint(Done done);
  Result<Subscription> subscribe(Subscribe wanted, FeedHandler handler);
  /// Whether the calling thread must not wait for a result, because it is needed to produce that result.
  bool would_block_itself() const;
  /// Whether the calling thread belongs to the database, so that it must not close it.
  bool is_own_thread() const {
    return would_block_itself() || (port_ && port_->threads().is_current()) ||
           (threads_ && threads_->feed.is_current()) || (queries_ && queries_->pool().is_current()) ||
           (handler_jobs_ && handler_jobs_->is_current());
  }
  /// Returns why the calling thread may not use the database at all.
  std::optional<Error> refuse() const;
  /// Whether this process is a fork of the one that opened the database.
  bool forked() const { return forked_since(fork_generation_); }

  const std::vector<CommandInfo>& commands() const { return commands_; }
  Status status() const;
  Metrics metrics() const;
  std::vector<Recent> history() const;
  bool is_leader() const { return !forked() && member_->is_leader(); }
  std::optional<MemberInfo> leader() const { return forked() ? std::nullopt : member_->leader(); }
  client::LeaseKeeper& lease_keeper() { return lease_keeper_; }
  db::StopNotice& stop_notice() { return stop_notice_; }
  DB& pinned() { return pinned_; }
  StreamMux& streams() { return *streams_; }
  const Options& options() const { return member_->options(); }
  const Declarations& declarations() const { return declarations_; }
  const Interface& interface() const { return member_->interface(); }
  const db::JsonCallers& json_callers() const { return json_callers_; }
  const std::shared_ptr<client::IssuerRights>& issuer_rights() const { return issuer_rights_; }
  void require_utf8_from_end_users() { utf8_arguments_.require(commands_); }
  std::uint64_t schema_revision() const { return member_->schema_revision(); }
  db::Queries& queries() { return *queries_; }
  db::LiveQueries& live_queries() { return *live_queries_; }
  db::RepeatedCalls& repeated_calls() { return *repeated_calls_; }
  db::WaitingCalls& waiting_calls() { return *waiting_calls_; }
  state::CallMonitor& call_monitor() { return *call_monitor_; }
  CallStats& call_stats() const;
  db::JobQueue& jobs() { return *jobs_; }
  /// For work that reads the archive, which may hang.
  db::JobQueue& journal_jobs() { return *journal_jobs_; }
  /// For the routes of the application, which may block.
  db::JobQueue& handler_jobs() { return *handler_jobs_; }
  db::EventReads& event_reads() { return *event_reads_; }
  /// nullptr without an archive.
  journal::Journal* journal() const { return options().journal_dir.empty() ? nullptr : member_->storage().journal(); }
  auto nodes() const { return member_->storage().store().machine().nodes(); }
  ClusterId cluster_id() const { return member_->cluster_id(); }
  /// Runs `task` on the loop thread after `delay`, unless the database is closed before.
  void later(Duration delay, Task task);
  Result<void> close();
  const std::shared_ptr<member::BlockedCalls>& blocked_calls() const { return member_->blocked_calls(); }

 private:
  struct Threads {
    /// While commands keep coming, the feed thread looks for changes this often, so that the apply thread need not wake
    /// it for each transaction.
    static constexpr std::chrono::microseconds feed_pause{1000};
    /// The threads of log and apply also take turns of the loop, so they count as threads of the port.
    Threads(const std::function<void(const Error&)>& failed, const net::Port& port);
    db::ThreadPool work_pool, bulk_pool, snapshot_pool, checkpoint_pool, feed_pool, journal_pool, check_pool;
    db::ThreadExecutor log{work_pool}, apply{work_pool}, bulk{bulk_pool}, snapshot{snapshot_pool},
        checkpoint{checkpoint_pool}, feed{feed_pool}, journal{journal_pool}, check{check_pool};
    std::optional<db::ThreadExecutor> archive, history;  ///< only with an archive
  };
  DbImpl(std::unique_ptr<files::FileSystem> files, std::unique_ptr<member::Member> member, const Commands& commands)
      : commands_(commands.describe()),
        declarations_(Declarations::of(commands)),
        files_(std::move(files)),
        member_(std::move(member)) {}

  Result<void> run(std::shared_ptr<net::SecretFile> secrets);
  Result<void> wait_until_applied(db::Cancellation& cancellation);
  void send(std::string_view name, std::span<const std::string_view> args, member::Done done, const CallOptions& call,
            std::uint64_t until = 0);
  void command_for(const CallOptions& call, std::string_view name, std::span<const std::string_view> args,
                   member::Done done, std::uint64_t until);
  Result<void> check_texts(std::string_view name, std::span<const std::string_view> args,
                           const TypeSignature* signature) const;
  void watch_credentials();
  void watch_tables(Duration pause);
  void transfer_leadership();
  void finish_calls(const Error& why);
  void fail_stop(const Error& error);
  void release_forked();

  const std::uint64_t fork_generation_ = fork_generation();
  DB pinned_{std::shared_ptr<DbImpl>(std::shared_ptr<void>(), this)};  ///< points to this object without owning it
  const std::vector<CommandInfo> commands_;
  const Declarations declarations_;
  const std::shared_ptr<client::IssuerRights> issuer_rights_ =
      std::make_shared<client::IssuerRights>(declarations_.issuers);
  db::Utf8Arguments utf8_arguments_;
  const std::unique_ptr<files::FileSystem> files_;
  std::unique_ptr<member::Member> member_;
  const db::JsonCallers json_callers_{member_->interface()};
  std::unique_ptr<db::Preload> preload_;
  std::shared_ptr<net::Port> port_;
  std::weak_ptr<net::SecretFile> secrets_;
  std::unique_ptr<Threads> threads_;
  std::unique_ptr<db::JobQueue> jobs_, journal_jobs_, handler_jobs_;
  std::shared_ptr<db::EventReads> event_reads_;
  std::unique_ptr<db::Queries> queries_;
  std::shared_ptr<db::LiveQueries> live_queries_;
  std::shared_ptr<state::CallMonitor> call_monitor_;
  std::shared_ptr<db::RepeatedCalls> repeated_calls_;
  std::shared_ptr<db::WaitingCalls> waiting_calls_;
  std::optional<StreamMux> streams_;
  db::StopNotice stop_notice_;
  std::mutex close_mutex_;
  bool closed_ = false;                       // guarded by close_mutex_
  mutable std::mutex last_mutex_;             // keeps status() and metrics() from running during Member::close()
  std::optional<member::Member::Last> last_;  // set by close(); guarded by last_mutex_
  mutable std::mutex watched_mutex_;          // guards the next two
  std::vector<Status::ExpiringToken> expiring_tokens_;
  db::BackgroundWork background_work_;
  db::Renewals renewals_{[this](std::string_view ids, const CallOptions& call, Completion done) {
    send(renew_leases_command, {&ids, 1}, member::Done(std::move(done)), call);
  }};
  client::LeaseKeeper lease_keeper_{{[this](const std::string& name, std::string_view argument, Completion done) {
                                       submit(name, {&argument, 1}, member::Done(std::move(done)), {});
                                     },
                                     [this] { return would_block_itself(); }, member_->options().log_sink}};
};

struct DbAccess {
  /// Returns nullptr if `db` was moved from.
  static DbImpl* impl_of(DB& db) { return db.impl_.get(); }
  static Error moved_from() { return {Errc::closed, "this DB was moved from; use the one that it was moved to"}; }
};

}  // namespace flotilla::detail
