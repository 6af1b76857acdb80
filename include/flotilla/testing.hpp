// Tests of your own commands, without sockets, threads or waiting. Link the library `flotilla-testing` as well.
//
//   #include <iostream>
//   #include <flotilla/standard.hpp>
//   #include <flotilla/testing.hpp>
//
//   // One database. Each command returns what a caller would get.
//   flotilla::testing::Scratch scratch(flotilla::standard_commands());
//   scratch.command("put", {"accounts", "alice", "90"}).value();
//   std::cout << scratch.get("accounts", "alice").value_or("missing") << "\n";
//   const flotilla::Result<void> same = scratch.run_again();  // do the commands depend only on their arguments?
//   if (!same) std::cout << same.error().message() << "\n";
//
//   // A cluster whose members crash, lose power and lose each other. The seed decides what happens.
//   for (std::uint64_t seed = 1; seed <= 3; ++seed) {
//     flotilla::testing::Cluster cluster(flotilla::standard_commands(), {.seed = seed});
//     std::function<void()> client = [&] {
//       cluster.command(cluster.random() % cluster.size(), "put", {"accounts", "bob", std::to_string(seed)}, {});
//       cluster.after(std::chrono::milliseconds(50), client);
//     };
//     client();
//     cluster.run_with_faults(std::chrono::seconds(20));  // takes a fraction of a second
//     const flotilla::Result<void> agreed = cluster.settle();
//     if (!agreed) std::cout << "seed " << seed << ": " << agreed.error().message() << "\n";
//   }
//
// Both classes compare what a command does each time that it runs: its result, and its writes in their order. They find
// commands that use something that changes within one process, such as a clock, random numbers or a global counter. They
// miss what is constant there, such as a global setting or an environment variable. They also miss
// the order of an unordered container, which may only change with another standard library. Only
// Scratch::run_again() waits long enough to find a clock that counts whole seconds.
//
// The members and your commands are the real ones; the threads, the network, the disks and the time are simulated. One
// thread runs everything, so the same seed always gives the same run if the commands are deterministic. LMDB's files
// are in the directory for temporary files.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "flotilla/command.hpp"
#include "flotilla/db.hpp"
#include "flotilla/error.hpp"
#include "flotilla/feed.hpp"
#include "flotilla/options.hpp"
#include "flotilla/passed.hpp"
#include "flotilla/status.hpp"
#include "flotilla/txn.hpp"
#include "flotilla/types.hpp"
#include "flotilla/write.hpp"

namespace flotilla::detail {
class TransactionHost;
}

namespace flotilla::testing {

/// An empty database that runs commands one at a time. It has run DB::migrate(). The constructor throws std::runtime_error
/// if it cannot create the database, or if a command has an invalid name.
class Scratch {
 public:
  explicit Scratch(const Commands& commands);
  ~Scratch();
  Scratch(Scratch&&) noexcept;
  Scratch& operator=(Scratch&&) noexcept;

