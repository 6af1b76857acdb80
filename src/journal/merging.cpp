// The part of the Archiver that merges small volumes, so that an archive does not get a file for each second.
//
// The volumes of each minute become one, and later those of each hour. A merged volume has the usual format, so every
// release reads it. It gets its name before its parts are removed, and readers ignore a volume that another one covers.
#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "journal/archiver.hpp"

namespace flotilla::journal {
namespace {

using std::chrono::microseconds;
using std::chrono::minutes;

constexpr std::array<std::uint64_t, Chain::merge_passes> merge_periods{microseconds(minutes(1)).count(),
                                                                       microseconds(minutes(60)).count()};
/// A period is merged only this long after its end, so that a program that copies the archive each minute misses nothing.
constexpr std::uint64_t merge_delay = microseconds(minutes(2)).count();
/// This limits the file operations of one step, so that they do not delay the next volume for long.
constexpr std::size_t merge_parts_max = 64;
/// Writing a larger volume again would cost more than its file does.
constexpr std::uint64_t merge_part_bytes_max = 1U << 20;

/// Returns the next volumes of the chain that should become one. It is empty if their period is too recent.
std::vector<ArchiveFile> next_parts(const Chain& chain, std::size_t pass, std::uint64_t time) {
  const std::uint64_t period = merge_periods.at(pass);
  auto volume = std::ranges::upper_bound(chain.volumes, chain.merged_through.at(pass), {}, &ArchiveFile::last);
  if (volume == chain.volumes.end() || (volume->time / period + 1) * period + merge_delay > time) return {};
  const auto is_mergeable = [&](const ArchiveFile& file) {
    return file.before < file.last && file.bytes <= merge_part_bytes_max && chain.usable(file.last) == file.last;
  };
  // Retention removes the volumes before a backup, so a merged one must not reach beyond it.
  const auto has_backup = [&](const ArchiveFile& file) {
    const auto backup = std::ranges::upper_bound(chain.backups, file.before, {}, &ArchiveFile::last);
    return backup != chain.backups.end() && backup->last <= file.last;
  };
  std::vector<ArchiveFile> parts{*volume};
  for (std::uint64_t bytes = volume->bytes; ++volume != chain.volumes.end() && parts.size() < merge_parts_max;
       parts.push_back(*volume)) {
    bytes += volume->bytes;
    const ArchiveFile& previous = parts.back();
    if (!is_mergeable(previous) || !is_mergeable(*volume) || has_backup(previous) || bytes > volume_bytes_max ||
        volume->time / period != previous.time / period)
      break;
  }
  return parts;
}

}  // namespace

bool Archiver::merge(std::uint64_t time) {
  // Until then, the chains may be those of a database of which this one is an old copy.
  if (!has_written_) return false;
  time = std::min(time, own().volumes.back().time);
  for (Chain& chain : chains_) {
    // The writer of an ended chain may turn out to be running.
    if (chain.member != member_ || own().says_of(chain) != nullptr) continue;
    if (!chain.covered.empty()) return remove_covered(chain);
    for (std::size_t pass = 0; pass < Chain::merge_passes; ++pass) {
      for (auto parts = next_parts(chain, pass, time); !parts.empty(); parts = next_parts(chain, pass, time)) {
        chain.merged_through.at(pass) = parts.size() == 1 ? parts.front().last : merge_parts(chain, parts);
        if (parts.size() > 1) return true;
      }
    }
  }
  return false;
}

/// Merges as many of the first parts as possible, and returns the last entry of those that it has dealt with. After an
/// error they stay as they are, which costs only files.
Index Archiver::merge_parts(Chain& chain, const std::vector<ArchiveFile>& parts) {
  std::vector<Volume> volumes;
  for (const ArchiveFile& part : parts) {
    auto volume = read_volume(files_, chain.volume_path(part), part);
    if (!volume || (!volumes.empty() && !can_merge(volumes.back(), *volume))) break;
    volumes.push_back(std::move(*volume));
  }
  if (volumes.size() < 2) return parts.front().last;
  const Volume merged = merge_volumes(volumes);
  return append_to(chain, merged) ? merged.last.index : parts.back().last;
}

/// Removes some covered volumes, after it has read their entries from the volume that covers them. The newest go first.
bool Archiver::remove_covered(Chain& chain) {
  const ArchiveFile* const file = chain.find(chain.covered.back().last);
  const auto volume =
      file != nullptr ? read_volume(files_, chain.volume_path(*file), *file) : fail(Error(Errc::not_found));
  for (std::size_t count = 0; count < merge_parts_max && !chain.covered.empty(); ++count) {
    const ArchiveFile part = chain.covered.back();
    if (count > 0 && chain.find(part.last) != file) break;
    chain.covered.pop_back();
    const auto fingerprint = volume ? volume->fingerprint_at(part.last) : std::nullopt;
    if (!fingerprint || fingerprint->time != part.time || part.before < volume->before.index) continue;
    if (!files::remove_if_exists(files_, chain.volume_path(part))) return false;
  }
  return files_.sync_directory(chain.path).has_value();
}

}  // namespace flotilla::journal
