// Finds the records that a consumer needs next.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "journal/journal.hpp"

namespace flotilla::journal {
namespace {

struct Candidate {
  std::string path;
  Item item;
  Index through;
};

/// Returns the volumes with this entry, from the last chain to the first.
std::vector<Candidate> candidates_for(const std::vector<Chain>& chains, Index index, Index through) {
  // A member begins again if its history has changed, so nothing that it had before is read beyond that point.
  for (const Chain& chain : chains) {
    if (chain.begin >= index) through = std::min(through, chain.begin);
  }
  std::vector<Candidate> found;
  for (auto chain = chains.rbegin(); chain != chains.rend(); ++chain) {
    if (const Item* const item = chain->find(index))
      found.push_back({chain->volume_path(*item), *item, chain->usable(std::min(through, item->last))});
  }
  return found;
}

/// The volume with the oldest entries.
std::optional<Candidate> first_of(const std::vector<Chain>& chains) {
  std::optional<Candidate> first;
  for (const Chain& chain : chains) {
    if (!chain.volumes.empty() && (!first || chain.volumes.front().before < first->item.before))
      first = {chain.volume_path(chain.volumes.front()), chain.volumes.front(), {}};
  }
  return first;
}

Result<std::optional<Journal::Found>> read_any(files::FileSystem& files, const std::vector<Candidate>& candidates,
                                               Index index) {
  Error error(Errc::damaged, fmt::format("its journal does not have entry {}", index.value));
  for (const Candidate& candidate : candidates) {
    auto volume = read_volume(files, candidate.path, candidate.item);
    if (volume) return Journal::Found{std::move(*volume), candidate.through};
    if (error != Errc::damaged) continue;
    error = volume.error() == Errc::not_found ? Error(Errc::damaged, candidate.path + " is missing") : volume.error();
  }
  return fail(error);
}

}  // namespace

Result<std::optional<Journal::Found>> Journal::read(Index position) const {
  const Index readable = backlog_.readable();
  if (position >= readable) return std::nullopt;
  if (auto volume = backlog_.find(position.next())) {
    const Index through = std::min(readable, volume->last.index);
    return Found{std::move(*volume), through};
  }
  std::unique_lock lock(mutex_);
  const std::vector<Candidate> candidates = candidates_for(chains_, position.next(), readable);
  const std::optional<Candidate> first = first_of(chains_);
  const std::optional<Error> failure = status_.failure;
  const ClusterId cluster = cluster_;
  lock.unlock();
  auto found = read_any(files_, candidates, position.next());
  if (found) return found;
  if (failure) return fail(Errc::io_error, failure->message());
  if (!first) return fail(Errc::io_error, "it has not opened its archive yet");
  if (position >= first->item.before) return found;
  const auto volume = read_volume(files_, first->path, first->item);
  return volume ? read_before(cluster, volume->before, position) : found;
}

Index Journal::missing_everywhere() const {
  const std::lock_guard lock(mutex_);
  return missing_everywhere_;
}

void Journal::note_missing_everywhere(Index index) {
  const std::lock_guard lock(mutex_);
  missing_everywhere_ = std::max(missing_everywhere_, index);
}

/// After a restore or a recovery, earlier entries are in the folder of another cluster. That is the one that had the digest with which
/// this cluster began.
Result<std::optional<Journal::Found>> Journal::read_before(const ClusterId& cluster, const DigestAt& origin,
                                                           Index position) const {
  const auto clusters = list_clusters(files_, options_.journal_dir);
  if (!clusters) return fail(Errc::io_error, clusters.error().message());
  for (const ClusterId& other : *clusters) {
    if (other == cluster) continue;
    const auto chains = list_chains(files_, options_.journal_dir, other);
    if (!chains) return fail(Errc::io_error, chains.error().message());
    const auto junction =
        read_any(files_, candidates_for(*chains, origin.index, origin.index), origin.index).value_or(std::nullopt);
    if (!junction || !junction->volume.passes(origin)) continue;
    const auto first = first_of(*chains);
    if (first && position < first->item.before && first->item.before < origin.index) {
      if (const auto volume = read_volume(files_, first->path, first->item))
        return read_before(other, volume->before, position);
    }
    return read_any(files_, candidates_for(*chains, position.next(), origin.index), position.next());
  }
  return read_any(files_, {}, position.next());
}

}  // namespace flotilla::journal