  /// Runs the newest version of a command. Returns what DB::command() would return, but does not check the limits in
  /// Options, such as entry_bytes_max.
  [[nodiscard]] Result<Bytes> command(std::string_view name, std::initializer_list<std::string_view> args);
  [[nodiscard]] Result<Bytes> command(std::string_view name, std::span<const std::string_view> args);
  /// Runs a typed command (typed.hpp). Returns what DB::call() would return. The Command may be that of an earlier release.
  template <class R, class... P>
  [[nodiscard]] Result<R> call(const Command<R(P...)>& typed, const Passed<P>&... args) {
    const CallOf<R> one = typed(args...);
    return one.result(command_for(one.signature.get(), one.name, one.views()));
  }
  /// Runs a query (model/query.hpp), as DB::query() does.
  template <class R, class... P>
  [[nodiscard]] Result<R> query(const model::Query<R(P...)>& typed, const Passed<P>&... args) const {
    const model::QueryCall<R> call = typed(args...);
    return call.result(query_for(call.signature.get(), call.name, call.args));
  }
  [[nodiscard]] Result<model::Answer<Bytes>> query(std::string_view name, const std::vector<Bytes>& args) const;
  /// Runs a transaction (model/transactions.hpp), as DB::transact() does. To provoke a conflict, let the function call a command.
  template <class F>
  [[nodiscard]] auto transact(F&& function) {
    return detail::Transact<std::remove_reference_t<F>>::run(*host(), function, call_options());
  }
  /// Returns the writes of the last command in order, or none if it failed. After pass_time(), it returns the writes of
  /// the timers.
  const std::vector<Write>& writes() const;
  /// Moves WriteTxn::time() forward, and runs the commands of timers that become due. The time starts at 2020-01-01
  /// 00:00 UTC, and also moves by 1 ms with each command. Returns the error of the first timer whose command failed or
  /// is not registered.
  [[nodiscard]] Result<void> pass_time(std::chrono::microseconds span);

  ReadTxn read() const;
  std::optional<Bytes> get(std::string_view table, std::string_view key) const;

  /// Runs all commands again, in an empty database and in transactions of different sizes, and compares the effects of
  /// each command. It also waits for a second, so that a command that uses the clock sees a different time. Error:
  /// diverged, if a command behaved differently. The message names the first such command and the difference. It also compares each
  /// index with its rows; see model::verify().
  [[nodiscard]] Result<void> run_again() const;
  /// Makes this the caller of the following commands, queries and transactions. An empty name ends that. Requires: the commands include
  /// model::tokens. Throws if the name is not allowed.
  void set_caller(std::string_view name);

 private:
  struct Parts;
  class Host;
  std::shared_ptr<detail::TransactionHost> host();
  CallOptions call_options() const;
  Result<Bytes> command_for(const TypeSignature* caller, std::string_view name, std::span<const std::string_view> args);
  Result<model::Answer<Bytes>> query_for(const TypeSignature* caller, std::string_view name,
                                         const std::vector<Bytes>& args) const;

  std::unique_ptr<Parts> parts_;
};

struct ClusterOptions {
  std::size_t members = 3;  ///< 1 to 9
  std::uint64_t seed = 1;
  /// Options of all members. The simulation sets the directory and the addresses. It limits map_size to 1 GiB,
  /// and segment_bytes to 256 KiB.
  Options options = {};
  /// Receives the log lines of all members, each with the simulated time and the number of the member. Default: none.
  LogSink log_sink = {};
  /// Other builds of the program, whose commands were edited without a new version. A member that run_with_faults() has stopped
  /// starts again with any of them, or with the first program.
  std::vector<Commands> edits = {};
  /// Lets a command behave differently between members. settle() then checks instead that each result that a caller got belongs
  /// to the final history. run_with_faults() causes no power loss then, because that can take a member's newest votes with it.
  bool allow_differences = false;
};

/// A cluster in one thread of this process. Members are numbered from 0. Time passes only inside functions that say so.
///
/// As in a real cluster, a command may run for a call that never takes effect, and may see the writes of such calls. Faults
/// provoke that, so count the results that callers get, rather than the runs of a command.
///
/// A completion runs in the thread that lets the time pass, and may call other functions of the cluster, but none that
/// lets time pass. Functions throw std::logic_error if they are misused, for example if `member` is too large.
class Cluster {
 public:
  /// Starts all members, and lets time pass until they have formed a cluster. Throws std::runtime_error if they cannot.
  explicit Cluster(const Commands& commands, ClusterOptions options = {});
  ~Cluster();
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  std::size_t size() const;
  /// Returns whether the member's process is running. If it is not, calls to it fail with `closed`. A member that has
  /// stopped itself, for example with StopMember, counts as running until you close() it.
  bool is_running(std::size_t member) const;
  /// The member that leads, if any.
  std::optional<std::size_t> leader() const;
  /// Returns the member's DB::status(). The member must be running.
  Status status(std::size_t member) const;

