#include "repair/archive_check.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "state/copies/backup.hpp"

namespace flotilla::repair {
namespace {

class ArchiveCheck {
 public:
  ArchiveCheck(files::FileSystem& files, const ClusterId& cluster) : files_(files), cluster_(cluster) {}

  /// `chains` has all files, also those of other branches.
  ArchiveReport run(const std::vector<journal::Chain>& chains, const journal::Branch& branch) {
    for (const journal::Branch::Rival& rival : branch.rivals) {
      if (rival.is_abandoned) report_.abandoned.push_back(rival);
      if (!rival.is_abandoned)
        report_.problems.push_back(fmt::format("{} than {}", rival.text(), branch.chains.front().path));
    }
    for (const journal::Chain& chain : branch.chains) {
      live_[chain.path] = chain.usable_end().last;
      for (const journal::Item& volume : chain.volumes) digests_[chain.usable(volume.last)];
      for (const journal::Item& backup : chain.backups) digests_[backup.last];
    }
    for (const journal::Chain& chain : chains) {
      find_missing(chain);
      note(journal::read_lineage(files_, chain.path).map([](const journal::Lineage&) {}));
      for (const journal::Fork& fork : chain.lineage) {
        if (std::ranges::count(report_.forks, fork) == 0) report_.forks.push_back(fork);
      }
      for (const journal::Item& backup : chain.backups) note(check_backup(chain, backup));
      for (const journal::Item& volume : chain.volumes) note(check_volume(chain, volume));
    }
    find_spans();
    return std::move(report_);
  }

 private:
  struct Witness {
    std::uint64_t digest = 0;
    const journal::Chain* chain = nullptr;
  };

  /// A file that has gone since the listing has expired.
  void note(const Result<void>& checked) {
    if (!checked && checked.error() != Errc::not_found) report_.problems.push_back(checked.error().message());
  }

  void find_missing(const journal::Chain& chain) {
    std::optional<Index> reached;
    const auto expect = [&](Index index) {
      if (!reached || index <= *reached) return;
      report_.problems.push_back(fmt::format("the files with the entries {} to {} are missing in {}",
                                             reached->value + 1, index.value, chain.path));
    };
    for (const journal::Item& volume : chain.volumes) {
      if (!reached && !chain.backups.empty()) reached = chain.backups.front().last;
      expect(volume.before);
      reached = volume.last;
    }
    if (chain.backups.empty()) return;
    reached = reached.value_or(chain.backups.front().last);
    expect(chain.backups.back().last);
  }

  void compare(const journal::Chain& chain, const std::string& path, const DigestAt& mark) {
    const auto known = digests_.find(mark.index);
    if (known == digests_.end() || mark.index > live_[chain.path]) return;
    Witness& first = known->second;
    if (first.chain == nullptr) first = {mark.digest, &chain};
    if (first.digest == mark.digest || !differing_.emplace(&chain, first.chain).second) return;
    report_.problems.push_back(
        fmt::format("{} has other data at entry {} than a file in {}", path, mark.index.value, first.chain->path));
  }

  Result<void> check_backup(const journal::Chain& chain, const journal::Item& item) {
    const bool is_live = item.last <= live_[chain.path];
    if (!is_live && chain.usable(item.last) != item.last) return {};
    const std::string path = chain.backup_path(item);
    const auto backup = read_backup(files_, path, item, cluster_);
    if (!backup) return fail(backup.error());
    const auto content = state::verify_backup(files_, path, *backup, [](std::uint64_t) {});
    if (!content) return fail(content.error());
    compare(chain, path, {item.last, content->applied.digest});
    ++report_.backups;
    report_.bytes += backup->bytes;
    if (!is_live) return {};
    report_.newest = std::max(report_.newest, item.last);
    backups_.push_back(item);
    return {};
  }

  Result<void> check_volume(const journal::Chain& chain, const journal::Item& item) {
    const Index live = live_[chain.path];
    report_.newest = std::max(report_.newest, std::min(live, item.last));
    const std::string path = chain.volume_path(item);
    const auto volume = read_volume(files_, path, item);
    if (!volume) return fail(volume.error());
    compare(chain, path, volume->before);
    journal::Item usable{item.before, item.before};
    volume->each([&](Index index, const state::EffectRecord& record, std::string_view) {
      if (index > live) return false;
      compare(chain, path, {index, record.digest});
      usable = {item.before, index, record.time};
      return true;
    });
    ++report_.volumes;
    report_.bytes += volume->records.size();
    volumes_.push_back(usable);
    return {};
  }

  void find_spans() {
    std::ranges::sort(backups_, {}, &journal::Item::last);
    std::ranges::sort(volumes_, {}, &journal::Item::before);
    auto volume = volumes_.begin();
    for (const journal::Item& backup : backups_) {
      if (report_.spans.empty() || report_.spans.back().last.last.next() < backup.last)
        report_.spans.push_back({backup, backup});
      journal::Item& last = report_.spans.back().last;
      if (last.last < backup.last) last = backup;
      for (; volume != volumes_.end() && volume->before <= last.last; ++volume) {
        if (last.last < volume->last) last = *volume;
      }
    }
  }

  files::FileSystem& files_;
  const ClusterId cluster_;
  ArchiveReport report_;
  std::map<std::string, Index> live_;  ///< how far each folder belongs to the newest branch
  std::map<Index, Witness> digests_;   ///< at the ends of all files
  std::set<std::pair<const journal::Chain*, const journal::Chain*>> differing_;
  // The sound ones:
  std::vector<journal::Item> backups_;
  std::vector<journal::Item> volumes_;
};

}  // namespace

Result<ArchiveReport> check_archive(files::FileSystem& files, const std::string& archive, const ClusterId& cluster) {
  const auto branch = journal::live_branch(files, archive, cluster);
  if (!branch) return fail(branch.error());
  return journal::list_chains(files, archive, cluster).map([&](const auto& chains) {
    return ArchiveCheck(files, cluster).run(chains, *branch);
  });
}

}  // namespace flotilla::repair
