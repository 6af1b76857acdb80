#include "member/storage/journaling.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "journal/consumers.hpp"
#include "journal/journal.hpp"

namespace flotilla::member {
namespace {

constexpr Duration archive_patience = std::chrono::seconds(2);
constexpr Duration archive_retry = std::chrono::seconds(1);
constexpr Duration archive_idle_max = std::chrono::minutes(1);
constexpr Duration archive_backup_retry = std::chrono::seconds(10);
constexpr Duration consumers_interval = std::chrono::seconds(1);

}  // namespace

Journaling::Journaling(const Context& context, const Agreement& agreement, Syncer sync_log)
    : context_(context), agreement_(agreement), journal_(context.data_dir.journal()), sync_log_(std::move(sync_log)) {}

Journaling::Syncer Journaling::syncer() {
  if (journal_ == nullptr) return sync_log_;
  return [this](std::function<void()> then) {
    waiters_.push_back({journal_->backlog().seal(), now() + archive_patience, std::move(then)});
    advance();
  };
}

bool Journaling::is_late() const {
  return behind() >= context_.options.journal_interval + archive_patience;
}

void Journaling::tick() {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  read_consumers();
  if (journal_ == nullptr) return;
  if (!sync_log_) journal_->backlog().confirm(agreement_.agreed());
  advance();
  Status status;
  report(status);
  if (!status.journal || !status.journal->failure) return;
  failures_.write(now(), context_.options.log_sink, LogLevel::warning,
                  "commands go on, but the archive in {} needs attention: {}", context_.options.journal_dir.string(),
                  status.journal->failure->message());
}

void Journaling::advance() {
  if (has_stopped_) return;
  const Index applied = context_.data_dir.store().applied_index();
  const journal::Backlog::State backlog = journal_->backlog().state();
  if (backlog.newest > (seen_.empty() ? backlog.gone : seen_.back().volume)) seen_.push_back({backlog.newest, now()});
  // Lost volumes count as waiting until the archive takes one again.
  const std::ptrdiff_t kept = has_failed_ || backlog.lost_through > journal_->report().last_index ? 1 : 0;
  while (std::ssize(seen_) > kept && seen_[kept].volume <= backlog.gone) seen_.erase(seen_.begin() + kept);
  // The first write opens the archive for consumers.
  const bool is_due = !seen_.empty() && (now() - seen_.back().at >= context_.options.journal_interval || !has_written_);
  // Each write also looks for files that have gone.
  const bool is_unwatched = has_written_ && now() >= write_at_ + archive_idle_max;
  if (!is_writing_ && now() >= write_at_ &&
      (is_due || is_unwatched || has_failed_ || backlog.sealed > backlog.gone ||
       (backup_at_ && now() >= *backup_at_))) {
    is_writing_ = true;
    const std::uint64_t newest = is_due && !has_failed_ ? journal_->backlog().seal() : backlog.sealed;
    sync_log_ ? sync_log_([this, newest, applied] { write(newest, applied); }) : write(newest, {});
  }
  while (!waiters_.empty() &&
         (waiters_.front().volume <= backlog.gone || has_failed_ || is_late() || now() >= waiters_.front().until)) {
    const std::function<void()> then = std::move(waiters_.front().then);
    waiters_.pop_front();
    sync_log_ ? sync_log_(then) : then();
  }
}

/// `durable`: how far the log of an only member was synced for this.
void Journaling::write(std::uint64_t newest, Index durable) {
  journal_->backlog().confirm(durable);
  has_written_ = has_written_ || newest > 0;
  const state::Store& store = context_.data_dir.store();
  if (backup_at_ && now() >= *backup_at_) backup_at_.reset();
  // A consumer that is newer than the list has a later position.
  Index consumed = consumers_index_;
  for (const Status::Consumer& consumer : consumers_) consumed = std::min(consumed, consumer.position);
  context_.platform.journal.post([this, newest, consumed, cluster = context_.identity.cluster_id, nodes = store.nodes(),
                                  may_back_up = !backup_at_ && !store.fenced()] {
    if (has_stopped_) return;
    const bool is_written = journal_->write(cluster, newest).has_value();
    journal_->prune(context_.data_dir.store().applied_time(), consumed, nodes->removed);
    context_.platform.loop.post(
        [this, is_written, path = is_written && may_back_up ? journal_->begin_backup() : std::nullopt] {
          is_writing_ = false;
          has_failed_ = !is_written;
          write_at_ = now() + (has_failed_ ? archive_retry : Duration());
          if (path && !has_stopped_) back_up(*path);
          advance();
        });
  });
}

void Journaling::back_up(const std::string& path) {
  is_backing_up_ = true;
  context_.platform.bulk.post([this, path, cluster = context_.identity.cluster_id] {
    const auto result = context_.data_dir.store().backup(path, cluster, context_.options.disk_reserve_bytes,
                                                         [this] { return has_stopped_.load(); });
    context_.platform.journal.post([this, result] {
      journal_->backup_ended(result);
      context_.platform.loop.post([this, is_made = result.has_value()] {
        is_backing_up_ = false;
        backup_at_ = now() + (is_made ? Duration() : archive_backup_retry);
        advance();
      });
    });
  });
}

void Journaling::read_consumers() {
  state::Store& store = context_.data_dir.store();
  if (now() < consumers_at_ || store.applied_index() == consumers_index_) return;
  if (journal_ == nullptr && !journal::has_had_consumers(store)) return;
  consumers_at_ = Duration::max();
  context_.platform.apply.post([this, &store] {
    if (has_stopped_) return;
    context_.platform.loop.post([this, index = store.applied_index(), all = journal::consumers_of(store)] {
      consumers_at_ = now() + consumers_interval;
      if (!all) return;
      consumers_ = *all;
      consumers_index_ = index;
    });
  });
}

void Journaling::report(Status& status) const {
  status.consumers = consumers_;
  if (journal_ == nullptr) return;
  Status::Journal& own = status.journal.emplace(journal_->report());
  own.entries_behind = std::max(context_.data_dir.store().applied_index(), own.last_index) - own.last_index;
  own.behind = std::chrono::duration_cast<std::chrono::milliseconds>(behind());
  if (!own.failure && is_late()) own.failure.emplace(Errc::timeout, "it is too slow, or does not answer");
  if (const Index lost = journal_->backlog().state().lost_through; own.failure && lost > own.last_index) {
    own.failure = Error(own.failure->code(),
                        fmt::format("{}. The entries up to {} could not wait any longer, so the journal gets a gap",
                                    own.failure->message(), lost.value),
                        *own.failure);
  }
  const Index missing = journal_->missing_everywhere();
  for (const Status::Consumer& consumer : consumers_) {
    if (own.failure || consumer.position >= missing) continue;
    own.failure.emplace(Errc::damaged,
                        fmt::format("the consumer {} cannot go on, because no member has the events of entry {}. See "
                                    "\"Lost events\" in docs/consumers.md",
                                    consumer.name, missing.value));
  }
}

}  // namespace flotilla::member
