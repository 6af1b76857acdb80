#include "state/disk.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <limits>

#include "engine/lmdb/lmdb.hpp"
#include "engine/lmdb/space.hpp"
#include "state/apply/redo_log.hpp"
#include "state/apply/state_machine.hpp"
#include "state/checkpoints/loaded.hpp"
#include "state/txn/change_rows.hpp"
#include "state/txn/databases.hpp"

namespace flotilla::state {
namespace {

/// Describes the data file that LMDB has open.
std::optional<struct stat> open_file_of(const Environment& env) {
  mdb_filehandle_t descriptor = -1;
  struct stat opened {};
  if (env.forked() || mdb_env_get_fd(env.handle(), &descriptor) != 0 || ::fstat(descriptor, &opened) != 0) return {};
  return opened;
}

/// Copies that file byte by byte, so the checkpoint in force fits the copy too.
Result<void> copy_open_file(const Environment& env, const std::filesystem::path& path) {
  if (auto removed = files::remove_if_exists(env.files(), path); !removed) return removed;
  const auto copy = env.files().open(path, files::FileSystem::Mode::create);
  if (!copy) return fail(copy.error());
  mdb_filehandle_t descriptor = -1;
  mdb_env_get_fd(env.handle(), &descriptor);
  std::string part(1u << 20, '\0');
  for (std::uint64_t offset = 0;;) {
    const ssize_t count = ::pread(descriptor, part.data(), part.size(), static_cast<off_t>(offset));
    if (count < 0) return fail(lmdb::error_of(errno, "read the open data file"));
    if (count == 0) break;
    const std::string_view bytes(part.data(), static_cast<std::size_t>(count));
    if (auto written = (*copy)->write_at(offset, bytes); !written) return written;
    offset += bytes.size();
  }
  return env.check_nothing_lost().and_then([&] { return (*copy)->sync(); });
}

/// See Disk::release_pages(). `stored` is what LMDB includes.
Result<void> commit_nothing(const Environment& env, const Applied& stored) {
  // LMDB ignores a transaction without writes, so this stores what is already there.
  const AppliedRow row{stored.index, stored.term, stored.time, stored.configuration_index, stored.digest};
  const auto done =
      change_rows(env, "release pages", [&](const Rows& rows) { return rows.put(applied_key, encode(row)); });
  if (done) return {};
  const Error cause = cause_of_write_error(done.error(), env.handle(), env.directory(), env.files());
  return lacks_space(cause) ? Result<void>() : fail(cause);
}

}  // namespace

Result<void> Disk::check_usable() const {
  if (databases_.current()->environment().forked()) return fail(Error(Errc::forked));
  // After this fault, the database can still be replaced.
  if (machine_.fault() && !(databases_.fenced() && *machine_.fault() == Errc::diverged)) {
    return fail(*machine_.fault());
  }
  return {};
}

// --- The write buffer

void Disk::seal_buffer() {
  if (auto* const buffer = databases_.current()->buffer()) buffer->seal();
}

Result<void> Disk::flush() {
  return databases_.get()->flush();
}

buffer::Usage Disk::buffer_usage() const {
  const auto database = options_.buffer.bytes == 0 ? nullptr : databases_.get();
  return database ? database->buffer()->usage() : buffer::Usage();
}

// --- Checkpoints

Result<void> Disk::release_pages() {
  if (auto usable = check_usable(); !usable) return usable;
  if (auto flushed = flush(); !flushed) return flushed;
  databases_.current()->release_idle_readers();
  return commit_nothing(databases_.current()->environment(), machine_.applied());
}

Result<std::shared_ptr<NewCheckpoint>> Disk::begin_checkpoint() {
  if (auto usable = check_usable(); !usable) return fail(usable.error());
  seal_buffer();
  if (auto flushed = flush(); !flushed) return fail(flushed.error());
  return last_checkpoint_.begin(databases_.current()->shared_environment(), machine_.applied());
}

Result<std::shared_ptr<NewCheckpoint>> Disk::begin_flushed_checkpoint() {
  const Database& database = *databases_.current();
  if (database.buffer() == nullptr) return begin_checkpoint();
  if (auto usable = check_usable(); !usable) return fail(usable.error());
  const auto still = database.buffer()->hold_flushes();
  const Environment& env = database.environment();
  const auto stored = lmdb::Txn::begin_read(env.handle()).and_then([&](const lmdb::Txn& txn) {
    return read_applied(Rows(txn.get(), env.reserved()));
  });
  if (!stored) return fail(stored.error());
  // Otherwise the next flush could not reuse the pages that the last one has replaced.
  if (auto released = commit_nothing(env, *stored); !released) return fail(released.error());
  return last_checkpoint_.begin(database.shared_environment(), *stored);
}

Result<Index> Disk::finish_checkpoint(NewCheckpoint& checkpoint, const std::function<bool()>& hurry,
                                      CheckpointKind kind) {
  // A command may have copied a wrong value and cleared its table. Then no checksum shows the damage any more.
  if (damage()) record_divergence();
  const auto index = last_checkpoint_.finish(checkpoint, hurry, kind);
  if (RedoLog* const redo_log = machine_.redo_log();
      redo_log != nullptr && index && *index && redo_hold_.use_count() == 1)
    redo_log->trim(*index);
  return index;
}

Result<void> Disk::checkpoint() {
  auto begun = begin_checkpoint();
  if (!begun) return fail(begun.error());
  return finish_checkpoint(**begun, [] { return true; }).map([](Index) {});
}

Checkpoint Disk::last_checkpoint() const {
  return last_checkpoint_.get();
}

std::uint64_t Disk::grown_bytes() const {
  return last_checkpoint_.grown_bytes();
}

double Disk::checkpoint_progress() const {
  return last_checkpoint_.progress();
}

bool Disk::has_unsaved_failure() const {
  const Index failed{machine_.deferred_work().failed_step};
  return failed && failed > last_checkpoint().index && !damage();
}

std::uint64_t Disk::growth_allowed(const Options& options) const {
  /// A checkpoint is due when the replaced pages add up to this many times the size of the contents. A copy is then
  /// cheaper than writing these pages.
  constexpr std::uint64_t growth_per_content = 2;
  constexpr std::uint64_t growth_bytes_min = 4u << 20;
  constexpr std::uint64_t no_limit = std::numeric_limits<std::uint64_t>::max();
  const std::uint64_t contents = contents_bytes();
  // The file may grow by three times this value before apply waits, and must still fit into the map.
  const std::uint64_t room = (map_bytes() - std::min(contents, map_bytes())) / 4;
  const std::uint64_t free = options.disk_reserve_bytes == 0 ? no_limit : free_disk_bytes();
  const std::uint64_t disk = (free - std::min(free, options.disk_reserve_bytes)) / 4;
  const std::uint64_t growth = std::min(growth_per_content * contents, disk);
  return std::min({std::max(growth, growth_bytes_min), room, std::uint64_t{options.checkpoint_growth_bytes}});
}

std::uint64_t Disk::redo_bytes() const {
  return machine_.redo_log() == nullptr ? 0 : machine_.redo_log()->appended_bytes();
}

std::uint64_t Disk::limit_redo_log(const Options& options, bool serves_others) const {
  constexpr std::uint64_t bytes_min = 2U << 20;
  constexpr std::uint64_t bytes_max = 256U << 20;
  constexpr std::uint64_t tail_bytes_max = 32U << 20;
  const std::uint64_t free = free_disk_bytes();
  const std::uint64_t spare = free - std::min(free, options.disk_reserve_bytes);
  if (RedoLog* const redo_log = machine_.redo_log())
    redo_log->keep_tail(serves_others ? std::min(spare / 32, tail_bytes_max) : 0);
  return std::clamp(spare / 8, bytes_min, bytes_max);
}

// --- Loss and damage

std::optional<Error> Disk::damage() const {
  const auto database = databases_.get();
  return database == nullptr ? std::nullopt : database->environment().damage();
}

void Disk::record_damage(const Error& damage) const {
  if (const auto database = databases_.get()) database->environment().record_damage(damage);
}

void Disk::record_divergence() const {
  const auto database = databases_.get();
  if (database == nullptr) return;
  const Environment& env = database->environment();
  static_cast<void>(files::write_file_durably(env.files(), divergence_marker(env.directory()), ""));
}

Result<void> Disk::known_loss() const {
  return databases_.get()->environment().known_loss();
}

FileState Disk::file_state() const {
  if (was_written_again_) return FileState::replaced;
  const auto database = databases_.get();
  const Environment& env = database->environment();
  const auto opened = open_file_of(env);
  if (!opened) return FileState::in_place;
  FileState state = FileState::in_place;
  const auto directory = inode_of(env.directory());
  const std::uint64_t named = inode_of(env.directory() / "data.mdb").value_or(opened->st_ino);
  if (named != 0 && directory && *directory != 0 && *directory != env.directory_inode()) {
    state = FileState::replaced;
  } else if (named != opened->st_ino) {
    state = FileState::lost;
  }
  // A compaction or a snapshot may just have replaced the database and removed its directory.
  return databases_.get() == database ? state : FileState::in_place;
}

Result<void> Disk::write_files_again(bool log_has_rest) {
  const auto database = databases_.get();
  const Environment& env = database->environment();
  files::FileSystem& files = env.files();
  const std::filesystem::path path = env.directory() / "data.mdb";
  if (auto made = files.make_directory(env.directory()); !made) return made;
  if (const auto known = env.damage()) env.record_damage(*known);  // its marker may be gone too
  if (auto flushed = database->flush(); !flushed) return flushed;  // no later commit reaches the copy
  if (const auto opened = open_file_of(env); opened && inode_of(path) != opened->st_ino) {
    const std::string temporary = path.string() + ".tmp";
    auto done = copy_open_file(env, temporary);
    if (done && inode_of(path) != 0) done = files.rename(path, path.string() + ".replaced");
    if (done) done = files.rename(temporary, path);
    if (done) done = files.sync_directory(env.directory());
    if (!done) {
      static_cast<void>(files.remove(temporary));
      return done;
    }
  }
  // The newest data of a fenced or damaged store may be wrong.
  const Checkpoint last = last_checkpoint();
  const bool has_pages = inode_of(pages_path(env.directory(), last.copy)).value_or(0) != 0;
  const bool keeps_last = databases_.fenced() || (env.damage() && log_has_rest && has_pages);
  auto done = keeps_last ? write_checkpoint(env.directory(), last, true, files) : checkpoint();
  if (done) done = files.sync_directory(env.directory().parent_path());
  was_written_again_ = done.has_value();
  return done;
}

// --- Sizes

std::uint64_t Disk::file_bytes() const {
  const auto opened = open_file_of(databases_.get()->environment());
  return opened ? static_cast<std::uint64_t>(opened->st_size) : 0;
}

std::uint64_t Disk::free_disk_bytes() const {
  const auto free = options_.files->free_bytes(databases_.get()->environment().directory());
  return free.value_or(std::numeric_limits<std::uint64_t>::max());
}

std::uint64_t Disk::contents_bytes() const {
  return databases_.get()->environment().live_bytes();
}

std::uint64_t Disk::map_bytes() const {
  return databases_.get()->environment().map_bytes();
}

std::chrono::nanoseconds Disk::page_search_time() const {
  return databases_.get()->environment().page_searches().time();
}

}  // namespace flotilla::state
