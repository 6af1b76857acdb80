#include "journal/retention.hpp"

#include <algorithm>
#include <chrono>
#include <vector>

namespace flotilla::journal {
namespace {

std::uint64_t log_time_of(std::chrono::microseconds span) {
  return static_cast<std::uint64_t>(span.count());
}

}  // namespace

bool is_backup_due(const Chain& chain, std::uint64_t bytes_since, const Options& options) {
  if (chain.backups.empty()) return true;
  const Item& newest = chain.backups.back();
  // This limits the time of a restore. Only a newer backup lets old files go, so a limit on the size asks for more of them.
  std::uint64_t bytes_max = std::max<std::uint64_t>(4 * newest.bytes, 1U << 30);
  if (options.journal_bytes_max != 0) bytes_max = std::clamp(options.journal_bytes_max / 4, newest.bytes, bytes_max);
  return bytes_since >= bytes_max ||
         chain.volumes.back().time >= newest.time + log_time_of(options.journal_backup_interval);
}

std::optional<Expiry> find_expiry(const Holdings& holdings, const Options& options) {
  std::vector<Item> backups;
  for (const Chain* chain : holdings.chains) {
    for (const Item& backup : chain->backups) {
      if (chain->usable(backup.last) == backup.last) backups.push_back(backup);
    }
  }
  if (backups.empty()) return std::nullopt;
  std::ranges::sort(backups, &Item::is_older_than);
  if (options.journal_bytes_max != 0 && holdings.bytes > options.journal_bytes_max) {
    const bool has_older = std::ranges::any_of(holdings.chains, [&](const Chain* chain) {
      return !chain->volumes.empty() && chain->volumes.front().is_older_than(backups.front());
    });
    return Expiry{backups[has_older || backups.size() == 1 ? 0 : 1], Index{UINT64_MAX}};
  }
  const std::uint64_t age_max = log_time_of(options.journal_age_max);
  std::erase_if(backups, [&](const Item& backup) { return age_max == 0 || backup.time + age_max > holdings.time; });
  return backups.empty() ? std::nullopt : std::optional(Expiry{backups.back(), holdings.consumed});
}

}  // namespace flotilla::journal
