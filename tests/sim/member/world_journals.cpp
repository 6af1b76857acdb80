// The members' journals: what consumers read from them during the faults, and what they restore at the end.
#include <algorithm>

#include <fmt/format.h>

#include "journal/journal.hpp"
#include "repair/archive_check.hpp"
#include "repair/archive_restore.hpp"
#include "world.hpp"

namespace flotilla::sim {

using namespace std::chrono_literals;

/// Every member must hand out the same bytes for an entry, also one that has applied it wrongly.
void World::consume() {
  later(between(1ms, 300ms), [this] { consume(); });
  SimMember& member = any();
  if (!member.running() || member.status().fenced) return;
  const Index applied = member.status().applied_index;
  const Index position{applied.value -
                       below(std::min<std::uint64_t>(applied.value, scheduler_.chance(0.5) ? 5 : 500) + 1)};
  const auto found = member.member().storage().journal()->read(position).value_or(std::nullopt);
  if (!found) return;
  const Index through = found->through;
  found->volume.each([&](Index index, const state::EffectRecord&, std::string_view bytes) {
    if (index > position && records_.try_emplace(index, bytes).first->second != bytes)
      broken(fmt::format("{} gave a consumer another record of entry {}", member.host(), index.value));
    return index < through;
  });
  counts_.consumed = records_.size();
}

void World::check_journals() {
  const auto content = members_[0]->content();
  run_until_healed("a journal does not catch up", [&] {
    return std::ranges::all_of(members_, [&](const auto& member) {
      const Status::Journal journal = member->status().journal.value_or(Status::Journal());
      return journal.last_index >= content.second && journal.backup_index && !journal.failure;
    });
  });
  files::FileSystem& files = files::posix_file_system();
  const std::filesystem::path all = directory_ / "archives";
  const std::filesystem::path restored = directory_ / "restored";
  std::filesystem::remove_all(all);
  for (const auto& member : members_)
    std::filesystem::copy(member->options().journal_dir, all, std::filesystem::copy_options::recursive);
  const repair::ArchiveReport report = repair::check_archive(files, all, cluster_id_).value();
  if (!report.problems.empty()) return broken(report.problems.front());
  std::vector<Index> wanted{content.second};
  for (const auto& [first, last] : report.spans) wanted.push_back(first.last + below(last.last - first.last + 1));
  for (const Index index : wanted) {
    std::filesystem::remove_all(restored);
    const auto moment = repair::restore_moment(
        {.files = files, .prepare_ahead = false},
        {.archive = all, .cluster = cluster_id_, .index = index, .map_bytes = 16U << 20}, restored);
    if (!moment) return broken(fmt::format("entry {} cannot be restored: {}", index.value, moment.error().message()));
    ++counts_.restores;
    const auto store = state::Store::open({.directory = restored / "state", .map_size = 16U << 20}, {}).value();
    if (store->disk().damage() ||
        (index == content.second && state::Store::content_hash(store->read().value()) != content.first))
      broken(fmt::format("the restore of entry {} has wrong data", index.value));
  }
}

}  // namespace flotilla::sim