  // ---- calls

  /// Calls a command on `member`, as DB::command() does. `done` may be empty. If it throws, the function that lets time
  /// pass throws the same exception at its end. This also holds for the handlers of subscribe().
  void command(std::size_t member, std::string_view name, std::initializer_list<std::string_view> args, Completion done,
               const CallOptions& call = {});
  void command(std::size_t member, std::string_view name, std::span<const std::string_view> args, Completion done,
               const CallOptions& call = {});
  /// Calls a command, and lets time pass until its result arrives. If the member ends first, the error is outcome_unknown.
  [[nodiscard]] Result<Bytes> command(std::size_t member, std::string_view name,
                                      std::initializer_list<std::string_view> args);
  [[nodiscard]] Result<Bytes> command(std::size_t member, std::string_view name,
                                      std::span<const std::string_view> args);
  /// Does the same for a typed command (typed.hpp). With the Command of an earlier release, this behaves as a Client of that release does.
  template <class R, class... P>
  [[nodiscard]] Result<R> call(std::size_t member, const Command<R(P...)>& typed, const Passed<P>&... args) {
    return call(member, typed(args...));
  }
  template <class R>
  [[nodiscard]] Result<R> call(std::size_t member, const CallOf<R>& typed, CallOptions options = {}) {
    options.signature = typed.signature;
    return typed.result(command_and_wait(member, typed.name, typed.views(), options));
  }
  /// Calls a typed command without waiting: `cluster.command(0, transfer("alice", "bob", 1), [](Result<Cents> left) {})`.
  template <class R>
  void command(std::size_t member, const CallOf<R>& typed, std::type_identity_t<CompletionOf<R>> done,
               CallOptions call = {}) {
    call.signature = typed.signature;
    auto decode = [done = std::move(done)](const Result<Bytes>& result) {
      if (done) done(CallOf<R>::result(result));
    };
    command(member, typed.name, typed.views(), std::move(decode), call);
  }
  /// Runs a query (model/query.hpp) on `member`, as DB::query() does. It lets time pass only if the options ask for a linearizable
  /// result or for `at_least`. With options: `cluster.query(0, best_bid(lot), options)`.
  template <class R, class... P>
  [[nodiscard]] Result<R> query(std::size_t member, const model::Query<R(P...)>& typed, const Passed<P>&... args) {
    return query(member, typed(args...));
  }
  template <class R>
  [[nodiscard]] Result<R> query(std::size_t member, const model::QueryCall<R>& call, model::QueryOptions options = {}) {
    options.signature = call.signature;
    return call.result(query(member, call.name, call.args, options));
  }
  [[nodiscard]] Result<model::Answer<Bytes>> query(std::size_t member, std::string_view name,
                                                   const std::vector<Bytes>& args,
                                                   const model::QueryOptions& options = {});
  /// These two run a transaction (model/transactions.hpp) on `member`, as DB::transact() does, and let time pass until it has ended.
  /// Its function may begin calls, but must not let time pass.
  template <class F>
  [[nodiscard]] auto transact(std::size_t member, F&& function, const CallOptions& call = {}) {
    return detail::Transact<std::remove_reference_t<F>>::run(*host(member), function, call);
  }
  template <class F, class... Arguments>
  [[nodiscard]] auto transact(std::size_t member, std::string_view name, F&& function, const CallOptions& call,
                              const Arguments&... arguments) {
    return detail::Transact<std::remove_reference_t<F>, Arguments...>::run_named(*host(member), name, function, call,
                                                                                 arguments...);
  }
  /// Calls DB::migrate() on `member`, and lets time pass until that returns.
  [[nodiscard]] Result<void> migrate(std::size_t member, const DB::MigrateOptions& options = {});
  /// Begins the next step of the member's program, unless one runs. Returns immediately, so after() may call it.
  void begin_step(std::size_t member, Completion done = {}, std::uint32_t rows_per_second = 100);
  /// Reads what the member has applied.
  ReadResult read(std::size_t member) const;
  [[nodiscard]] Result<std::optional<Bytes>> get(std::size_t member, std::string_view table,
                                                 std::string_view key) const;
  /// Subscribes as DB::subscribe() does. The handler runs while time passes, until the member stops. The member must be
  /// running.
  Subscription subscribe(std::size_t member, Subscribe what, FeedHandler handler);

