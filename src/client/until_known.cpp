#include "client/until_known.hpp"

#include <algorithm>
#include <random>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "flotilla/model/tokens.hpp"

namespace flotilla::client {
namespace {

/// Whether the error can be the command's own result. All attempts share one request id, so such an error also settles the outcome of
/// the earlier ones.
bool is_result(const Error& error) {
  if (model::is_unknown_token(error)) return false;  // the token may have been valid for an earlier attempt
  return error == Errc::command_failed || error == Errc::invalid_argument || error == Errc::not_found ||
         error == Errc::too_many_tables || error == Errc::already_applied;
}

std::chrono::milliseconds at_most_a_year(std::chrono::milliseconds span) {
  return std::clamp<std::chrono::milliseconds>(span, {}, std::chrono::hours(24) * 365);
}

}  // namespace

bool is_worth_repeating(const Error& error) {
  return error == Errc::outcome_unknown || error == Errc::no_leader || error == Errc::timeout ||
         error == Errc::overloaded || error == Errc::session_full;
}

/// The database stores request ids in sorted order. Ours begin with the time, so that a batch of new ones changes few pages.
std::string new_request_id() {
  thread_local std::random_device device;
  const auto now = std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now().time_since_epoch());
  return fmt::format("{:012x}{:08x}{:08x}{:08x}", now.count(), device(), device(), device());
}

Repetition::Repetition(const RepeatedCall& database, CallOptions call, std::chrono::milliseconds patience)
    : call_(std::move(call)),
      timeout_(at_most_a_year(call_.timeout.value_or(database.timeout))),
      deadline_(std::chrono::steady_clock::now() + at_most_a_year(patience)) {
  using namespace std::chrono_literals;
  // The database must remember the request for longer than any attempt can be on its way.
  const auto wanted = call_.request_memory.value_or(call_.request_id.empty() ? 0ms : database.request_memory);
  call_.request_memory = std::max<std::chrono::milliseconds>(wanted, at_most_a_year(patience) + timeout_ + 1min);
  if (call_.request_id.empty()) call_.request_id = new_request_id();
  call_.timeout = timeout_;
}

std::optional<std::chrono::milliseconds> Repetition::pause_after(const Result<Bytes>& attempt) {
  using namespace std::chrono_literals;
  if (attempt || !is_worth_repeating(attempt.error())) return std::nullopt;
  may_take_effect_ = may_take_effect_ || attempt.error() == Errc::outcome_unknown;
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline_ - std::chrono::steady_clock::now());
  if (left <= pause_) return std::nullopt;
  call_.timeout = std::min(left - pause_, timeout_);
  return std::exchange(pause_, std::min(2 * pause_, 500ms));
}

Result<Bytes> Repetition::conclude(Result<Bytes> last) const {
  if (last || is_result(last.error()) || !may_take_effect_) return last;
  return fail(Errc::outcome_unknown,
              fmt::format("the command may still take effect. To find out, repeat it with the request id "
                          "{}. The last attempt ended with: {}",
                          in_quotes(call_.request_id, 255), last.error().message()),
              last.error());
}

Result<Bytes> until_known(const RepeatedCall& database, CallOptions call, std::chrono::milliseconds patience) {
  for (Repetition repetition(database, std::move(call), patience);;) {
    Result<Bytes> result = database.attempt(repetition.call());
    const auto pause = repetition.pause_after(result);
    if (!pause) return repetition.conclude(std::move(result));
    std::this_thread::sleep_for(*pause);
  }
}

}  // namespace flotilla::client
