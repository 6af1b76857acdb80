#include "member/storage/journaling.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "journal/consumers.hpp"
#include "journal/journal.hpp"

namespace flotilla::member {
namespace {

constexpr Duration archive_delay_max = std::chrono::seconds(2);
constexpr Duration archive_retry = std::chrono::seconds(1);
constexpr Duration archive_idle_max = std::chrono::seconds(5);
constexpr Duration archive_backup_retry = std::chrono::seconds(10);
constexpr Duration consumers_interval = std::chrono::seconds(1);
constexpr std::size_t seen_volumes_max = 1024;

}  // namespace

Journaling::Journaling(const Context& context, const raft::Core& core, const agreement::Voter& voter, Syncer sync_log)
    : context_(context),
      voter_(voter),
      journal_(context.data_dir.journal()),
      sync_log_(std::move(sync_log)),
      gap_filling_(context, core, [this] {
        wants_copy_ = true;
        advance();
      }) {}

Journaling::Syncer Journaling::syncer() {
  if (journal_ == nullptr) return sync_log_;
  return [this](std::function<void()> then) {
    waiters_.push_back({journal_->backlog().seal(), std::move(then)});
    advance();
  };
}

void Journaling::stop() {
  has_stopped_ = true;
  gap_filling_.stop();
  if (journal_ != nullptr) journal_->begin_closing();
}

void Journaling::tick() {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  read_consumers();
  if (journal_ == nullptr) return;
  const Index agreed = std::min(voter_.agreed(), context_.data_dir.store().applied_index());
  // If applied entries are not always durable, spool() confirms them instead, after the log was synced.
  if (!sync_log_ && !gap_filling_.awaits_lineage()) journal_->backlog().confirm(agreed);
  advance();
  if (journal_->has_archive()) gap_filling_.tick(consumers_, agreed > Index());
  Status status;
  report(status);
  if (!status.journal || !status.journal->failure) return;
  failures_.write(now(), context_.options.log_sink, LogLevel::warning,
                  "commands go on, but the archive in {} needs attention: {}", context_.options.journal_dir.string(),
                  status.journal->failure->message());
}

/// Starts the spooling and the copying if they are due, and releases the waiters whose volumes are spooled.
void Journaling::advance() {
  if (has_stopped_) return;
  const Index applied = context_.data_dir.store().applied_index();
  const journal::Backlog::State backlog = journal_->backlog().state();
  if (backlog.newest > newest_.volume) {
    newest_ = {backlog.newest, now()};
    if (seen_.size() < seen_volumes_max) seen_.push_back(newest_);
    seen_.back().volume = newest_.volume;
  }
  const std::uint64_t done = journal_->has_archive() ? journal_->archived() : backlog.gone;
  while (!seen_.empty() && seen_.front().volume <= done) seen_.pop_front();
  const bool is_due =
      backlog.newest > backlog.gone && (is_urgent_ || now() - newest_.at >= context_.options.journal_interval);
  if (!is_spooling_ && (spool_at_ ? now() >= *spool_at_ : is_due || backlog.sealed > backlog.gone)) {
    is_spooling_ = true;
    is_urgent_ = false;
    const std::uint64_t newest = is_due ? journal_->backlog().seal() : backlog.sealed;
    sync_log_ ? sync_log_([this, newest, applied] { spool(newest, applied); }) : spool(newest, {});
  }
  // An idle member also runs a round from time to time, because each round looks for lost files and other writers.
  wants_copy_ = wants_copy_ || now() >= copy_at_ + archive_idle_max || (backup_at_ && now() >= *backup_at_);
  if (wants_copy_ && !is_copying_ && now() >= copy_at_) copy();
  while (!waiters_.empty() && (waiters_.front().volume <= backlog.gone || spool_at_)) {
    const std::function<void()> then = std::move(waiters_.front().then);
    waiters_.pop_front();
    sync_log_ ? sync_log_(then) : then();
  }
}

/// `durable` is the entry up to which the log was synced for this call, or 0 if the log needs no sync. Only a cluster's
/// sole member needs one, and it is a majority by itself.
void Journaling::spool(std::uint64_t newest, Index durable) {
  journal_->backlog().confirm(durable);
  context_.platform.journal.post([this, newest] {
    if (has_stopped_) return;
    context_.platform.loop.post([this, is_spooled = journal_->spool(newest).has_value()] {
      is_spooling_ = false;
      spool_at_ = is_spooled ? std::nullopt : std::optional(now() + archive_retry);
      wants_copy_ = true;
      advance();
    });
  });
}

void Journaling::copy() {
  is_copying_ = true;
  wants_copy_ = false;
  const state::Store& store = context_.data_dir.store();
  if (backup_at_ && now() >= *backup_at_) backup_at_.reset();
  // A consumer that was created after `consumers_` was read begins after `consumers_index_`, so it is covered too.
  Index consumed = consumers_index_;
  for (const Status::Consumer& consumer : consumers_) consumed = std::min(consumed, consumer.position);
  journal_->keep_after(journal::has_had_consumers(store) ? consumed : journal::no_end);
  context_.platform.archive.post([this, consumed, cluster = context_.identity.cluster_id,
                                  nodes = store.machine().nodes(), may_back_up = !backup_at_ && !store.fenced()] {
    if (has_stopped_) return;
    journal::Archiver& archiver = journal_->archiver();
    const Result<bool> has_more = journal_->copy(cluster);
    const bool is_pruning =
        archiver.prune(context_.data_dir.store().machine().applied_time(), consumed, nodes->removed);
    const auto path = has_more && may_back_up ? archiver.begin_backup() : std::nullopt;
    context_.platform.loop.post([this, has_more, is_pruning, path] {
      is_copying_ = false;
      wants_copy_ = wants_copy_ || has_more.value_or(true) || is_pruning;
      copy_at_ = now() + (has_more ? Duration() : archive_retry);
      if (path && !has_stopped_) back_up(*path);
      advance();
    });
  });
}

void Journaling::back_up(const std::string& path) {
  is_backing_up_ = true;
  context_.platform.bulk.post([this, path, cluster = context_.identity.cluster_id] {
    const auto result = context_.data_dir.store().disk().backup(
        path, cluster, context_.options.disk_reserve_bytes, [this] { return has_stopped_.load(); },
        &journal_->archive_files());
    // The backup is complete only with the volume that has its last entry. Later volumes need no haste.
    context_.platform.archive.post([this, result, volume = journal_->backlog().state().newest] {
      journal_->archiver().backup_ended(result);
      context_.platform.loop.post([this, volume, is_made = result.has_value()] {
        is_backing_up_ = false;
        is_urgent_ = is_urgent_ || volume > journal_->backlog().state().sealed;
        backup_at_ = now() + (is_made ? Duration() : archive_backup_retry);
        advance();
      });
    });
  });
}

void Journaling::read_consumers() {
  state::Store& store = context_.data_dir.store();
  if (now() < consumers_at_ || store.applied_index() == consumers_index_ || gap_filling_.awaits_lineage()) return;
  if (journal_ == nullptr && !journal::has_had_consumers(store)) return;
  consumers_at_ = Duration::max();
  context_.platform.apply.post([this, &store] {
    if (has_stopped_) return;
    const journal::Lineage lineage = journal_ == nullptr ? journal::Lineage() : journal_->lineage().forks();
    context_.platform.loop.post([this, index = store.applied_index(), all = journal::consumers_of(store, lineage)] {
      consumers_at_ = now() + consumers_interval;
      if (!all) return;
      consumers_ = *all;
      consumers_index_ = index;
    });
  });
}

void Journaling::report(Status& status) const {
  status.consumers = consumers_;
  if (journal_ == nullptr || !journal_->has_archive()) return;
  Status::Journal& own = status.journal.emplace(journal_->report());
  gap_filling_.report(own);
  own.entries_behind = std::max(context_.data_dir.store().applied_index(), own.last_index) - own.last_index;
  own.behind = std::chrono::duration_cast<std::chrono::milliseconds>(behind());
  if (!own.failure && behind() >= context_.options.journal_interval + archive_delay_max)
    own.failure.emplace(Errc::timeout, "it is too slow, or does not answer");
  if (const Index lost = journal_->lost_through(); own.failure && lost > own.last_index) {
    own.failure = Error(own.failure->code(),
                        fmt::format("{}. The entries up to {} could not wait any longer, so the journal gets a gap",
                                    own.failure->message(), lost.value),
                        *own.failure);
  }
  const Index missing = journal_->missing_everywhere();
  const Index held_before = journal_->archiver().held_before();
  for (Status::Consumer& consumer : status.consumers) {
    consumer.holds_expired_files = consumer.position < held_before;
    if (consumer.position >= missing) continue;
    consumer.failure.emplace(
        Errc::damaged, fmt::format("the consumer {} cannot go on, because no member has the events of entry {}. See "
                                   "\"Lost events\" in docs/consumers.md",
                                   consumer.name, missing.value));
    if (!own.failure) own.failure = consumer.failure;
  }
}

}  // namespace flotilla::member
