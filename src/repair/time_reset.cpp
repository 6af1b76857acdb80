#include "repair/time_reset.hpp"

#include <map>
#include <set>
#include <string>

#include <fmt/ranges.h>

#include "base/printable.hpp"
#include "repair/amendment.hpp"
#include "repair/restore.hpp"
#include "repair/restored_access.hpp"
#include "state/time_reset.hpp"

namespace flotilla::repair {
namespace {

/// Moves the times that Flotilla itself stores, such as the log time and those of timers.
Result<void> move_own_times(files::FileSystem& files, const std::filesystem::path& directory, std::size_t map_bytes,
                            const TimeReset& reset) {
  std::set<std::string> undecided;
  const auto moves = [&](std::string_view command) {
    const auto decision = reset.moves_timer(command);
    if (!decision) undecided.insert(printable(command));
    return decision.value_or(false);
  };
  auto moved = state::set_time_back(files, directory, map_bytes, reset.span, moves);
  if (!moved || undecided.empty()) return moved;
  return fail(Errc::invalid_argument,
              fmt::format("the backup has timers of the application ({}), and nothing was restored. With `--timers "
                          "move`, each keeps the time that it had left, but its old id no longer cancels it. With "
                          "`--timers keep`, the ids stay valid, but each runs {} s later",
                          fmt::join(undecided, ", "), reset.span / 1'000'000));
}

Result<DigestAt> move_table_times(files::FileSystem& files, const std::filesystem::path& data_dir,
                                  const std::filesystem::path& directory, const TimeReset& reset) {
  std::map<Index, Bytes> starts;  // of each entry's batch, because a command may run twice
  return amend(files, data_dir, directory, [&](WriteTxn& txn) {
    starts.erase(txn.index().previous());
    return reset.move_stored_times(txn, starts[txn.index()]).map([&](const Bytes& next) {
      starts[txn.index().next()] = next;
      return !next.empty();
    });
  });
}

}  // namespace

Result<void> restore_earlier(const datadir::Surroundings& surroundings, const std::filesystem::path& file,
                             const state::Backup& backup, const std::filesystem::path& data_dir, const TimeReset& reset,
                             const state::OnRead& progress) {
  files::FileSystem& files = surroundings.files;
  // The map needs room for more than the backup, because every page may be rewritten while the checkpoint keeps the old
  // one.
  const std::size_t map_bytes = 4 * backup.bytes + (std::size_t{256} << 20);
  return make_cluster(surroundings, data_dir, "restore", [&](const std::filesystem::path& directory) {
    return unpack(files, file, backup, directory, progress)
        .and_then([&] { return move_own_times(files, directory, map_bytes, reset); })
        .and_then([&] { return move_table_times(files, data_dir, directory, reset); })
        .and_then([&](const DigestAt&) { return suspend_access(files, data_dir, directory); })
        .and_then([&](const auto&) { return record_restore(files, data_dir, backup); })
        .map([&] { return backup.time - reset.span; });
  });
}

}  // namespace flotilla::repair
