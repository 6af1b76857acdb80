#include "state/store.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <limits>
#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "base/command_label.hpp"
#include "base/declarations.hpp"
#include "base/log_sink.hpp"
#include "state/apply/state_machine.hpp"
#include "state/apply/timer_admin.hpp"
#include "state/checkpoints/last_checkpoint.hpp"
#include "state/checkpoints/loaded.hpp"
#include "state/compatibility/own_program.hpp"
#include "state/compatibility/verify.hpp"
#include "state/copies/backup.hpp"
#include "state/copies/compact_copy.hpp"
#include "state/lmdb/lmdb.hpp"
#include "state/lmdb/writes.hpp"
#include "state/migration/findings.hpp"
#include "state/migration/plan.hpp"
#include "state/migration/steps.hpp"
#include "state/rows/checksums.hpp"
#include "state/rows/timers.hpp"
#include "state/txn/change_rows.hpp"
#include "state/txn/databases.hpp"
#include "state/txn/running_command.hpp"
#include "state/txn/table_access.hpp"
#include "state/txn/txn_state.hpp"
#include "state/values/readers_program.hpp"
#include "state/values/shape.hpp"

namespace flotilla::state {

struct Store::Parts {
  Parts(const StoreOptions& wanted, Commands registered)
      : options(wanted),
        commands(std::move(registered)),
        program(commands, log_sink_or_default(wanted.log_sink)),
        last_checkpoint(wanted.sync),
        feed(wanted.feed_bytes_max),
        machine(commands, program.notes(), log_sink_or_default(wanted.log_sink), feed) {
    machine.set_durability(wanted.durability);
  }

