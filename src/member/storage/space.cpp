#include "member/storage/space.hpp"

#include <sys/statvfs.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "datadir/lost_files.hpp"
#include "datadir/start.hpp"
#include "files/file.hpp"
#include "state/checkpoints/directory.hpp"

namespace flotilla::member {
namespace {

constexpr Duration interval = std::chrono::milliseconds(200);
constexpr Duration retry_pause_max = std::chrono::seconds(3);
/// With less room than this, the database counts as full. A few small commands may need that much.
constexpr std::uint64_t room_min = 64u << 10;
/// Estimated room that each byte of a command needs in the database. It is 2 because pages may be only half full.
/// Commands that write much more than their arguments use the map's reserve.
constexpr std::uint64_t room_per_byte = 2;

Error no_room(std::uint64_t contents, std::uint64_t contents_max) {
  return {Errc::map_full,
          fmt::format(
              "the database holds {} bytes, and Options::map_size is {}. A refused command has no effect. Remove data "
              "(commands registered by Commands::add_removing are accepted), or restart with a larger map_size",
              contents, contents_max)};
}

/// Returns nullopt for a shortage, which passes.
std::optional<Error> cannot_examine(const Error& error) {
  if (error == Errc::disk_full) return std::nullopt;
  return Error(error.code(),
               fmt::format("the data directory cannot be examined: {}. Nothing acknowledged is lost: fix the "
                           "disk, then restart this member",
                           error.message()));
}

}  // namespace

Result<void> check_room_to_start(const std::filesystem::path& data_dir) {
  // Enough for a log segment, which is needed if the member ended while it wrote the last one, and some small files.
  constexpr std::uint64_t needed = 8u << 20;
  constexpr std::uint64_t files_needed = 4;
  struct statvfs disk {};
  if (::statvfs(data_dir.c_str(), &disk) != 0) return {};
  const std::uint64_t free = std::uint64_t{disk.f_bavail} * disk.f_frsize;
  const bool lacks_inodes = disk.f_files > 0 && disk.f_favail < files_needed;
  if (free >= needed && !lacks_inodes) return {};
  return fail(Errc::disk_full,
              fmt::format("the disk of {} is full: {}. Nothing is lost: {}, then start the member", data_dir.string(),
                          lacks_inodes ? fmt::format("it has inodes for only {} more files", disk.f_favail)
                                       : fmt::format("{} KiB are free, and a start needs up to {} KiB", free >> 10,
                                                     needed >> 10),
                          lacks_inodes ? "remove some other files" : "free some space"));
}

Space::Space(Loop& loop, Executor& executor, files::FileSystem& files, const state::Store& store,
             const Options& options, const std::atomic<bool>& apply_waits)
    : loop_(loop),
      executor_(executor),
      files_(files),
      store_(store),
      options_(options),
      apply_waits_(apply_waits),
      found_(look(files, store, options)) {}

Space::Findings Space::look(files::FileSystem& files, const state::Store& store, const Options& options) {
  Findings found{.as_of = store.applied_index()};  // read first, so that every later entry counts; some may count twice
  found.gone = find_gone(files, options.data_dir, true);
  if (!found.gone) {
    const auto lost = find_lost_database(files, store, options);
    found.gone = lost ? *lost : cannot_examine(lost.error());
  }
  if (!found.gone && store.file_state() == state::FileState::replaced) {
    found.gone =
        Error(Errc::io_error,
              fmt::format("the database in {} was replaced by a copy while this member was running. The copy may lack "
                          "the commands since "
                          "it was made. If the original still exists, move it back before you start the member again",
                          options.data_dir.string()));
  }
  // An idle member would otherwise look healthy until its next checkpoint.
  if (const auto sound = store.known_loss(); !sound && !found.gone) {
    found.gone = Error(Errc::io_error, sound.error().message() +
                                           ". Nothing acknowledged is lost: fix the disk, then restart this member");
  }
  found.free_bytes = files.free_bytes(options.data_dir).value_or(0);
  if (options.disk_reserve_bytes > 0) {
    if (auto room = files::check_room(files, options.data_dir, 0, options.disk_reserve_bytes);
        !room && room.error() == Errc::disk_full) {
      found.disk = Error(Errc::disk_full, room.error().message() +
                                              " (Options::disk_reserve_bytes). A refused command has no effect. "
                                              "Commands are accepted again once the disk has room");
    }
  }
  const std::uint64_t file_bytes = store.file_bytes();
  if (options.state_bytes_max > 0 && file_bytes > options.state_bytes_max) {
    found.database = Error(
        Errc::map_full,
        fmt::format("the database file has {} bytes, Options::state_bytes_max is {}. A refused command has no effect. "
                    "Remove data and compact the file (DB::compact() or `flotilla compact`), or restart with a larger "
                    "limit. Read transactions that stay open make it grow (the oldest is {} ms old and keeps {} bytes)",
                    file_bytes, options.state_bytes_max, store.oldest_reader_age().count(), store.pinned_bytes()));
  }
  // While the file is small, its size is a good enough estimate of its contents, and costs nothing to read.
  const std::uint64_t contents = file_bytes <= options.map_size / 2 ? file_bytes : store.contents_bytes();
  found.room = options.map_size - std::min(contents, options.map_size);
  if (found.room < room_min) found.database = no_room(contents, options.map_size);
  return found;
}

std::optional<Error> Space::find_gone(files::FileSystem& files, const std::filesystem::path& data_dir, bool failures) {
  const auto exists = files.exists(identity_path(data_dir));
  if (!exists && exists.error() == Errc::in_use)
    return Error(Errc::io_error, exists.error().message());  // see find_other_directory()
  if (!exists && failures) return cannot_examine(exists.error());
  if (exists.value_or(true)) return std::nullopt;
  return Error(
      Errc::io_error,
      fmt::format(
          "{} was removed, renamed or emptied while this member was running, or it has lost its file `node`. If only "
          "that file is gone, the member writes it again. If the directory was renamed, rename it back and start the "
          "member again. A copy that was made meanwhile, for example by `mv` to another disk, may lack acknowledged "
          "commands, so use it only if there is no other voter. If other files are gone too, keep those that are left, "
          "and run `flotilla doctor` on the directory. If nothing is left, a member of a working cluster starts with "
          "an empty directory, and receives all data from the others",
          data_dir.string()));
}

void Space::set_full(Writer writer, const std::optional<Error>& why) {
  FLOTILLA_ASSERT_ON(loop_);
  full_[static_cast<std::size_t>(writer)] = why;
  retried_at_ = loop_.now();
  retry_pause_ = interval;
}

bool Space::retry_due() {
  FLOTILLA_ASSERT_ON(loop_);
  const bool waiting = std::any_of(full_.begin(), full_.end(), [](const auto& why) { return why.has_value(); });
  if (!waiting || loop_.now() - retried_at_ < retry_pause_) return false;
  retried_at_ = loop_.now();
  retry_pause_ = std::min(2 * retry_pause_, retry_pause_max);
  return true;
}

void Space::report(Status& status) const {
  status.free_disk_bytes = found_.free_bytes;
  status.disk_full_in = std::chrono::duration_cast<std::chrono::milliseconds>(forecast_.full_in());
  status.refusing = refusal() ? refusal() : blocked_;
  status.unwritten = waits(Writer::log)                                  ? Unwritten::log
                     : waits(Writer::state) || waits(Writer::checkpoint) ? Unwritten::database
                                                                         : Unwritten::nothing;
}

const std::optional<Error>& Space::unwritable() const {
  for (const auto& why : full_) {
    if (why) return why;
  }
  return found_.disk;
}

const std::optional<Error>& Space::refusal() const {
  return unwritable() ? unwritable() : found_.database;
}

Space::Shortage Space::shortage() const {
  const std::optional<Error>& waiting = full_[static_cast<std::size_t>(Writer::state)];
  return {.disk = refusal() && *refusal() == Errc::disk_full, .map = waiting && *waiting == Errc::map_full};
}

std::optional<Error> Space::refuse(std::size_t bytes, const raft::Core& core) const {
  if (refusal()) return refusal();
  const std::uint64_t needed = room_per_byte * bytes;
  if (needed > found_.room) return no_room(options_.map_size - found_.room, options_.map_size);
  if (needed + room_per_byte * core.bytes_after(found_.as_of) <= found_.room) return std::nullopt;
  return Error(Errc::proposal_dropped, "the database is nearly full: the command waits until others are applied");
}

bool Space::tick() {
  FLOTILLA_ASSERT_ON(loop_);
  if (asking_ || loop_.now() - asked_at_ < interval) return false;
  asking_ = true;
  asked_at_ = loop_.now();
  const bool is_short = unwritable() && *unwritable() == Errc::disk_full;
  executor_.post([this, is_short, &files = files_, &store = store_, &options = options_, &loop = loop_,
                  alive = std::weak_ptr(alive_)] {
    if (is_short && state::Directory::remove_quarantine(options.data_dir, files)) {
      log_line(options.log_sink, LogLevel::warning, "removed {}/quarantine, because its disk space is needed",
               options.data_dir.string());
    }
    auto found = look(files, store, options);
    loop.post([this, alive, found = std::move(found)]() mutable {
      if (alive.expired()) return;
      asking_ = false;
      found_ = std::move(found);
      forecast_.add(loop_.now(), found_.free_bytes);
    });
  });
  return true;
}

}  // namespace flotilla::member
