#include "state/store.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "base/log_sink.hpp"
#include "state/apply/redo_log.hpp"
#include "state/apply/timer_admin.hpp"
#include "state/checkpoints/loaded.hpp"
#include "state/rows/checksums.hpp"
#include "state/txn/accepted_damage.hpp"
#include "state/txn/table_access.hpp"
#include "state/txn/txn_state.hpp"
#include "state/values/readers_program.hpp"

namespace flotilla::state {

// --- Opening and closing

Store::Store(StoreOptions options, Commands commands)
    : options_(std::move(options)),
      commands_(std::move(commands)),
      notes_(std::make_shared<ProgramNotes>(ProgramNotes::of(commands_))),
      feed_(options_.feed_bytes_max),
      machine_(commands_, notes_, log_sink_or_default(options_.log_sink), feed_) {
  machine_.set_durability(options_.durability);
}

Store::~Store() = default;

Result<std::unique_ptr<Store>> Store::open(const StoreOptions& options, Commands commands) {
  auto opened = open_database(options, with_timer_commands(std::move(commands)));
  if (!opened) return fail(with_advice(opened.error(), options.directory));
  return opened;
}

Result<std::unique_ptr<Store>> Store::open_database(const StoreOptions& options, Commands commands) {
  if (auto checked = commands.check(); !checked) return fail(checked.error());
  const std::size_t map_bytes = options.map_size + map_reserve(options.map_size);
  auto loaded = load({options.directory,
                      map_bytes,
                      options.readers_max,
                      {},
                      options.verify_bytes_max,
                      options.files,
                      options.may_map_less},
                     options.sync);
  if (!loaded) return fail(loaded.error());
  buffer::Limits limits = options.buffer;
  limits.file_bytes_max = std::min<std::uint64_t>(limits.file_bytes_max, options.map_size);
  loaded->database->set_buffer(limits, log_sink_or_default(options.log_sink));
  loaded->database->set_program(std::make_shared<ReadersProgram>(commands, options.checks_meanings));
  std::unique_ptr<Store> store(new Store(options, std::move(commands)));
  store->databases_.use(loaded->database);
  store->disk_.last_checkpoint_.use(loaded->database->shared_environment(), std::move(loaded->checkpoint));
  store->machine_.use(std::move(loaded->applied), std::move(loaded->sessions));
  return store;
}

Result<std::unique_ptr<Store>> Store::open_beside(const std::filesystem::path& directory) const {
  StoreOptions options = options_;
  options.directory = directory;
  options.verify_bytes_max = 0;
  options.may_map_less = true;  // the map of this store is still there
  return open_database(options, commands_);
}

Result<std::unique_ptr<Store>> Store::open_compacted(const std::filesystem::path& directory) const {
  auto made = open_beside(directory);
  // No restart returns to the checkpoint that compact_to() made. So while the copy catches up, it may reuse its pages.
  if (made) (*made)->databases_.current()->environment().let_go();
  if (made) (*made)->machine_.keep_redo_log(machine_.redo_log_, false);
  if (made) (*made)->machine_.safeguards() = machine_.safeguards();  // for entries whose records are lost
  return made;
}

Result<void> Store::accept_damage(const std::filesystem::path& directory, const std::vector<std::string>& tables,
                                  files::FileSystem& files) {
  constexpr std::size_t room_bytes = 64u << 20;
  const auto checkpoint = read_checkpoint(directory, files);
  if (!checkpoint) return fail(checkpoint.error());
  // The pages of the checkpoint cannot be reused, and a mirror is written again as a whole.
  const std::size_t map_size = 3 * (checkpoint->meta.last_page() + 1) * checkpoint->meta.page_bytes() + room_bytes;
  const auto store =
      open_database({.directory = directory, .map_size = map_size, .verify_bytes_max = 0, .files = &files}, {});
  if (!store) return fail(store.error());
  auto begun = accept_tables(*(*store)->databases_.current(), tables).and_then([&] {
    return (*store)->disk_.begin_checkpoint();
  });
  if (!begun) return fail(begun.error());
  // finish_checkpoint() would mark the database as wrong.
  const auto hurry = [] { return true; };
  return (*store)->disk_.last_checkpoint_.finish(**begun, hurry, CheckpointKind::in_place).map([](Index) {});
}

void Store::close() {
  machine_.close();
  commands_ = {};
  databases_.close();
}

// --- Applying

Result<std::vector<Outcome>> Store::apply(std::span<const raft::Entry> entries) {
  return machine_.apply(*databases_.current(), entries, {.is_ahead = false});
}

Result<void> Store::redo(std::span<const raft::Entry> entries, std::span<const RedoRecord> records) {
  return machine_.apply(*databases_.current(), entries, {.is_ahead = false, .records = records}).map([](const auto&) {
  });
}

Result<std::vector<Outcome>> Store::run_ahead(std::span<const raft::Entry> entries) {
  FLOTILLA_ASSERT(machine_.redo_log() != nullptr);
  return machine_.apply(*databases_.current(), entries, {.is_ahead = true});
}

Result<void> Store::publish(Index through, const StateMachine::Note& note) {
  return machine_.publish(*databases_.current(), through, note);
}

void Store::redo_effects() {
  machine_.redo_effects();
  databases_.current()->environment().let_go();
}

Result<DueTimers> Store::due_timers(
    std::uint64_t time, std::string_view from,
    const std::function<bool(std::string_view id, std::string_view name)>& skips) const {
  const Environment& env = databases_.current()->environment();
  buffer::MergedPairs pairs;
  const auto txn = databases_.current()->read_applied(pairs);
  if (!txn) return fail(txn.error());
  const auto& early = machine_.deferred_work().early_timers;
  auto due = state::due_timers(
      Rows(pairs, env.reserved()), time, from,
      [&](std::string_view id, std::string_view name) { return early.contains(id) || skips(id, name); });
  if (due) due->has_early_ones = !early.empty();
  if (!due && due.error() == Errc::damaged) env.record_damage(due.error());
  return due;
}

bool inside_command() noexcept {
  return detail::running_command.state != nullptr || Hints::is_running();
}

// --- Replacing the database

Result<void> Store::install(const std::filesystem::path& directory, const std::function<Result<void>()>& publish,
                            const Check& check) {
  if (auto usable = disk_.check_usable(); !usable) return usable;
  auto received = open_beside(directory);  // SnapshotWriter::finish() has verified it
  if (!received) return fail(received.error());
  const bool newer = (*received)->applied().index > applied().index;
  if (!newer && !(fenced() && (*received)->applied().index == applied().index)) {
    return fail(
        Errc::invalid_argument,
        fmt::format("the snapshot ends at entry {}, but the database already includes entry {}; nothing was changed",
                    (*received)->applied().index.value, applied().index.value));
  }
  if (auto fits = check ? check(**received) : Result<void>(); !fits) return fits;
  return adopt(**received, publish);
}

Result<void> Store::adopt(Store& other, const std::function<Result<void>()>& publish) {
  if (auto usable = disk_.check_usable(); !usable) return usable;
  FLOTILLA_ASSERT(other.applied().index >= applied().index);
  FLOTILLA_ASSERT(other.applied().term >= applied().term);
  if (auto published = publish(); !published) {
    if (published.error() != Errc::disk_full) machine_.set_fault(published.error());
    return published;
  }
  // A compacted copy has the same changes as this database.
  const bool is_copy = !fenced() && other.applied().index == applied().index;
  if (!is_copy) ++disk_.snapshots_;
  databases_.use(other.databases_.current());
  disk_.last_checkpoint_.use(databases_.current()->shared_environment(), other.disk_.last_checkpoint());
  machine_.adopt(other.machine_);
  if (RedoLog* const redo_log = machine_.redo_log(); redo_log != nullptr)
    is_copy ? redo_log->trim(disk_.last_checkpoint().index) : redo_log->remove_after(Index{});
  if (!is_copy) feed_.replaced({applied().index, applied().digest});
  if (EffectSink* const sink = machine_.effect_sink(); sink != nullptr && !is_copy)
    sink->replaced({applied().index, applied().digest}, applied().time);
  other.close();
  return {};
}

void Store::fence(Errc why) {
  databases_.fence(why);
  if (EffectSink* const sink = machine_.effect_sink(); sink != nullptr && why == Errc::diverged) sink->diverged();
}

// --- Reading

std::optional<Error> Store::unreadable() const {
  const Index needed{readable_from_.load(std::memory_order_acquire)};
  const Index applied = applied_index();
  // A new member may stand in for a lost one, whose readers have seen the entries before its admission.
  if (applied >= needed && machine_.is_admitted()) return std::nullopt;
  const std::string_view why = !applied || !machine_.is_admitted() ? "has no data yet"
                               : needed == never
                                   ? "has data that no majority has confirmed yet"
                                   : "has not yet regained the data that it had before its machine stopped";
  return Error(Errc::no_leader, fmt::format("this member {}, so it cannot be read. Read on another member, or wait "
                                            "until this one is ready. If this lasts, see `flotilla status`",
                                            why));
}

std::shared_ptr<const StoredSchema> Store::schema() const {
  return databases_.get()->catalog()->schema;
}

Result<std::uint64_t> Store::content_hash(const ReadTxn& txn) {
  ContentHash hash;
  for (const auto& [name, entry] : detail::ReadTxnState::of(txn).catalog()) {
    const Table table = detail::TableAccess::as_stored(txn.table(name));
    hash.table(name, table.kind(), table.size());
    for (const auto& [key, value] : table.all()) hash.pair(key, value);
  }
  if (txn.error()) return fail(*txn.error());
  return hash.digest();
}

}  // namespace flotilla::state
