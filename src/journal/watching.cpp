// The part of the Archiver that notices what others do to the member's files: they may remove some, or be a copy of the
// member that writes to the same archive.
#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "journal/archiver.hpp"

namespace flotilla::journal {
namespace {

/// A round may list this many names on average, so a very large archive is compared less often.
constexpr std::size_t names_per_round = 1000;
constexpr std::size_t names_per_listing = 100;  ///< what listing a folder costs at least

bool has_same_files(const Chain& left, const Chain& right) {
  const auto is_same = [](const ArchiveFile& one, const ArchiveFile& other) {
    return one.before == other.before && one.last == other.last && one.time == other.time;
  };
  return std::ranges::equal(left.volumes, right.volumes, is_same) &&
         std::ranges::equal(left.backups, right.backups, is_same);
}

/// Returns the path of a file of `known` whose contents `listed` lacks.
std::optional<std::string> find_lost_file(const Chain& known, const Chain& listed) {
  for (const ArchiveFile& backup : known.backups) {
    if (!std::ranges::binary_search(listed.backups, backup.last, {}, &ArchiveFile::last))
      return known.backup_path(backup);
  }
  for (const ArchiveFile& volume : known.volumes) {
    const auto found = std::ranges::lower_bound(listed.volumes, volume.last, {}, &ArchiveFile::last);
    if (found == listed.volumes.end() || found->before > volume.before) return known.volume_path(volume);
  }
  return std::nullopt;
}

}  // namespace

std::vector<const Chain*> Archiver::written_chains() const {
  std::vector<const Chain*> written;
  for (const Chain& chain : chains_) {
    if (chain.member == member_ && !chain.is_fetched && !chain.volumes.empty()) written.push_back(&chain);
  }
  return written;
}

/// Whether the member's folders differ from `chains_`. An error counts as a change, so that load() reports it.
bool Archiver::has_changed() {
  auto folders = list_folders(files_, options_.journal_dir, cluster_);
  if (!folders) return true;
  const auto is_own = [&](const Chain& chain) { return chain.member == member_ && !chain.is_fetched; };
  std::erase_if(*folders, [&](const Chain& chain) { return !is_own(chain); });
  if (std::ranges::count_if(chains_, is_own) != std::ssize(*folders)) return true;
  std::size_t names = 0;
  for (const Chain& chain : chains_) names += is_own(chain) ? std::max(names_per_listing, chain.volumes.size()) : 0;
  listing_credit_ += names_per_round;
  if (listing_credit_ < names) return false;
  listing_credit_ = 0;
  return std::ranges::any_of(*folders, [&](Chain& listed) {
    const auto known = std::ranges::find(chains_, listed.path, &Chain::path);
    if (known == chains_.end()) return true;
    return !known->is_mixed && (!list_names(files_, listed) || !has_same_files(*known, listed));
  });
}

Result<void> Archiver::watch() {
  if (!has_own() || !has_changed()) return {};
  const Chain known = own();
  return load().map([&] {
    const auto listed = std::ranges::find(chains_, known.path, &Chain::path);
    if (listed != chains_.end() && listed->is_mixed) return;
    if (const auto lost = find_lost_file(known, listed == chains_.end() ? Chain() : *listed))
      report_gap(fmt::format("files of the archive have disappeared, such as {}", *lost));
  });
}

/// Finds what another writer has added since this run began. If that writer does not know of this one, the archive
/// would show it as the successor. The member then needs a new chain, whose succession names the rival.
Succession Archiver::find_rivals() const {
  Succession rivals;
  const Chain& current = chains_.back();
  for (const Chain* const chain : written_chains()) {
    if (chain == &current) {
      if (!chain->is_mixed && has_written_ && chain->volumes.back().last > attempted_through_)
        rivals.push_back({OtherChain::Kind::rival, std::string(chain->folder()), attempted_through_});
    } else if (chain->number >= current.number) {
      const OtherChain* const said = chain->says_of(current);
      const bool is_recorded =
          (said != nullptr && said->kind == OtherChain::Kind::rival) || current.says_of(*chain) != nullptr;
      if (!is_recorded) rivals.push_back({OtherChain::Kind::rival, std::string(chain->folder())});
    }
  }
  return rivals;
}

void Archiver::note_conflicts() {
  const std::vector<std::string> conflicts = find_conflicts(written_chains());
  const std::lock_guard lock(mutex_);
  conflict_.reset();
  if (conflicts.empty()) return;
  conflict_.emplace(
      Errc::diverged,
      fmt::format("two copies of this member's data directory have written to it. This one writes {}, and "
                  "the conflict is about {}",
                  own().path, fmt::join(conflicts, " and ")));
}

}  // namespace flotilla::journal
