#include "repair/history.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "convert/converted_copy.hpp"
#include "convert/earlier_content.hpp"
#include "datadir/decisions.hpp"
#include "datadir/directory_lock.hpp"
#include "datadir/interruption.hpp"
#include "datadir/journal_marker.hpp"
#include "datadir/journal_run.hpp"
#include "datadir/layout.hpp"
#include "datadir/plan.hpp"
#include "datadir/replay.hpp"
#include "journal/journal.hpp"
#include "log/recovery.hpp"
#include "repair/restore.hpp"
#include "state/checkpoints/directory.hpp"
#include "state/checkpoints/loaded.hpp"
#include "state/copies/backup.hpp"
#include "state/txn/environment.hpp"

namespace flotilla::repair {
namespace {

constexpr std::size_t history_bytes = 16u << 20;

std::uint64_t microseconds_of(LogTime time) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(time.time_since_epoch().count(), 0));
}

bool is_sound(files::FileSystem& files, const std::filesystem::path& database, const state::Checkpoint& checkpoint) {
  const auto pages = state::open_pages(database, checkpoint, files);
  return pages && convert::read_any_content(**pages, checkpoint.meta).and_then(state::check_pairs);
}

/// The options that a start uses when it applies entries again.
Options start_options(const ReplayOptions& options) {
  Options result;
  result.map_size = options.map_size;
  result.accept_changed_replay = options.accept_changed_replay;
  result.log_sink = log_sink_or_default(options.log_sink);
  return result;
}

Error damaged_base(const std::filesystem::path& member_dir) {
  return {Errc::damaged, fmt::format("the database of {} is damaged: `flotilla doctor` says where. Add --backup FILE",
                                     member_dir.string())};
}

Error begins_too_late(const std::filesystem::path& member_dir, Index first) {
  return {Errc::not_found, fmt::format("the log of {} begins at entry {}, after the point that is wanted. Use a member "
                                       "with a longer log, or restore a backup from that point or earlier",
                                       member_dir.string(), first.value)};
}

}  // namespace

Error with_command_advice(const Error& error) {
  if (error != Errc::unknown_command) return error;
  return {
      Errc::unknown_command,
      fmt::format("{}. Use a program that has all commands of the application: see flotilla/replay.hpp. If the members "
                  "run with a table file, pass it here too, with --tables",
                  error.message()),
      error};
}

Result<std::unique_ptr<History>> History::open(const ReplayOptions& options) {
  std::unique_ptr<History> history(new History(options));
  if (auto locked = history->lock(); !locked) return fail(locked.error());
  if (auto read = history->read_identity(); !read) return fail(read.error());
  if (auto read = history->read_log(); !read) return fail(read.error());
  return history;
}

Result<void> History::lock() {
  const std::string directory = options_.member_dir.string();
  std::error_code code;
  if (!std::filesystem::is_directory(options_.member_dir, code)) {
    return fail(Errc::not_found,
                fmt::format("{} does not exist or is not a directory; name the data directory of a member", directory));
  }
  auto lock = datadir::DirectoryLock::share(options_.member_dir);
  if (lock) lock_ = std::move(*lock);
  if (lock || lock.error() == Errc::not_found) return {};  // a copy may lack data/LOCK
  if (lock.error() != Errc::in_use) return fail(lock.error());
  return fail(Errc::in_use,
              fmt::format("{}. Stop its member first, or use the directory of a member that does not run",
                          lock.error().message()),
              lock.error());
}

Result<void> History::read_identity() {
  const std::filesystem::path& directory = options_.member_dir;
  for (const std::string_view verb : {"recover", "restore", "replay"}) {
    if (auto finished = datadir::check_finished(files_, directory, verb); !finished) return finished;
  }
  auto identity = datadir::read_identity(files_, datadir::identity_path(directory));
  // A replay makes a new cluster, so the log is enough.
  const bool is_lost = !identity && (identity.error() == Errc::not_found || identity.error() == Errc::damaged);
  if (is_lost && files_.exists(datadir::log_path(directory)).value_or(false)) return {};
  const bool none = identity ? !identity->cluster_id : identity.error() == Errc::not_found;
  if (none) {
    return fail(Errc::invalid_argument,
                fmt::format("{} holds no data of a cluster; name the data directory of a member", directory.string()));
  }
  if (!identity) return fail(identity.error());
  identity_ = std::move(*identity);
  return {};
}

