#include "repair/amendment.hpp"

#include <memory>
#include <string>

#include "commands/command_label.hpp"
#include "journal/consumers.hpp"
#include "journal/journal.hpp"
#include "state/store.hpp"

namespace flotilla::repair {
namespace {

constexpr std::string_view amendment_command = "amend";

/// Records the effects of the following entries in the spool, from which the new member archives them. Consumers read
/// every entry, so they could not get past those that no journal has. Returns nullptr if nothing needs them.
Result<std::unique_ptr<journal::Journal>> begin_spooling(files::FileSystem& files,
                                                         const std::filesystem::path& data_dir, state::Store& store) {
  if (!journal::has_had_consumers(store) && !files.exists(data_dir / journal::spool_name).value_or(false))
    return nullptr;
  Options options;
  options.data_dir = data_dir;
  const state::Applied& applied = store.applied();
  auto journal = journal::Journal::open(
      files, options, {.applied = {applied.index, applied.digest}, .log_end = applied.index, .time = applied.time});
  if (journal) store.machine().record_effects((*journal)->backlog());
  return journal;
}

/// The map needs room for more than the database, because every page may be rewritten while the checkpoint keeps the old one.
Result<std::size_t> map_bytes_for(files::FileSystem& files, const std::filesystem::path& database) {
  return files.open(database / "data.mdb", files::FileSystem::Mode::read)
      .and_then([](const auto& file) { return file->size(); })
      .map([](std::uint64_t bytes) { return 4 * bytes + (std::size_t{256} << 20); });
}

Result<Bytes> run_batch(state::Store& store) {
  const state::Applied& applied = store.applied();
  raft::Entry entry{.term = applied.term,
                    .index = applied.index.next(),
                    .type = raft::EntryType::command,
                    .time = applied.time,
                    .payload = state::encode_command({}, 0, amendment_command, {})};
  raft::seal(entry);
  return store.apply({&entry, 1}).and_then([](const auto& outcomes) { return outcomes.at(0).result; });
}

}  // namespace

Result<DigestAt> amend(files::FileSystem& files, const std::filesystem::path& data_dir,
                       const std::filesystem::path& database, const Amendment& next_batch) {
  Commands commands;
  commands.add(std::string(amendment_command), [&](WriteTxn& txn, const Args&) {
    return next_batch(txn).map([](bool has_more) { return Bytes(has_more ? "more" : ""); });
  });
  // A batch may start the timer with which a token expires. No timer runs here.
  commands.add(std::string(tokens_command), tokens_command_version, [](WriteTxn&, const Args&) { return Bytes(); });
  const auto map_bytes = map_bytes_for(files, database);
  if (!map_bytes) return fail(map_bytes.error());
  Result<std::unique_ptr<journal::Journal>> journal;  // it must outlive the store
  const auto store = state::Store::open({.directory = database,
                                         .map_size = *map_bytes,
                                         .verify_bytes_max = 0,
                                         .log_sink = {},
                                         .files = &files,
                                         .may_map_less = true},
                                        commands);
  if (!store) return fail(store.error());
  journal = begin_spooling(files, data_dir, **store);
  if (!journal) return fail(journal.error());
  for (Result<Bytes> more = "more"; !more->empty();) {
    if (more = run_batch(**store); !more) return fail(more.error());
    if (auto spooled = *journal ? (*journal)->spool((*journal)->backlog().seal()) : Result<void>(); !spooled)
      return fail(spooled.error());
  }
  const DigestAt last{(*store)->applied().index, (*store)->applied().digest};
  if (auto taken = (*store)->disk().checkpoint(); !taken) return fail(taken.error());
  state::Checkpoint checkpoint = (*store)->disk().last_checkpoint();
  (*store)->close();
  checkpoint.installed = true;  // the log begins after it
  return state::write_checkpoint(database, checkpoint, true, files).map([&] { return last; });
}

}  // namespace flotilla::repair
