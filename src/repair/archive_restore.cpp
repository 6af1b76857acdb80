#include "repair/archive_restore.hpp"

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "journal/branch.hpp"
#include "journal/consumers.hpp"
#include "journal/spool.hpp"
#include "raft/quorum.hpp"
#include "repair/later_records.hpp"
#include "repair/restore.hpp"
#include "state/store.hpp"
#include "state/values/digest.hpp"

namespace flotilla::repair {
namespace {

using journal::ArchiveFile;
using journal::Chain;

constexpr std::size_t restore_buffer_bytes = 64U << 20;

class ArchiveRestorer {
 public:
  ArchiveRestorer(files::FileSystem& files, const ArchiveRestore& wanted, journal::Branch branch)
      : files_(files),
        wanted_(wanted),
        branch_(std::move(branch)),
        newest_(chains_.empty() ? ArchiveFile() : chains_.front().usable_end()) {
    target_ = {
        {}, wanted.index.value_or(wanted.time ? journal::no_end : newest_.last), wanted.time.value_or(UINT64_MAX)};
    if (branch_.abandoned_after) target_.last = std::min(target_.last, newest_.last);
  }

  Result<RestoredMoment> run(const std::filesystem::path& data_dir, const std::filesystem::path& directory) {
    if (const auto& mixed = branch_.mixed) {
      const ArchiveFile shared = mixed->usable_end();
      if (wanted_.index ? *wanted_.index > shared.last : target_.time >= shared.time)
        return fail(Errc::diverged, mixed->mixture_text() + ". Nothing was restored");
    }
    if (newest_.last < target_.last && newest_.time < target_.time) {
      return fail(
          Errc::not_found,
          fmt::format("the archive ends before that moment, with entry {}. Either no command came later, or its "
                      "file is not here. To restore the newest entry, name no moment",
                      newest_.last.value));
    }
    const auto backup = unpack_newest(directory);
    if (!backup) return fail(backup.error());
    const auto store = state::Store::open({.directory = directory,
                                           .map_size = std::max<std::size_t>(wanted_.map_bytes, 8 * backup->bytes),
                                           .verify_bytes_max = 0,
                                           .log_sink = {},
                                           .files = &files_,
                                           .may_map_less = true,
                                           .buffer = {std::min(restore_buffer_bytes, wanted_.map_bytes / 16)}},
                                          {});
    if (!store) return fail(store.error());
    (*store)->redo_effects();
    const state::Applied& applied = (*store)->applied();
    while (applied.index < target_.last && (applied.time < target_.time || applied.index < newest_.last)) {
      const auto redone =
          next_volume(applied).and_then([&](const journal::Volume& volume) { return redo(**store, volume); });
      if (!redone) return fail(redone.error());
    }
    if (auto checked = check_branch_choice(applied); !checked) return fail(checked.error());
    if (auto recorded = record_origin(data_dir, **store); !recorded) return fail(recorded.error());
    const RestoredMoment moment{{applied.index, applied.digest}, applied.time, backup->index};
    if (auto taken = (*store)->disk().checkpoint(); !taken) return fail(taken.error());
    state::Checkpoint checkpoint = (*store)->disk().last_checkpoint();
    (*store)->close();
    checkpoint.installed = true;  // the log begins after it
    return state::write_checkpoint(directory, checkpoint, true, files_).map([&] { return moment; });
  }

  /// Returns the last entry of the database, which is after `moment` if something has changed.
  Result<DigestAt> restrict_access(const std::filesystem::path& data_dir, const std::filesystem::path& directory,
                                   RestoredMoment& moment) const {
    if (wanted_.is_only_read) return moment.last;
    auto access = RestoredAccess::of(files_, directory, wanted_.restrict_user);
    if (!access) return fail(access.error());
    const RestoredPoint point{wanted_.archive, wanted_.cluster, moment.last.index, moment.time};
    const auto restrict_by = [&](const state::EffectRecord& record) { access->restrict_by(record); };
    if (access->has_credentials() && !each_later_record(files_, point, branch_, restrict_by)) access->suspend();
    moment.restricted = access->restricted();
    return access->apply(files_, data_dir, directory).map([&](const auto& amended) {
      return amended.value_or(moment.last);
    });
  }

 private:
  /// A volume records a confirmation only some time after the entry. So an entry also counts as confirmed if the chains
  /// of a majority of the voters have it.
  bool is_confirmed(Index index, const raft::Configuration& members) const {
    const auto has_it = [&](NodeId id) -> std::optional<bool> {
      return std::ranges::any_of(chains_, [&](const Chain& chain) {
        return chain.member == id && chain.begin <= index && index <= chain.usable_end().last;
      });
    };
    return branch_.confirmed_through(index) == index || raft::quorum_vote(members, has_it) == raft::VoteResult::won;
  }

