#include "member/storage/space.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "datadir/journal_run.hpp"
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

/// Whether records that wait for the archive are about to run out of space.
bool spool_needs_room(const datadir::DataDir& data_dir, const Options& options) {
  const auto reserve = datadir::reserve_for_optional_work(data_dir.journal(), options);
  return !reserve ||
         (*reserve > options.disk_reserve_bytes && !files::check_room(data_dir.files(), options.data_dir, 0, *reserve));
}

}  // namespace

Space::Space(Loop& loop, Executor& executor, const datadir::DataDir& data_dir, const Options& options,
             const std::atomic<bool>& apply_waits)
    : loop_(loop),
      executor_(executor),
      data_dir_(data_dir),
      options_(options),
      apply_waits_(apply_waits),
      found_(look(data_dir, options)) {}

Space::Findings Space::look(const datadir::DataDir& data_dir, const Options& options) {
  files::FileSystem& files = data_dir.files();
  const state::Store& store = data_dir.store();
  Findings found{.as_of = store.applied_index()};  // read first, so that every later entry counts; some may count twice
  found.gone = data_dir.check().fault;
  found.free_bytes = files.free_bytes(options.data_dir).value_or(0);
  if (options.disk_reserve_bytes > 0) {
    if (auto room = files::check_room(files, options.data_dir, 0, options.disk_reserve_bytes);
        !room && room.error() == Errc::disk_full) {
      found.disk = Error(Errc::disk_full,
                         room.error().message() +
                             " (Options::disk_reserve_bytes). A refused command has no effect. "
                             "Commands are accepted again once the disk has room",
                         room.error());
    }
  }
  const std::uint64_t buffered =
      room_per_byte * store.disk().buffer_usage().bytes;  // first, because a flush may be ending
  const std::uint64_t file_bytes = store.disk().file_bytes();
  if (options.state_bytes_max > 0 && file_bytes > options.state_bytes_max) {
    found.database = Error(
        Errc::map_full,
        fmt::format("the database file has {} bytes, Options::state_bytes_max is {}. A refused command has no effect. "
                    "Remove data and compact the file (DB::compact() or `flotilla compact`), or restart with a larger "
                    "limit. Read transactions that stay open make it grow (the oldest is {} ms old and keeps {} bytes)",
                    file_bytes, options.state_bytes_max, store.databases().oldest_reader_age().count(),
                    store.databases().pinned_bytes()));
  }
  // While the file is small, its size is a good enough estimate of its contents, and costs nothing to read.
  const std::uint64_t contents =
      buffered + (file_bytes <= options.map_size / 2 ? file_bytes : store.disk().contents_bytes());
  found.contents = contents;
  found.room = options.map_size - std::min(contents, options.map_size);
  if (found.room < room_min) found.database = no_room(contents, options.map_size);
  return found;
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

void Space::heard(NodeId member, std::optional<Errc> why, const raft::Configuration& members) {
  std::erase_if(others_, [&](const auto& other) { return !members.contains(other.first); });  // removed or invented
  others_[member] = why;
}

void Space::report(Status& status) const {
  for (MemberProgress& member : status.progress) member.short_of = shortage_of(member.id);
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

std::uint64_t Space::map_needed_for(std::size_t bytes) const {
  return found_.contents + std::max(room_min, room_per_byte * bytes);
}

bool Space::tick() {
  FLOTILLA_ASSERT_ON(loop_);
  if (asking_ || loop_.now() - asked_at_ < interval) return false;
  asking_ = true;
  asked_at_ = loop_.now();
  const bool is_short = unwritable() && *unwritable() == Errc::disk_full;
  executor_.post(
      [this, is_short, &data_dir = data_dir_, &options = options_, &loop = loop_, alive = std::weak_ptr(alive_)] {
        if ((is_short || spool_needs_room(data_dir, options)) &&
            state::Directory::remove_quarantine(options.data_dir, data_dir.files())) {
          log_line(options.log_sink, LogLevel::warning, "removed {}/quarantine, because its disk space is needed",
                   options.data_dir.string());
        }
        auto found = look(data_dir, options);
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
