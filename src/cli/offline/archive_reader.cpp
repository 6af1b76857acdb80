#include "cli/offline/archive_reader.hpp"

#include <algorithm>
#include <filesystem>
#include <utility>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "datadir/layout.hpp"
#include "db/consumers/event_pages.hpp"
#include "journal/branch.hpp"

namespace flotilla::cli {

bool is_archive(const std::string& directory) {
  std::error_code ignored;
  const auto clusters = journal::list_clusters(files::posix_file_system(), directory);
  return clusters && !clusters->empty() && !std::filesystem::exists(datadir::log_path(directory), ignored);
}

model::EventPage events_in(const journal::Volume& volume, model::Interest interest, Index from, Index to) {
  std::ranges::sort(interest.tables);
  std::ranges::sort(interest.topics);
  db::EventPageWriter writer(std::move(interest), from.previous(), UINT64_MAX);
  writer.add(volume, to);
  return detail::decode_event_page(writer.finish({}, false)).value();
}

Result<ArchiveReader> ArchiveReader::open(const std::string& archive, ClusterId cluster, std::string_view folder) {
  const auto clusters = journal::list_clusters(files::posix_file_system(), archive);
  if (!clusters) return fail(clusters.error());
  if (!cluster && clusters->size() == 1) cluster = clusters->front();
  if (std::ranges::count(*clusters, cluster) == 0) {
    std::string text =
        fmt::format("choose one of the clusters in {0}. `flotilla verify {0}` shows their times", archive);
    for (const ClusterId& one : *clusters) text += "\n  --cluster-id " + one.text();
    return fail(Errc::invalid_argument, text);
  }
  auto branch = journal::live_branch(files::posix_file_system(), archive, cluster, {}, folder);
  if (!branch) return fail(branch.error());
  for (const journal::Branch::DivergentChain& divergent : branch->divergent_chains)
    fmt::print(stderr, "warning: {}, which is not read\n", printable(divergent.text()));
  if (branch->mixed) fmt::print(stderr, "warning: {}\n", printable(branch->mixed->mixture_text()));
  return ArchiveReader(cluster, std::move(branch->chains));
}

ArchiveReader::ArchiveReader(const ClusterId& cluster, std::vector<journal::Chain> chains)
    : cluster_(cluster), chains_(std::move(chains)) {
  for (const journal::Chain& chain : chains_) {
    if (chain.volumes.empty() || chain.usable(chain.volumes.back().last) <= chain.volumes.front().before) continue;
    first_ = std::min(first_, chain.volumes.front().before.next());
    last_ = std::max(last_, chain.usable(chain.volumes.back().last));
  }
  first_ = std::min(first_, last_.next());
}

Index ArchiveReader::first_since(LogTime time) const {
  Index first = first_;
  for (const journal::Chain& chain : chains_) {
    for (const journal::ArchiveFile& volume : chain.volumes) {
      if (LogTime(std::chrono::microseconds(volume.time)) < time)
        first = std::max(first, chain.usable(volume.last).next());
    }
  }
  return first;
}

Result<ArchiveReader::Found> ArchiveReader::find(Index entry) const {
  Error why(Errc::not_found, fmt::format("no file of the archive has entry {}", entry.value));
  for (const journal::Chain& chain : chains_) {
    const journal::ArchiveFile* const item = chain.find(entry);
    if (item == nullptr) continue;
    auto volume = read_volume(files::posix_file_system(), chain.volume_path(*item), *item);
    if (volume) return Found{std::move(*volume), chain.usable(item->last)};
    why = volume.error();
  }
  return fail(why);
}

Index ArchiveReader::next_volume_after(Index entry) const {
  Index next = last_.next();
  for (const journal::Chain& chain : chains_) {
    for (const journal::ArchiveFile& volume : chain.volumes) {
      if (volume.before >= entry && volume.before < chain.usable(volume.last))
        next = std::min(next, volume.before.next());
    }
  }
  return next;
}

std::vector<std::string> ArchiveReader::each_page(const model::Interest& interest, Index from, Index to,
                                                  const Visit& visit) const {
  std::vector<std::string> gaps;
  to = std::min(to, last_);
  while (from <= to) {
    const auto found = find(from);
    if (!found) {
      const Index next = next_volume_after(from);
      gaps.push_back(
          fmt::format("the entries {} to {} are missing: {}", from.value, next.value - 1, found.error().message()));
      from = next;
      continue;
    }
    const model::EventPage page = events_in(found->volume, interest, from, std::min(to, found->through));
    std::uint64_t time = 0;
    found->volume.each([&](Index index, const state::EffectRecord& record, std::string_view) {
      time = record.time;
      return index < page.index;
    });
    if (!visit(page, LogTime(std::chrono::microseconds(time)))) break;
    from = page.index.next();
  }
  return gaps;
}

}  // namespace flotilla::cli
