#include "client/pipeline.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.hpp"

namespace flotilla::client {
namespace {

constexpr std::uint64_t minute = 60'000'000;
/// For so long, a session takes new commands like its first one. The next session must wait for its last answers.
constexpr std::uint64_t session_use = 10 * minute;
/// The cluster refuses a session that lasts much longer.
constexpr std::uint64_t command_lifetime_max = minute * 60 * 24;

}  // namespace

void Pipeline::add(std::uint64_t id, std::uint64_t lifetime) {
  FLOTILLA_ASSERT(id >= next_id_);
  commands_.emplace_hint(commands_.end(), id, Command{std::min(lifetime, command_lifetime_max)});
}

/// Returns false if the command must wait for earlier ones.
bool Pipeline::give_number(Command& command, const Command& first, std::uint64_t now) {
  if (&command == &first && (!session_ || session_->id.expires() < now + command.lifetime)) {
    const std::uint64_t expires = std::max(now + command.lifetime + session_use, std::exchange(expires_min_, 0));
    session_ = std::make_shared<Session>(state::ClientSessionId::random(expires));
  } else if (&command != &first && (first.session != session_ || session_->id.expires() < now + command.lifetime ||
                                    session_->last_number + 1 - first.number >= state::ClientTurn::window)) {
    return false;
  }
  command.session = session_;
  command.number = ++session_->last_number;
  return true;
}

std::optional<Pipeline::Next> Pipeline::take(std::uint64_t now) {
  if (is_stalled_ && in_flight_ > 0) return std::nullopt;
  if (std::exchange(is_stalled_, false)) next_id_ = 0;
  const auto at = commands_.lower_bound(next_id_);
  if (at == commands_.end()) return std::nullopt;
  Command& command = at->second;
  const Command& first = commands_.begin()->second;
  // Only calls of one session can name each other.
  if (command.session ? command.session != first.session : !give_number(command, first, now)) return std::nullopt;
  FLOTILLA_ASSERT(!command.is_in_flight);
  command.is_in_flight = true;
  ++in_flight_;
  next_id_ = at->first + 1;
  const std::uint64_t after = at == commands_.begin() ? 0 : std::prev(at)->second.number;
  return Next{at->first, {{command.session->id, command.number}, first.number, after}};
}

void Pipeline::remove(std::uint64_t id) {
  if (const auto removed = commands_.extract(id); removed && removed.mapped().is_in_flight) --in_flight_;
}

void Pipeline::repeat(std::uint64_t id) {
  const auto at = commands_.find(id);
  if (at == commands_.end() || !std::exchange(at->second.is_in_flight, false)) return;
  --in_flight_;
  is_stalled_ = true;
}

void Pipeline::move_to_new_session(std::uint64_t id, std::uint64_t expires) {
  const auto at = commands_.find(id);
  if (at == commands_.end() || !at->second.is_in_flight) return;
  repeat(id);
  if (std::exchange(at->second.session, nullptr) == session_) session_.reset();
  expires_min_ = expires;
}

void Pipeline::restart() {
  for (auto& [id, command] : commands_) command.is_in_flight = false;
  in_flight_ = 0;
  is_stalled_ = true;
}

}  // namespace flotilla::client
