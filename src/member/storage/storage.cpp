#include "member/storage/storage.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/advice.hpp"
#include "base/log_sink.hpp"
#include "datadir/journal_run.hpp"

namespace flotilla::member {

Storage::Storage(const Context& context, Replication& replication, Applying& applying, Announcer& announcer,
                 Snapshots::Installed installed)
    : context_(context),
      driver_(replication.driver()),
      journaling_(context, driver_.core(), applying.confirming().voter(), replication.log_upkeep().syncer()),
      checkpoints_(
          context.platform.loop, context.platform.apply, context.platform.checkpoint, context.data_dir.store(),
          context.options,
          {.sync_log = journaling_.syncer(),
           .failed =
               [&context](const Error& error) {
                 context.fail_stop(disk_fault(error.code(), "the database cannot be made durable: " + error.message(),
                                              context.options.durability, error));
               }}),
      compaction_(
          {.loop = context.platform.loop,
           .apply = context.platform.apply,
           .bulk = context.platform.bulk,
           .checkpoint = context.platform.checkpoint,
           .log_writer = driver_.log_writer(),
           .applier = applying.applier(),
           .store = context.data_dir.store(),
           .directory = context.data_dir.directory()},
          context.options,
          {.sync_log = journaling_.syncer(),
           .failed =
               [&context](const Error& error) {
                 context.fail_stop(Error(error.code(),
                                         fmt::format("it is unknown whether the compacted database is in use: {}. "
                                                     "Nothing is lost: restart this member",
                                                     error.message()),
                                         error));
               },
           .reserve =
               [&context] { return datadir::reserve_for_optional_work(context.data_dir.journal(), context.options); }}),
      idle_compaction_(context.platform.loop, context.data_dir.store(), context.options),
      space_(context.platform.loop, context.platform.log, context.data_dir, context.options,
             applying.applier().waits_for_space()),
      snapshots_(context,
                 {.driver = driver_,
                  .applying = applying,
                  .compaction = compaction_,
                  .store = context.data_dir.store(),
                  .directory = context.data_dir.directory(),
                  .announcer = announcer},
                 std::move(installed)),
      retention_({.loop = context.platform.loop,
                  .driver = driver_,
                  .checkpoints = checkpoints_,
                  .compaction = compaction_,
                  .snapshots = snapshots_},
                 context.options) {
  keep_records_for_others();  // a checkpoint may come before the first tick
}

void Storage::keep_records_for_others() {
  checkpoints_.keep_records_for_others(driver_.core().configuration().members.size() > 1);
}

void Storage::compact(const Trouble& trouble, Compaction::Done done) {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  const state::Store& store = context_.data_dir.store();
  const std::uint64_t before = store.disk().file_bytes();
  if (trouble.data) return done(fail(*trouble.data));
  if (!compaction_.running()) {
    log_line(context_.options.log_sink, LogLevel::info, "compacting a database file of {} bytes", before);
  }
  compaction_.begin([this, &store, before, done = std::move(done)](Result<void> result) {
    if (result) {
      log_line(context_.options.log_sink, LogLevel::info, "the database file has {} bytes instead of {}",
               store.disk().file_bytes(), before);
    } else {
      log_line(context_.options.log_sink, LogLevel::warning, "the database was not compacted: {}",
               result.error().message());
    }
    done(std::move(result));
  });
  driver_.schedule();
}

bool Storage::wants_compaction() {
  const state::Store& store = context_.data_dir.store();
  const auto searched = std::chrono::duration_cast<Duration>(store.disk().page_search_time());
  fragmentation_.observe(context_.platform.loop.now(), searched, [&] {
    const std::uint64_t free = store.disk().free_disk_bytes();
    return Fragmentation::Sizes{store.disk().file_bytes(), store.disk().contents_bytes(),
                                free - std::min(free, context_.options.disk_reserve_bytes)};
  });
  const bool is_due = idle_compaction_.due(space_.shortage());
  return !compaction_.running() && (is_due || fragmentation_.take_compaction());
}

void Storage::tick(const Trouble& trouble) {
  journaling_.tick();
  scrubber_.tick();
  keep_records_for_others();
  checkpoints_.tick();
  if (wants_compaction()) compact(trouble, [](const Result<void>&) {});
  snapshots_.tick();
  if (trouble.needs_log) return;
  retention_.tick(trouble.is_disk_full);
  if (const auto first = scrubber_.take_wanted_trim(); first && !trouble.data) drop_damaged_log(*first);
}

/// Removes the damaged entries before `first` from the log. That needs a checkpoint that includes them.
void Storage::drop_damaged_log(Index first) {
  if (checkpoints_.index().next() < first && !checkpoints_.is_busy()) checkpoints_.take([](const Result<void>&) {});
  retention_.drop_before(first);
}

void Storage::stop(const Error& why) {
  journaling_.stop();
  scrubber_.stop();
  checkpoints_.stop(why);
  compaction_.abort(Error(why.code(), "this member ended before the compaction was complete"));
}

void Storage::report(Status& status) const {
  checkpoints_.report(status);
  status.compacting = compaction_.running();
  status.fragmented = fragmentation_.slows_puts();
  space_.report(status);
  snapshots_.report(status);
  journaling_.report(status);
  scrubber_.report(status);
}

}  // namespace flotilla::member
