#include "member/storage/scrubber.hpp"

#include <algorithm>
#include <chrono>

#include "base/log_sink.hpp"
#include "schema/compatibility/rule_check.hpp"
#include "schema/compatibility/verify.hpp"
#include "state/txn/incremental_scrub.hpp"

namespace flotilla::member {
namespace {

/// The first pass starts early, so that a member that restarts daily is scrubbed too.
constexpr Duration first_check_after = std::chrono::minutes(10);
constexpr Duration check_retry = std::chrono::seconds(5);
constexpr std::uint64_t check_steps_per_second = 10;
/// Steps are short because LMDB cannot reuse freed pages while one reads.
constexpr std::uint64_t check_step_bytes_max = 4U << 20;
/// A shorter step could be used up by the pages that lead to its first key, and would then check only that.
constexpr std::uint64_t check_step_bytes_min = 128U << 10;
/// This is small because writes to the log wait while a step reads it.
constexpr std::size_t log_step_bytes = 256U << 10;
constexpr Duration log_repair_poll = std::chrono::milliseconds(200);

}  // namespace

Scrubber::Scrubber(const Context& context, LogWriter& log)
    : context_(context),
      log_(log),
      check_(context.options.check_interval == Duration() ? nullptr : std::make_shared<state::IncrementalScrub>()),
      next_at_(context.platform.loop.now() + std::min<Duration>(context.options.check_interval, first_check_after)) {}

void Scrubber::stop() {
  // Otherwise, an unfinished step would keep the database open.
  check_.reset();
  indexes_.reset();
  rules_.reset();
}

void Scrubber::tick() {
  const Platform& platform = context_.platform;
  FLOTILLA_ASSERT_ON(platform.loop);
  const state::Store& store = context_.data_dir.store();
  const Duration begun = platform.loop.now();
  if (!check_ || begun < next_at_ || store.fenced() || store.disk().damage()) return;
  is_checking_ = true;
  next_at_ = Duration::max();
  const std::uint64_t bytes = std::clamp(context_.options.check_bytes_per_second / check_steps_per_second,
                                         check_step_bytes_min, check_step_bytes_max);
  if (reads_log_) return log_.check(log_step_bytes, [this, begun](const auto& checked) { read_log(checked, begun); });
  if (indexes_) return compare_indexes(bytes, begun);
  if (rules_) return check_rules(bytes, begun);
  // A step of the first stage has three parts: read_pages() on the check executor, track_changes() on the apply thread, and
  // sum_pairs() on the check executor again.
  const auto sum = [this, &platform, begun, weak = std::weak_ptr(check_)] {
    if (const auto check = weak.lock())
      platform.loop.post(
          [this, begun, read = check->sum_pairs()] { finish_step(read, check_ && check_->is_complete(), begun); });
  };
  const auto pass = [&platform, sum, weak = std::weak_ptr(check_)] {
    if (const auto check = weak.lock()) check->track_changes();
    platform.check.post(sum);
  };
  platform.check.post([&platform, &store, bytes, pass, weak = std::weak_ptr(check_)] {
    if (const auto check = weak.lock()) check->read_pages(store.databases().get(), bytes);
    platform.apply.post(pass);
  });
}

void Scrubber::compare_indexes(std::uint64_t bytes, Duration begun) {
  context_.platform.check.post([this, bytes, begun, weak = std::weak_ptr(indexes_)] {
    const auto check = weak.lock();
    if (!check) return;
    state::Store& store = context_.data_dir.store();
    bool is_last = false;
    const Result<std::uint64_t> read = store.read().map([&](const ReadTxn& txn) {
      const state::IndexScrubber::Step step = check->step(txn, context_.data_dir.program().declarations(), bytes);
      if (step.difference) {
        log_line(context_.options.log_sink, LogLevel::error,
                 "{}. This member refuses reads through that index until `flotilla migrate` has built it again",
                 *step.difference);
      }
      is_last = step.is_last;
      return step.bytes;
    });
    context_.platform.loop.post([this, begun, read, is_last] { finish_step(read, is_last, begun); });
  });
}

void Scrubber::check_rules(std::uint64_t bytes, Duration begun) {
  context_.platform.check.post([this, bytes, begun, weak = std::weak_ptr(rules_)] {
    const auto check = weak.lock();
    if (!check) return;
    const auto step =
        context_.data_dir.store().read().map([&](ReadTxn txn) { return check->step(std::move(txn), bytes); });
    if (step && step->problem)
      log_line(context_.options.log_sink, LogLevel::error, "{}. `flotilla status` says what to do", *step->problem);
    context_.platform.loop.post([this, begun, step] {
      finish_step(step.map([](const auto& done) { return done.bytes; }), step && step->is_last, begun);
    });
  });
}

void Scrubber::read_log(const Result<log::Log::Checked>& checked, Duration begun) {
  if (!check_) return;
  if (!checked) return finish_step(fail(checked.error()), false, begun);
  const LogSink& sink = context_.options.log_sink;
  if (checked->damage && !log_damage_) {
    log_line(sink, LogLevel::error,
             "the log is damaged: {}. This member takes a checkpoint, and drops that part. Check its disk",
             checked->damage->message());
  }
  if (!checked->damage && log_damage_) log_line(sink, LogLevel::warning, "the damaged part of the log is dropped");
  log_damage_ = checked->damage;
  if (!log_damage_) return finish_step(checked->bytes, checked->is_last, begun);
  wanted_trim_ = checked->sound_from;
  next_at_ = context_.platform.loop.now() + log_repair_poll;
}

/// Schedules the next step according to the bytes that this one has read. `is_last` means that its stage is complete.
void Scrubber::finish_step(const Result<std::uint64_t>& bytes, bool is_last, Duration begun) {
  if (!check_) return;
  const Duration now = context_.platform.loop.now();
  next_at_ = now + check_retry;
  if (!bytes) {
    if (bytes.error() == Errc::damaged) return;
    return failures_.write(now, context_.options.log_sink, LogLevel::warning,
                           "the background check cannot go on yet: {}", bytes.error().message());
  }
  bytes_ += *bytes;
  next_at_ = begun + std::chrono::microseconds(*bytes * 1'000'000 / context_.options.check_bytes_per_second);
  if (!is_last) return tick();
  const bool has_indexes_next = !reads_log_ && !indexes_ && !rules_ && context_.data_dir.store().schema();
  rules_ = indexes_ ? std::make_shared<state::RuleScrubber>(context_.data_dir.program().declarations()) : nullptr;
  indexes_ = has_indexes_next ? std::make_shared<state::IndexScrubber>() : nullptr;
  reads_log_ = !reads_log_ && !indexes_ && !rules_;
  if (indexes_ || rules_ || reads_log_) return tick();
  ++passes_;
  is_checking_ = false;
  next_at_ = std::max<Duration>(next_at_, now + context_.options.check_interval);
}

void Scrubber::report(Status& status) const {
  status.checks_done = passes_;
  status.checked_bytes = bytes_;
  status.damaged_log = log_damage_;
}

}  // namespace flotilla::member
