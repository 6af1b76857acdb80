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
  /// If there are any, only what these or the volume itself record as agreed may be read.
  std::vector<std::pair<std::string, Item>> witnesses = {};
};

/// Returns the volumes with this entry, from the last chain to the first. The first `doubtful` chains may end with
/// another history than the one that is agreed up to `through`.
std::vector<Candidate> candidates_for(const std::vector<Chain>& chains, Index index, Index through,
                                      std::size_t doubtful = 0) {
  // A member begins again if its history has changed, so nothing that it had before is read beyond that point.
  for (const Chain& chain : chains) {
    if (chain.begin >= index) through = std::min(through, chain.begin);
  }
  std::vector<Candidate> found;
  for (auto chain = chains.rbegin(); chain != chains.rend(); ++chain) {
    const Item* const item = chain->find(index);
    if (item == nullptr) continue;
    found.push_back({chain->volume_path(*item), *item, chain->usable(std::min(through, item->last))});
    if (std::cmp_greater(chains.rend() - chain, doubtful)) continue;
    // The last volume knows most, but it may be damaged.
    for (const Item* const later : {chain->find(item->last.next()), &chain->volumes.back()}) {
      if (later != nullptr) found.back().witnesses.emplace_back(chain->volume_path(*later), *later);
    }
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

/// Errors: those of a witness that may be readable later.
Result<Index> confirmed_of(files::FileSystem& files, const Candidate& candidate, const Volume& volume) {
  Index agreed = candidate.witnesses.empty() ? candidate.through : volume.agreed;
  for (const auto& [path, item] : candidate.witnesses) {
    if (agreed >= candidate.through) break;
    const auto witness = read_volume(files, path, item);
    if (!witness && witness.error() != Errc::damaged && witness.error() != Errc::not_found)
      return fail(witness.error());
    if (witness) agreed = std::max(agreed, witness->agreed);
  }
  return std::min(agreed, candidate.through);
}

Result<std::optional<Journal::Found>> read_any(files::FileSystem& files, const std::vector<Candidate>& candidates,
                                               Index index) {
  Error error(Errc::damaged, fmt::format("its journal does not have entry {}", index.value));
  for (const Candidate& candidate : candidates) {
    auto volume = read_volume(files, candidate.path, candidate.item);
    const auto through = volume.and_then([&](const Volume& sound) { return confirmed_of(files, candidate, sound); });
    if (through && *through >= index) return Journal::Found{std::move(*volume), *through};
    if (through || error != Errc::damaged) continue;
    error = through.error() == Errc::not_found ? Error(Errc::damaged, candidate.path + " is missing") : through.error();
  }
  return fail(error);
}

}  // namespace

Result<std::optional<Journal::Found>> Journal::read(Index position) const {
  if (position >= backlog_.state().agreed) return std::nullopt;
  const Index readable = backlog_.readable();
  if (position >= readable) return fail(Errc::io_error, "its archive has not noted yet that its database was replaced");
  if (auto volume = backlog_.find(position.next())) {
    const Index through = std::min(readable, volume->last.index);
    return Found{std::move(*volume), through};
  }
  std::unique_lock lock(mutex_);
  const bool is_continued = is_continued_;
  const bool has_own = is_continued && !chains_.empty() && chains_.back().member == member_;
  const std::vector<Candidate> candidates =
      candidates_for(chains_, position.next(), readable, chains_.size() - (has_own ? 1 : 0));
  const std::optional<Candidate> first = first_of(chains_);
  const std::optional<Error> failure = status_.failure;
  const ClusterId cluster = cluster_;
  lock.unlock();
  auto found = read_any(files_, candidates, position.next());
  if (found) return found;
  if (failure) return fail(Errc::io_error, failure->message(), *failure);
  const bool is_earlier = first && position < first->item.before;
  if (!is_earlier) return first && is_continued ? found : fail(Errc::timeout, "it has not opened its archive yet");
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
  if (!clusters) return fail(Errc::io_error, clusters.error().message(), clusters.error());
  for (const ClusterId& other : *clusters) {
    if (other == cluster) continue;
    const auto chains = list_chains(files_, options_.journal_dir, other);
    if (!chains) return fail(Errc::io_error, chains.error().message(), chains.error());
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
