#include "member/leader/fitness.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "raft/quorum.hpp"

namespace flotilla::member {

namespace {

/// One slow write says little, because a checkpoint or another program may have been in its way.
constexpr unsigned outrun_writes_min = 3;
constexpr unsigned far_slower = 4;
/// A disk counts as sound again after so many quick writes, and so many election timeouts without a slow one.
constexpr unsigned quick_writes_min = 10;
constexpr unsigned quick_elections_min = 30;
/// Without writes, nothing would show that the disk has recovered.
constexpr unsigned forgotten_elections = 600;
constexpr unsigned echo_elections = 5;
constexpr unsigned echo_patience_elections = 2;

}  // namespace

void Fitness::tick() {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  watch_disk();
  watch_network();
}

void Fitness::watch_disk() {
  const bool has_written = std::exchange(stable_index_, core_.stable_index()) != core_.stable_index();
  if (write_ && (write_->term != core_.term() || write_->index > core_.last_index())) write_.reset();
  if (write_) {
    ++write_->ticks;
    const auto has_stored = [&](const MemberInfo& one) {
      return one.voter && one.id != core_.id() && core_.match_index(one.id) >= write_->index;
    };
    if (!write_->follower_ticks && std::ranges::any_of(core_.configuration().members, has_stored))
      write_->follower_ticks = write_->ticks;
    if (stable_index_ >= write_->index) judge(*std::exchange(write_, std::nullopt));
  } else if (has_written) {
    judge({.index = stable_index_, .term = core_.term()});  // it began and ended between two ticks
  }
  if (!write_ && stable_index_ < core_.last_index()) write_ = Write{.index = core_.last_index(), .term = core_.term()};
  if (slow_disk_.empty()) return;
  const unsigned elections = ++ticks_since_slow_ / election_ticks_;
  if (elections >= (quick_writes_ >= quick_writes_min ? quick_elections_min : forgotten_elections)) slow_disk_.clear();
}

void Fitness::judge(const Write& write) {
  const bool is_slow = 5 * write.ticks >= election_ticks_ + 5;  // a fifth of an election timeout, and a whole tick
  const bool is_outrun = is_slow && write.follower_ticks && write.ticks >= far_slower * *write.follower_ticks;
  outrun_writes_ = is_outrun ? outrun_writes_ + 1 : 0;
  quick_writes_ = is_slow ? 0 : quick_writes_ + 1;
  if (is_slow) ticks_since_slow_ = 0;
  if (outrun_writes_ < outrun_writes_min || !slow_disk_.empty()) return;
  const auto in_ms = [this](unsigned ticks) {
    return ticks * tick_interval(context_.options) / std::chrono::milliseconds(1);
  };
  slow_disk_ =
      fmt::format("its disk has needed {} ms for a write to the log, which another voter had stored within {} ms",
                  in_ms(write.ticks), in_ms(*write.follower_ticks));
}

void Fitness::watch_network() {
  // A member that has given way keeps asking, to learn when the network is repaired.
  if (core_.role() != Role::leader && narrow_network_.empty()) return echoes_.clear();
  const raft::Configuration& configuration = core_.configuration();
  std::erase_if(echoes_, [&](const auto& echo) {
    const MemberInfo* const member = configuration.find(echo.first);
    return member == nullptr || !member->voter || member->address != echo.second->address();
  });
  std::vector<Address> cut_off;
  for (const MemberInfo& member : configuration.members) {
    if (!member.voter || member.id == core_.id() || member.address.empty() || context_.address.empty()) continue;
    std::unique_ptr<services::Echo>& echo = echoes_[member.id];
    if (!echo) {
      // The service closes a connection that is idle for ten seconds.
      const auto longest = static_cast<unsigned>(std::chrono::seconds(8) / tick_interval(context_.options));
      echo =
          std::make_unique<services::Echo>(context_.services(), member,
                                           services::Echo::Options{std::min(echo_elections * election_ticks_, longest),
                                                                   echo_patience_elections * election_ticks_});
    }
    echo->tick();
    if (echo->drops_large_packets()) cut_off.push_back(member.address);
  }
  const auto is_reached = [&](NodeId id) {
    const auto echo = echoes_.find(id);
    if (echo == echoes_.end()) return true;
    return narrow_network_.empty() ? !echo->second->drops_large_packets() : echo->second->passes();
  };
  if (raft::quorum_value(configuration, is_reached) != 0) return narrow_network_.clear();
  if (narrow_network_.empty()) {
    narrow_network_ =
        fmt::format("small packets pass between it and {}, but large ones do not. Check the MTU of its network",
                    fmt::join(cut_off, " and "));
  }
}

}  // namespace flotilla::member