  const StoreOptions options;
  Commands commands;  // changed by close() only
  OwnProgram program;
  Databases databases;
  LastCheckpoint last_checkpoint;
  Feed feed;
  StateMachine machine;
  std::optional<RunNotes> run;               ///< see join_votes()
  std::atomic<std::uint64_t> snapshots = 0;  ///< how many have replaced the database
  std::atomic<bool> was_written_again = false;
  const std::shared_ptr<const void> redo_hold = std::make_shared<const bool>();
};

namespace {

/// Runs a check of `program` on the data of a store. A damaged one passes, because its member must run to be repaired.
Result<void> check_on(Store& store, OwnProgram& program, Result<void> (OwnProgram::*check)(const OwnProgram::Data&)) {
  const bool has_types = !program.notes()->meanings.tables.empty() || !program.notes()->parameters.empty();
  const auto had_types = [](const auto& member) { return member.second.size() > member.second.count(RunNotes::label); };
  if (!store.schema() && !has_types && std::ranges::none_of(store.nodes()->shapes, had_types)) return {};
  const auto txn = store.read();
  if (!txn) return fail(txn.error());
  const auto checked = (program.*check)({*txn, *store.nodes(), store.applied().configuration, store.pass()});
  return checked || (checked.error() == Errc::damaged && store.damage()) ? Result<void>() : checked;
}

/// Makes the next start verify all indexes and rules, and tolerate what differs. Returns LMDB's code.
int forget_verifications(const Rows& rows) {
  std::map<std::string, std::string> changed;
  int code = rows.each(node_prefix, [&](std::string_view key, std::string_view value) {
    auto row = decode_node(value);
    if (row && row->shapes.erase(std::string(verified_label)) > 0) changed.emplace(key, encode(*row));
    return true;
  });
  for (const auto& [key, value] : changed) code = code == 0 ? rows.put(key, value) : code;
  return code;
}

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

/// See Store::release_pages(). `stored` is what LMDB includes.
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

Store::Store(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
Store::~Store() = default;

// --- Opening and closing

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
  loaded->database->set_program(std::make_shared<ReadersProgram>(commands));
  auto parts = std::make_unique<Parts>(options, std::move(commands));
  parts->databases.use(loaded->database);
  parts->last_checkpoint.use(loaded->database->shared_environment(), std::move(loaded->checkpoint));
  parts->machine.use(std::move(loaded->applied), std::move(loaded->sessions));
  return std::unique_ptr<Store>(new Store(std::move(parts)));
}

Result<void> Store::accept_damage(const std::filesystem::path& directory, const Checkpoint& checkpoint,
                                  const Content& content, files::FileSystem& files) {
  constexpr std::size_t room_bytes = 64u << 20;
  const std::size_t map_size = (checkpoint.meta.last_page() + 1) * checkpoint.meta.page_bytes() + room_bytes;
  const auto store =
      open_database({.directory = directory, .map_size = map_size, .verify_bytes_max = 0, .files = &files}, {});
  if (!store) return fail(store.error());
  const Environment& env = (*store)->parts_->databases.current()->environment();
  const auto record_checksums = [&](const Rows& rows) {
    for (const Content::Table& table : content.tables) {
      const int code = rows.put(table_key(table.name), encode(TableRow{table.kind, table.checksum}));
      if (code != 0) return code;
    }
    const int code = rows.accept_damage();
    return code == 0 ? forget_verifications(rows) : code;
  };
  auto begun =
      change_rows(env, "record a checksum", record_checksums).and_then([&] { return (*store)->begin_checkpoint(); });
  if (!begun) return fail(begun.error());
  // finish_checkpoint() would mark the database as wrong.
  const auto hurry = [] { return true; };
  return (*store)->parts_->last_checkpoint.finish(**begun, hurry, CheckpointKind::in_place).map([](Index) {});
}

void Store::close() {
  parts_->machine.close();
  parts_->commands = {};
  parts_->databases.close();
}

Result<void> Store::check_usable() const {
  if (parts_->databases.current()->environment().forked()) return fail(Error(Errc::forked));
  // After this fault, the database can still be replaced.
  if (parts_->machine.fault() && !(fenced() && *parts_->machine.fault() == Errc::diverged)) {
    return fail(*parts_->machine.fault());
  }
  return {};
}

// --- Applying

Result<std::vector<Outcome>> Store::apply(std::span<const raft::Entry> entries) {
  return parts_->machine.apply(*parts_->databases.current(), entries);
}

Result<void> Store::redo(std::span<const raft::Entry> entries, std::span<const RedoRecord> records) {
  return parts_->machine.apply(*parts_->databases.current(), entries, records).map([](const auto&) {});
}

void Store::keep_redo_log(std::shared_ptr<RedoLog> redo_log) {
  redo_log->remove_after(applied().index);
  parts_->machine.keep_redo_log(std::move(redo_log));
}

void Store::join_votes(NodeId self, const RunNotes& run, const std::string& votes_path) {
  parts_->run = run;
  votes().keep(*parts_->options.files, votes_path, run.waits);
  parts_->machine.vote_as(self);
}

OwnVotes& Store::votes() const {
  return parts_->machine.votes();
}

std::shared_ptr<const void> Store::hold_redo_log() const {
  return parts_->redo_hold;
}

const Applied& Store::applied() const {
  return parts_->machine.applied();
}

std::uint64_t Store::applied_time() const {
  return parts_->machine.applied_time();
}

Index Store::applied_index() const {
  return parts_->machine.applied_index();
}

ReplayCheck& Store::replay_check() {
  return parts_->machine.replay_check();
}

Safeguards& Store::safeguards() {
  return parts_->machine.safeguards();
}

std::optional<std::vector<Outcome>> Store::remembered(std::uint64_t session) const {
  return parts_->machine.remembered(session);
}

void Store::record_effects(EffectSink& sink) {
  parts_->machine.record_effects(&sink);
}

void Store::redo_effects() {
  parts_->machine.redo_effects();
  parts_->databases.current()->environment().let_go();
}

bool inside_command() noexcept {
  return detail::running_command.state != nullptr || Hints::is_running();
}

// --- The write buffer

void Store::seal_buffer() {
  if (auto* const buffer = parts_->databases.current()->buffer()) buffer->seal();
}

Result<void> Store::flush() {
  return parts_->databases.get()->flush();
}

buffer::Usage Store::buffer_usage() const {
  const auto database = parts_->options.buffer.bytes == 0 ? nullptr : parts_->databases.get();
  return database ? database->buffer()->usage() : buffer::Usage();
}

// --- Checkpoints

Result<void> Store::release_pages() {
  if (auto usable = check_usable(); !usable) return usable;
  if (auto flushed = flush(); !flushed) return flushed;
  parts_->databases.current()->release_idle_readers();
  return commit_nothing(parts_->databases.current()->environment(), applied());
}

Result<std::shared_ptr<NewCheckpoint>> Store::begin_checkpoint() {
  if (auto usable = check_usable(); !usable) return fail(usable.error());
  seal_buffer();
  if (auto flushed = flush(); !flushed) return fail(flushed.error());
  return parts_->last_checkpoint.begin(parts_->databases.current()->shared_environment(), parts_->machine.applied());
}

Result<std::shared_ptr<NewCheckpoint>> Store::begin_flushed_checkpoint() {
  const Database& database = *parts_->databases.current();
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
  return parts_->last_checkpoint.begin(database.shared_environment(), *stored);
}

Result<Index> Store::finish_checkpoint(NewCheckpoint& checkpoint, const std::function<bool()>& hurry,
                                       CheckpointKind kind) {
  // A command may have copied a wrong value and cleared its table. Then no checksum shows the damage any more.
  if (damage()) record_divergence();
  const auto index = parts_->last_checkpoint.finish(checkpoint, hurry, kind);
  if (RedoLog* const redo_log = parts_->machine.redo_log();
      redo_log != nullptr && index && *index && parts_->redo_hold.use_count() == 1)
    redo_log->trim(*index);
  if (index && *index) votes().save(*index);
  return index;
}

Result<void> Store::checkpoint() {
  auto begun = begin_checkpoint();
  if (!begun) return fail(begun.error());
  return finish_checkpoint(**begun, [] { return true; }).map([](Index) {});
}

Checkpoint Store::last_checkpoint() const {
  return parts_->last_checkpoint.get();
}

std::uint64_t Store::grown_bytes() const {
  return parts_->last_checkpoint.grown_bytes();
}

double Store::checkpoint_progress() const {
  return parts_->last_checkpoint.progress();
}

std::shared_ptr<CallMonitor> Store::monitor() const {
  return parts_->machine.monitor();
}

// --- Timers

std::uint64_t Store::next_expiry() const {
  return parts_->machine.next_expiry();
}

std::uint64_t Store::next_timer() const {
  return parts_->machine.next_timer();
}

std::shared_ptr<const FailedTimerCounts> Store::failed_timers() const {
  return parts_->machine.failed_timers();
}

Result<DueTimers> Store::due_timers(
    std::uint64_t time, std::string_view from,
    const std::function<bool(std::string_view id, std::string_view name)>& skips) const {
  const Environment& env = parts_->databases.current()->environment();
  buffer::MergedPairs pairs;
  const auto txn = parts_->databases.current()->read_applied(pairs);
  if (!txn) return fail(txn.error());
  const auto& early = parts_->machine.deferred_work().early_timers;
  auto due = state::due_timers(
      Rows(pairs, env.reserved()), time, from,
      [&](std::string_view id, std::string_view name) { return early.contains(id) || skips(id, name); });
  if (due) due->has_early_ones = !early.empty();
  if (!due && due.error() == Errc::damaged) env.record_damage(due.error());
  return due;
}

// --- Copies

Result<SnapshotCopy> Store::copy(const std::filesystem::path& path, std::uint64_t reserve_bytes,
                                 const files::Cancelled& cancelled) {
  if (fenced() == Errc::diverged) return fail(Error(Errc::diverged));
  if (auto known = damage())
    return fail(Errc::diverged, known->message(), *known);  // the checksums may no longer show it
  const auto copied = copy_newest(parts_->databases, *parts_->options.files, path, reserve_bytes, false, cancelled);
  if (!copied) {
    static_cast<void>(parts_->options.files->remove(path));
    return fail(copied.error());
  }
  return SnapshotCopy::take(path, *copied, *parts_->options.files);
}

Result<void> Store::backup(const std::filesystem::path& path, const ClusterId& cluster_id, std::uint64_t reserve_bytes,
                           const files::Cancelled& cancelled, files::FileSystem* target) {
  files::FileSystem& files = target != nullptr ? *target : *parts_->options.files;
  if (const auto why = fenced()) return fail(*why, "the data of this member is wrong or old. Back up another member");
  const std::uint64_t snapshots = parts_->snapshots;
  const auto copy_to = [&](const std::filesystem::path& copy) {
    return copy_newest(parts_->databases, files, copy, reserve_bytes, false, cancelled);
  };
  const auto known = damage();
  auto written = known ? fail(*known) : write_backup(files, path, cluster_id, copy_to, cancelled);
  if (!written && written.error() == Errc::disk_full)
    return fail(Errc::disk_full, written.error().message() + ". Fix that, or back up another member", written.error());
  if (written || written.error() != Errc::damaged) return written;
  // A compaction may have replaced the database meanwhile, but its copy has the same damage.
  const auto database = parts_->databases.get();
  if (parts_->snapshots == snapshots) database->environment().record_damage(written.error());
  return fail(Errc::damaged,
              fmt::format("the database of this member is damaged ({}), so no backup was made. Back up "
                          "another member, and keep your earlier backups",
                          written.error().message()),
              written.error());
}

Result<void> Store::compact_to(const std::filesystem::path& directory, std::uint64_t reserve_bytes,
                               const files::Cancelled& cancelled) {
  const Checkpoint before = last_checkpoint();
  const auto database = parts_->databases.get();
  auto made = make_compacted(parts_->databases, *parts_->options.files, before, directory, reserve_bytes, cancelled);
  if (!made) static_cast<void>(parts_->options.files->remove(directory));
  if (!made && made.error() == Errc::damaged && parts_->databases.get() == database)
    database->environment().record_damage(made.error());
  return made;
}

Result<std::unique_ptr<Store>> Store::open_beside(const std::filesystem::path& directory) const {
  StoreOptions options = parts_->options;
  options.directory = directory;
  options.verify_bytes_max = 0;
  options.may_map_less = true;  // the map of this store is still there
  return open_database(options, parts_->commands);
}

Result<std::unique_ptr<Store>> Store::open_compacted(const std::filesystem::path& directory) const {
  auto made = open_beside(directory);
  // No restart returns to the checkpoint that compact_to() made. So while the copy catches up, it may reuse its pages.
  if (made) (*made)->parts_->databases.current()->environment().let_go();
  if (made) (*made)->safeguards() = parts_->machine.safeguards();  // it applies entries again
  return made;
}

// --- Replacing the database

Result<void> Store::install(const std::filesystem::path& directory, const std::function<Result<void>()>& publish) {
  if (auto usable = check_usable(); !usable) return usable;
  auto received = open_beside(directory);  // SnapshotWriter::finish() has verified it
  if (!received) return fail(received.error());
  const bool newer = (*received)->applied().index > applied().index;
  if (!newer && !(fenced() && (*received)->applied().index == applied().index)) {
    return fail(
        Errc::invalid_argument,
        fmt::format("the snapshot ends at entry {}, but the database already includes entry {}; nothing was changed",
                    (*received)->applied().index.value, applied().index.value));
  }
  if (fenced() && !damage()) parts_->program.forget_previous();
  if (auto fits = check_on(**received, parts_->program, &OwnProgram::check_snapshot); !fits) return fits;
  return adopt(**received, publish);
}

Result<void> Store::adopt(Store& other, const std::function<Result<void>()>& publish) {
  if (auto usable = check_usable(); !usable) return usable;
  FLOTILLA_ASSERT(other.applied().index >= applied().index);
  FLOTILLA_ASSERT(other.applied().term >= applied().term);
  if (auto published = publish(); !published) {
    if (published.error() != Errc::disk_full) parts_->machine.set_fault(published.error());
    return published;
  }
  // A compacted copy has the same changes as this database.
  const bool is_copy = !fenced() && other.applied().index == applied().index;
  if (!is_copy) ++parts_->snapshots;
  parts_->databases.use(other.parts_->databases.current());
  parts_->last_checkpoint.use(parts_->databases.current()->shared_environment(), other.last_checkpoint());
  parts_->machine.adopt(other.parts_->machine);
  if (RedoLog* const redo_log = parts_->machine.redo_log(); redo_log != nullptr)
    is_copy ? redo_log->trim(last_checkpoint().index) : redo_log->remove_after(Index{});
  votes().save(last_checkpoint().index);
  if (!is_copy) parts_->feed.replaced({applied().index, applied().digest});
  if (EffectSink* const sink = parts_->machine.effect_sink(); sink != nullptr && !is_copy)
    sink->replaced({applied().index, applied().digest}, applied().time);
  other.close();
  return {};
}

void Store::fence(Errc why) {
  parts_->databases.fence(why);
  if (EffectSink* const sink = parts_->machine.effect_sink(); sink != nullptr && why == Errc::diverged)
    sink->diverged();
}

std::optional<Errc> Store::fenced() const {
  return parts_->databases.fenced();
}

Feed& Store::feed() {
  return parts_->feed;
}

// --- Reading

Result<ReadTxn> Store::read() {
  return parts_->databases.read();
}

std::shared_ptr<Database> Store::database() const {
  return parts_->databases.get();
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

// --- What this store knows

void Store::record_damage(const Error& damage) const {
  if (const auto database = parts_->databases.get()) database->environment().record_damage(damage);
}

void Store::record_divergence() const {
  const auto database = parts_->databases.get();
  if (database == nullptr) return;
  const Environment& env = database->environment();
  static_cast<void>(files::write_file_durably(env.files(), divergence_marker(env.directory()), ""));
}

std::optional<Error> Store::damage() const {
  const auto database = parts_->databases.get();
  return database == nullptr ? std::nullopt : database->environment().damage();
}

std::optional<RunningCommandName> Store::running() const {
  return parts_->machine.running();
}

std::vector<std::string> Store::command_names() const {
  std::vector<std::string> names;
  for (const auto& [name, versions] : parts_->commands.all()) names.push_back(name);
  return names;
}

std::vector<std::string> Store::command_labels() const {
  std::vector<std::string> labels;
  for (const auto& [name, versions] : parts_->commands.all()) {
    for (const auto& [version, command] : versions) labels.push_back(command_label(name, version));
  }
  std::sort(labels.begin(), labels.end());
  return labels;
}

Shapes Store::command_shapes() const {
  Shapes shapes = shapes_of(parts_->commands);
  add_constraint_notes(shapes, declarations(), parts_->options.auto_migrate);
  parts_->program.add_to(shapes);
  if (parts_->run) parts_->run->add_to(shapes);
  return shapes;
}

std::vector<OldVersion> Store::old_versions(Index first_index) const {
  std::vector<OldVersion> old;
  const auto known = nodes();
  for (const auto& [name, versions] : parts_->commands.all()) {
    if (versions.size() < 2) continue;
    const bool has_changed = known->versions != nullptr && known->versions->contains(name);
    const VersionInUse in_use = has_changed ? known->versions->at(name) : VersionInUse();
    // After a rollback, the next call returns to an older version.
    const auto has_it = [label = command_label(name, in_use.version)](const auto& member) {
      return std::ranges::binary_search(member.second, label);
    };
    const bool is_settled = first_index >= in_use.since && std::ranges::all_of(known->commands, has_it);
    for (const auto& [version, command] : versions) {
      if (version != versions.rbegin()->first) old.push_back({name, version, !is_settled || version >= in_use.version});
    }
  }
  return old;
}

std::vector<Status::Step> Store::steps() const {
  return plan_steps(declarations(), *parts_->databases.get()->catalog(),
                    parts_->program.all_have_same_meanings(nodes()));
}

std::optional<std::string> Store::unmet_need(std::string_view command, unsigned version) const {
  const auto& all = detail::Declarations::of(parts_->commands).needs;
  const auto versions = all.find(command);
  if (versions == all.end() || !versions->second.contains(version)) return std::nullopt;
  return first_unmet(versions->second.at(version), *parts_->databases.get()->catalog());
}

std::optional<Result<StepCall>> Store::complete_step(std::string_view command,
                                                     std::span<const std::string_view> args) const {
  if (!changes_schema(parts_->commands, command)) return std::nullopt;
  return complete_step_call(parts_->commands, *parts_->databases.get()->catalog(), args);
}

std::optional<StepCall> Store::unlogged_findings() const {
  const auto stored = schema();
  if (!stored || fenced() || damage()) return std::nullopt;
  // While the programs differ, an index may be wrong for this one only.
  LoggedFindings found = parts_->program.all_have_same_meanings(nodes()) ? unlogged_differences(declarations(), *stored)
                                                                         : LoggedFindings();
  found.truncations = parts_->machine.deferred_work().truncations.missing_from(stored->findings().truncations);
  return found == LoggedFindings() ? std::nullopt : std::optional(findings_call(found));
}

std::shared_ptr<const StoredSchema> Store::schema() const {
  return parts_->databases.get()->catalog()->schema;
}

const detail::Declarations& Store::declarations() const {
  return detail::Declarations::of(parts_->commands);
}

bool Store::has_unsaved_failure() const {
  const Index failed{parts_->machine.deferred_work().failed_step};
  return failed && failed > last_checkpoint().index && !damage();
}

Result<void> Store::check_program(NodeId self, bool accepts_changes, std::uint64_t deferred_rows_min) {
  parts_->program.resume(self, accepts_changes);
  if (const auto txn = read()) pass_.rows = parts_->program.unverified_rows(*txn, *nodes());
  pass_.is_pending = pass_.rows >= deferred_rows_min && !damage();
  return pass_.is_pending ? check_replayed() : check_on(*this, parts_->program, &OwnProgram::check_checkpoint);
}

Result<void> Store::verify_rows() {
  FLOTILLA_ASSERT(pass_.is_pending);
  if (fenced()) return {};  // install() checks the copy that replaces these rows
  auto fits = check_on(*this, parts_->program, &OwnProgram::check_checkpoint);
  if (!fits) parts_->machine.set_fault(fits.error());
  return fits;
}

std::optional<Error> Store::unverified() const {
  if (!pass_.is_pending) return std::nullopt;
  return Error(Errc::no_leader, fmt::format("this member runs a new build, which has verified {} of {} rows so far",
                                            pass_.verified_rows.load(), pass_.rows.load()));
}

Result<void> Store::check_replayed() {
  return check_on(*this, parts_->program, &OwnProgram::check_replayed);
}

bool Store::removes(std::string_view command, unsigned version) const {
  return parts_->commands.removes(command, version);
}

std::shared_ptr<const Nodes> Store::nodes() const {
  return parts_->machine.nodes();
}

// --- Sizes and readers

std::uint64_t Store::free_disk_bytes() const {
  const auto free = parts_->options.files->free_bytes(parts_->databases.get()->environment().directory());
  return free.value_or(std::numeric_limits<std::uint64_t>::max());
}

Result<void> Store::known_loss() const {
  return parts_->databases.get()->environment().known_loss();
}

FileState Store::file_state() const {
  if (parts_->was_written_again) return FileState::replaced;
  const auto database = parts_->databases.get();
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
  return parts_->databases.get() == database ? state : FileState::in_place;
}

Result<void> Store::write_files_again(bool log_has_rest) {
  const auto database = parts_->databases.get();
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
  const bool keeps_last = fenced() || (env.damage() && log_has_rest && has_pages);
  auto done = keeps_last ? write_checkpoint(env.directory(), last, true, files) : checkpoint();
  if (done) done = files.sync_directory(env.directory().parent_path());
  parts_->was_written_again = done.has_value();
  return done;
}

std::uint64_t Store::file_bytes() const {
  const auto opened = open_file_of(parts_->databases.get()->environment());
  return opened ? static_cast<std::uint64_t>(opened->st_size) : 0;
}

std::uint64_t Store::contents_bytes() const {
  return parts_->databases.get()->environment().live_bytes();
}

std::chrono::nanoseconds Store::page_search_time() const {
  return database()->environment().page_search_time();
}

std::uint64_t Store::map_bytes() const {
  return parts_->databases.get()->environment().map_bytes();
}

std::uint64_t Store::reads() const {
  return parts_->databases.reads();
}

unsigned Store::readers() const {
  return parts_->databases.readers();
}

std::uint64_t Store::pinned_bytes() const {
  return parts_->databases.pinned_bytes();
}

std::chrono::milliseconds Store::oldest_reader_age() const {
  return parts_->databases.oldest_reader_age();
}

std::uint64_t growth_allowed(const Store& store, const Options& options) {
  /// A checkpoint is due when the replaced pages add up to this many times the size of the contents. A copy is then
  /// cheaper than writing these pages.
  constexpr std::uint64_t growth_per_content = 2;
  constexpr std::uint64_t growth_bytes_min = 4u << 20;
  constexpr std::uint64_t no_limit = std::numeric_limits<std::uint64_t>::max();
  const std::uint64_t contents = store.contents_bytes();
  // The file may grow by three times this value before apply waits, and must still fit into the map.
  const std::uint64_t room = (store.map_bytes() - std::min(contents, store.map_bytes())) / 4;
  const std::uint64_t free = options.disk_reserve_bytes == 0 ? no_limit : store.free_disk_bytes();
  const std::uint64_t disk = (free - std::min(free, options.disk_reserve_bytes)) / 4;
  const std::uint64_t growth = std::min(growth_per_content * contents, disk);
  return std::min({std::max(growth, growth_bytes_min), room, std::uint64_t{options.checkpoint_growth_bytes}});
}

}  // namespace flotilla::state
