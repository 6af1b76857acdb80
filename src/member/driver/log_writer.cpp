#include "member/driver/log_writer.hpp"

#include <chrono>
#include <exception>
#include <utility>

namespace flotilla::member {
namespace {

constexpr Duration read_again_after = std::chrono::milliseconds(200);

/// Turns an exception into an error, so that a lack of memory or a broken invariant stops the log like a failed write.
template <class Call>
auto guarded(Call call) -> decltype(call()) {
  try {
    return call();
  } catch (const std::exception& thrown) {
    return fail(Errc::stopped, thrown.what());
  }
}

}  // namespace

LogWriter::LogWriter(Loop& loop, Executor& executor, log::Log& log, Events events)
    : loop_(loop), executor_(executor), log_(log), events_(std::move(events)), log_bytes_(log.bytes()) {}

void LogWriter::submit(Write write) {
  FLOTILLA_ASSERT_ON(loop_);
  write.submitted = loop_.now();
  bool schedule = false;
  {
    const std::lock_guard lock(mutex_);
    queued_.push_back(std::move(write));
    schedule = !std::exchange(scheduled_, true);
  }
  if (schedule) executor_.post([this] { drain(); });
}

void LogWriter::applied(Term term, const DigestAt& mark) {
  const std::lock_guard lock(mutex_);
  applied_ = mark;
  applied_term_ = term;
}

void LogWriter::drain() {
  FLOTILLA_ASSERT_ON(executor_);
  if (!group_.empty()) return;  // retry() continues with this group
  {
    const std::lock_guard lock(mutex_);
    scheduled_ = false;
    group_.swap(queued_);
    log_.applied(applied_term_, applied_);
  }
  if (group_.empty()) return;
  wait_.add(loop_.now() - group_.front().submitted);
  std::uint64_t entries = 0;
  for (const Write& write : group_) entries += write.entries.size();
  entries_.fetch_add(entries, std::memory_order_relaxed);
  executor_.continue_with(loop_);
  write_group();
}

void LogWriter::report(Metrics& metrics) const {
  metrics.log_wait = wait_.distribution();
  metrics.log_write = log_.write_times().distribution();
  metrics.log_sync = log_.sync_times().distribution();
  metrics.logged_entries = entries_.load(std::memory_order_relaxed);
}

void LogWriter::retry() {
  FLOTILLA_ASSERT_ON(loop_);
  if (retrying_.exchange(true)) return;
  executor_.post([this] {
    retrying_ = false;
    if (group_.empty() || failed_) return;
    write_group();
    drain();
  });
}

void LogWriter::write_group() {
  FLOTILLA_ASSERT_ON(executor_);
  steps_ = 0;
  const auto written = write_steps();
  if (!written && written.error() != Errc::disk_full) return end(written.error());
  const bool was_full = std::exchange(full_, !written);
  if (full_ != was_full) {
    loop_.post([this, why = written ? std::nullopt : std::optional(written.error())] { events_.full(why); });
  }
  if (!written) return;
  log_bytes_.store(log_.bytes(), std::memory_order_relaxed);
  loop_.post([this, sequence = group_.back().sequence] { events_.durable(sequence); });
  group_.clear();
  steps_done_ = 0;
  note_durable();
}

/// Called after Events::durable was posted, so that a loop that is awake does not wait for it.
void LogWriter::note_durable() {
  if (auto noted = guarded([&] { return log_.note_durable(); }); !noted) end(noted.error());
}

Result<LogWriter::Slice> LogWriter::slice_of(Index first, std::optional<Term> known, std::size_t bytes_max) {
  return guarded([&]() -> Result<Slice> {
    const auto prev_term = known ? Result<Term>(*known) : log_.term_at(first.previous());
    if (!prev_term) return fail(prev_term.error());
    auto entries = log_.read(first, bytes_max);
    if (!entries) return fail(entries.error());
    return Slice{*prev_term, std::move(*entries)};
  });
}

Result<void> LogWriter::write_steps() {
  std::vector<log::Log::Write> writes;
  writes.reserve(group_.size());
  for (const Write& write : group_) {
    if (!write.log_restart) {
      writes.push_back({write.hard_state, write.entries, write.commit_index});
      continue;
    }
    // A snapshot was installed. The log is reset between the writes before it and after it, so they cannot share a
    // block.
    if (write.hard_state) writes.push_back({write.hard_state, {}, {}});
    if (!writes.empty()) {
      if (auto appended = once([&] { return append_or_resume(writes); }); !appended) return appended;
    }
    if (auto begun = once([&] { return reset(*write.log_restart); }); !begun) return begun;
    writes.clear();
    if (!write.entries.empty()) writes.push_back({std::nullopt, write.entries, write.commit_index});
  }
  return writes.empty() ? Result<void>() : once([&] { return append_or_resume(writes); });
}

/// Runs `step` unless an earlier attempt has completed it. Every attempt passes the same steps in the same order.
template <class Step>
Result<void> LogWriter::once(Step step) {
  if (++steps_ <= steps_done_) return {};
  auto done = step();
  if (done) ++steps_done_;
  return done;
}

Result<void> LogWriter::append_or_resume(std::span<const log::Log::Write> writes) {
  auto done = guarded([&] { return append_begun_ ? log_.resume() : log_.append(writes); });
  append_begun_ = !done;
  return done;
}

Result<void> LogWriter::reset(const raft::SnapshotMeta& after) {
  return guarded([&]() -> Result<void> {
    if (auto begun = log_.reset(after.index, after.term); !begun) return begun;
    return log_.trim(log_.first_index());
  });
}

void LogWriter::trim(Index first, log::Trailing trailing, std::function<void(Index)> done) {
  FLOTILLA_ASSERT_ON(loop_);
  executor_.post([this, first, trailing, done = std::move(done)]() mutable {
    const auto before = log_.first_index();
    const auto trimmed = guarded([&] { return log_.trim(first, trailing); });
    // Some file systems need free space to remove a file. Without it, the next trim removes the remaining files.
    if (!trimmed && trimmed.error() != Errc::disk_full) return end(trimmed.error());
    if (log_.first_index() == before) return;
    log_bytes_.store(log_.bytes(), std::memory_order_relaxed);
    loop_.post([done = std::move(done), left = log_.first_index()] { done(left); });
  });
}

void LogWriter::sync(std::function<void()> done) {
  FLOTILLA_ASSERT_ON(loop_);
  executor_.post([this, done = std::move(done)]() mutable {
    if (auto synced = guarded([&] { return log_.sync(); }); !synced) return end(synced.error());
    loop_.post(std::move(done));
    note_durable();
  });
}

/// After an error, the log refuses all later calls, and they end here as well. Only the first error is reported.
void LogWriter::end(const Error& error) {
  FLOTILLA_ASSERT_ON(executor_);
  if (std::exchange(failed_, true)) return;
  loop_.post([this, error] { events_.failed(error); });
}

void LogWriter::protect(Index commit_index) {
  FLOTILLA_ASSERT_ON(loop_);
  executor_.post([this, commit_index] {
    if (!group_.empty()) return;  // the group that waits for space will follow the last one instead
    {
      const std::lock_guard lock(mutex_);
      log_.applied(applied_term_, applied_);
    }
    const log::Log::Write nothing{std::nullopt, {}, commit_index};
    const auto written = guarded([&] { return log_.append({&nothing, 1}); });
    if (!written && written.error() != Errc::disk_full) end(written.error());
  });
}

void LogWriter::check_files() {
  FLOTILLA_ASSERT_ON(loop_);
  executor_.post([this] {
    const auto checked = guarded([&] { return log_.check_files(); });
    if (!checked && checked.error() != Errc::disk_full) end(checked.error());
  });
}

void LogWriter::check(std::size_t bytes, std::function<void(const Result<log::Log::Checked>&)> done) {
  FLOTILLA_ASSERT_ON(loop_);
  executor_.post([this, bytes, done = std::move(done)]() mutable {
    auto checked =
        group_.empty() ? guarded([&] { return log_.check(bytes); }) : fail(Errc::disk_full, "the log waits for space");
    if (!checked && checked.error() != Errc::disk_full) return end(checked.error());
    loop_.post([done = std::move(done), checked = std::move(checked)] { done(checked); });
  });
}

void LogWriter::read(Index first, std::optional<Term> prev_term, std::size_t bytes_max,
                     std::function<void(Slice)> done) {
  FLOTILLA_ASSERT_ON(loop_);
  if (first == Index{1}) prev_term = Term{};
  executor_.post([this, first, prev_term, bytes_max, done = std::move(done)]() mutable {
    auto slice = slice_of(first, prev_term, bytes_max);
    if (!slice && slice.error() == Errc::disk_full) {  // no file descriptor was free to open an old segment
      return loop_.post([this, first, prev_term, bytes_max, done = std::move(done)]() mutable {
        loop_.after(read_again_after, [this, first, prev_term, bytes_max, done = std::move(done)]() mutable {
          read(first, prev_term, bytes_max, std::move(done));
        });
      });
    }
    if (!slice && slice.error() != Errc::not_found) return end(slice.error());
    if (!slice) slice = Slice{};  // if a file is lost, the next check_files() reports it
    loop_.post([done = std::move(done), slice = std::move(*slice)]() mutable { done(std::move(slice)); });
  });
}

}  // namespace flotilla::member
