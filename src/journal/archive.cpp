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
                  Index begin) {
  return {fmt::format("{}/{}/{:016x}-{:04}-{}", archive, cluster.text(), member.value, number, begin.value), member,
          number, begin};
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

Result<std::vector<ClusterId>> list_clusters(files::FileSystem& files, const std::string& archive) {
  return files.list(archive).map([](const std::vector<std::string>& names) {
    std::vector<ClusterId> clusters;
    for (const std::string& name : names) {
      if (const auto id = ClusterId::parse(name); id && id->text() == name) clusters.push_back(*id);
    }
    return clusters;
  });
}

Result<std::vector<Chain>> list_chains(files::FileSystem& files, const std::string& archive, const ClusterId& cluster) {
  const auto folders = files.list(archive + "/" + cluster.text());
  if (!folders) return fail(folders.error());
  std::vector<Chain> chains;
  for (const std::string& folder : *folders) {
    const auto [member, number, begin] = numbers_of(folder, 16);
    Chain chain = Chain::make(archive, cluster, NodeId{member}, number, Index{begin});
    if (!chain.path.ends_with("/" + folder)) continue;
    const auto names = files.list(chain.path);
    if (!names && names.error() == Errc::not_found) continue;  // its member has just removed it
    if (!names) return fail(names.error());
    for (const std::string& name : *names) add_file(chain, name);
    std::ranges::sort(chain.volumes, {}, &Item::last);
    std::ranges::sort(chain.backups, {}, &Item::last);
    chains.push_back(std::move(chain));
  }
  std::ranges::sort(chains, {}, [](const Chain& chain) { return std::tuple(chain.member, chain.number, chain.begin); });
  return chains;
}

Result<Volume> read_volume(files::FileSystem& files, const std::string& path, const Item& item) {
  auto bytes = files::read_file(files, path);
  if (!bytes) return fail(bytes.error());
  auto volume = decode_volume(SharedBytes(std::move(*bytes)));
  if (volume && (volume->before.index != item.before || volume->last.index != item.last || volume->time != item.time))
    volume = fail(Errc::damaged, "it has other entries than its name says");
  if (volume) return volume;
  return fail(volume.error().errc(),
              fmt::format("{} {}: {}", path, volume.error() == Errc::damaged ? "is damaged" : "cannot be read",
                          volume.error().message()),
              volume.error());
}

Result<state::Backup> read_backup(files::FileSystem& files, const std::string& path, const Item& item,
                                  const ClusterId& cluster) {
  auto backup = state::read_backup(files, path);
  if (backup && (backup->index != item.last || backup->time != item.time || backup->cluster_id != cluster))
    return fail(state::damaged_backup(path, "it has other data than its name says"));
  return backup;
}

}  // namespace flotilla::journal
