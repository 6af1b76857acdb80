#include "datadir/start.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "datadir/other_databases.hpp"
#include "datadir/phases.hpp"
#include "datadir/plan.hpp"
#include "engine/lmdb/space.hpp"
#include "net/wire/address.hpp"

namespace flotilla::datadir {
namespace {

Result<Started> run_phases(const Start& start) {
  for (;;) {  // at most twice, because a void redo log has no records
    auto locked = lock_directory(start);
    if (!locked) return fail(locked.error());
    auto opened = locked->identity ? open(start, std::move(*locked)) : create(start, std::move(*locked));
    if (!opened) return fail(opened.error());
    auto guarded = guard(start, std::move(*opened));
    if (!guarded) return fail(guarded.error());
    auto redone = redo_last_run(start, std::move(*guarded));
    if (!redone) return fail(redone.error());
    if (*redone) return catch_up(start, std::move(**redone));
  }
}

/// The commands in the log were accepted, so they get a larger map if they need one. A database that has used up most of
/// its reserve gets a new one, because removing data needs room too. Options::map_size still decides which commands are
/// accepted.
Result<Started> start_with_room(const Start& start) {
  const Options& options = start.options;
  Options roomy = options;
  if (auto started = run_phases(start)) {
    roomy.map_size = started->store->disk().contents_bytes();
    if (roomy.map_size <= options.map_size + state::map_reserve(options.map_size) / 2) return started;
  } else if (started.error() == Errc::map_full) {
    roomy.map_size = 2 * options.map_size + (std::size_t{4} << 30);
  } else {
    return started;
  }
  log_line(options.log_sink, LogLevel::warning,
           "the database needs more room than Options::map_size gives. Until the next start, its file may grow to {} "
           "bytes. Remove data, or raise map_size (--map-size)",
           roomy.map_size + state::map_reserve(roomy.map_size));
  return run_phases({start.surroundings, roomy, start.commands, start.conversion});
}

/// A member tells the others its new address. If that is only the default, they would lose the one that they can reach.
Result<void> check_address(const Options& options, const Started& started) {
  const Address& wanted = options.advertise.empty() ? options.listen : options.advertise;
  const raft::Configuration members = started.newest_configuration();
  const MemberInfo* const own = members.find(started.identity.node_id);
  if (own == nullptr || own->address.empty() || !members.has_other_voters(own->id) || !net::is_loopback(wanted))
    return {};
  const auto is_neighbor = [&](const Address& other) { return other != wanted && net::is_loopback(other); };
  if (std::ranges::any_of(members.members, net::is_loopback, &MemberInfo::address) ||
      std::ranges::any_of(options.cluster, is_neighbor) || std::ranges::any_of(options.join, is_neighbor))
    return {};
  return fail(
      Errc::invalid_argument,
      fmt::format("the other members know this one as {}, and cannot reach {}. Nothing is lost: set Options::listen "
                  "(--listen). If they are all on this machine now, name them in Options::cluster (--cluster)",
                  own->address, wanted));
}

/// The usual reason for a refused start is the program, and then the operator needs the earlier one again.
void undo_conversion(const Start& start) {
  const auto lock = DirectoryLock::take(start.options.data_dir, start.surroundings.files);
  if (!lock || !start.conversion->undo()) return;
  log_line(start.options.log_sink, LogLevel::info, "the start has failed, so the database keeps its earlier format");
}

}  // namespace

Result<DataDir> start(const Surroundings& surroundings, const Options& options, const Commands& commands) {
  std::optional<convert::Conversion> conversion;
  const Start start{surroundings, options, commands, conversion};
  auto started = start_with_room(start).and_then(
      [&](Started&& unchecked) { return check_address(options, unchecked).map([&] { return std::move(unchecked); }); });
  if (conversion && !started && started.error() != Errc::shutting_down) undo_conversion(start);
  if (started) {
    if (conversion) conversion->remove_earlier_files();
    if (auto tidied = remove_other_databases(surroundings.files, options, *started, started->needs_copy.has_value());
        !tidied)
      return fail(tidied.error());
    if (!started->log->last_index() && !options.cluster.empty()) {
      const auto unused = check_archive_unused(surroundings.archive_files(), options, started->identity.cluster_id);
      if (!unused) started->formation_refusal = unused.error().message();
    }
    warn_about_other_databases(surroundings.files, options, *started);
    return DataDir(surroundings.files, options, std::move(*started));
  }
  if (started.error() == Errc::map_full) {
    return fail(Errc::map_full,
                fmt::format("the commands in the log need more room than Options::map_size gives ({}). "
                            "Nothing is lost: start again with a larger map_size (--map-size)",
                            started.error().message()),
                started.error());
  }
  if (started.error() != Errc::disk_full)
    return fail(state::Directory::with_other_database(started.error(), options.data_dir, surroundings.files));
  // A lack of file descriptors or memory has the same code.
  const auto room = check_room_to_start(options.data_dir);
  if (room) return fail(started.error());
  const Error full(Errc::disk_full, fmt::format("{} ({})", room.error().message(), started.error().message()),
                   started.error());
  return fail(with_room_of_others(full, surroundings.files, options.data_dir));
}

}  // namespace flotilla::datadir
