#include "member/requests/proposals.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "flotilla/detail/cause.hpp"

namespace flotilla::member {
namespace {

/// A refusal can last until the deadline. Without a pause, large calls would keep the leader and the network busy.
constexpr std::chrono::nanoseconds resend_pause_per_byte{100};
constexpr Duration resend_pause_max = std::chrono::seconds(1);

/// Whether the next attempt may succeed, so that the call should be sent again until its deadline.
bool passing(Errc code) {
  return code == Errc::not_leader || code == Errc::no_leader || code == Errc::proposal_dropped;
}

}  // namespace

void Proposals::add(Call call) {
  const std::uint64_t sequence = call.sequence;
  FLOTILLA_ASSERT(find(sequence) == nullptr);
  if (sequence == 0) {
    registration_ = std::move(call);
  } else {
    add_deadline(call.deadline, sequence);
    all_.emplace(sequence, std::move(call));
  }
  undispatched_.push_back(sequence);
}

void Proposals::add_deadline(Duration deadline, std::uint64_t sequence) {
  constexpr std::size_t stale_allowed = 1024;
  // Deadlines of calls that ended stay in the queue. They are removed here, or long timeouts would let them pile up.
  if (deadlines_.size() > 2 * all_.size() + stale_allowed) {
    std::vector<Deadline> live;
    all_.for_each([&](std::uint64_t number, const Call& call) { live.emplace_back(call.deadline, number); });
    deadlines_ = decltype(deadlines_)(std::greater<>(), std::move(live));
  }
  deadlines_.emplace(deadline, sequence);
}

void Proposals::dispatch_again() {
  undispatched_.clear();
  later_.clear();
  if (registration_) undispatched_.push_back(0);
  all_.for_each([&](std::uint64_t sequence, const Call&) { undispatched_.push_back(sequence); });
}

Proposals::Call* Proposals::find(std::uint64_t sequence) {
  if (sequence == 0) return registration_ ? &*registration_ : nullptr;
  return all_.find(sequence);
}

/// Moves the calls that may be sent now to sending_.
void Proposals::take_sendable() {
  sending_.clear();
  if (is_registered_) return sending_.swap(undispatched_);
  // Only the registration of the session (sequence 0) may be sent, because every member refuses the commands of an
  // unregistered session.
  if (std::erase(undispatched_, 0) > 0) sending_.push_back(0);
}

/// Puts the calls in sending_ from position `first` on back into undispatched_, because they were not sent.
void Proposals::put_back(std::size_t first) {
  undispatched_.insert(undispatched_.begin(), sending_.begin() + static_cast<std::ptrdiff_t>(first), sending_.end());
  sending_.clear();
}

void Proposals::propose(raft::Core& core, std::uint64_t time, const Admit& admit) {
  take_sendable();
  std::size_t at = 0;
  for (; at < sending_.size(); ++at) {
    Call* const call = find(sending_[at]);
    if (call == nullptr) continue;
    const auto revision = admit(call->type, call->payload);
    if (!revision) {
      refused(call->sequence, revision.error());
      continue;
    }
    if (const auto position = core.propose(call->type, call->payload, time, *revision)) {
      ++call->attempt;
      ++call->unsettled_copies;
    } else if (position.error() == Errc::overloaded && call->unsettled_copies == 0 && call->sequence != 0) {
      end(*call, position.error());
    } else {
      break;  // not the leader any more, or the core takes no more for now: the rest stays undispatched
    }
  }
  put_back(at);
}

void Proposals::forward(services::Forwarding& forwarding, Duration now) {
  if (!forwarding.up()) return;
  take_sendable();
  std::erase_if(sending_, [this](std::uint64_t sequence) { return find(sequence) == nullptr; });
  std::vector<services::ForwardedCall> copies;
  copies.reserve(sending_.size());
  for (const std::uint64_t sequence : sending_) {
    Call& call = *find(sequence);
    const auto remaining = sequence == 0 ? std::chrono::milliseconds(60'000)
                                         : std::chrono::ceil<std::chrono::milliseconds>(call.deadline - now);
    copies.push_back({sequence, ++call.attempt, call.type, remaining, call.payload});
    ++call.unsettled_copies;
  }
  const std::size_t sent = forwarding.send(copies);
  for (std::size_t at = sent; at < sending_.size(); ++at) --find(sending_[at])->unsettled_copies;
  put_back(sent);
}

void Proposals::refused(const std::vector<services::Refusal>& refusals) {
  for (const services::Refusal& refusal : refusals) {
    Call* const call = find(refusal.sequence);
    if (call == nullptr) continue;
    if (call->unsettled_copies > 0) --call->unsettled_copies;
    if (refusal.attempt != call->attempt) continue;  // a newer copy is on its way
    refused_bytes_ += call->payload.size();
    refused(call->sequence, refusal.error());
  }
}

/// The newest copy was refused or not sent because of `error`. Ends the call, or keeps it to be sent again later.
void Proposals::refused(std::uint64_t sequence, Error error) {
  Call& call = *find(sequence);
  const auto code = static_cast<Errc>(error.code().value());
  if (passing(code) || sequence == 0 || call.unsettled_copies > 0) {
    later_.push_back(sequence);
  } else {
    end(call, std::move(error));
  }
}

void Proposals::forget(const std::vector<std::uint64_t>& sequences) {
  for (const std::uint64_t sequence : sequences) all_.erase(sequence);
}

void Proposals::session_registered() {
  is_registered_ = true;
  registration_.reset();
}

void Proposals::tick(Duration now, bool leader_known, std::string_view obstacle,
                     const std::optional<Error>& unconfirmed) {
  if (now >= resend_at_) {
    undispatched_.insert(undispatched_.end(), later_.begin(), later_.end());
    later_.clear();
    resend_at_ = now + std::min<Duration>(resend_pause_per_byte * std::exchange(refused_bytes_, 0), resend_pause_max);
  }
  while (!deadlines_.empty() && deadlines_.top().first <= now) {
    Call* const call = find(deadlines_.top().second);
    deadlines_.pop();
    if (call == nullptr) continue;
    if (call->unsettled_copies > 0 && unconfirmed) {
      end(*call,
          Error(Errc::outcome_unknown,
                "the command was sent, and may still take effect, but it was not confirmed before the deadline: " +
                    unconfirmed->message(),
                *unconfirmed));
    } else if (call->unsettled_copies > 0) {
      end(*call, Error(Errc::outcome_unknown,
                       "the command was sent, but not applied here before the deadline; it may still take effect"));
    } else if (leader_known && unconfirmed) {
      end(*call, Error(Errc::timeout,
                       "the deadline passed before the command was accepted; this attempt had no effect, but an "
                       "earlier one with its request id may have: " +
                           unconfirmed->message(),
                       *unconfirmed));
    } else if (leader_known) {
      end(*call, Error(Errc::timeout,
                       fmt::format("the deadline passed before the command was accepted; it was not applied{}{}",
                                   obstacle.empty() ? "" : ", because ", obstacle)));
    } else {
      end(*call, Error(Errc::no_leader,
                       fmt::format("no leader was found before the deadline; the command was not sent{}{}",
                                   obstacle.empty() ? "" : ". ", obstacle),
                       detail::Cause::unsent));
    }
  }
}

void Proposals::end_all(const Error& why) {
  while (!all_.empty()) {
    Call& call = *all_.find(all_.first());
    if (call.unsettled_copies == 0) {
      end(call,
          Error(why.code(), fmt::format("{}; the command was not sent", why.message()), why | detail::Cause::unsent));
    } else {
      end(call, Error(Errc::outcome_unknown,
                      fmt::format("{}; the command had been sent, and may still take effect", why.message()),
                      detail::CauseSet(why) | detail::Cause::quotes_data));
    }
  }
  registration_.reset();
  undispatched_.clear();
  later_.clear();
}

/// Requires: `call` is not the registration of the session.
void Proposals::end(Call& call, Error error) {
  const std::uint64_t sequence = call.sequence;
  FLOTILLA_ASSERT(sequence != 0);
  all_.erase(sequence);
  if (auto done = calls_.take(sequence)) (*done)(fail(std::move(error)));
}

}  // namespace flotilla::member
