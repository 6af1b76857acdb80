#include "journal/archive.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <iterator>
#include <string_view>
#include <tuple>
#include <utility>

#include <fmt/format.h>

namespace flotilla::journal {
namespace {

constexpr std::string_view fetched_suffix = ".fetched";

/// Parses up to three numbers at the beginning of a name, and checks nothing. Callers format the name again from the
/// numbers, and ignore the file if the result differs.
std::array<std::uint64_t, 3> numbers_of(std::string_view name, int first_base = 10) {
  std::array<std::uint64_t, 3> numbers{};
  for (std::uint64_t& number : numbers) {
    const auto read = std::from_chars(name.data(), name.data() + name.size(), number, std::exchange(first_base, 10));
    name.remove_prefix(std::min<std::size_t>(name.size(), read.ptr - name.data() + 1));
  }
  return numbers;
}

void add_file(Chain& chain, const std::string& name) {
  const std::string path = chain.path + "/" + name;
  const auto [first, second, third] = numbers_of(name);
  if (const ArchiveFile volume{Index{first - 1}, Index{second}, third}; chain.volume_path(volume) == path) {
    chain.volumes.push_back(volume);
  } else if (const ArchiveFile backup{{}, Index{first}, second}; chain.backup_path(backup) == path) {
    chain.backups.push_back(backup);
  } else if (chain.invalidation_path(Index{first}) == path) {
    chain.wrong_after = chain.usable(Index{first});
  }
}

/// Whether `outer` has all that `inner` has. An empty volume at its beginning also has the time of that entry.
bool covers(const ArchiveFile& outer, const ArchiveFile& inner) {
  return outer.before <= inner.before && outer.before < inner.last && inner.last <= outer.last;
}

/// Returns the entry after which the chain has the volumes of two histories, if it does. Within one history, an entry
/// has one time, and times never decrease, so the names mostly show that. Requires: the volumes are sorted.
std::optional<Index> find_mixture(files::FileSystem& files, const Chain& chain) {
  const auto read = [&](const ArchiveFile& file) { return read_volume(files, chain.volume_path(file), file); };
  const auto pair = std::ranges::adjacent_find(chain.volumes, [&](const ArchiveFile& one, const ArchiveFile& next) {
    if (one.last == next.last ? one.time == next.time : one.last <= next.before && one.time <= next.time) return false;
    const auto later = read(next);
    const auto fingerprint = later ? later->fingerprint_at(one.last) : std::nullopt;
    return later && (!fingerprint || fingerprint->time != one.time) && read(one);
  });
  if (pair == chain.volumes.end()) return std::nullopt;
  Index shared = std::min(pair->before, std::next(pair)->before);
  for (auto volume = chain.volumes.rbegin(); volume != chain.volumes.rend(); ++volume) {
    if (volume->last > shared) shared = std::min(shared, volume->before);
  }
  return shared;
}

/// Replaces the lists of the chain by those of its folder.
Result<void> list_once(files::FileSystem& files, Chain& chain, bool may_read) {
  const auto names = files.list(chain.path);
  if (!names) return fail(names.error());
  chain.volumes.clear();
  chain.backups.clear();
  chain.covered.clear();
  for (const std::string& name : *names) add_file(chain, name);
  // Of two volumes with the same end, the longer one comes last.
  const auto order = [](const ArchiveFile& file) { return std::pair(file.last, file.last - file.before); };
  std::ranges::sort(chain.volumes, {}, order);
  std::ranges::sort(chain.backups, {}, order);
  const std::optional<Index> shared = may_read ? find_mixture(files, chain) : std::nullopt;
  chain.is_mixed = shared.has_value();
  const auto is_mixed = [&](const ArchiveFile& file) { return file.last > shared.value_or(no_end); };
  std::erase_if(chain.backups, is_mixed);
  for (const ArchiveFile& volume : std::exchange(chain.volumes, {})) {
    if (!is_mixed(volume)) chain.add_volume(volume);
  }
  return {};
}

/// Reads the entries of a volume that is gone from the volume into which it was merged.
Result<Volume> read_merged(files::FileSystem& files, const std::string& path, const ArchiveFile& file,
                           const Error& gone) {
  Chain chain{files::directory_of(path), {}, 0, {}};
  const auto names = files.list(chain.path);
  if (!names) return fail(is_permanent(names.error()) ? gone : names.error());
  for (const std::string& name : *names) add_file(chain, name);
  for (const ArchiveFile& merged : chain.volumes) {
    if (!covers(merged, file) || covers(file, merged)) continue;
    auto volume = read_volume(files, chain.volume_path(merged), merged);
    if (volume) volume = volume->truncated_after(file.last);
    if (!volume || volume->time == file.time) return volume;
  }
  return fail(gone);
}

}  // namespace

Chain Chain::make(const std::string& archive, const ClusterId& cluster, NodeId member, std::uint64_t number,
                  Index begin, bool is_fetched) {
  return {fmt::format("{}/{}/{:016x}-{:04}-{}{}", archive, cluster.text(), member.value, number, begin.value,
                      is_fetched ? fetched_suffix : ""),
          member,
          number,
          begin,
          cluster,
          is_fetched};
}

std::string Chain::volume_path(const ArchiveFile& volume) const {
  return fmt::format("{}/{:016}-{:016}-{}.journal", path, volume.before.value + 1, volume.last.value, volume.time);
}

std::string Chain::backup_path(const ArchiveFile& backup) const {
  return fmt::format("{}/{:016}-{}.backup", path, backup.last.value, backup.time);
}

std::string Chain::invalidation_path(Index last_valid) const {
  return fmt::format("{}/{:016}.wrong", path, last_valid.value);
}

void Chain::add_volume(const ArchiveFile& volume) {
  const auto end = std::ranges::upper_bound(volumes, volume.last, {}, &ArchiveFile::last);
  auto first = end;
  while (first != volumes.begin() && covers(volume, *std::prev(first))) --first;
  covered.insert(covered.end(), first, end);
  volumes.insert(volumes.erase(first, end), volume);
}

const ArchiveFile* Chain::find(Index index) const {
  const auto volume = std::ranges::lower_bound(volumes, index, {}, &ArchiveFile::last);
  return volume != volumes.end() && volume->before < index && usable(index) == index ? &*volume : nullptr;
}

std::optional<Location> Chain::locate(Index position, Index last) const {
  const ArchiveFile* const file = position < last ? find(position.next()) : nullptr;
  if (file == nullptr) return std::nullopt;
  return Location{volume_path(*file), *file, usable(std::min(last, file->last))};
}

Index Chain::first_held() const {
  return std::min(volumes.empty() ? no_end : volumes.front().before, backups.empty() ? no_end : backups.front().last);
}

Index Chain::last_held() const {
  return std::max(volumes.empty() ? Index() : volumes.back().last, backups.empty() ? Index() : backups.back().last);
}

ArchiveFile Chain::usable_end() const {
  ArchiveFile end = volumes.empty() ? ArchiveFile() : volumes.back();
  if (!backups.empty() && end.last < backups.back().last) end = backups.back();
  end.last = usable(end.last);
  return end;
}

std::optional<Fork> Chain::fork_from(const Chain& previous) const {
  if (lineage.empty() || std::ranges::count(previous.lineage, lineage.back()) > 0) return std::nullopt;
  // A changed replay abandons nothing if the entries that it changed had not been archived yet.
  const Fork& fork = lineage.back();
  const bool has_left = fork.kind == Fork::Kind::old_copy ||
                        (fork.kind == Fork::Kind::changed_replay && begin < previous.usable_end().last);
  return has_left ? std::optional(fork) : std::nullopt;
}

std::string Chain::mixture_text() const {
  return fmt::format(
      "two copies of a member have written different branches into {} after entry {}. Use the archive of "
      "the right one alone, or restore that entry",
      path, std::max(begin, usable_end().last).value);
}

const OtherChain* Chain::says_of(const Chain& other) const {
  if (!succession || other.cluster != cluster) return nullptr;
  const auto found = std::ranges::find(*succession, other.folder(), &OtherChain::folder);
  return found == succession->end() ? nullptr : &*found;
}

Result<std::vector<ClusterId>> list_clusters(files::FileSystem& files, const std::string& archive) {
  return files.list(archive).map([](const std::vector<std::string>& names) {
    std::vector<ClusterId> clusters;
    for (const std::string& name : names) {
      if (const auto id = ClusterId::parse(name); id && id->text() == name) clusters.push_back(*id);
    }
    return clusters;
  });
}

Result<std::vector<Chain>> list_folders(files::FileSystem& files, const std::string& archive,
                                        const ClusterId& cluster) {
  const auto folders = files.list(archive + "/" + cluster.text());
  if (!folders) return fail(folders.error());
  std::vector<Chain> chains;
  for (const std::string& folder : *folders) {
    const auto [member, number, begin] = numbers_of(folder, 16);
    Chain chain = Chain::make(archive, cluster, NodeId{member}, number, Index{begin}, folder.ends_with(fetched_suffix));
    if (chain.path.ends_with("/" + folder)) chains.push_back(std::move(chain));
  }
  std::ranges::sort(chains, {}, [](const Chain& chain) { return std::tuple(chain.member, chain.number, chain.begin); });
  return chains;
}

Result<void> list_names(files::FileSystem& files, Chain& chain) {
  return list_once(files, chain, false);
}

Result<Succession> read_succession(files::FileSystem& files, const std::string& folder) {
  const std::string path = fmt::format("{}/{}", folder, succession_name);
  const auto text = files::read_file(files, path);
  if (!text) return fail(text.error());
  if (auto succession = parse_succession(*text)) return std::move(*succession);
  return fail(Errc::damaged, path + " is damaged, or was written by a later release");
}

Result<void> list_files(files::FileSystem& files, Chain& chain) {
  Result<void> listed = list_once(files, chain, true);
  // A listing during a merge can miss both the new volume and its parts.
  const auto has_hole = [](const ArchiveFile& one, const ArchiveFile& next) { return one.last < next.before; };
  if (listed && std::ranges::adjacent_find(chain.volumes, has_hole) != chain.volumes.end())
    listed = list_once(files, chain, true);
  if (!listed || chain.is_fetched) return listed;
  const auto lineage = read_lineage(files, chain.path);
  if (!lineage && !is_permanent(lineage.error())) return fail(lineage.error());
  chain.lineage = lineage.value_or(Lineage());
  const auto succession = read_succession(files, chain.path);
  if (!succession && !is_permanent(succession.error())) return fail(succession.error());
  if (succession || succession.error() != Errc::not_found) chain.succession = succession.value_or(Succession());
  return {};
}

Result<std::vector<Chain>> list_chains(files::FileSystem& files, const std::string& archive, const ClusterId& cluster) {
  auto chains = list_folders(files, archive, cluster);
  if (!chains) return chains;
  for (Chain& chain : *chains) {
    // The member that owns the folder may have removed it since the listing.
    if (auto listed = list_files(files, chain); !listed && listed.error() != Errc::not_found)
      return fail(listed.error());
  }
  infer_successions(*chains);
  return chains;
}

Result<Volume> read_volume(files::FileSystem& files, const std::string& path, const ArchiveFile& file) {
  auto volume = read_volume(files, path);
  if (!volume && volume.error() == Errc::not_found) return read_merged(files, path, file, volume.error());
  if (volume && (volume->before.index != file.before || volume->last.index != file.last || volume->time != file.time))
    return fail(Errc::damaged, path + " is damaged: it has other entries than its name says");
  return volume;
}

Result<state::Backup> read_backup(files::FileSystem& files, const std::string& path, const ArchiveFile& file,
                                  const ClusterId& cluster) {
  auto backup = state::read_backup(files, path);
  if (backup && (backup->index != file.last || backup->time != file.time || backup->cluster_id != cluster))
    return fail(state::damaged_backup(path, "it has other data than its name says"));
  return backup;
}

}  // namespace flotilla::journal
