#include "state/checkpoints/new_checkpoint.hpp"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"

namespace flotilla::state {
namespace {

/// The pages are written to the disk in steps of this size.
constexpr std::uint64_t write_out_bytes = 1u << 20;
/// Largest number of passes over the file.
constexpr int write_out_rounds = 3;
/// A step that took longer than this had something to write.
constexpr std::chrono::nanoseconds write_out_noticed = std::chrono::microseconds(100);
constexpr std::chrono::nanoseconds write_out_pause_max = std::chrono::milliseconds(20);

}  // namespace

Result<void> remove_other_copies(const std::filesystem::path& directory, const Checkpoint& in_force,
                                 files::FileSystem& files) {
  for (std::uint8_t copy = 1; copy <= 2; ++copy) {
    if (copy == in_force.copy) continue;
    auto removed = files::remove_if_exists(files, pages_path(directory, copy));
    if (!removed && removed.error() != Errc::disk_full) return removed;
  }
  return {};
}

NewCheckpoint::NewCheckpoint(std::shared_ptr<Environment> env, Environment::Pin pin, std::unique_ptr<files::File> file,
                             Checkpoint checkpoint)
    : env_(std::move(env)),
      pin_(std::move(pin)),
      file_(std::move(file)),
      checkpoint_(std::move(checkpoint)),
      used_bytes_(env_->used_bytes()),
      replaced_bytes_(env_->replaced_bytes()) {}

Result<std::shared_ptr<NewCheckpoint>> NewCheckpoint::begin(std::shared_ptr<Environment> env, const Applied& applied,
                                                            bool installed) {
  FLOTILLA_ASSERT(env != nullptr);
  auto pin = env->pin();
  if (!pin) return fail(pin.error());
  auto file = env->files().open(env->directory() / "data.mdb", files::FileSystem::Mode::open);
  if (!file) return fail(file.error());
  auto meta = read_meta_page(**file);
  if (!meta) return fail(meta.error());
  if (meta->txn_id() != pin->txn_id()) {
    return fail(Errc::damaged,
                fmt::format("the newest transaction of {} is {}, but its meta page says {}: something else has written "
                            "to data.mdb. The previous checkpoint is intact; restart this member to return to it",
                            env->directory().string(), pin->txn_id(), meta->txn_id()));
  }
  return std::shared_ptr<NewCheckpoint>(
      new NewCheckpoint(std::move(env), std::move(*pin), std::move(*file),
                        Checkpoint{applied.index, applied.term, installed, std::move(*meta)}));
}

Result<void> NewCheckpoint::make_copy(std::uint8_t copy, const CompactCopyOptions& pace, bool sync) {
  FLOTILLA_ASSERT(copy != 0 && checkpoint_.copy == 0);
  const std::filesystem::path path = pages_path(env_->directory(), copy);
  auto meta = write_copy(path, pace, sync);
  if (!meta && meta.error() == Errc::disk_full) return files::remove_if_exists(env_->files(), path);
  if (!meta) return fail(meta.error());
  checkpoint_.meta = std::move(*meta);
  checkpoint_.copy = copy;
  return {};
}

/// Returns the meta page of the copy.
Result<MetaPage> NewCheckpoint::write_copy(const std::filesystem::path& path, const CompactCopyOptions& pace,
                                           bool sync) const {
  files::FileSystem& files = env_->files();
  if (auto removed = files::remove_if_exists(files, path); !removed) return fail(removed.error());
  const auto copy = files.open(path, files::FileSystem::Mode::create);
  if (!copy) return fail(copy.error());
  if (auto copied = copy_compacted(*file_, checkpoint_.meta, **copy, pace); !copied) return fail(copied.error());
  if (sync) {
    if (auto sound = env_->check_nothing_lost(); !sound) return fail(sound.error());
    if (auto synced = (*copy)->sync(); !synced) return fail(synced.error());
    if (auto named = files.sync_directory(env_->directory()); !named) return fail(named.error());
  }
  return read_meta_page(**copy);
}

Result<void> NewCheckpoint::make_durable(const std::function<bool()>& hurry, std::atomic<double>& progress, bool sync) {
  if (sync && checkpoint_.copy == 0) {
    auto synced = write_out(hurry, progress);
    if (synced) synced = file_->sync();
    if (synced) synced = env_->check_no_loss_found();
    // Never disk_full: after any failed sync, the system may have lost pages that it now calls clean.
    if (!synced) {
      return fail(Errc::io_error,
                  fmt::format("{}. The previous checkpoint is intact; check the disk, then restart this member",
                              synced.error().message()),
                  synced.error());
    }
  }
  const auto written = write_checkpoint(env_->directory(), checkpoint_, sync, env_->files());
  // The previous checkpoint is certainly still in force then, and the new copy may be what fills the disk.
  if (!written && written.error() == Errc::disk_full && checkpoint_.copy != 0) {
    static_cast<void>(env_->files().remove(pages_path(env_->directory(), checkpoint_.copy)));
  }
  if (!written) return written;
  return remove_other_copies(env_->directory(), checkpoint_, env_->files());
}

void NewCheckpoint::hold() {
  env_->hold(std::move(pin_));
  if (checkpoint_.copy != 0) env_->let_go();
}

/// Writes the changed pages in small steps, because the log's syncs would have to wait behind one large write. The sync
/// that follows also writes the pages that commits changed while this ran, and it cannot report progress. If there are
/// many such pages, further passes leave less work to it.
Result<void> NewCheckpoint::write_out(const std::function<bool()>& hurry, std::atomic<double>& progress) const {
  double left = 1;  // at the beginning of a pass, which does half of it
  bool busy = true;
  for (int round = 0; round == 0 || (round < write_out_rounds && busy && hurry()); ++round, left /= 2) {
    busy = false;
    const std::uint64_t end = env_->used_bytes();
    for (std::uint64_t offset = 0; offset < end; offset += write_out_bytes) {
      const auto begun = std::chrono::steady_clock::now();
      if (auto written = files::write_out(*file_, offset, write_out_bytes); !written) return written;
      const auto took = std::chrono::steady_clock::now() - begun;
      if (took <= write_out_noticed) continue;
      busy = true;
      progress = 1 - left * (1 - static_cast<double>(offset) / static_cast<double>(2 * end));
      if (!hurry()) std::this_thread::sleep_for(std::min(took, write_out_pause_max));
    }
  }
  return {};
}

}  // namespace flotilla::state
