#include "member/storage/compaction.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <exception>
#include <filesystem>
#include <limits>
#include <new>
#include <span>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/assert.hpp"

namespace flotilla::member {

namespace {

constexpr std::size_t chunk_bytes_min = 1u << 20;
constexpr std::size_t chunk_bytes_max = 64u << 20;
/// Batches that are applied to the copy in one task, while commands wait. With fewer, the copy might never catch up.
constexpr std::size_t slice_batches = 4;

}  // namespace

struct Compaction::Run {
  // This has more than ten fields because several threads work on one compaction. Each uses its own group of them.
  Done done;
  std::filesystem::path made;
  std::atomic<bool> ended = false;
  std::shared_ptr<const void> redo_hold;  ///< the copy's checkpoint may be older than that of the database
  // Used on the loop only:
  Phase phase = Phase::catching_up;
  Index needed;                                                   ///< first log entry that the copy may still need
  std::uint64_t gap = std::numeric_limits<std::uint64_t>::max();  ///< entries behind, in the last round
  std::size_t chunk_bytes = chunk_bytes_min;                      ///< size of one read from the log
  std::uint64_t chunk_entries = 0;                                ///< number of entries in the last read
  // Used on the apply executor, or on another executor while apply has no task for this run:
  bool uses_reserve = false;  ///< the disk was already short of space when the copy began
  std::optional<state::Directory::Staged> staged;
  std::unique_ptr<state::Store> copy;
  std::shared_ptr<state::NewCheckpoint> checkpoint;
  bool again = false;  ///< the work of on() needs another task
  bool paused = false;
  bool fault = false;              ///< the error is a local fault, after which the member stops
  std::filesystem::path replaced;  ///< the old database, which can be deleted
};

Compaction::Compaction(Parts parts, const Options& options, Events events)
    : parts_(parts), options_(options), events_(std::move(events)) {}

Compaction::~Compaction() {
  if (run_) run_->ended = true;
}

std::optional<Index> Compaction::first_needed() const {
  const auto ending = ending_.lock();
  if (!ending) return run_ ? std::optional(run_->needed) : std::nullopt;
  return run_ ? std::min(run_->needed, *ending) : *ending;
}

/// Runs `work` on `executor`, then `then` on the loop. An error ends the run.
template <class Work, class Then>
void Compaction::on(Executor& executor, const std::shared_ptr<Run>& run, Work work, Then then) {
  executor.post([this, run, &executor, &loop = parts_.loop, work = std::move(work), then = std::move(then)]() mutable {
    if (run->ended) return;
    auto result = [&]() -> Result<void> {
      try {
        return work();
      } catch (const std::bad_alloc&) {
        if (!run->fault) return fail(Errc::disk_full, "there is too little memory for the copy");
        return fail(Errc::stopped, "out of memory");
      } catch (const std::exception& thrown) {  // a broken invariant
        run->fault = true;
        return fail(Errc::stopped, thrown.what());
      }
    }();
    if (std::exchange(run->again, false)) return on(executor, run, std::move(work), std::move(then));
    loop.post([this, run, result = std::move(result), then = std::move(then)]() mutable {
      if (run->ended) return;
      if (!result) return failed(run, result.error());
      then();
    });
  });
}

void Compaction::begin(Done done) {
  FLOTILLA_ASSERT_ON(parts_.loop);
  if (run_) return done(fail(Errc::in_use, "another compaction is running; this one was not started"));
  run_ = std::make_shared<Run>();
  run_->done = std::move(done);
  run_->needed = parts_.store.applied_index();
  run_->redo_hold = parts_.store.disk().hold_redo_log();
  run_->made = parts_.directory.compacted(++runs_);
  on(
      parts_.bulk, run_,
      [&store = parts_.store, run = run_, usual = options_.disk_reserve_bytes,
       find_reserve = events_.reserve]() -> Result<void> {
        const Result<std::uint64_t> reserve = find_reserve ? find_reserve() : usual;
        if (!reserve) return fail(reserve.error());
        // If this frees more than it needs meanwhile, it may use the reserve. On a full disk, it may be the only help.
        // But as long as commands have room, it must not displace records that wait for the archive.
        const bool displaces_records = *reserve > usual && store.disk().free_disk_bytes() > usual;
        const bool frees_more = store.disk().file_bytes() > 2 * store.disk().contents_bytes() && !displaces_records;
        run->uses_reserve = frees_more && store.disk().free_disk_bytes() < store.disk().contents_bytes() + *reserve;
        return store.disk().compact_to(run->made, frees_more ? 0 : *reserve, [&] { return run->ended.load(); });
      },
      [this, run = run_] { open(run); });
}

void Compaction::open(const std::shared_ptr<Run>& run) {
  on(
      parts_.apply, run,
      [run, &directory = parts_.directory, &store = parts_.store]() -> Result<void> {
        auto staged = directory.stage(run->made);
        // Nothing more is written after a failed sync (docs/design.md, "The log is LMDB's write-ahead log").
        run->fault = !staged && staged.error() != Errc::disk_full;
        if (!staged) return fail(staged.error());
        run->staged = std::move(*staged);
        auto copy = store.open_compacted(run->staged->path);
        if (!copy) return fail(copy.error());
        run->copy = std::move(*copy);
        return {};
      },
      [this, run] { catch_up(run); });
}

/// While apply goes on, the copy only has to come close. While apply pauses, the copy has to get every entry.
void Compaction::catch_up(const std::shared_ptr<Run>& run) {
  const Index applied = run->copy->applied_index();
  const Index goal = parts_.store.applied_index();
  const std::uint64_t gap = goal > applied ? goal - applied : 0;
  const bool paused = run->phase == Phase::paused;
  if (gap <= (paused ? 0 : slice_batches * options_.batch_entries_max)) return caught_up(run);
  const std::uint64_t gap_before = std::exchange(run->gap, gap);
  if (!paused && gap >= gap_before) {
    // The gap no longer shrinks. If the last read covered it, the copy cannot come closer. Otherwise larger reads help,
    // because the log is read only between two writes.
    if (gap_before <= run->chunk_entries) return caught_up(run);
    run->chunk_bytes = std::min(2 * run->chunk_bytes, chunk_bytes_max);
  }
  // This read does not ask for the term of the previous entry, because the log may begin here.
  parts_.log_writer.read(applied.next(), Term{}, run->chunk_bytes, [this, run, goal](LogWriter::Slice slice) {
    if (run->ended) return;
    auto& entries = slice.entries;
    while (!entries.empty() && entries.back().index > goal) entries.pop_back();
    if (entries.empty()) return failed(run, Error(Errc::stopped, "the log lacks entries that the copy needs"));
    run->chunk_entries = entries.size();
    apply(run, std::move(entries));
  });
}

/// Applies one slice per task, because commands wait while the task runs. Each task queues the next one itself. If the
/// loop queued it, any number of batches could run in between.
void Compaction::apply(const std::shared_ptr<Run>& run, std::vector<raft::Entry> entries) {
  on(
      parts_.apply, run,
      [run, chunk = std::move(entries), end = std::size_t{0}, &options = options_]() mutable -> Result<void> {
        const std::size_t from = end;
        for (std::size_t bytes = 0; end < chunk.size() && end - from < slice_batches * options.batch_entries_max &&
                                    bytes < slice_batches * options.batch_bytes_max;) {
          bytes += raft::record_bytes(chunk[end++]);
        }
        const auto outcomes = run->copy->apply(std::span(chunk).subspan(from, end - from));
        if (!outcomes) return fail(outcomes.error());
        while (end > from && chunk[end - 1].index > run->copy->applied_index()) --end;  // it may have stopped early
        // Since its checkpoint, the copy cannot reuse pages. Commands need the reserve more than it does.
        const bool grows = run->copy->disk().grown_bytes() > options.disk_reserve_bytes / 4;
        if (grows && !run->uses_reserve && run->copy->disk().free_disk_bytes() < options.disk_reserve_bytes) {
          return fail(Errc::disk_full, "no space for the copy, because commands changed too much meanwhile");
        }
        run->again = end < chunk.size();
        return {};
      },
      [this, run] { catch_up(run); });
}

void Compaction::caught_up(const std::shared_ptr<Run>& run) {
  switch (run->phase) {
    case Phase::catching_up: return checkpoint(run);
    case Phase::checkpointed: return pause(run);
    case Phase::paused: return change_over(run);
  }
}

void Compaction::checkpoint(const std::shared_ptr<Run>& run) {
  on(
      parts_.apply, run,
      [run]() -> Result<void> {
        auto begun = run->copy->disk().begin_checkpoint();
        if (!begun) return fail(begun.error());
        run->checkpoint = std::move(*begun);
        return {};
      },
      [this, run] {
        if (!events_.sync_log) return finish_checkpoint(run);
        events_.sync_log([this, run] {
          if (!run->ended) finish_checkpoint(run);
        });
      });
}

void Compaction::finish_checkpoint(const std::shared_ptr<Run>& run) {
  on(
      parts_.bulk, run,
      [run]() -> Result<void> {
        const auto done = run->copy->disk().finish_checkpoint(*run->checkpoint, [run] { return run->ended.load(); });
        run->checkpoint.reset();
        if (!done) return fail(done.error());
        return {};
      },
      [this, run] {
        run->needed = run->copy->disk().last_checkpoint().index;
        run->phase = Phase::checkpointed;
        run->gap = std::numeric_limits<std::uint64_t>::max();
        catch_up(run);
      });
}

void Compaction::pause(const std::shared_ptr<Run>& run) {
  on(
      parts_.apply, run,
      [run, &applier = parts_.applier]() -> Result<void> {
        applier.pause();
        run->paused = true;
        return {};
      },
      [this, run] {
        run->phase = Phase::paused;
        catch_up(run);
      });
}

void Compaction::change_over(const std::shared_ptr<Run>& run) {
  on(
      parts_.apply, run,
      [run, &directory = parts_.directory, &store = parts_.store]() -> Result<void> {
        // If a snapshot was installed during the compaction, the database is already compact.
        if (store.applied_index() != run->copy->applied_index()) {
          return fail(Errc::stopped, "a snapshot has replaced the database");
        }
        if (auto damage = store.disk().damage())
          return fail(std::move(*damage));  // the copy would have it, but not the mark
        if (store.applied().digest != run->copy->applied().digest) {
          return fail(Errc::diverged,
                      "a command had a different effect when it ran again for the copy, so it depends on more "
                      "than its arguments and its transaction");
        }
        run->fault = true;  // until here, running out of memory has affected only the copy
        const auto adopted = store.adopt(*run->copy, [&] { return directory.publish(*run->staged); });
        run->fault = !adopted && adopted.error() != Errc::disk_full;
        if (!adopted) return adopted;
        run->staged.reset();
        run->replaced = directory.replaced();
        return {};
      },
      [this, run] { end(run, {}); });
}

void Compaction::failed(const std::shared_ptr<Run>& run, const Error& error) {
  if (run->fault) events_.failed(error);
  if (!run->ended) end(run, fail(Error(error.code(), error.message() + "; the database is unchanged", error)));
}

void Compaction::abort(const Error& why) {
  if (run_) end(run_, fail(why));
}

void Compaction::end(std::shared_ptr<Run> run, Result<void> result) {
  FLOTILLA_ASSERT_ON(parts_.loop);
  FLOTILLA_ASSERT(run == run_);
  run->ended = true;
  // Apply may be in the middle of the change-over. After it, a restart returns to the copy's checkpoint, which may be
  // older than the one that the store still reports.
  auto needed = std::make_shared<const Index>(*first_needed());
  ending_ = needed;
  run_.reset();
  parts_.apply.post([run, needed = std::move(needed), &applier = parts_.applier, &loop = parts_.loop]() mutable {
    if (run->paused && !run->fault) applier.go_on();
    loop.post([needed = std::move(needed)] {});
  });
  // `replaced` may be read only after a success. Otherwise apply may still be running a change-over, which sets it.
  std::filesystem::path replaced = result ? std::exchange(run->replaced, {}) : std::filesystem::path();
  // Earlier tasks on the bulk executor may still use the copy, so this waits until they have ended.
  parts_.bulk.post([run, replaced = std::move(replaced), &checkpoint = parts_.checkpoint, &apply = parts_.apply,
                    &files = parts_.directory.files()]() mutable {
    // A checkpoint may still be using the old database, so this waits for it as well.
    checkpoint.post([run, replaced = std::move(replaced), &apply, &files] {
      state::Directory::discard(replaced, files);
      apply.post([run, &files] {
        run->checkpoint.reset();
        run->copy.reset();
        if (run->fault) return;
        state::Directory::discard(run->made, files);
        state::Directory::discard(run->replaced, files);  // set by a change-over that end() did not wait for
        if (run->staged) state::Directory::discard(run->staged->path, files);
      });
    });
  });
  run->done(std::move(result));
}

namespace {

constexpr Duration look_interval = std::chrono::seconds(10);
/// Shortest time between two compactions, even if the first one failed.
constexpr Duration compaction_pause = std::chrono::minutes(10);
constexpr Duration short_pause = std::chrono::minutes(1);
/// A member is idle if it has applied at most this many entries since the last look.
constexpr std::uint64_t quiet_entries = 1000;
/// Smaller files are not worth the work.
constexpr std::uint64_t file_bytes_min = 24u << 20;
/// Within this time, a checkpoint usually makes room in a full map.
constexpr Duration compaction_patience = std::chrono::seconds(2);

}  // namespace

/// A large value needs adjacent pages, so a map can be full although many pages are free.
bool IdleCompaction::is_stuck(bool map_is_full) {
  const Index applied = store_.applied_index();
  if (std::exchange(stuck_after_, applied) != applied || !map_is_full) stuck_at_ = loop_.now() + compaction_patience;
  if (loop_.now() < stuck_at_) return false;
  stuck_at_ = loop_.now() + short_pause;
  const std::uint64_t file = store_.disk().file_bytes();
  return file > store_.disk().contents_bytes() + file / 32;  // half of the smallest share that the reserve has
}

bool IdleCompaction::due(Space::Shortage shortage) {
  FLOTILLA_ASSERT_ON(loop_);
  if (is_stuck(shortage.map)) return true;
  if (loop_.now() < next_look_) return false;
  next_look_ = loop_.now() + look_interval;
  const Index applied = store_.applied_index();
  const std::uint64_t file = store_.disk().file_bytes();
  // One large command makes the file grow long before its pages count as contents, and the copy would run it again.
  const bool grows = file > std::exchange(last_file_bytes_, file) + file_bytes_min;
  const bool quiet = applied - std::exchange(last_seen_, applied) <= quiet_entries && !grows;
  // The next copy gets a whole map, because that fitted beside this one before.
  if (const std::uint64_t map = store_.disk().map_bytes(); map < options_.map_size && file > map / 2) {
    next_look_ = loop_.now() + short_pause;
    return true;
  }
  if (!quiet || file < file_bytes_min) return false;
  // In normal use, the file may grow to `usual` bytes (checkpoints.hpp). It must be twice as large, or it would be
  // compacted again and again.
  // On a disk without space, every unused page counts.
  const std::uint64_t contents = store_.disk().contents_bytes();
  const std::uint64_t growth = shortage.disk ? 0 : 3 * store_.disk().growth_allowed(options_);
  if (file < 2 * (contents + growth)) return false;
  next_look_ = loop_.now() + (shortage.disk ? short_pause : compaction_pause);
  return true;
}

}  // namespace flotilla::member