Result<void> History::read_log() {
  const log::LogOptions options{.directory = datadir::log_path(options_.member_dir)};
  const auto chain =
      log::walk(files_, options, options_.include_uncertain ? log::SyncedFile::optional : log::SyncedFile::required);
  if (!chain) return fail(chain.error());
  log_ = log::Log::read_only(files_, options, *chain);
  if (auto read = log_->read_newest_mark(); !read && read.error() != Errc::not_found) return read;
  const log::Log::Recovered& recovered = log_->recovered();
  if (auto held = datadir::check_not_emptied(recovered, options_.member_dir); !held) return held;
  wanted_ = recovered.first_index.previous();
  std::uint64_t time = 0;  // as commands see it: it never decreases
  for (Index next = recovered.first_index; next <= recovered.last_index;) {
    const auto entries = log_->read(next, history_bytes);
    if (!entries) return fail(entries.error());
    if (entries->empty()) return fail(Errc::damaged, fmt::format("entry {} is missing in the log", next.value));
    next = entries->back().index.next();
    for (const raft::Entry& entry : *entries) {
      time = std::max(time, entry.time);
      if (!options_.last_time || time <= microseconds_of(*options_.last_time)) {
        wanted_ = entry.index;
        wanted_time_ = time;
      }
      if (entry.type != raft::EntryType::configuration) continue;
      if (auto decoded = raft::decode_configuration(entry.payload.view())) configuration_ = std::move(*decoded);
    }
  }
  wanted_ = std::min(wanted_, options_.last_index.value_or(wanted_));
  return {};
}

Result<raft::Entry> History::entry(Index index) {
  if (index < log_->first_index() || index > log_->last_index()) {
    return fail(Errc::not_found,
                fmt::format("the log of {} has only the entries {} to {}", options_.member_dir.string(),
                            log_->first_index().value, log_->last_index().value));
  }
  auto entries = log_->read(index, 1);
  if (!entries) return fail(entries.error());
  return std::move(entries->front());
}

Result<std::vector<raft::Entry>> History::entries(Index from) {
  FLOTILLA_ASSERT(from >= log_->first_index() && from <= log_->last_index());
  return log_->read(from, history_bytes);
}

/// Checks that the log has all entries between the end of `base` and the last one that is wanted.
Result<void> History::check_continues(Index index, Term term, std::string_view base) {
  const std::string directory = options_.member_dir.string();
  const Index first = log_->first_index();
  const Index last = log_->last_index();
  if (options_.last_time && Index{1} < first && first <= last && wanted_time_ == 0 && index.next() != first)
    return fail(begins_too_late(options_.member_dir, first));
  if (wanted_.next() < first) return fail(begins_too_late(options_.member_dir, first));
  if (index > last) {
    return fail(Errc::not_found,
                fmt::format("{} ends at entry {}, but the log of {} ends at entry {} already. Use the log of another "
                            "member, or begin with an older backup",
                            base, index.value, directory, last.value));
  }
  if (index.next() < first) {
    return fail(Errc::not_found,
                fmt::format("the entries {} to {} are missing: {} ends before them, and the log of {} begins after "
                            "them. Begin with a newer backup, or use a member with a longer log",
                            index.next().value, first.previous().value, base, directory));
  }
  if (index > wanted_) {
    return fail(Errc::invalid_argument,
                fmt::format("{} already includes the entries up to {}, but the last one that is wanted is {}. Begin "
                            "with an older backup (--backup)",
                            base, index.value, wanted_.value));
  }
  if (index < first) return {};
  const auto known = log_->term_at(index);
  if (!known) return fail(known.error());
  if (*known == term) return {};
  return fail(Errc::invalid_argument,
              fmt::format("entry {} has term {} in {}, but term {} in the log of {}, so they do not belong together",
                          index.value, term.value, base, known->value, directory));
}