  /// Warns of each branch that the restore did not follow, and of unconfirmed entries. Fails if members differ and the
  /// archive does not show which side is right.
  Result<void> check_branch_choice(const state::Applied& applied) const {
    const auto warn = [&](std::string text) { wanted_.on_unusable({Errc::diverged, std::move(text)}); };
    // Only its next entry shows that an abandoned branch was still live at the target time, and not if a clock has leaped.
    if (next_time_ > branch_.abandoned_by.value_or(UINT64_MAX)) {
      return fail(
          Errc::diverged,
          fmt::format("the archive does not show which branch was live at that time. The database has left one after "
                      "its entry {}, but a wrong clock hides when. Nothing was restored. For that branch, add "
                      "--branch {}. For the live one, name a later time, or an entry with --index",
                      applied.index.value, chains_.front().folder()));
    }
    const bool is_end_confirmed = is_confirmed(applied.index, applied.configuration);
    for (const journal::Branch::DivergentChain& divergent : branch_.divergent_chains) {
      if (divergent.first > applied.index) continue;
      if (!divergent.is_abandoned && !is_end_confirmed && !is_confirmed(divergent.first, applied.configuration)) {
        return fail(Errc::diverged,
                    fmt::format("{} than {}, and no majority has confirmed either side. Nothing was restored. Restore "
                                "entry {}, or name the folder of the right side with --branch",
                                divergent.text(), chain_->path, divergent.first.value - 1));
      }
      warn(divergent.text() + ", which this restore does not follow");
    }
    if (applied.index > branch_.abandoned_after.value_or(journal::no_end)) {
      warn(
          fmt::format("that moment belongs to a branch that the database has since abandoned. The archive has it up to "
                      "entry {}, and cannot tell whether more followed",
                      newest_.last.value));
    }
    if (!is_end_confirmed) {
      warn(fmt::format(
          "this archive does not show that a majority has confirmed the effects after entry {}. To be sure, "
          "restore that entry, or copy the archives of the other members into this one",
          branch_.confirmed_through(applied.index).value));
    }
    return {};
  }

  /// Writes the lineage of the new directory: the forks that led to the restored entry, and then this restore.
  Result<void> record_origin(const std::filesystem::path& data_dir, const state::Store& store) const {
    const state::Applied& applied = store.applied();
    journal::Lineage lineage;
    for (const Chain& chain : chains_) {
      if (chain.lineage.size() > lineage.size() && (&chain == &chains_.front() || !chain.wrong_after))
        lineage = chain.lineage;
    }
    std::erase_if(lineage, [&](const journal::Fork& fork) { return fork.index > applied.index; });
    lineage.push_back({journal::Fork::Kind::restore, wanted_.cluster, applied.index, applied.time});
    // A spool folder makes the member keep records for the consumers until it has an archive. See
    // datadir::awaits_archive().
    const auto made =
        journal::has_had_consumers(store) ? files_.make_directory(data_dir / journal::spool_name) : Result<void>();
    return made.and_then([&] { return journal::write_lineage(files_, data_dir, lineage); });
  }

  /// Unpacks the newest backup that is not after the target. If that is damaged, it tries the older ones.
  Result<state::Backup> unpack_newest(const std::filesystem::path& directory) {
    std::vector<std::pair<ArchiveFile, const Chain*>> backups;
    for (const Chain& chain : chains_) {
      for (const ArchiveFile& backup : chain.backups) {
        if (backup.last <= chain.usable(target_.last) && backup.time <= target_.time)
          backups.emplace_back(backup, &chain);
      }
    }
    std::ranges::stable_sort(backups,
                             [](const auto& left, const auto& right) { return right.first.is_older_than(left.first); });
    for (const auto& [file, chain] : backups) {
      const std::string path = chain->backup_path(file);
      auto backup = read_backup(files_, path, file, wanted_.cluster);
      const auto unpacked =
          backup ? unpack(files_, path, *backup, directory, [](std::uint64_t) {}) : fail(backup.error());
      chain_ = chain;
      if (unpacked) return backup;
      if (unpacked.error() != Errc::damaged) return fail(unpacked.error());
      wanted_.on_unusable(unpacked.error());
      const auto emptied =
          files::remove_if_exists(files_, directory).and_then([&] { return files_.make_directory(directory); });
      if (!emptied) return fail(emptied.error());
    }
    return fail(backups.empty() ? Errc::not_found : Errc::damaged,
                "the archive has no sound backup from that moment or before it");
  }

