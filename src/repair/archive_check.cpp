#include "repair/archive_check.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "convert/earlier_content.hpp"
#include "state/copies/backup.hpp"

namespace flotilla::repair {
namespace {

class ArchiveCheck {
 public:
  ArchiveCheck(files::FileSystem& files, const ClusterId& cluster) : files_(files), cluster_(cluster) {}

  /// `chains` are all chains of the cluster, including those outside of `branch`.
  ArchiveReport run(const std::vector<journal::Chain>& chains, const journal::Branch& branch) {
    for (const journal::Branch::DivergentChain& divergent : branch.divergent_chains) {
      if (divergent.is_abandoned) report_.abandoned.push_back(divergent);
      if (!divergent.is_abandoned)
        report_.problems.push_back(fmt::format("{} than {}", divergent.text(), branch.chains.front().path));
    }
    if (branch.mixed) report_.problems.push_back(branch.mixed->mixture_text());
    for (const journal::Chain& chain : branch.chains) {
      live_[chain.path] = chain.usable_end().last;
      for (const journal::ArchiveFile& volume : chain.volumes) digests_[chain.usable(volume.last)];
      for (const journal::ArchiveFile& backup : chain.backups) digests_[backup.last];
    }
    for (const journal::Chain& chain : chains) {
      find_missing(chain);
      note(journal::read_succession(files_, chain.path).map([](const journal::Succession&) {}));
      note(journal::read_lineage(files_, chain.path).map([](const journal::Lineage&) {}));
      for (const journal::Fork& fork : chain.lineage) {
        if (std::ranges::count(report_.forks, fork) == 0) report_.forks.push_back(fork);
      }
      for (const journal::ArchiveFile& backup : chain.backups) note(check_backup(chain, backup));
      for (const journal::ArchiveFile& volume : chain.volumes) note(check_volume(chain, volume));
    }
    find_spans();
    return std::move(report_);
  }

 private:
  /// The first digest that was read for an entry, with which all later ones are compared.
  struct FirstDigest {
    std::uint64_t digest = 0;
    const journal::Chain* chain = nullptr;
  };

  /// Reports a failed check. A file that has disappeared since the listing is no problem, because retention removes
  /// files.
  void note(const Result<void>& checked) {
    if (!checked && checked.error() != Errc::not_found) report_.problems.push_back(checked.error().message());
  }

  /// Reports holes between the chain's volumes, and between them and its backups. Retention never leaves such holes.
  void find_missing(const journal::Chain& chain) {
    std::optional<Index> reached;
    const auto expect = [&](Index index) {
      if (!reached || index <= *reached) return;
      report_.problems.push_back(fmt::format("the files with the entries {} to {} are missing in {}",
                                             reached->value + 1, index.value, chain.path));
    };
    for (const journal::ArchiveFile& volume : chain.volumes) {
      if (!reached && !chain.backups.empty()) reached = chain.backups.front().last;
      expect(volume.before);
      reached = volume.last;
    }
    if (chain.backups.empty()) return;
    reached = reached.value_or(chain.backups.front().last);
    expect(chain.backups.back().last);
  }

  /// Reports files of the newest branch that disagree about a digest, once for each pair of chains.
  void compare(const journal::Chain& chain, const std::string& path, const DigestAt& entry) {
    const auto known = digests_.find(entry.index);
    if (known == digests_.end() || entry.index > live_[chain.path]) return;
    FirstDigest& first = known->second;
    if (first.chain == nullptr) first = {entry.digest, &chain};
    if (first.digest == entry.digest || !differing_.emplace(&chain, first.chain).second) return;
    report_.problems.push_back(
        fmt::format("{} has other data at entry {} than a file in {}", path, entry.index.value, first.chain->path));
  }

  Result<void> check_backup(const journal::Chain& chain, const journal::ArchiveFile& file) {
    const bool is_live = file.last <= live_[chain.path];
    if (!is_live && chain.usable(file.last) != file.last) return {};
    const std::string path = chain.backup_path(file);
    const auto backup = read_backup(files_, path, file, cluster_);
    if (!backup) return fail(backup.error());
    const auto content = convert::verify_any_backup(files_, path, *backup, [](std::uint64_t) {});
    if (!content) return fail(content.error());
    compare(chain, path, {file.last, content->applied.digest});
    ++report_.backups;
    report_.bytes += backup->bytes;
    if (!is_live) return {};
    report_.newest = std::max(report_.newest, file.last);
    backups_.push_back(file);
    return {};
  }

  Result<void> check_volume(const journal::Chain& chain, const journal::ArchiveFile& file) {
    const Index live = live_[chain.path];
    report_.newest = std::max(report_.newest, std::min(live, file.last));
    const std::string path = chain.volume_path(file);
    const auto volume = read_volume(files_, path, file);
    if (!volume) return fail(volume.error());
    compare(chain, path, volume->before);
    journal::ArchiveFile usable{file.before, file.before};
    volume->each([&](Index index, const state::EffectRecord& record, std::string_view) {
      if (index > live) return false;
      compare(chain, path, {index, record.digest});
      usable = {file.before, index, record.time};
      return true;
    });
    ++report_.volumes;
    report_.bytes += volume->records.size();
    volumes_.push_back(usable);
    return {};
  }

  /// Extends each intact backup with the intact volumes that continue it.
  void find_spans() {
    std::ranges::sort(backups_, {}, &journal::ArchiveFile::last);
    std::ranges::sort(volumes_, {}, &journal::ArchiveFile::before);
    auto volume = volumes_.begin();
    for (const journal::ArchiveFile& backup : backups_) {
      if (report_.spans.empty() || report_.spans.back().last.last.next() < backup.last)
        report_.spans.push_back({backup, backup});
      journal::ArchiveFile& last = report_.spans.back().last;
      if (last.last < backup.last) last = backup;
      for (; volume != volumes_.end() && volume->before <= last.last; ++volume) {
        if (last.last < volume->last) last = *volume;
      }
    }
  }

  files::FileSystem& files_;
  const ClusterId cluster_;
  ArchiveReport report_;
  std::map<std::string, Index> live_;     ///< how far each folder belongs to the newest branch
  std::map<Index, FirstDigest> digests_;  ///< for each entry at which a file of that branch ends
  std::set<std::pair<const journal::Chain*, const journal::Chain*>> differing_;
  // The intact files, as far as they belong to the newest branch:
  std::vector<journal::ArchiveFile> backups_;
  std::vector<journal::ArchiveFile> volumes_;
};

}  // namespace

Result<ArchiveReport> check_archive(files::FileSystem& files, const std::string& archive, const ClusterId& cluster,
                                    std::string_view branch) {
  const auto live = journal::live_branch(files, archive, cluster, {}, branch);
  if (!live) return fail(live.error());
  return journal::list_chains(files, archive, cluster).map([&](const auto& chains) {
    return ArchiveCheck(files, cluster).run(chains, *live);
  });
}

}  // namespace flotilla::repair