/// A replay of everything must not silently end before the database that the member still has.
Result<void> History::check_log_is_complete() {
  if (options_.last_index || (options_.last_time && wanted_ < last_index())) return {};
  const auto checkpoint = state::read_checkpoint(datadir::state_path(options_.member_dir), files_);
  if (!checkpoint || checkpoint->index <= last_index()) return {};
  return fail(
      Errc::damaged,
      fmt::format("the database of {0} includes the entries up to {1}, but its log ends at entry {2}, so a replay "
                  "would lose commands. `flotilla recover {0}` shows what can be saved. To go back to entry {2} "
                  "anyway, add --index {2}",
                  options_.member_dir.string(), checkpoint->index.value, last_index().value));
}

/// Creates the database to begin with. Without one, Store::open() creates an empty one.
Result<void> History::make_base(const std::filesystem::path& directory) {
  const std::filesystem::path& file = options_.backup;
  if (!file.empty()) {
    const auto backup = state::read_backup(files_, file);
    if (!backup) return fail(backup.error());
    // A digest covers all entries since the first one, so a later one shows whether the backup has the right history.
    const auto confirms = [&](const DigestAt& mark) { return mark.index > backup->index && mark.index <= wanted_; };
    if (!identity_.cluster_id &&
        (options_.accept_changed_replay || std::ranges::none_of(log_->recovered().marks, confirms))) {
      return fail(Errc::invalid_argument, fmt::format("without the file `node`, it is unknown whether the backup "
                                                      "belongs to {}. Only a replay of later entries without "
                                                      "accept_changed_replay can show that. If you are sure, "
                                                      "`flotilla restore` saves the data of the backup alone",
                                                      options_.member_dir.string()));
    }
    if (identity_.cluster_id && backup->cluster_id != identity_.cluster_id) {
      return fail(Errc::invalid_argument,
                  fmt::format("the backup {} belongs to another cluster than {}. A restore or a recovery begins a new "
                              "cluster, so use a backup that was made after it",
                              file.string(), options_.member_dir.string()));
    }
    const std::string base = fmt::format("the backup {}", file.string());
    if (auto continues = check_continues(backup->index, backup->term, base); !continues) return continues;
    return unpack(files::posix_file_system(), file, *backup, directory, [](std::uint64_t) {});
  }
  const bool from_the_first = log_->first_index() == Index{1};
  const auto found = state::Directory::look(options_.member_dir, files_);
  if (!found && from_the_first) return {};
  if (!found)
    return fail(Error(found.error().code(), found.error().message() + ". Without that database, add --backup FILE",
                      found.error()));
  const std::filesystem::path database = options_.member_dir / fmt::format("state.{}", found->number);
  const auto outvoted = files_.exists(state::divergence_marker(database));
  if (!outvoted) return fail(outvoted.error());
  if (*outvoted && from_the_first) return {};
  if (*outvoted) {
    return fail(Errc::diverged, fmt::format("the database of {} was damaged or differed from that of a majority. Begin "
                                            "with a backup, or use another member",
                                            options_.member_dir.string()));
  }
  const auto checkpoint = state::checkpoint_of(database, files_);
  const bool usable = checkpoint && *checkpoint && (*checkpoint)->index <= wanted_;
  if (from_the_first && (!usable || !is_sound(files_, database, **checkpoint))) return {};
  if (!checkpoint) return fail(checkpoint.error());
  const state::Checkpoint base = checkpoint->value_or(state::Checkpoint());
  const std::string name = fmt::format("the database of {}", options_.member_dir.string());
  if (auto continues = check_continues(base.index, base.term, name); !continues) {
    // The database is then as it should be, but the log is still the one from before the snapshot.
    const state::Applied applied{.index = base.index, .term = base.term};
    if (!base.installed || !datadir::must_reset_log(applied, *log_).value_or(false)) return continues;
    return fail(Errc::invalid_argument, fmt::format("the member of {} stopped while it installed a snapshot, so its "
                                                    "log is out of date. Use another member, or start this one first",
                                                    options_.member_dir.string()));
  }
  return copy_checkpoint(database, base, directory);
}

