#include "repair/time_reset.hpp"

#include <array>
#include <memory>
#include <set>
#include <string>

#include <fmt/ranges.h>

#include "base/printable.hpp"
#include "journal/consumers.hpp"
#include "journal/journal.hpp"
#include "repair/restore.hpp"
#include "state/store.hpp"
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

/// Records the effects of the following entries in the spool, from which the new member archives them. Consumers read
/// every entry, so they could not get past those that no journal has. Returns nullptr if there are none.
Result<std::unique_ptr<journal::Journal>> begin_spooling(files::FileSystem& files,
                                                         const std::filesystem::path& data_dir, state::Store& store) {
  if (!journal::has_had_consumers(store)) return nullptr;
  Options options;
  options.data_dir = data_dir;
  const state::Applied& applied = store.applied();
  auto journal = journal::Journal::open(
      files, options, {.applied = {applied.index, applied.digest}, .log_end = applied.index, .time = applied.time});
  if (journal) store.machine().record_effects((*journal)->backlog());
  return journal;
}

/// Runs each batch as a command, which keeps the checksums of the tables right. The entries of these commands are made
/// up here, and are in no log.
Result<void> move_table_times(files::FileSystem& files, const std::filesystem::path& data_dir,
                              const std::filesystem::path& directory, std::size_t map_bytes, const TimeReset& reset) {
  constexpr std::string_view name = "move_times";
  Commands commands;
  commands.add(std::string(name),
               [&](WriteTxn& txn, const Args& args) { return reset.move_stored_times(txn, args[0]); });
  Result<std::unique_ptr<journal::Journal>> journal;  // it must outlive the store
  const auto store = state::Store::open(
      {.directory = directory, .map_size = map_bytes, .verify_bytes_max = 0, .log_sink = {}, .files = &files},
      commands);
  if (!store) return fail(store.error());
  journal = begin_spooling(files, data_dir, **store);
  if (!journal) return fail(journal.error());
  Bytes from;
  do {
    const state::Applied& applied = (*store)->applied();
    const std::array<std::string_view, 1> args = {from};
    raft::Entry entry{.term = applied.term,
                      .index = applied.index.next(),
                      .type = raft::EntryType::command,
                      .time = applied.time,
                      .payload = state::encode_command({}, 0, name, args)};
    raft::seal(entry);
    const auto outcomes = (*store)->apply({&entry, 1});
    if (!outcomes) return fail(outcomes.error());
    const Result<Bytes>& result = outcomes->at(0).result;
    if (!result) return fail(result.error());
    from = *result;
    if (auto spooled = *journal ? (*journal)->spool((*journal)->backlog().seal()) : Result<void>(); !spooled)
      return spooled;
  } while (!from.empty());
  if (auto taken = (*store)->disk().checkpoint(); !taken) return taken;
  state::Checkpoint checkpoint = (*store)->disk().last_checkpoint();
  (*store)->close();
  checkpoint.installed = true;  // the log begins after it
  return state::write_checkpoint(directory, checkpoint, true, files);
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
        .and_then([&] { return move_table_times(files, data_dir, directory, map_bytes, reset); })
        .and_then([&] { return record_restore(files, data_dir, backup); })
        .map([&] { return backup.time - reset.span; });
  });
}

}  // namespace flotilla::repair