  /// Returns an intact volume that continues the database. It prefers the chain of the previous file.
  Result<journal::Volume> next_volume(const state::Applied& applied) {
    const Index next = applied.index.next();
    std::vector<const Chain*> order;
    for (const Chain& chain : chains_) order.insert(&chain == chain_ ? order.begin() : order.end(), &chain);
    for (const Chain* const chain : order) {
      const ArchiveFile* const file = chain->find(next);
      if (file == nullptr) {
        if (chain == chain_ && next <= chain->usable_end().last)
          wanted_.on_unusable(
              {Errc::damaged, fmt::format("the file with entry {} is missing in {}", next.value, chain->path)});
        continue;
      }
      auto volume = read_volume(files_, chain->volume_path(*file), *file);
      if (volume && !volume->has_digest({applied.index, applied.digest}))
        volume = fail(Errc::damaged,
                      fmt::format("{} continues other data than the files before it", chain->volume_path(*file)));
      if (volume) {
        chain_ = chain;
        return volume;
      }
      wanted_.on_unusable(volume.error());
    }
    return fail(
        Errc::damaged,
        fmt::format("no sound file of the archive has entry {}. Copy the archives of the other members into this "
                    "one, or restore entry {}",
                    next.value, applied.index.value));
  }

  /// Applies the volume's new records, up to the target. The first record after a target time fixes the target's index.
  Result<void> redo(state::Store& store, const journal::Volume& volume) {
    std::vector<raft::Entry> entries;
    volume.each([&](Index index, const state::EffectRecord& record, std::string_view bytes) {
      if (index <= store.applied().index) return true;
      if (record.time > target_.time) {
        target_.last = Index{index.value - 1};
        next_time_ = record.time;
      }
      if (index > chain_->usable(target_.last)) return false;
      entries.push_back({.term = std::max(record.term, store.applied().term),
                         .index = index,
                         .type = raft::EntryType::command,
                         .time = record.time,
                         .payload = {nullptr, bytes},
                         .revision = record.is_converted ? raft::Entry::converted_revision : std::uint16_t{0}});
      return index < chain_->usable(target_.last);
    });
    for (std::span<const raft::Entry> rest(entries); !rest.empty();
         rest = rest.last(rest.back().index - store.applied().index)) {
      auto done = store.apply(rest.first(std::min<std::size_t>(rest.size(), 4096))).map([](const auto&) {});
      if (done && store.disk().buffer_usage().has_sealed) done = store.disk().flush();
      if (!done)
        return fail(done.error().errc(), fmt::format("{}, while it read {}", done.error().message(), chain_->path),
                    done.error());
    }
    return {};
  }

  files::FileSystem& files_;
  const ArchiveRestore& wanted_;
  const journal::Branch branch_;
  const std::vector<Chain>& chains_ = branch_.chains;
  const ArchiveFile newest_;
  ArchiveFile target_;            ///< the restore includes no entry after this index or this time
  std::uint64_t next_time_ = 0;   ///< of the first record after a target time
  const Chain* chain_ = nullptr;  ///< the chain of the file that was read last
};

}  // namespace

Result<RestoredMoment> restore_moment(const datadir::Surroundings& surroundings, const ArchiveRestore& wanted,
                                      const std::filesystem::path& data_dir) {
  auto branch = journal::live_branch(surroundings.files, wanted.archive, wanted.cluster, wanted.time, wanted.branch);
  if (!branch) return fail(branch.error());
  ArchiveRestorer restorer(surroundings.files, wanted, std::move(*branch));
  RestoredMoment moment;
  DigestAt last;
  const auto make_database = [&](const std::filesystem::path& directory) {
    return restorer.run(data_dir, directory)
        .and_then([&](const RestoredMoment& reached) {
          return restorer.restrict_access(data_dir, directory, moment = reached);
        })
        .map([&](const DigestAt& amended) { return last = amended, moment.time; });
  };
  // The new cluster's id depends only on the data and the old cluster. So members that restore the same entry
  // form one cluster, whichever backups they started from.
  const auto origin = [&] {
    return state::next_digest(last.digest ^ wanted.cluster.high, last.index, {0, wanted.cluster.low});
  };
  return make_cluster(surroundings, data_dir, "restore", make_database, origin).map([&] { return moment; });
}

}  // namespace flotilla::repair
