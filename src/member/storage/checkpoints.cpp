#include "member/storage/checkpoints.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <limits>
#include <utility>

#include "base/advice.hpp"
#include "base/log_sink.hpp"
#include "state/checkpoints/new_checkpoint.hpp"

namespace flotilla::member {
namespace {

/// Time until the next try after a checkpoint failed because space or a free reader slot was missing.
constexpr Duration patience = std::chrono::seconds(5);

/// `growth` is what state::growth_allowed() returned, so the disk has room for a copy of this size.
state::CheckpointKind cheaper_kind(std::uint64_t replaced, std::uint64_t contents, std::uint64_t growth) {
  const bool copies = contents <= growth && 2 * replaced >= std::max(3 * contents, growth);
  return copies ? state::CheckpointKind::copy : state::CheckpointKind::in_place;
}

}  // namespace

Checkpoints::Checkpoints(Loop& loop, Executor& apply, Executor& writer, state::Store& store, const Options& options,
                         Events events)
    : loop_(loop),
      apply_(apply),
      writer_(writer),
      store_(store),
      options_(options),
      events_(std::move(events)),
      growth_bytes_(store.disk().growth_allowed(options)),
      redo_bytes_max_(store.disk().limit_redo_log(options, serves_others_)),
      last_at_(loop.now()) {
  // Makes a checkpoint due soon if the start has replayed entries. If each run ended before its first checkpoint, every
  // start would have to replay more.
  if (store.applied_index() > index())
    log_bytes_ = std::max<std::uint64_t>(options_.checkpoint_log_bytes, 2 * store.disk().buffer_usage().layer_bytes);
}

Checkpoints::~Checkpoints() {
  stop(Error(Errc::shutting_down));
}

void Checkpoints::stop(const Error& why) {
  ending_->store(true);
  running_.reset();  // a running checkpoint keeps the database open
  answer(waiting_.size(), fail(why));
}

void Checkpoints::keep_records_for_others(bool keeps) {
  if (std::exchange(serves_others_, keeps) != keeps) redo_bytes_max_ = store_.disk().limit_redo_log(options_, keeps);
}

double Checkpoints::redo_load() const {
  const std::uint64_t saved = saved_redo_bytes_;  // read first, so that the difference is not negative
  return static_cast<double>(store_.disk().redo_bytes() - saved) / static_cast<double>(redo_bytes_max_);
}

bool Checkpoints::holds_back_apply() const {
  if (*ending_) return false;
  // The limit rises with the progress of the checkpoint, so callers have many short waits instead of a long one.
  const double times = 2 + store_.disk().checkpoint_progress();
  const double grown = static_cast<double>(store_.disk().grown_bytes()) - static_cast<double>(flushed_bytes_);
  // The records of pending batches outlast a checkpoint, so waiting helps only if more is published than that has.
  const bool is_redo_log_long = redo_load() > times && store_.applied_index() > index();
  return grown > times * static_cast<double>(growth_bytes_) || is_buffer_ahead() || is_redo_log_long;
}

/// One layer must last until the checkpoint of the previous one is durable, so that a restart replays at most two.
bool Checkpoints::is_buffer_ahead() const {
  const state::buffer::Usage usage = store_.disk().buffer_usage();
  const double first = first_load_;
  if (first == no_flush) return usage.has_sealed && usage.load >= 1;
  const double synced = flushes_alone_ ? usage.flush_progress : std::min(1.0, 2 * store_.disk().checkpoint_progress());
  const double progress = (usage.flush_progress + synced) / 2;
  return usage.load >= first + (1 - first) * (0.4 + 0.6 * progress);
}

/// Once commands pause, only readers would notice the buffer.
bool Checkpoints::wants_empty_buffer(const state::buffer::Usage& buffer) const {
  constexpr Duration pause_min = std::chrono::milliseconds(100);
  return buffer.is_automatic && buffer.bytes > 0 && (buffer.is_retiring || loop_.now() - busy_at_ >= pause_min);
}

/// A flush needs no checkpoint unless it replaces so many pages that one is due. A page may be replaced for one small row.
bool Checkpoints::may_flush_alone(const state::buffer::Usage& buffer) const {
  constexpr std::uint64_t amplification = 32;
  return store_.disk().grown_bytes() + amplification * buffer.bytes < growth_bytes_;
}

bool Checkpoints::due() const {
  // The data of a fenced store may be wrong. Without a new checkpoint of it, the previous program can still return to
  // the last checkpoint and apply the log correctly.
  if (store_.fenced()) return false;
  if (running_ || flushes_alone_ || loop_.now() < not_before_) return false;
  if (store_.applied_index() <= index()) return hastened_;
  // The last checkpoint of a damaged store may still be sound, so age alone does not replace it.
  const bool is_old = (shortage_ || loop_.now() - last_at_ >= options_.checkpoint_interval) && !store_.disk().damage();
  // The log of a small database stays small, too. But each early flush would waste a part of the write buffer.
  const state::buffer::Usage buffer = store_.disk().buffer_usage();
  const bool is_log_long = (log_bytes_ >= growth_bytes_ || log_bytes_ >= options_.checkpoint_log_bytes) &&
                           (buffer.bytes == 0 || log_bytes_ >= 2 * buffer.layer_bytes);
  return hastened_ || is_log_long || redo_load() >= 1 || !waiting_.empty() || is_old ||
         store_.disk().grown_bytes() >= growth_bytes_ || buffer.has_sealed || store_.disk().has_unsaved_failure() ||
         (wants_empty_buffer(buffer) && !may_flush_alone(buffer));
}

void Checkpoints::tick() {
  FLOTILLA_ASSERT_ON(loop_);
  // It stays as it is during the next attempt, so that commands are not accepted for a moment each time.
  if (!running_) obstacle_ = shortage_ && !store_.fenced() && holds_back_apply() ? shortage_ : std::nullopt;
  if (!running_ && !waiting_.empty() && store_.disk().damage()) {
    answer(waiting_.size(),
           fail(Errc::damaged,
                fmt::format("no checkpoint was taken, because the database is damaged. See {}", damage_page)));
  }
  if (const Index applied = store_.applied_index(); std::exchange(seen_index_, applied) != applied)
    busy_at_ = loop_.now();
  if (due()) return begin();
  const bool may_flush = !running_ && !flushes_alone_ && !store_.fenced() && loop_.now() >= not_before_;
  if (may_flush && wants_empty_buffer(store_.disk().buffer_usage())) flush_alone();
  if (!running_ && store_.applied_index() <= index()) answer(waiting_.size(), {});
}

void Checkpoints::report(Status& status) const {
  FLOTILLA_ASSERT_ON(loop_);
  status.checkpoint_index = index();
  status.buffered_bytes = store_.disk().buffer_usage().bytes;
  // Without another attempt, nothing would show that the shortage has ended.
  const bool tries_again = shortage_ && !store_.fenced() && !store_.disk().damage() && store_.applied_index() > index();
  status.cannot_checkpoint = tries_again ? shortage_ : std::nullopt;
}

void Checkpoints::take(Done done) {
  FLOTILLA_ASSERT_ON(loop_);
  if (store_.fenced()) return done(fail(Error(Errc::diverged)));
  waiting_.push_back(std::move(done));
  tick();
}

void Checkpoints::answer(std::size_t count, const Result<void>& result) {
  const auto end = waiting_.begin() + static_cast<std::ptrdiff_t>(count);
  std::vector<Done> served(std::make_move_iterator(waiting_.begin()), std::make_move_iterator(end));
  waiting_.erase(waiting_.begin(), end);
  for (const Done& done : served) done(result);
}

void Checkpoints::begin() {
  const bool needs_pages = std::exchange(hastened_, false);
  running_ = std::make_shared<Running>();
  running_->is_hastened = needs_pages;
  running_->log_bytes = log_bytes_;
  running_->redo_bytes = store_.disk().redo_bytes();
  running_->served = waiting_.size();
  apply_.post([this, running = running_, ending = ending_, needs_pages] {
    if (*ending) return;
    if (!needs_pages && store_.disk().buffer_usage().bytes > 0) return flush(running);
    const Result<void> released = needs_pages ? store_.disk().release_pages() : Result<void>();
    begun(running, released.and_then([this] { return store_.disk().begin_checkpoint(); }));
  });
}

void Checkpoints::flush(const std::shared_ptr<Running>& running) {
  store_.disk().seal_buffer();
  first_load_ = std::min(1.0, store_.disk().buffer_usage().load);
  writer_.post([this, running, ending = ending_, &store = store_, &apply = apply_] {
    if (*ending) return;
    const std::uint64_t before = store.disk().grown_bytes();
    auto flushed = store.disk().flush();
    apply.post([this, running, ending, flushed = std::move(flushed),
                grown = std::max(before, store.disk().grown_bytes()) - before] {
      if (*ending) return;
      flushed_bytes_ = grown;
      begun(running, flushed.and_then([this] { return store_.disk().begin_flushed_checkpoint(); }));
    });
  });
}

// After a failure, the layer stays sealed. That makes a checkpoint due, which tries again and handles the error.
void Checkpoints::flush_alone() {
  flushes_alone_ = true;
  apply_.post([this, ending = ending_] {
    if (*ending) return;
    store_.disk().seal_buffer();
    first_load_ = std::min(1.0, store_.disk().buffer_usage().load);
    writer_.post([this, ending, &store = store_, &loop = loop_] {
      if (*ending) return;
      static_cast<void>(store.disk().flush());
      loop.post([this, ending] {
        if (*ending) return;
        first_load_ = no_flush;
        flushes_alone_ = false;
      });
    });
  });
}

void Checkpoints::begun(const std::shared_ptr<Running>& running,
                        Result<std::shared_ptr<state::NewCheckpoint>> checkpoint) {
  if (checkpoint) running->checkpoint = std::move(*checkpoint);
  loop_.post([this, running, ending = ending_, result = std::move(checkpoint).map([](auto&&) {})] {
    if (*ending) return;
    if (!result) return finished(running, fail(result.error()), growth_bytes_);
    if (!events_.sync_log) return finish(running);
    // A closed member may keep this function, so it must not own the checkpoint, which keeps the database open.
    events_.sync_log([this, ending] {
      if (!*ending) finish(running_);
    });
  });
}

void Checkpoints::finish(const std::shared_ptr<Running>& running) {
  writer_.post([this, running, ending = ending_, &store = store_, &loop = loop_, &options = options_,
                growth = growth_bytes_.load(), serves_others = serves_others_] {
    // The checkpoint leaves half of the disk's time to the syncs of the log. It stops doing so when the database has
    // since grown by half of what makes the next checkpoint due.
    const auto hurry = [&] {
      return *ending || store.disk().grown_bytes() >= 3 * growth / 2 || redo_load() >= 1.5 ||
             store.disk().buffer_usage().load >= 0.25;
    };
    const auto kind = cheaper_kind(running->checkpoint->replaced_bytes(), store.disk().contents_bytes(), growth);
    const auto result = store.disk().finish_checkpoint(*running->checkpoint, hurry, kind);
    running->checkpoint.reset();
    loop.post([this, running, ending, result, next = store.disk().growth_allowed(options),
               redo_bytes_max = store.disk().limit_redo_log(options, serves_others)] {
      if (*ending) return;
      redo_bytes_max_ = redo_bytes_max;
      finished(running, result, next);
    });
  });
}

void Checkpoints::finished(const std::shared_ptr<Running>& running, const Result<Index>& result, std::uint64_t growth) {
  FLOTILLA_ASSERT_ON(loop_);
  running_.reset();
  growth_bytes_ = growth;
  first_load_ = no_flush;
  flushed_bytes_ = 0;
  shortage_ = !result && result.error() == Errc::disk_full ? std::optional(result.error()) : std::nullopt;
  if (result) last_at_ = loop_.now();
  if (result) saved_redo_bytes_ = running->redo_bytes;
  // The index is 0 if another database was installed during the checkpoint.
  if (result && *result) log_bytes_ -= running->log_bytes;
  answer(running->served, Result<Index>(result).map([](Index) {}));
  if (result) return;
  // After these errors the previous checkpoint is still in force, and another one may be tried later.
  if (result.error() == Errc::disk_full || result.error() == Errc::too_many_readers) {
    failures_.write(loop_.now(), options_.log_sink, LogLevel::warning,
                    "no checkpoint could be taken, so the log is not trimmed: {}", result.error().message());
    not_before_ = loop_.now() + patience;
    hastened_ = hastened_ || running->is_hastened;
    return;
  }
  events_.failed(result.error());
}

}  // namespace flotilla::member
