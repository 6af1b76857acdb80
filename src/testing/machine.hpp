// One simulated computer: a disk, threads, a clock and the member that runs on them. The member is the real
// member::Member, which is opened, started, stopped and closed as the product does it. LMDB's files are in a real
// directory.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "flotilla/command.hpp"
#include "flotilla/options.hpp"
#include "member/member.hpp"
#include "net/links/mux.hpp"
#include "net/tls/secure_transport.hpp"
#include "testing/files/faulty_file.hpp"
#include "testing/files/memory_file.hpp"
#include "testing/sim_loop.hpp"
#include "testing/sim_transport.hpp"

namespace flotilla::testing {

/// The options of the database, and those of the simulated computer. `data_dir` has LMDB's files; `listen` follows from
/// `host`.
struct MachineOptions : Options {
  MachineOptions() {
    map_size = 4u << 20;
    segment_bytes = 8u << 10;
    disk_reserve_bytes = 0;  // not checked, because the real disk is not the one that is simulated
    pending_bytes_max = 1u << 20;
    pending_calls_max = 1000;
    batch_entries_max = 64;
    batch_bytes_max = 1u << 20;
  }
  std::string host;  ///< "10.0.0.1"
  double clock_rate = 1;
  std::uint64_t clock_ahead = 0;  ///< how far the wall clock is ahead, in microseconds
  Duration disk_delay{};          ///< longest random delay before a log write begins
  Duration apply_delay{};
  Duration apply_time{};  ///< longest random time that a task takes on the apply thread
  Duration loop_delay{};
  Duration bulk_delay{};
  /// Runs when the member's process has ended by itself, also during a start. Only a machine that has this keeps the
  /// state::CommandTrace, and lets its member end the process.
  std::function<void()> on_crash;
};

class Machine {
 public:
  /// Creates an empty disk. What `data_dir` had before is removed.
  Machine(SimScheduler& scheduler, SimNetwork& network, MachineOptions options);
  virtual ~Machine();
  Machine(const Machine&) = delete;
  Machine& operator=(const Machine&) = delete;

  /// Starts the member. Returns the error that DB::open would return.
  Result<void> start(const Commands& commands);
  using Survives = std::function<bool()>;
  /// Simulates a power loss. `survives` decides about each unsynced write. The member may have failed to start.
  void lose_power(const Survives& survives);
  /// Ends the process. Everything that it wrote survives.
  void kill();
  /// Ends the process from inside a command, as a segmentation fault does. Requires: MachineOptions::on_crash.
  [[noreturn]] void crash();
  /// Makes the command that calls this never return. The other threads go on until kill(). During a start, it is a crash().
  [[noreturn]] void hang();
  /// Makes the command that calls this take so much longer. During a start, it does nothing.
  void take_time(Duration span);
  /// Closes the member as DB::close() does: it transfers its leadership, stops, and lets its threads finish. `closed` runs
  /// when it no longer runs, unless something else ended it before.
  void close(std::function<void()> closed = {});
  /// Replaces the disk by an empty one. Requires: the member does not run.
  void erase_disk();

  bool running() const { return running_ != nullptr; }
  /// Requires: running().
  member::Member& member() { return *running_->member; }
  const member::Member& member() const { return *running_->member; }
  Status status() const { return member().status(); }

  /// What the machine's own clock shows, in microseconds since the epoch.
  std::uint64_t wall_clock() const { return true_time() + options_.clock_ahead; }
  const std::string& host() const { return options_.host; }
  Address address() const { return options_.host + ":7000"; }
  /// Changes take effect at the next start.
  MachineOptions& options() { return options_; }
  const MachineOptions& options() const { return options_; }

  /// Whether `actor` is the thread that makes all decisions of this member.
  bool is_loop(const void* actor) const { return running() && actor == &running_->threads->loop; }

  // These stop everything, or only one thread, until the time `until`.

  void pause(Duration until);
  void pause_loop(Duration until) { scheduler_.pause(&running_->threads->loop, until); }
  void pause_disk(Duration until) { scheduler_.pause(&running_->threads->log_loop, until); }
  void pause_apply(Duration until) { scheduler_.pause(&running_->threads->apply_loop, until); }
  void pause_backups(Duration until) { scheduler_.pause(&running_->threads->bulk_loop, until); }
  void pause_copies(Duration until) {
    pause_backups(until);
    scheduler_.pause(&running_->threads->snapshot_loop, until);
  }
  void pause_checkpoints(Duration until) { scheduler_.pause(&running_->threads->checkpoint_loop, until); }
  void pause_feed(Duration until) { scheduler_.pause(&running_->threads->feed_loop, until); }
  void pause_journal(Duration until) { scheduler_.pause(&running_->threads->journal_loop, until); }
  void pause_archive(Duration until) {
    scheduler_.pause(&running_->threads->archive_loop, until);
    scheduler_.pause(&running_->threads->history_loop, until);
  }
  /// Makes the next task of the apply thread take until then.
  void prolong_apply(Duration until) { scheduler_.prolong(&running_->threads->apply_loop, until); }

 protected:
  /// Runs when the member ends, while it can still be examined.
  virtual void ending() {}
  /// Runs when the member has ended, or has failed to start.
  virtual void ended() {}

  files::MemoryFileSystem& disk_files() const { return *files_; }
  files::FaultyFileSystem& faulty_files() const { return *faulty_; }
  std::uint64_t true_time() const { return static_cast<std::uint64_t>(scheduler_.now().count() / 1000); }

  SimScheduler& scheduler_;
  SimNetwork& network_;

 private:
  struct Threads {
    explicit Threads(SimScheduler& scheduler)
        : loop(scheduler),
          log_loop(scheduler),
          apply_loop(scheduler),
          bulk_loop(scheduler),
          snapshot_loop(scheduler),
          checkpoint_loop(scheduler),
          feed_loop(scheduler),
          journal_loop(scheduler),
          archive_loop(scheduler),
          history_loop(scheduler),
          check_loop(scheduler) {}
    SimLoop loop;
    SimLoop log_loop;
    SimLoop apply_loop;
    SimLoop bulk_loop;
    SimLoop snapshot_loop;
    SimLoop checkpoint_loop;
    SimLoop feed_loop;
    SimLoop journal_loop;
    SimLoop archive_loop;
    SimLoop history_loop;
    SimLoop check_loop;
  };
  struct Running {
    Running(SimScheduler& scheduler, SimNetwork& network, const std::string& host,
            std::shared_ptr<net::SecretFile> secrets, std::unique_ptr<member::Member> opened)
        : threads(std::make_unique<Threads>(scheduler)),
          plain(network, threads->loop, host),
          transport(threads->loop, plain, std::move(secrets)),
          mux(threads->loop, transport, {}),
          member(std::move(opened)) {}
    std::unique_ptr<Threads> threads;
    SimTransport plain;
    net::SecureTransport transport;
    net::Mux mux;
    std::unique_ptr<member::Member> member;
    bool closing = false;
  };

  void stop_threads();
  void end_process();
  std::string read_trace() const;
  void write_trace(const std::string& bytes) const;
  void finish_close(const std::function<void()>& closed);
  void end(bool closes = false);

  MachineOptions options_;
  std::unique_ptr<files::MemoryFileSystem> files_;
  std::unique_ptr<files::FaultyFileSystem> faulty_;
  std::shared_ptr<Running> running_;
  std::vector<std::unique_ptr<Threads>> ended_;  ///< events in the network refer to them
  std::uint64_t boot_ = 1;
  std::optional<std::string> trace_at_crash_;  ///< set from the moment of a crash until the member has ended
};

}  // namespace flotilla::testing
