// The functions of Disk that copy the database, for a snapshot, a backup or a compaction.
#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "state/checkpoints/loaded.hpp"
#include "state/copies/backup.hpp"
#include "state/copies/compact_copy.hpp"
#include "state/disk.hpp"
#include "state/txn/databases.hpp"

namespace flotilla::state {
namespace {

/// Copies the newest transaction, without unused pages, to a new file.
Result<Copied> copy_newest(const Databases& databases, files::FileSystem& target, const std::filesystem::path& path,
                           std::uint64_t reserve_bytes, bool stays_cached, const files::Cancelled& cancelled) {
  const auto database = databases.get();
  const Environment& env = database->environment();
  if (env.forked()) return fail(Error(Errc::forked));
  if (auto flushed = database->flush(); !flushed) return fail(flushed.error());
  if (auto room = files::check_room(target, path.parent_path(), env.live_bytes(), reserve_bytes); !room)
    return fail(room.error());
  const auto data = env.files().open(env.readable_path(), files::FileSystem::Mode::read_once);
  // A received snapshot may just have replaced the database.
  const auto pinned = env.pin_with_meta();
  if ((!data || !pinned) && databases.get() != database) {
    return copy_newest(databases, target, path, reserve_bytes, stays_cached, cancelled);
  }
  if (!data) return fail(data.error());
  if (!pinned) return fail(pinned.error());
  const auto file = target.open(path, files::FileSystem::Mode::create);
  if (!file) return fail(file.error());
  const auto has_new_commits = [&env, seen = std::size_t{0}]() mutable {
    const std::size_t newest = env.newest_txn_id();
    return std::exchange(seen, newest) != newest;
  };
  files::CancellableFile source(**data, cancelled);
  auto copied = copy_compacted(source, pinned->second, **file,
                               {.yields = has_new_commits, .stays_cached = stays_cached, .claims_space = true});
  if (auto sound = env.check_nothing_lost(); !sound) return fail(sound.error());
  return copied;
}

/// `before`: the checkpoint in force when this began.
Result<void> make_compacted(const Databases& databases, files::FileSystem& files, const Checkpoint& before,
                            const std::filesystem::path& directory, std::uint64_t reserve_bytes,
                            const files::Cancelled& cancelled) {
  const std::filesystem::path path = directory / "data.mdb";
  if (auto made = files.make_directory(directory); !made) return made;
  const auto copied = copy_newest(databases, files, path, reserve_bytes, true, cancelled);
  if (!copied) return fail(copied.error());
  const auto applied = read_applied(path);
  if (!applied) return fail(applied.error());
  const auto file = files.open(path, files::FileSystem::Mode::read);
  if (!file) return fail(file.error());
  auto meta = read_meta_page(**file);
  if (!meta) return fail(meta.error());
  // The copy replaces the last checkpoint, which may be the only sound data.
  if (auto verified = verify_copy(**file, path, *meta, *copied, cancelled); !verified) return verified;
  FLOTILLA_ASSERT(applied->index >= before.index);
  const bool installed = before.installed && before.index == applied->index;
  const Checkpoint checkpoint{applied->index, applied->term, installed, std::move(*meta)};
  return write_checkpoint(directory, checkpoint, false, files);
}

}  // namespace

Result<SnapshotCopy> Disk::copy(const std::filesystem::path& path, std::uint64_t reserve_bytes,
                                const files::Cancelled& cancelled) {
  if (databases_.fenced() == Errc::diverged) return fail(Error(Errc::diverged));
  if (auto known = damage())
    return fail(Errc::diverged, known->message(), *known);  // the checksums may no longer show it
  const auto copied = copy_newest(databases_, *options_.files, path, reserve_bytes, false, cancelled);
  if (!copied) {
    static_cast<void>(options_.files->remove(path));
    return fail(copied.error());
  }
  return SnapshotCopy::take(path, *copied, *options_.files);
}

Result<void> Disk::backup(const std::filesystem::path& path, const ClusterId& cluster_id, std::uint64_t reserve_bytes,
                          const files::Cancelled& cancelled, files::FileSystem* target) {
  files::FileSystem& files = target != nullptr ? *target : *options_.files;
  if (const auto why = databases_.fenced())
    return fail(*why, "the data of this member is wrong or old. Back up another member");
  const std::uint64_t snapshots = snapshots_;
  const auto copy_to = [&](const std::filesystem::path& copy) {
    return copy_newest(databases_, files, copy, reserve_bytes, false, cancelled);
  };
  const auto known = damage();
  auto written = known ? fail(*known) : write_backup(files, path, cluster_id, copy_to, cancelled);
  if (!written && written.error() == Errc::disk_full)
    return fail(Errc::disk_full, written.error().message() + ". Fix that, or back up another member", written.error());
  if (written || written.error() != Errc::damaged) return written;
  // A compaction may have replaced the database meanwhile, but its copy has the same damage.
  const auto database = databases_.get();
  if (snapshots_ == snapshots) database->environment().record_damage(written.error());
  return fail(Errc::damaged,
              fmt::format("the database of this member is damaged ({}), so no backup was made. Back up "
                          "another member, and keep your earlier backups",
                          written.error().message()),
              written.error());
}

Result<void> Disk::compact_to(const std::filesystem::path& directory, std::uint64_t reserve_bytes,
                              const files::Cancelled& cancelled) {
  const Checkpoint before = last_checkpoint();
  const auto database = databases_.get();
  auto made = make_compacted(databases_, *options_.files, before, directory, reserve_bytes, cancelled);
  if (!made) static_cast<void>(options_.files->remove(directory));
  if (!made && made.error() == Errc::damaged && databases_.get() == database)
    database->environment().record_damage(made.error());
  return made;
}

}  // namespace flotilla::state
