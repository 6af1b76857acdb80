#include "journal/journal.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/log_sink.hpp"

namespace flotilla::journal {
namespace {

// How long one call of the archive's file system may take.
constexpr std::chrono::seconds writing_patience{60};
constexpr std::chrono::seconds reading_patience{2};
constexpr std::chrono::seconds closing_patience{5};
/// Retention gets its turn after so many.
constexpr unsigned parcels_per_round = 32;

std::unique_ptr<files::DeadlineFileSystem> with_deadline(files::FileSystem* files, std::chrono::seconds patience) {
  return files == nullptr ? nullptr : std::make_unique<files::DeadlineFileSystem>(*files, patience);
}

}  // namespace

Journal::Journal(files::FileSystem& files, Options options, const Start& start)
    : files_(files),
      options_(std::move(options)),
      start_(start),
      writing_(with_deadline(start.archive, writing_patience)),
      reading_(with_deadline(start.archive, reading_patience)),
      lineage_(files, options_.data_dir),
      backlog_(options_.journal_memory_bytes_max),
      spool_(files, options_),
      archiver_({archive_files(), files, options_, lineage_}, start.member, start.applied, start.time),
      finder_({reading_ ? *reading_ : files, files, options_, lineage_}, archiver_),
      passed_(start.applied.index) {}

Result<std::unique_ptr<Journal>> Journal::open(files::FileSystem& files, const Options& options, const Start& start) {
  std::unique_ptr<Journal> journal(new Journal(files, options, start));
  if (const auto loaded = journal->lineage_.load(); !loaded) {
    if (loaded.error() != Errc::damaged) return fail(loaded.error());
    log_line(options.log_sink, LogLevel::warning, "{}. The journal goes on without it", loaded.error().message());
  }
  if (const auto loaded = journal->spool_.load(start.applied); !loaded) return fail(loaded.error());
  return journal;
}

void Journal::hurry() {
  is_closing_ = true;
  if (writing_) writing_->limit(closing_patience);
  if (reading_) reading_->limit(reading_patience);
}

void Journal::expect(const std::vector<DigestAt>& marks, const ClusterId& cluster, std::uint64_t time) {
  expected_.assign(marks.begin(), marks.end());
  expected_fork_ = {Fork::Kind::changed_replay, cluster, start_.applied.index, time};
}

Result<void> Journal::inherit(files::FileSystem& files, const std::filesystem::path& data_dir) {
  Options options;
  options.data_dir = data_dir;
  Spool source(files, options);
  static_cast<void>(source.load(start_.applied));  // the data matters more
  Result<void> done = files_.make_directory(options_.data_dir / spool_name);
  for (std::uint64_t sequence = 0; done;) {
    std::optional<Parcel> parcel = source.next(sequence).value_or(std::nullopt);  // an unreadable file leaves a gap
    if (!parcel) break;
    sequence = parcel->sequence;
    const Index last = std::min(parcel->trusted, start_.applied.index);
    if (last <= parcel->volume.before.index) continue;
    parcel->volume = parcel->volume.cut_after(last);
    done = spool_.add(std::move(*parcel));
  }
  return done;
}

Result<void> Journal::note_fork(const Backlog::Waiting& waiting) {
  if (waiting.is_warning) {  // the other members have not accepted its changed replay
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

/// Requires: passing_mutex_.
template <class Take>
Result<void> Journal::pass_on(Take take) {
  while (const auto waiting = backlog_.oldest(durable_)) {
    Result<void> done = note_fork(*waiting);
    if (done && waiting->wrong_after) {
      spool_.distrust_after(*waiting->wrong_after);
      done = take({Parcel::Kind::mark, {.agreed = *waiting->wrong_after}, {}, waiting->number});
    }
    if (done && !waiting->is_warning)
      done = take({Parcel::Kind::own, waiting->volume, start_.log_end, waiting->number, waiting->break_before});
    if (!done) return done;
    if (!waiting->is_warning) passed_ = waiting->volume.last.index;
    backlog_.written(waiting->number);
  }
  return {};
}

Result<void> Journal::spool(std::uint64_t newest) {
  durable_ = std::max(durable_.load(), newest);
  const std::unique_lock passing(passing_mutex_, std::try_to_lock);
  if (!passing) return fail(Errc::in_use, "the spool has failed, so the records go directly to the archive");
  Result<void> done = pass_on([&](const Parcel& parcel) { return spool_.add(parcel); });
  const std::lock_guard lock(mutex_);
  spool_failure_ = done ? std::nullopt : std::optional(done.error());
  return done;
}

Result<void> Journal::spool_fetched(Volume volume) {
  const Span span{volume.before.index, volume.last.index};
  volume.agreed = span.last;
  return spool_.add({Parcel::Kind::fetched, std::move(volume)}).map([&] { note_found(span); });
}

Result<void> Journal::archive(const Parcel& parcel) {
  return archiver_.take(parcel).map([&] { archived_ = std::max(archived_.load(), parcel.number); });
}

Result<bool> Journal::copy_spooled() {
  for (unsigned count = 0; count < (is_closing_ ? 1 : parcels_per_round); ++count) {
    const Index agreed = backlog_.readable();  // first, because a later agreement may concern another database
    auto next = spool_.next();
    if (!next) return fail(next.error());
    std::optional<Parcel>& parcel = *next;
    if (!parcel) return false;
    if (parcel->kind == Parcel::Kind::own && parcel->trusted >= parcel->volume.before.index)
      parcel->volume.agreed = std::max(parcel->volume.agreed, std::min(agreed, parcel->trusted));
    Result<void> done = archive(*parcel);
    if (done) done = spool_.archived(parcel->sequence, consumed_);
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
  if (bypasses_spool) {  // the archive matters most when the disk of the data fails
    const std::lock_guard passing(passing_mutex_);
    if (spool_.state().bytes == 0) done = pass_on([&](const Parcel& parcel) { return archive(parcel); });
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

/// A volume arrives at its next place before it leaves the previous one, so this order misses none.
Result<std::optional<Found>> Journal::read(Index position) const {
  if (position >= backlog_.state().agreed) return std::nullopt;
  const auto unmarked = [] {
    return fail(Errc::io_error, "its archive has not noted yet that its database was replaced");
  };
  Index readable = backlog_.readable();
  if (position >= readable) return unmarked();
  const std::optional<Volume> waiting = backlog_.find(position.next());
  auto local = waiting ? std::optional(Found{*waiting, waiting->last.index}) : spool_.read(position);
  if (!local) return local;
  std::optional<Found>& found = *local;
  if (!found) readable = std::min(readable, spool_.state().marked);
  if (position >= readable) return unmarked();
  Result<Found> any = found ? std::move(*found) : finder_.read(position, missing_everywhere_);
  if (!any) return fail(any.error());
  any->through = std::min(any->through, readable);
  note_found({position, any->through});
  return std::move(*any);
}

Result<std::optional<std::uint64_t>> Journal::digest_at(Index index) const {
  if (index > backlog_.state().agreed) return std::nullopt;
  auto found = read(index);
  if (index && !found.value_or(std::nullopt)) {
    auto earlier = read(index.previous());
    if (earlier || found) found = std::move(earlier);
  }
  return found.map([&](const std::optional<Found>& one) {
    const auto stamp = one ? one->volume.stamp_at(index) : std::nullopt;
    return stamp ? std::optional(stamp->digest) : std::nullopt;
  });
}

Coverage Journal::cover(const std::vector<Index>& positions) const {
  const Index last = std::min(backlog_.readable(), passed_.load());
  return finder_.cover(spool_.spans(), positions, last);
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
