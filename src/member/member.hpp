// One member: a data directory and what runs on it. It is opened, started on a platform, stopped and closed, in this
// order. The public DB, the simulator and the crash tests all use this class.
//
//     auto member = Member::open(surroundings, options, commands);   // recovers the directory; may take a while
//     member->start(platform);                                       // on the loop
//     member->command(...)                                           // from any thread
//     member->retire(done);                                          // on the loop: transfers leadership
//     member->stop(why);                                             // on the loop
//     member->close();                                               // once no executor of the platform runs any more
#pragma once

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "commands/interface.hpp"
#include "datadir/data_dir.hpp"
#include "datadir/start.hpp"
#include "flotilla/db.hpp"
#include "member/apply/calls.hpp"
#include "member/assembly.hpp"
#include "member/driver/platform.hpp"
#include "member/feed/subscriptions.hpp"

namespace flotilla::member {

/// Thread: any, unless a function says otherwise.
class Member {
 public:
  /// Opens or creates Options::data_dir, and applies the committed entries that follow the database's checkpoint.
  /// Blocks.
  static Result<std::unique_ptr<Member>> open(const datadir::Surroundings& surroundings, Options options,
                                              const Commands& commands);
  ~Member();
  Member(const Member&) = delete;
  Member& operator=(const Member&) = delete;

  /// Starts to listen and to take part in the cluster. After an error, only close() may follow. Thread: loop.
  [[nodiscard]] Result<void> start(const Platform& platform);
  /// Transfers leadership if this member leads, so that the other members need not wait for an election timeout. Runs
  /// `done` on the loop when another member has taken over, or when Options::election_timeout has passed. Thread: loop.
  void retire(std::function<void()> done);
  /// Makes every later command fail with `why`. Thread: any.
  void refuse_commands(const Error& why) { calls_.refuse_new(why); }
  /// Whether calls of this process are incomplete. Thread: any.
  bool has_calls() const { return calls_.size() > 0; }
  /// Ends every request with `why`, and closes every link. Thread: loop.
  void stop(const Error& why);
  /// Stops because of a local fault, which status() names from then on. Local reads continue. Thread: loop.
  void fail_stop(const Error& fault);
  struct Last {
    Status status;
    Metrics metrics;
  };
  /// What replaces status() and metrics() from close() on.
  Last last() const;
  /// Takes a last checkpoint, so that the next start has nothing to replay, and releases the directory. It runs the
  /// completions of late calls, and the log sink. Requires: the executors of the platform have ended.
  Result<void> close();

  /// `until`: see state::RequestName.
  void command(std::string_view name, std::span<const std::string_view> args, Done done, const CallOptions& call,
               std::uint64_t until = 0, const state::CallerName& caller = {});
  bool has_command(std::string_view name) const;
  const Interface& interface() const noexcept { return interface_; }
  /// Waits until this member has applied `at_least`. If that is 0, it waits until everything that was committed before the call is
  /// applied.
  void barrier(IndexCompletion done, const CallOptions& call, Index at_least = {});
  void change(Change change, std::function<void(Result<void>)> done, const CallOptions& call,
              files::Cancelled cancelled = {});
  void compact(std::function<void(Result<void>)> done);
  /// `done` runs on the bulk executor, unless this member has stopped.
  void backup(std::filesystem::path path, std::function<void(Result<void>)> done, files::Cancelled cancelled = {});
  void checkpoint(std::function<void(Result<void>)> done);
  /// See DB::subscribe().
  Subscription subscribe(Subscribe wanted, FeedHandler handler) {
    return Subscription(subscriptions_->add(std::move(wanted), std::move(handler)));
  }
  [[nodiscard]] Result<ReadTxn> read() {
    if (data_dir_.program().pass().is_pending) [[unlikely]] {
      if (auto why = unverified()) return fail(std::move(*why));
    }
    // A fenced store has the better explanation.
    if (auto why = data_dir_.store().unreadable(); why && !data_dir_.store().fenced()) [[unlikely]]
      return fail(std::move(*why));
    return data_dir_.store().read();
  }
  /// Set until the program is known to fit the rows. So long, the member refuses reads and commands.
  std::optional<Error> unverified() const { return data_dir_.program().unverified(); }
  std::uint64_t applied_time() const { return data_dir_.store().machine().applied_time(); }
  std::shared_ptr<const AgreedTime> agreed_time() const { return agreed_time_; }

  /// See Applier::read_at().
  void read_at(Index index, std::function<void(Result<ReadTxn>)> done) { assembly_->read_at(index, std::move(done)); }

  Status status() const { return assembly_->status(); }
  Metrics metrics() const { return assembly_->metrics(); }
  std::vector<Recent> history() const { return assembly_->history(); }
  bool is_leader() const { return assembly_->is_leader(); }
  ClusterId cluster_id() const { return assembly_->cluster_id(); }
  std::optional<MemberInfo> leader() const { return assembly_->leader(); }

  const Options& options() const { return options_; }
  /// DB::open() waits until this entry is applied. 0 if this
  /// member first needs another database.
  Index committed_at_start() const { return committed_at_start_; }
  /// For tests that check a member from outside: its files, its consensus core and its votes.
  const datadir::DataDir& storage() const { return data_dir_; }
  const raft::Core& core() const { return assembly_->core(); }
  const Confirming& confirming() const { return assembly_->confirming(); }
  std::uint64_t session() const { return calls_.session(); }
  std::size_t pending_calls() const { return calls_.size(); }
  /// Thread: any.
  const std::shared_ptr<BlockedCalls>& blocked_calls() const { return calls_.blocked(); }
  /// See StoredSchema::revision(). Requires: the member is not being closed.
  std::uint64_t schema_revision() const;

 private:
  void convert_and_send(Interface::Calls calls, std::string_view name, std::span<const std::string_view> args,
                        Done done, const CallOptions& call, std::uint64_t until, state::CallerName caller);
  void send(std::string_view name, std::span<const std::string_view> args, Done done, const CallOptions& call,
            std::uint64_t until, const state::CallerName& caller);
  Member(Options options, datadir::DataDir data_dir);

  Result<state::StepCall> complete_step(std::string_view name, std::span<const std::string_view> args);
  std::optional<Error> refuse(std::string_view name, std::span<const std::string_view> args,
                              const state::RequestName& request, const state::CallerName& caller) const;
  Duration deadline(const CallOptions& call, Duration now) const;
  void submit(Reads::Barrier barrier, const CallOptions& call);
  Address advertised() const;
  void ask(std::function<void(Result<void>)> done, std::function<void(std::function<void(Result<void>)>)> begin);

  const Options options_;
  datadir::DataDir data_dir_;
  const Index committed_at_start_;
  const std::vector<std::string> command_names_;  ///< sorted
  const Interface interface_;
  std::mutex closing_mutex_;  // keeps close() from releasing the store while complete_step() reads it
  bool is_closed_ = false;    // guarded by closing_mutex_
  Calls calls_;
  const std::shared_ptr<AgreedTime> agreed_time_ = std::make_shared<AgreedTime>();
  std::atomic<std::size_t> barriers_ = 0;  ///< number of barriers that wait
  Loop* loop_ = nullptr;
  Executor* bulk_ = nullptr;
  std::unique_ptr<Subscriptions> subscriptions_;  ///< after start(), like assembly_
  std::unique_ptr<Assembly> assembly_;
};

}  // namespace flotilla::member
