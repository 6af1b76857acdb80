#include "journal/archive.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <string_view>
#include <tuple>
#include <utility>

#include <fmt/format.h>

namespace flotilla::journal {
namespace {

constexpr std::string_view fetched_suffix = ".fetched";

/// Reads the numbers at the beginning of a name. A name counts only if these numbers lead to it again.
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
  if (const Item volume{Index{first - 1}, Index{second}, third}; chain.volume_path(volume) == path) {
    chain.volumes.push_back(volume);
  } else if (const Item backup{{}, Index{first}, second}; chain.backup_path(backup) == path) {
    chain.backups.push_back(backup);
  } else if (chain.warning_path(Index{first}) == path) {
    chain.wrong_after = chain.usable(Index{first});
  }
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

std::string Chain::volume_path(const Item& volume) const {
  return fmt::format("{}/{:016}-{:016}-{}.journal", path, volume.before.value + 1, volume.last.value, volume.time);
}

std::string Chain::backup_path(const Item& backup) const {
  return fmt::format("{}/{:016}-{}.backup", path, backup.last.value, backup.time);
}

std::string Chain::warning_path(Index last_right) const {
  return fmt::format("{}/{:016}.wrong", path, last_right.value);
}

const Item* Chain::find(Index index) const {
  const auto volume = std::ranges::lower_bound(volumes, index, {}, &Item::last);
  return volume != volumes.end() && volume->before < index && usable(index) == index ? &*volume : nullptr;
}

std::optional<Location> Chain::locate(Index position, Index last) const {
  const Item* const item = position < last ? find(position.next()) : nullptr;
  if (item == nullptr) return std::nullopt;
  return Location{volume_path(*item), *item, usable(std::min(last, item->last))};
}

Index Chain::first_held() const {
  return std::min(volumes.empty() ? no_end : volumes.front().before, backups.empty() ? no_end : backups.front().last);
}

Index Chain::last_held() const {
  return std::max(volumes.empty() ? Index() : volumes.back().last, backups.empty() ? Index() : backups.back().last);
}

Item Chain::usable_end() const {
  Item end = volumes.empty() ? Item() : volumes.back();
  if (!backups.empty() && end.last < backups.back().last) end = backups.back();
  end.last = usable(end.last);
  return end;
}

std::optional<Fork> Chain::fork_from(const Chain& previous) const {
  if (lineage.empty() || std::ranges::count(previous.lineage, lineage.back()) > 0) return std::nullopt;
  // A replay may have changed only entries that were not archived yet.
  const Fork& fork = lineage.back();
  const bool has_left = fork.kind == Fork::Kind::old_copy ||
                        (fork.kind == Fork::Kind::changed_replay && begin < previous.usable_end().last);
  return has_left ? std::optional(fork) : std::nullopt;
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

Result<void> list_files(files::FileSystem& files, Chain& chain) {
  const auto names = files.list(chain.path);
  if (!names) return fail(names.error());
  for (const std::string& name : *names) add_file(chain, name);
  for (auto* const items : {&chain.volumes, &chain.backups}) {
    if (!std::ranges::is_sorted(*items, {}, &Item::last)) std::ranges::sort(*items, {}, &Item::last);
  }
  if (!std::binary_search(names->begin(), names->end(), lineage_name)) return {};
  const auto lineage = read_lineage(files, chain.path);
  if (!lineage && !is_lasting(lineage.error())) return fail(lineage.error());
  chain.lineage = lineage.value_or(Lineage());
  return {};
}

Result<std::vector<Chain>> list_chains(files::FileSystem& files, const std::string& archive, const ClusterId& cluster) {
  auto chains = list_folders(files, archive, cluster);
  if (!chains) return chains;
  for (Chain& chain : *chains) {
    // Its member may have just removed it.
    if (auto listed = list_files(files, chain); !listed && listed.error() != Errc::not_found)
      return fail(listed.error());
  }
  return chains;
}

Result<Volume> read_volume(files::FileSystem& files, const std::string& path, const Item& item) {
  auto volume = read_volume(files, path);
  if (volume && (volume->before.index != item.before || volume->last.index != item.last || volume->time != item.time))
    return fail(Errc::damaged, path + " is damaged: it has other entries than its name says");
  return volume;
}

Result<state::Backup> read_backup(files::FileSystem& files, const std::string& path, const Item& item,
                                  const ClusterId& cluster) {
  auto backup = state::read_backup(files, path);
  if (backup && (backup->index != item.last || backup->time != item.time || backup->cluster_id != cluster))
    return fail(state::damaged_backup(path, "it has other data than its name says"));
  return backup;
}

}  // namespace flotilla::journal
