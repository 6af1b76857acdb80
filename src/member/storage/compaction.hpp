// Online compaction replaces the database with a copy without unused pages, while commands and reads go on.
//
// 1. The bulk executor copies the newest transaction to a new directory (state::Disk::compact_to).
// 2. The apply executor opens the copy under its final name, beside the database in use.
// 3. The copy catches up. The apply executor applies entries from the log to it, between the batches of the database in
//    use, until the copy is only one slice behind.
// 4. A checkpoint makes the copy durable. Then step 3 is repeated for the entries that came after it.
// 5. Apply pauses, and the copy gets the last entries. Then the link data/state is switched to the copy, so that a
//    restart uses it.
//
// If the compaction ends before step 5, the database is unchanged.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "base/executor.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "member/apply/applier.hpp"
#include "member/driver/log_writer.hpp"
#include "member/storage/space.hpp"
#include "state/checkpoints/directory.hpp"
#include "state/store.hpp"

namespace flotilla::member {

/// Thread: loop.
class Compaction {
 public:
  struct Parts {
    Executor& loop;
    Executor& apply;
    Executor& bulk;
    Executor& checkpoint;
    LogWriter& log_writer;
    Applier& applier;
    state::Store& store;
    state::Directory& directory;
  };
  struct Events {
    /// See Checkpoints::Events::sync_log.
    std::function<void(std::function<void()> then)> sync_log;
    std::function<void(const Error&)> failed;  ///< a local fault; a restart may use either database
    /// Runs on `bulk`, and returns how many bytes the copy must leave free. Default: Options::disk_reserve_bytes.
    std::function<Result<std::uint64_t>()> reserve = {};
  };
  using Done = std::function<void(Result<void>)>;
  Compaction(Parts parts, const Options& options, Events events);
  ~Compaction();

  /// `done` runs once, on the loop. It gets `in_use` if a compaction is already running.
  void begin(Done done);
  /// Ends the running compaction with `why`. If the replacement of the database has already begun, it still completes.
  void abort(const Error& why);
  bool running() const { return run_ != nullptr; }
  /// The log must keep this entry and all later ones. Returns nullopt if no compaction needs any.
  std::optional<Index> first_needed() const;

 private:
  struct Run;
  enum class Phase : std::uint8_t { catching_up, checkpointed, paused };

  void open(const std::shared_ptr<Run>& run);
  void catch_up(const std::shared_ptr<Run>& run);
  void apply(const std::shared_ptr<Run>& run, std::vector<raft::Entry> entries);
  void caught_up(const std::shared_ptr<Run>& run);
  void checkpoint(const std::shared_ptr<Run>& run);
  void pause(const std::shared_ptr<Run>& run);
  void change_over(const std::shared_ptr<Run>& run);
  void finish_checkpoint(const std::shared_ptr<Run>& run);
  void failed(const std::shared_ptr<Run>& run, const Error& error);
  void end(std::shared_ptr<Run> run, Result<void> result);

  template <class Work, class Then>
  void on(Executor& executor, const std::shared_ptr<Run>& run, Work work, Then then);

  const Parts parts_;
  const Options& options_;
  const Events events_;
  std::shared_ptr<Run> run_;
  /// What the last run needs. It expires when that run can no longer replace the database.
  std::weak_ptr<const Index> ending_;
  std::uint64_t runs_ = 0;
};

/// Decides when a member compacts its database by itself. It does so when most of the file is unused and few entries are
/// applied, or when commands wait for room in a map whose free pages are too scattered for them. It also does so
/// before the database outgrows a map that is smaller than Options::map_size, because address space was short.
/// Thread: loop.
class IdleCompaction {
 public:
  IdleCompaction(const Loop& loop, const state::Store& store, const Options& options)
      : loop_(loop), store_(store), options_(options) {}

  /// Returns whether a compaction should begin now. To be called at every tick.
  bool due(Space::Shortage shortage);

 private:
  bool is_stuck(bool map_is_full);

  const Loop& loop_;
  const state::Store& store_;
  const Options& options_;
  Duration next_look_{};
  Index last_seen_;  ///< applied index at the last look
  std::uint64_t last_file_bytes_ = store_.disk().file_bytes();
  Index stuck_after_;
  Duration stuck_at_{};  ///< when the wait for room after that entry counts as lasting
};

}  // namespace flotilla::member
