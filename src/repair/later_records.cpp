#include "repair/later_records.hpp"

#include <algorithm>

namespace flotilla::repair {
namespace {

using journal::ArchiveFile;
using journal::Chain;

class LaterRecords {
 public:
  LaterRecords(files::FileSystem& files, const RestoredPoint& point, const journal::Branch& branch,
               const std::function<void(const state::EffectRecord&)>& visit)
      : files_(files), point_(point), branch_(branch), visit_(visit) {}

  /// The members have the same records, so each is read from the first chain that has it intact.
  bool read_branch() const {
    Index end;
    for (const Chain& chain : branch_.chains) end = std::max(end, chain.usable_end().last);
    bool is_complete = true;
    for (Index next = point_.index.next(); next <= end;) {
      const auto reads_next = [&](const Chain& chain) {
        const ArchiveFile* const file = chain.find(next);
        if (file == nullptr || !read(chain, *file)) return false;
        next = chain.usable(file->last).next();
        return true;
      };
      if (std::ranges::any_of(branch_.chains, reads_next)) continue;
      is_complete = false;
      next = first_after_gap(next, end);
    }
    return is_complete;
  }

  /// A revocation counts wherever it was made, so this needs no order among the branches.
  bool read_others(const ClusterId& cluster) const {
    const auto chains = journal::list_chains(files_, point_.archive, cluster);
    if (!chains) return false;
    const auto descends = [&](const Chain& chain) {
      return std::ranges::count(chain.lineage, point_.cluster, &journal::Fork::parent) > 0;
    };
    if (cluster != point_.cluster && std::ranges::none_of(*chains, descends)) return true;
    bool is_complete = true;
    for (const Chain& chain : *chains) {
      const auto same = std::ranges::find(branch_.chains, chain.path, &Chain::path);
      for (const ArchiveFile& file : chain.volumes) {
        const bool is_on_branch = same != branch_.chains.end() && same->usable(file.last) == file.last;
        if (!is_on_branch && file.time >= point_.time && !read(chain, file)) is_complete = false;
      }
    }
    return is_complete;
  }

 private:
  bool read(const Chain& chain, const ArchiveFile& file) const {
    const auto volume = read_volume(files_, chain.volume_path(file), file);
    if (!volume) return false;
    volume->each([&](Index index, const state::EffectRecord& record, std::string_view) {
      if (std::pair(record.time, index) > std::pair(point_.time, point_.index)) visit_(record);
      return true;
    });
    return true;
  }

  Index first_after_gap(Index missing, Index end) const {
    Index next = end.next();
    for (const Chain& chain : branch_.chains) {
      for (const ArchiveFile& file : chain.volumes) {
        if (file.before >= missing) next = std::min(next, file.before.next());
      }
    }
    return next;
  }

  files::FileSystem& files_;
  const RestoredPoint& point_;
  const journal::Branch& branch_;
  const std::function<void(const state::EffectRecord&)>& visit_;
};

}  // namespace

bool each_later_record(files::FileSystem& files, const RestoredPoint& point, const journal::Branch& branch,
                       const std::function<void(const state::EffectRecord&)>& visit) {
  const LaterRecords records(files, point, branch, visit);
  const auto clusters = journal::list_clusters(files, point.archive);
  bool is_complete = records.read_branch() && clusters;
  for (const ClusterId& cluster : clusters.value_or(std::vector<ClusterId>()))
    is_complete = records.read_others(cluster) && is_complete;
  return is_complete;
}

}  // namespace flotilla::repair
