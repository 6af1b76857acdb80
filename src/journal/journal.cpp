#include "journal/journal.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/assert.hpp"
#include "base/log_sink.hpp"

namespace flotilla::journal {
namespace {

// How long one call of the archive's file system may take.
constexpr std::chrono::seconds write_timeout{60};
constexpr std::chrono::seconds read_timeout{2};
constexpr std::chrono::seconds closing_timeout{5};
/// A round ends after this many items, so that retention also runs while the spool is long.
constexpr unsigned items_per_round = 32;

std::unique_ptr<files::DeadlineFileSystem> with_deadline(files::FileSystem* files, std::chrono::seconds timeout) {
  return files == nullptr ? nullptr : std::make_unique<files::DeadlineFileSystem>(*files, timeout);
}

}  // namespace

Journal::Journal(files::FileSystem& files, Options options, const Start& start)
    : files_(files),
      options_(std::move(options)),
      start_(start),
      writing_(with_deadline(start.archive, write_timeout)),
      reading_(with_deadline(start.archive, read_timeout)),
      lineage_(files, options_.data_dir),
      backlog_(options_.journal_memory_bytes_max),
      spool_(files, options_),
      archiver_({archive_files(), files, options_, lineage_}, start.member, start.applied, start.log_end, start.time),
      finder_({reading_ ? *reading_ : files, files, options_, lineage_}, archiver_),
      drained_through_(start.applied.index) {}

Result<std::unique_ptr<Journal>> Journal::open(files::FileSystem& files, const Options& options, const Start& start) {
  std::unique_ptr<Journal> journal(new Journal(files, options, start));
  if (const auto loaded = journal->lineage_.load(); !loaded) {
    if (loaded.error() != Errc::damaged) return fail(loaded.error());
    log_line(options.log_sink, LogLevel::warning, "{}. The journal goes on without it", loaded.error().message());
  }
  if (const auto loaded = journal->spool_.load(start.applied); !loaded) return fail(loaded.error());
  return journal;
}

void Journal::begin_closing() {
  is_closing_ = true;
  if (writing_) writing_->limit(closing_timeout);
  if (reading_) reading_->limit(read_timeout);
}

void Journal::expect_digests(const std::vector<DigestAt>& digests, const ClusterId& cluster, std::uint64_t time) {
  expected_.assign(digests.begin(), digests.end());
  expected_fork_ = {Fork::Kind::changed_replay, cluster, start_.applied.index, time};
}

Result<void> Journal::inherit(files::FileSystem& files, const std::filesystem::path& data_dir) {
  Options options;
  options.data_dir = data_dir;
  Spool source(files, options);
  // An unreadable spool only leaves a gap, and must not prevent the rescue of the data.
  static_cast<void>(source.load(start_.applied));
  Result<void> done = files_.make_directory(options_.data_dir / spool_name);
  for (std::uint64_t sequence = 0; done;) {
    std::optional<SpoolItem> item = source.next(sequence).value_or(std::nullopt);  // an unreadable file leaves a gap
    if (!item) break;
    sequence = item->sequence;
    const Index last = std::min(item->trusted, start_.applied.index);
    if (last <= item->volume.before.index) continue;
    item->volume = item->volume.truncated_after(last);
    done = spool_.add(std::move(*item));
  }
  return done;
}

/// Compares the volume with the digests of expect_digests(). At the first difference, it records a fork after the last
/// entry whose digest matched.
Result<void> Journal::detect_changed_replay(const Backlog::Waiting& waiting) {
  if (waiting.is_only_invalidation) {
    // The database has diverged, so the other members have not accepted a changed replay that is still unconfirmed.
    expected_.clear();
    return lineage_.remove_if(
        [&](const Fork& fork) { return fork == expected_fork_ && fork.index >= waiting.wrong_after; });
  }
  bool has_changed = false;
  waiting.volume.each([&](Index index, const state::EffectRecord& record, std::string_view) {
    while (!expected_.empty() && expected_.front().index < index) expected_.pop_front();
    if (expected_.empty() || expected_.front().index != index) return !expected_.empty();
    has_changed = expected_.front().digest != record.digest;
    if (!has_changed) expected_fork_.index = index;
    return !has_changed;
  });
  return has_changed ? lineage_.add(expected_fork_).map([&] { expected_.clear(); }) : Result<void>();
}

/// Hands the volumes whose entries are durable in the log to `take`, oldest first, and removes them from the backlog.
/// Requires: drain_mutex_ is held.
template <class Take>
Result<void> Journal::drain_backlog(Take take) {
  while (const auto waiting = backlog_.oldest(durable_)) {
    Result<void> done = detect_changed_replay(*waiting);
    if (done && waiting->wrong_after) {
      spool_.distrust_after(*waiting->wrong_after);
      done = take({SpoolItem::Kind::invalidation, {.agreed = *waiting->wrong_after}, {}, waiting->number});
    }
    if (done && !waiting->is_only_invalidation)
      done = take({SpoolItem::Kind::own, waiting->volume, start_.log_end, waiting->number, waiting->gap_reason});
    if (!done) return done;
    if (!waiting->is_only_invalidation) drained_through_ = waiting->volume.last.index;
    backlog_.written(waiting->number);
  }
  return {};
}

Result<void> Journal::spool(std::uint64_t newest) {
  durable_ = std::max(durable_.load(), newest);
  const std::unique_lock draining(drain_mutex_, std::try_to_lock);
  if (!draining) return fail(Errc::in_use, "the spool has failed, so the records go directly to the archive");
  Result<void> done = drain_backlog([&](const SpoolItem& item) { return spool_.add(item); });
  const std::lock_guard lock(mutex_);
  spool_failure_ = done ? std::nullopt : std::optional(done.error());
  return done;
}

Result<void> Journal::spool_fetched(Volume volume) {
  const Span span{volume.before.index, volume.last.index};
  volume.agreed = span.last;
  return spool_.add({SpoolItem::Kind::fetched, std::move(volume)}).map([&] { note_found(span); });
}

Result<void> Journal::archive(const SpoolItem& item) {
  return archiver_.take(item).map([&] { archived_ = std::max(archived_.load(), item.number); });
}

Result<bool> Journal::copy_spooled() {
  for (unsigned count = 0; count < (is_closing_ ? 1 : items_per_round); ++count) {
    // This is read before the item, because a later confirmation may be about a database that has replaced this one.
    const Index agreed = backlog_.readable();
    auto next = spool_.next();
    if (!next) return fail(next.error());
    std::optional<SpoolItem>& item = *next;
    if (!item) return false;
    // More of the volume may have been confirmed while it waited in the spool.
    if (item->kind == SpoolItem::Kind::own && item->trusted >= item->volume.before.index)
      item->volume.agreed = std::max(item->volume.agreed, std::min(agreed, item->trusted));
    Result<void> done = archive(*item);
    if (done) done = spool_.archived(item->sequence, consumed_);
    if (!done) return fail(done.error());
  }
  return spool_.state().bytes > 0;
}

Result<bool> Journal::copy(const ClusterId& cluster) {
  if (!has_archive()) return false;
  const Result<bool> has_more = archiver_.begin_round(cluster).and_then([&] { return copy_spooled(); });
  Result<void> done = has_more.map([](bool) {});
  std::unique_lock lock(mutex_);
  const bool bypasses_spool = done && spool_failure_;
  lock.unlock();
  if (bypasses_spool) {
    // The archive matters most when the data disk fails. To keep the order, the spool must have been emptied first.
    const std::lock_guard draining(drain_mutex_);
    if (spool_.state().bytes == 0) done = drain_backlog([&](const SpoolItem& item) { return archive(item); });
  }
  static_cast<void>(spool_.release(consumed_));  // the next round tries again
  return archiver_.end_round(done, !has_more.value_or(true)).map([&] { return *has_more; });
}

Result<void> Journal::write(const ClusterId& cluster, std::uint64_t newest, const files::Cancelled& cancelled) {
  static_cast<void>(spool(newest));  // copy() also works without the spool
  for (;;) {
    const Result<bool> has_more = copy(cluster);
    if (!has_more.value_or(false)) return has_more.map([](bool) {});
    if (cancelled && cancelled()) return fail(Errc::timeout, "the archive is too slow");
  }
}

Status::Journal Journal::report() const {
  Status::Journal status = archiver_.report();
  status.spool_bytes = spool_.state().bytes;
  const std::lock_guard lock(mutex_);
  if (!status.failure) status.failure = spool_failure_;
  return status;
}

Index Journal::lost_through() const {
  return std::max(backlog_.state().lost_through, spool_.state().lost_through);
}

/// Searches the backlog, the spool and the archive in the order in which volumes move, so it cannot miss one that moves
/// meanwhile.
Result<std::optional<Found>> Journal::read(Index position) const {
  if (position >= backlog_.state().agreed) return std::nullopt;
  // While an invalidation is on its way, the places that it has not reached may offer records of the old database.
  const auto invalidation_pending = [] {
    return fail(Errc::io_error, "its archive has not noted yet that its database was replaced");
  };
  Index readable = backlog_.readable();
  if (position >= readable) return invalidation_pending();
  const std::optional<Volume> waiting = backlog_.find(position.next());
  auto local = waiting ? std::optional(Found{*waiting, waiting->last.index}) : spool_.read(position);
  if (!local) return local;
  std::optional<Found>& found = *local;
  if (!found) readable = std::min(readable, spool_.state().wrong_after);
  if (position >= readable) return invalidation_pending();
  Result<Found> any = found ? std::move(*found) : finder_.read(position, missing_everywhere_);
  if (!any) return fail(any.error());
  any->through = std::min(any->through, readable);
  FLOTILLA_ASSERT(position < any->through);  // otherwise, a reader would never advance
  note_found({position, any->through});
  return std::move(*any);
}

Result<std::optional<std::uint64_t>> Journal::digest_at(Index index) const {
  if (index > backlog_.state().agreed) return std::nullopt;
  // The digest is both in the volume that continues after the entry and in the one that contains it.
  auto found = read(index);
  if (index && !found.value_or(std::nullopt)) {
    auto earlier = read(index.previous());
    if (earlier || found) found = std::move(earlier);
  }
  return found.map([&](const std::optional<Found>& one) {
    const auto fingerprint = one ? one->volume.fingerprint_at(index) : std::nullopt;
    return fingerprint ? std::optional(fingerprint->digest) : std::nullopt;
  });
}

Coverage Journal::coverage(const std::vector<Index>& positions) const {
  const Index last = std::min(backlog_.readable(), drained_through_.load());
  return finder_.coverage(spool_.spans(), positions, last);
}

void Journal::note_missing_everywhere(Index index) {
  const std::lock_guard lock(mutex_);
  missing_everywhere_ = std::max(missing_everywhere_.load(), index);
}

void Journal::note_found(const Span& span) const {
  Index missing = missing_everywhere_;
  if (missing && span.continues(missing.previous())) missing_everywhere_.compare_exchange_strong(missing, Index());
}

}  // namespace flotilla::journal