Result<void> History::copy_checkpoint(const std::filesystem::path& from, const state::Checkpoint& checkpoint,
                                      const std::filesystem::path& to) {
  files::FileSystem& files = files::posix_file_system();
  if (auto made = files.make_directory(to); !made) return made;
  const std::uint64_t bytes = (checkpoint.meta.last_page() + 1) * checkpoint.meta.page_bytes();
  if (auto room = files::check_room(files, to, bytes, 0); !room) return room;
  const auto source = state::open_pages(from, checkpoint, files_);
  if (!source) return fail(source.error());
  const auto format = convert::earlier_format(**source, checkpoint.meta);
  if (!format) return fail(format.error());
  if (*format) {
    const auto copied = convert::copy_converted(**source, checkpoint.meta, **format, files, {to, checkpoint.installed});
    return copied ? Result<void>()
                  : fail(copied.error() == Errc::damaged ? damaged_base(options_.member_dir) : copied.error());
  }
  const auto target = files.open(to / "data.mdb", files::FileSystem::Mode::create);
  if (!target) return fail(target.error());
  // If pages are missing, opening the database finds that.
  if (auto copied = state::copy_pages(**source, checkpoint.meta, **target); !copied) return fail(copied.error());
  state::Checkpoint in_place = checkpoint;
  in_place.copy = 0;
  return state::write_checkpoint(to, in_place, false, files);
}

/// Finds the last entry to apply. `base` is the database to begin with.
Result<Index> History::last_wanted(const state::Applied& base) {
  const log::Log::Recovered& recovered = log_->recovered();
  const raft::Configuration& newest = configuration_ ? *configuration_ : base.configuration;
  const bool alone = newest.ids() == std::vector<NodeId>{identity_.node_id};
  // The whole log of an only voter is committed, and so is all that a database includes.
  committed_ = alone || options_.include_uncertain ? recovered.last_index : recovered.known_committed();
  committed_ = std::max(committed_, base.index);
  if (options_.last_index && *options_.last_index > std::max(committed_, recovered.last_index)) {
    return fail(Errc::invalid_argument,
                fmt::format("the log of {} ends at entry {}, so it has no entry {}", options_.member_dir.string(),
                            recovered.last_index.value, options_.last_index->value));
  }
  if (options_.last_index && *options_.last_index > committed_) {
    return fail(
        Errc::invalid_argument,
        fmt::format("entry {} of the log of {} may never have taken effect, because only the entries up to {} are "
                    "known to be committed. Use the log of another member, or an earlier entry",
                    options_.last_index->value, options_.member_dir.string(), committed_.value));
  }
  if (options_.last_time && base.time > microseconds_of(*options_.last_time)) {
    return fail(begins_too_late(options_.member_dir, recovered.first_index));
  }
  if (options_.last_time && base.time == 0 && wanted_time_ == 0) {
    return fail(Errc::invalid_argument, fmt::format("the cluster of {} had no data yet at the time that is wanted",
                                                    options_.member_dir.string()));
  }
  return std::min(wanted_, committed_);
}

Result<std::unique_ptr<state::Store>> History::replay(const std::filesystem::path& directory, const Commands& commands,
                                                      bool sync) {
  if (auto complete = check_log_is_complete(); !complete) return fail(complete.error());
  if (auto made = make_base(directory); !made) return fail(made.error());
  auto store = state::Store::open({.directory = directory,
                                   .map_size = options_.map_size,
                                   .sync = sync,
                                   .verify_bytes_max = ~std::uint64_t{0},
                                   .log_sink = log_sink_or_default(options_.log_sink),
                                   .may_map_less = true},
                                  commands);
  if (store ? (*store)->disk().damage().has_value() : store.error() == Errc::damaged) {
    return fail(damaged_base(options_.member_dir));
  }
  if (!store) return store;
  if (options_.backup.empty()) {  // make_base() and apply() check a backup
    if (auto same = datadir::check_same_cluster((*store)->applied(), *log_); !same) return fail(same.error());
  }
  const auto last = last_wanted((*store)->applied());
  if (!last) return fail(last.error());
  if (auto set = set_skipped(**store, *last); !set) return fail(set.error());
  Result<void> done = sync ? begin_branch(**store) : Result<void>();
  if (done) done = apply(**store, *last, journal_.get());
  if (done && sync) done = end_branch((*store)->applied());
  if (!done) return fail(done.error());
  return store;
}