  // ---- time

  /// The simulated time since the cluster was made.
  std::chrono::nanoseconds now() const;
  void run_for(std::chrono::nanoseconds span);
  /// Lets time pass until `done` returns true, but for at most `limit`. Returns whether `done` returned true.
  bool run_until(const std::function<bool()>& done, std::chrono::nanoseconds limit = std::chrono::minutes(1));
  /// Runs `task` after `delay`, while time passes.
  void after(std::chrono::nanoseconds delay, std::function<void()> task);
  /// Returns a random number that depends only on the seed and on what has happened so far. Use it to decide what your
  /// clients do.
  std::uint64_t random();

  // ---- faults

  /// Ends the process of the member, as kill -9 does. The completions of calls that it has not answered never run.
  void kill(std::size_t member);
  /// Ends the process and loses some or all of the data that was not synced to the disk.
  void lose_power(std::size_t member);
  /// Closes the member as DB::close() does. This lets time pass.
  void close(std::size_t member);
  /// Starts the member again, as DB::open() does. The member must not be running.
  [[nodiscard]] Result<void> start(std::size_t member);
  /// Sets the commands that the member will use from its next start.
  void set_program(std::size_t member, const Commands& commands);
  /// Erases the member's disk. The member must not be running.
  void lose_disk(std::size_t member);
  /// Stops all threads of the member for `span`.
  void pause(std::size_t member, std::chrono::nanoseconds span);
  /// Separates two members.
  void disconnect(std::size_t one, std::size_t other);
  /// Separates the member from all others.
  void isolate(std::size_t member);
  /// Connects all members again.
  void reconnect();
  /// Call this in a command. It ends the process of the member that runs the command, as a segmentation fault does. A supervisor
  /// starts that member again after a moment. It works by throwing StopMember, which the command must let pass.
  [[noreturn]] static void crash();
  /// Call this in a command, in place of the system clock. It returns the simulated clock of the member that runs the command,
  /// which is a second ahead of that of the member before it.
  static std::chrono::system_clock::time_point clock();
  /// Lets time pass while members crash, lose power, restart, pause and get disconnected from each other. A leader that is cut
  /// off runs commands that never count, so this reveals a command that acts outside its transaction. Members may still be down or
  /// separated at the end.
  void run_with_faults(std::chrono::nanoseconds span);

  /// Connects and starts all members, lets time pass until all earlier calls have ended and all members have applied
  /// the same commands, and compares their tables. Errors:
  /// - diverged: a command behaved differently on one member than on another, or when it ran again after a restart. The
  ///   message names the first such command and the difference. Also if an index differs from its rows. With
  ///   ClusterOptions::allow_differences: a result that a caller got does not belong to the final history.
  /// - timeout: the members do not reach the same state within ten simulated minutes. The message says why. First stop
  ///   clients and timers that call commands every few milliseconds, because they keep the members from catching up.
  /// - any error from starting a member.
  [[nodiscard]] Result<void> settle();

 private:
  struct Parts;
  std::shared_ptr<detail::TransactionHost> host(std::size_t member);
  Result<Bytes> command_and_wait(std::size_t member, std::string_view name, std::span<const std::string_view> args,
                                 const CallOptions& call);

  std::unique_ptr<Parts> parts_;
};

}  // namespace flotilla::testing
