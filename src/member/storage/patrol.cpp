#include "member/storage/patrol.hpp"

#include <algorithm>
#include <chrono>

#include "state/txn/paced_check.hpp"

namespace flotilla::member {
namespace {

/// A member that restarts daily must not escape the check.
constexpr Duration first_check_after = std::chrono::minutes(10);
constexpr Duration check_retry = std::chrono::seconds(5);
constexpr std::uint64_t check_steps_per_second = 10;
/// LMDB reuses no page while a step reads.
constexpr std::uint64_t check_step_bytes_max = 4U << 20;

}  // namespace

Patrol::Patrol(const Context& context)
    : context_(context),
      check_(context.options.check_interval == Duration() ? nullptr : std::make_shared<state::PacedCheck>()),
      next_at_(context.platform.loop.now() + std::min<Duration>(context.options.check_interval, first_check_after)) {}

void Patrol::stop() {
  check_.reset();  // a step that never ends would keep the database open
}

void Patrol::tick() {
  const Platform& platform = context_.platform;
  FLOTILLA_ASSERT_ON(platform.loop);
  const state::Store& store = context_.data_dir.store();
  const Duration begun = platform.loop.now();
  if (!check_ || begun < next_at_ || store.fenced() || store.damage()) return;
  is_checking_ = true;
  next_at_ = Duration::max();
  const std::uint64_t bytes =
      std::min(context_.options.check_bytes_per_second / check_steps_per_second, check_step_bytes_max);
  const auto sum = [this, &platform, begun, weak = std::weak_ptr(check_)] {
    if (const auto check = weak.lock())
      platform.loop.post([this, begun, read = check->sum_pairs()] { stepped(read, begun); });
  };
  const auto pass = [&platform, sum, weak = std::weak_ptr(check_)] {
    if (const auto check = weak.lock()) check->pass_keys();
    platform.check.post(sum);
  };
  platform.check.post([&platform, &store, bytes, pass, weak = std::weak_ptr(check_)] {
    if (const auto check = weak.lock()) check->read_pages(store.database(), bytes);
    platform.apply.post(pass);
  });
}

void Patrol::stepped(const Result<std::uint64_t>& bytes, Duration begun) {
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
  if (!check_->is_complete()) return tick();
  ++checks_;
  is_checking_ = false;
  next_at_ = std::max<Duration>(next_at_, now + context_.options.check_interval);
}

void Patrol::report(Status& status) const {
  status.checks_done = checks_;
  status.checked_bytes = bytes_;
}

}  // namespace flotilla::member