Result<void> History::begin_branch(state::Store& store) {
  files::FileSystem& files = files::posix_file_system();
  const journal::Lineage inherited = journal::read_lineage(files_, options_.member_dir).value_or(journal::Lineage());
  if (auto written = journal::write_lineage(files, options_.new_dir, inherited); !written) return written;
  if (!files_.exists(datadir::journal_marker_path(options_.member_dir)).value_or(false)) return {};
  Options options = start_options(options_);
  options.data_dir = options_.new_dir;
  return datadir::attach_journal({files}, options, identity_, store, *log_).and_then([&](auto journal) {
    journal_ = std::move(journal);
    return journal_->inherit(files_, options_.member_dir);
  });
}

Result<void> History::end_branch(const state::Applied& applied) {
  if (auto spooled = journal_ ? journal_->spool(journal_->backlog().seal()) : Result<void>(); !spooled) return spooled;
  return journal::record_fork(files::posix_file_system(), options_.new_dir,
                              {journal::Fork::Kind::replay, identity_.cluster_id, applied.index, applied.time});
}

/// Makes the same entries fail as on the member, and warns of one that may end this process too.
Result<void> History::set_skipped(state::Store& store, Index last) {
  auto skipped = datadir::read_skipped(files_, options_.member_dir);
  if (!skipped) return fail(skipped.error());
  const auto interruption =
      datadir::find_interruption(files_, options_.member_dir, *log_, store.applied().index, *skipped);
  // explain() runs the entry after `last`.
  if (interruption && !interruption->was_applied && interruption->command.entry.index <= last.next()) {
    log_line(log_sink_or_default(options_.log_sink), LogLevel::warning, "{}", interruption->text());
  }
  store.machine().safeguards().skipped = std::move(*skipped);
  const auto ahead = datadir::look_ahead(*log_, store.applied());
  if (!ahead) return fail(ahead.error());
  datadir::follow_decisions(ahead->decisions, *log_, log_->recovered().known_committed(), store.machine().safeguards());
  return {};
}

Result<void> History::apply(state::Store& store, Index last, journal::Journal* journal) {
  auto applied = datadir::replay(start_options(options_), store, *log_, last, datadir::spooling_to(journal));
  if (!applied && applied.error() == Errc::diverged && !identity_.cluster_id && !options_.backup.empty()) {
    return fail(Errc::diverged, fmt::format("the log does not continue the backup {}. That probably belongs to another "
                                            "cluster. Otherwise, this program has changed a command",
                                            options_.backup.string()));
  }
  if (!applied && applied.error() == Errc::diverged && !options_.backup.empty()) {
    return fail(Errc::diverged,
                fmt::format("first check that the backup {} is not of another history, such as a copy of this database "
                            "that was started. If it is the right one: {}",
                            options_.backup.string(), with_command_advice(applied.error()).message()));
  }
  if (!applied) return fail(with_command_advice(applied.error()));
  return {};
}

Result<void> History::confirm(state::Store& store) {
  if (options_.accept_changed_replay) return {};
  const std::vector<DigestAt>& marks = log_->recovered().marks;
  const auto next = std::find_if(marks.begin(), marks.end(),
                                 [&](const DigestAt& mark) { return mark.index >= store.applied().index; });
  if (next == marks.end() || next->index > committed_) return {};
  // No entry is left that could show another history.
  if (!options_.backup.empty() && next->index == store.applied().index && next->digest != store.applied().digest) {
    return fail(Errc::diverged,
                fmt::format("the backup {} may be of another history: at entry {}, it has other data than {} had. "
                            "Use another backup. If that member had diverged, use another member, or `flotilla replay "
                            "--accept-changed-replay`",
                            options_.backup.string(), next->index.value, options_.member_dir.string()));
  }
  auto confirmed = apply(store, next->index);
  // A command that is missing here has not changed the data before it.
  if (confirmed || confirmed.error() != Errc::unknown_command) return confirmed;
  log_line(log_sink_or_default(options_.log_sink), LogLevel::warning,
           "this program lacks a later command, so it could not check that the last commands did the same as in their "
           "first run");
  return {};
}

}  // namespace flotilla::repair
