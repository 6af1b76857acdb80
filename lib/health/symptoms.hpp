// What the status of one member shows by itself, and the words that describe it. The rules judge the cluster with these.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "flotilla/detail/cause.hpp"
#include "flotilla/health.hpp"
#include "flotilla/options.hpp"
#include "flotilla/status.hpp"

namespace flotilla::symptoms {

/// A leader hears from a member that works much more often than this.
inline constexpr std::chrono::seconds silence_max{2};

/// A voter that is further behind delays commands when they need its vote.
inline constexpr std::uint64_t behind_max = 10'000;

inline bool leads(const Status& status) {
  return status.role == Role::leader && !status.fault;
}

/// Whether fewer than `needed` voters have accepted the log of this leader since its election.
inline bool is_unproven(const Status& leader, std::size_t needed) {
  const auto has_accepted = [&](const MemberInfo& one) {
    const auto known = std::ranges::find(leader.progress, one.id, &MemberProgress::id);
    return one.voter && (one.id == leader.node_id || known == leader.progress.end() || known->match_index);
  };
  return leader.commit_index < leader.last_index &&
         std::cmp_less(std::ranges::count_if(leader.members, has_accepted), needed);
}

/// A voter whose disk is full cannot store new commands, so it does not count towards a majority. A follower that is
/// only below its reserve still stores them, as long as it has room for a segment of the log.
inline bool has_full_disk(const Status& status) {
  if (!status.refusing || *status.refusing != Errc::disk_full) return false;
  return status.unwritten != Unwritten::nothing || status.free_disk_bytes < Options().segment_bytes;
}

inline bool lacks_files(const Error& error) {
  return detail::cause_of(error).has(detail::Cause::file_limit);
}

/// What a member lacks that refuses commands with disk_full, which stands for several shortages.
struct Shortage {
  std::string_view role;
  std::string_view advice;
};

/// Requires: status.refusing.
inline Shortage shortage_of(const Status& status) {
  using detail::Cause;
  const detail::Causes causes = detail::cause_of(*status.refusing);
  for (const auto& [cause, role] :
       {std::pair(Cause::low_memory, "low memory"), std::pair(Cause::no_address_space, "no address space"),
        std::pair(Cause::file_limit, "file limit")}) {
    if (causes.has(cause)) return {role, detail::row_of(cause).advice};
  }
  if (causes.has(Cause::no_disk_space) && status.free_disk_bytes > Options().disk_reserve_bytes)
    return {"disk full", "Make room on its disk. If it seems to have room, check its inodes with `df -i`."};
  return {"disk full", detail::row_of(Cause::no_disk_space).advice};
}

/// Such a member still stores commands, but applies none. If it leads, no command completes.
inline bool has_full_map(const Status& status) {
  return status.refusing && *status.refusing == Errc::map_full && status.unwritten == Unwritten::database;
}

inline bool has_hanging_disk(const Status& status) {
  // A disk that needs longer for one write does not help to commit.
  constexpr std::chrono::seconds write_max{3};
  return status.log_waiting >= write_max && status.unwritten != Unwritten::log;
}

inline bool has_hanging_command(const Status& status) {
  return status.command_running >= std::chrono::seconds(10);
}

/// Whether the member computes nothing that could make a majority for an answer.
inline bool cannot_confirm(const Status& status) {
  return status.fenced || status.abstains || status.unconfirmed || status.unwritten == Unwritten::database ||
         has_hanging_command(status);
}

/// Says what this member must finish before it can stand in for another voter; empty if nothing. Its leader may know more than it does itself. Requires: the member has answered.
inline std::string unfinished_work(const MemberHealth& member, const std::vector<MemberHealth>& members) {
  const Status& status = *member.status;
  if (!status.not_ready.empty()) return status.not_ready;
  if (status.fenced) return "it waits for the data of another member";
  if (member.behind.value_or(0) > behind_max) return fmt::format("it is {} entries behind", *member.behind);
  for (const MemberHealth& other : members) {
    if (!other.status || !leads(*other.status) || other.status->term < status.term) continue;
    const Status& leader = *other.status;
    const auto known = std::ranges::find(leader.progress, member.info.id, &MemberProgress::id);
    if (known == leader.progress.end() || known->caught_up) continue;
    if (std::ranges::count(leader.snapshots, member.info.id, &SnapshotTransfer::member) > 0)
      return "it receives a snapshot";
    // A new leader knows no match yet.
    if (known->match_index && known->match_index + behind_max < leader.commit_index)
      return fmt::format("its log lacks {} entries", leader.commit_index - known->match_index);
  }
  return {};
}

/// Says how far the snapshot for the member `name` has come.
inline std::string state_of(const SnapshotTransfer& transfer, const std::string& name,
                            const std::string& last_failure) {
  std::string text = name;
  if (transfer.bytes == 0) {
    text += " waits for a snapshot. The leader first copies its database.";
  } else {
    text += fmt::format(" has received {} of the {} MiB of a snapshot, and checks it at the end.", transfer.bytes >> 20,
                        transfer.total_bytes >> 20);
  }
  return last_failure.empty() ? text : fmt::format("{} An earlier attempt failed: {}.", text, last_failure);
}

/// Returns the address that the member has in its own configuration, or else the one on which it listens.
inline const Address& own_address(const Status& status) {
  const auto own = std::ranges::find(status.members, status.node_id, &MemberInfo::id);
  return own == status.members.end() ? status.listen : own->address;
}

/// Whether two processes claim to be the same member. On two machines, both may listen on the same address.
inline bool are_copies(const Status& a, const Status& b) {
  const auto is_listed = [](const Status& one) {
    return std::ranges::count(one.members, one.node_id, &MemberInfo::id) > 0;
  };
  if (a.node_id != b.node_id) return false;
  return a.listen != b.listen || (is_listed(a) && is_listed(b) && own_address(a) != own_address(b));
}

inline bool refuses_the_secret(const MemberAnswer& answer) {
  return !answer.status && detail::cause_of(answer.status.error()).has(detail::Cause::credentials);
}

inline bool runs_another_release(const MemberAnswer& answer) {
  return !answer.status && answer.status.error() == Errc::version_unsupported;
}

/// Whether the member knows that data differs, and that no majority agrees on it.
inline bool reports_dispute(const MemberHealth& member) {
  return member.status && member.status->diverged &&
         detail::cause_of(*member.status->diverged).has(detail::Cause::dispute);
}

inline std::string count(std::uint64_t number, std::string_view singular, std::string_view plural) {
  return fmt::format("{} {}", number, number == 1 ? singular : plural);
}

/// Returns "3 hours" or "20 minutes".
inline std::string about(std::chrono::milliseconds time) {
  const auto minutes = std::chrono::round<std::chrono::minutes>(time).count();
  if (minutes < 90) return count(std::max<std::int64_t>(minutes, 1), "minute", "minutes");
  return count(std::chrono::round<std::chrono::hours>(time).count(), "hour", "hours");
}

inline std::string sentence(const std::string& text) {
  return text.ends_with(".") ? text : text + ".";
}

/// Returns the message of an error as a sentence.
inline std::string sentence(const Error& error) {
  return sentence(error.message());
}

}  // namespace flotilla::symptoms
