#include "member/faults/space_watch.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/ranges.h>

#include "member/driver/context.hpp"
#include "raft/quorum.hpp"

namespace flotilla::member {
namespace {

/// Longest pause between two transfers of leadership. The pause grows, because transfers may fail again and again.
constexpr Duration transfer_pause_max = std::chrono::minutes(1);
/// A refusal has ended when there was none for this long. This limits the log lines of a disk that is just about full.
constexpr Duration refusal_end = std::chrono::seconds(2);

}  // namespace

void SpaceWatch::full(Space::Writer writer, const std::optional<Error>& why) {
  FLOTILLA_ASSERT_ON(parts_.loop);
  const char* const what = writer == Space::Writer::log ? "log" : "database";
  if (!why) return parts_.space.set_full(writer, std::nullopt);
  const bool in_map = *why == Errc::map_full;
  if (in_map) parts_.checkpoints.hasten();
  const Error waiting(why->code(),
                      fmt::format("the {} cannot be written: {}. Nothing acknowledged is lost. Accepted commands wait, "
                                  "and this member continues by itself once the system allows it{}",
                                  what, why->message(), in_map ? ", or after a restart with a larger map_size" : ""),
                      *why);
  if (reported_ != why->code()) refuses(*why, waiting.message());
  parts_.space.set_full(writer, waiting);
}

void SpaceWatch::refuses(const Error& why, std::string text) {
  reported_ = static_cast<Errc>(why.code().value());
  const std::optional<std::string> left_out = lines_.next(parts_.loop.now());
  is_logged_ = is_logged_ || left_out.has_value();
  tell({.kind = MemberEvent::Kind::refusing, .text = std::move(text) + left_out.value_or("")}, left_out.has_value());
}

/// The log gets the end of each refusal whose beginning it has.
void SpaceWatch::tell(MemberEvent event, bool logs) {
  const LogLevel level = event.kind == MemberEvent::Kind::accepting ? LogLevel::warning : LogLevel::error;
  logs ? parts_.announcer.tell(level, std::move(event)) : parts_.announcer.pass_on(std::move(event));
}

/// Tells the operator as well, because an application may not show what its calls return.
void SpaceWatch::report_refusal(Duration now) {
  const bool leads = parts_.driver.core().role() == Role::leader;
  if (const auto& refusal = parts_.space.refusal()) {
    refused_at_ = now;
    if (reported_ == refusal->code() && (reported_as_leader_ || !leads)) return;
    reported_as_leader_ = leads;
    refuses(
        *refusal,
        fmt::format("{}: {}",
                    leads ? "new commands are refused"
                          : "new commands are accepted only while another member leads, because this one lacks space",
                    refusal->message()));
  } else if (reported_ && now - refused_at_ >= refusal_end) {
    reported_.reset();
    tell({.kind = MemberEvent::Kind::accepting,
          .text = reported_as_leader_ && leads ? "new commands are accepted again"
                                               : "this member has space for new commands again"},
         std::exchange(is_logged_, false));
  }
}

/// A follower reports disk_full while it can still store entries in its reserve. So commits must also have stopped.
std::optional<Error> SpaceWatch::blocked_by_others(Duration now) {
  const raft::Core& core = parts_.driver.core();
  const bool waits = core.role() == Role::leader && core.commit_index() < core.last_index();
  if (!waits || progress_.first != core.commit_index()) progress_ = {core.commit_index(), now};
  if (now - progress_.second < options_.election_timeout) return std::nullopt;
  const auto has_space = [this](NodeId id) { return parts_.space.shortage_of(id) != Errc::disk_full; };
  const auto can_store = [&](NodeId id) {
    const raft::Progress* const member = core.progress(id);
    return has_space(id) && (member == nullptr || member->silent_ticks < election_ticks(options_));
  };
  if (raft::quorum_value(core.configuration(), can_store) != 0) return std::nullopt;
  std::vector<Address> full;
  for (const MemberInfo& member : core.configuration().members) {
    if (member.voter && !has_space(member.id)) full.push_back(member.address);
  }
  if (full.empty()) return std::nullopt;
  return Error(Errc::disk_full, fmt::format("the leader cannot commit, and disk space, memory or file descriptors are "
                                            "short at {}. A refused command has no effect. "
                                            "Commands are accepted again once a majority stores them",
                                            fmt::join(full, " and ")));
}

void SpaceWatch::tick() {
  FLOTILLA_ASSERT_ON(parts_.loop);
  if (parts_.space.tick()) parts_.driver.log_writer().check_files();
  const std::optional<Error>& obstacle = parts_.checkpoints.obstacle();
  if (obstacle.has_value() != parts_.space.waits(Space::Writer::checkpoint)) full(Space::Writer::checkpoint, obstacle);
  const bool retries = parts_.space.retry_due();
  if (retries) parts_.driver.log_writer().retry();
  if (retries || parts_.applier.held_back()) parts_.applier.retry();
  const raft::Core& core = parts_.driver.core();
  const Duration now = parts_.loop.now();
  report_refusal(now);
  parts_.space.set_blocked(blocked_by_others(now));
  if (!parts_.space.refusal() || core.role() != Role::leader) {
    transfer_pause_ = options_.election_timeout;
    transferred_at_ = now;
    return;
  }
  if (now - transferred_at_ < transfer_pause_) return;
  transferred_at_ = now;
  transfer_pause_ = std::min(2 * transfer_pause_, transfer_pause_max);
  parts_.leadership.transfer_to_next([this](NodeId voter) {
    const std::optional<Errc> lacks = parts_.space.shortage_of(voter);
    // With a full map, a leader can still remove data. With a full disk, it cannot.
    return !lacks || (lacks == Errc::map_full && *parts_.space.refusal() == Errc::disk_full);
  });
}

}  // namespace flotilla::member
