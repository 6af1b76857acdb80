#include "repair/doctor.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "convert/convert.hpp"
#include "convert/earlier_content.hpp"
#include "convert/old_log.hpp"
#include "datadir/directory_lock.hpp"
#include "datadir/layout.hpp"
#include "datadir/other_databases.hpp"
#include "datadir/plan.hpp"
#include "datadir/read_only_files.hpp"
#include "datadir/skip.hpp"
#include "engine/lmdb/lock_file.hpp"
#include "raft/configuration.hpp"
#include "repair/live_content.hpp"
#include "repair/salvage.hpp"
#include "schema/compatibility/retyping.hpp"
#include "schema/compatibility/type_check.hpp"
#include "state/checkpoints/directory.hpp"
#include "state/checkpoints/loaded.hpp"
#include "state/store.hpp"

namespace flotilla::repair {
namespace {

constexpr std::size_t read_bytes = 16u << 20;

class Examiner {
 public:
  Examiner(const std::filesystem::path& data_dir, const ExamineOptions& options) : options_(options) {
    found_.directory = data_dir;
  }

  Examination run() {
    look();
    return std::move(found_);
  }

 private:
  void look() {
    if (auto apart = datadir::check_not_nested(dir()); !apart) return problem("directory", apart.error());
    std::error_code code;
    if (std::filesystem::is_regular_file(dir(), code)) {
      return problem(
          "directory",
          {Errc::not_found, fmt::format("{} is a file, not a data directory. To check a backup, use `flotilla verify`",
                                        dir().string())});
    }
    if (!std::filesystem::is_directory(dir(), code)) {
      return problem(
          "directory",
          {Errc::not_found, fmt::format("{} does not exist or is not a directory; check the path", dir().string())});
    }
    const auto lock = datadir::DirectoryLock::share(dir());
    found_.locked = lock.has_value();
    if (!lock && lock.error() == Errc::in_use) {
      found_.live = true;
      found_.holder = datadir::DirectoryLock::holder(dir());
    } else if (!lock && !(lock.error() == Errc::not_found)) {
      return problem("directory", lock.error());
    }
    markers_ = datadir::check_markers(files_, dir()).second;
    if (report(datadir::Finding::Check::creation)) return;
    auto identity = datadir::read_identity(files_, datadir::identity_path(dir()));
    if (!identity) old_ = convert::read_old_identity(files_, dir()).value_or(std::nullopt);
    if (old_ && (found_.live || options_.for_recovery)) return problem("identity", identity.error());
    if (old_) identity = datadir::Identity{old_->cluster_id, old_->node_id, old_->incarnation, {}};
    if (identity) found_.identity = *identity;
    if (old_ && old_->is_decided) return then("finishes the conversion from version 0.1.0, which was interrupted");
    if (old_) then("converts the directory from version 0.1.0, which cannot open it afterwards");
    bool none = !identity && identity.error() == Errc::not_found;
    if (!identity && options_.for_recovery && !found_.live &&
        (none ? !datadir::check_unfinished(files_, dir()) : identity.error() == Errc::damaged)) {
      found_.identity.emplace();
      found_.lacks_identity = true;
      none = false;
    } else if (!identity && !none) {
      problem("identity", identity.error());
    }
    list_segments();
    if (found_.live) {
      look_at_live();
    } else if (none) {
      look_at_unfinished();
    } else {
      look_at_member();
      if (auto known = state::lmdb::check_library(); !known) problem("library", known.error());
      if (found_.sound()) return;
      found_.start.clear();
      Error& first = found_.problems.front().error;
      first = state::Directory::with_other_database(first, dir(), files_);
    }
  }

  const std::filesystem::path& dir() const { return found_.directory; }
  void problem(std::string_view part, Error error) { found_.problems.push_back({part, std::move(error)}); }
  /// Adds what `check` has found among the markers. Returns whether there was anything.
  bool report(datadir::Finding::Check check, std::string_view part = "directory") {
    const std::size_t before = found_.problems.size();
    for (const datadir::Finding& finding : markers_) {
      if (finding.check == check) problem(part, finding.error);
    }
    return found_.problems.size() > before;
  }
  template <class... Values>
  void then(fmt::format_string<Values...> text, Values&&... values) {
    found_.start.push_back(fmt::format(text, std::forward<Values>(values)...));
  }

  log::LogOptions log_options() const {
    return old_ ? convert::old_log_options(datadir::log_path(dir()))
                : log::LogOptions{.directory = datadir::log_path(dir())};
  }

  void list_segments() {
    auto segments = log::list_segments(files_, datadir::log_path(dir()), log_options().layout);
    if (segments) {
      found_.segments = std::move(*segments);
    } else if (!(segments.error() == Errc::not_found)) {
      problem("log", segments.error());
    }
  }

  /// Reads only what stays valid while the member runs, and takes no lock that the member needs.
  void look_at_live() {
    found_.running = state::CommandTrace::read_running(files_, datadir::trace_path(dir()));
    if (!look_at_directory() || !look_at_checkpoint()) return;
    auto content = live_content(database());
    if (!content) return problem("database", content.error());
    found_.content = std::move(*content);
  }

  void look_at_unfinished() {
    if (auto checked = datadir::check_unfinished(files_, dir()); !checked) return problem("directory", checked.error());
    if (!markers_.empty()) return problem("directory", markers_.front().error);
    const bool left = !found_.segments.empty() || std::filesystem::exists(datadir::state_path(dir()));
    then("{}creates a new member, because the directory has none yet",
         left ? "removes what an interrupted first start left, and " : "");
  }

  void look_at_member() {
    if (report(datadir::Finding::Check::rolled_back)) return;
    if (auto parts = datadir::check_parts(files_, dir()); !parts && !options_.for_recovery) {
      return problem("directory", parts.error());
    }
    report(datadir::Finding::Check::marker);
    look_at_log();
    if (!look_at_directory() || !look_at_checkpoint()) return;
    look_at_holder();
    look_at_content();
    if (found_.sound()) agree();
    if (options_.for_recovery && only_log_is_damaged()) salvage();
    look_at_checksums();
    look_at_commands();
    report(datadir::Finding::Check::recovery,
           "recovery");  // last, because a recovery that is repeated needs all the rest
    if (found_.sound() && files_.exists(state::damage_marker(database())).value_or(false))
      then(
          "may need the option accept_changed_replay, if the damage that this member has reported hid a row from a "
          "command");
    if (auto room = datadir::check_room_to_start(dir()); !room) then("may fail: {}", room.error().message());
    if (::access(dir().c_str(), W_OK) != 0 && errno == EROFS)
      then("fails while {} is on a read-only file system", dir().string());
  }

  void look_at_commands() {
    const auto skipped = datadir::read_skipped(files_, dir());
    const Index checkpoint = found_.checkpointed().index;
    if (!skipped || !log_ || !log_->read_newest_mark()) return;
    for (const state::EntryId& id : *skipped) {
      if (id.index > checkpoint) then("{}", datadir::effect_of_skip(id, *log_, checkpoint));
    }
    found_.interruption = datadir::find_interruption(files_, dir(), *log_, checkpoint, *skipped);
  }

  void look_at_log() {
    const log::LogOptions options = log_options();
    const auto synced = options_.for_recovery ? log::SyncedFile::optional : log::SyncedFile::required;
    const auto chain = log::walk(files_, options, old_ ? log::SyncedFile::none : synced);
    if (!chain) return problem("log", chain.error());
    log_ = log::Log::read_only(files_, options, *chain);
    found_.log = log_->recovered();
    found_.lacks_synced = chain->lacks_synced;
    if (auto held = datadir::check_not_emptied(*found_.log, dir()); !held) problem("log", held.error());
    if (!chain->torn) return;
    const bool some = !chain->segments.empty();
    const std::uint64_t segment = some ? chain->segments.back().id : chain->dead.front().id;
    found_.torn_tail = Examination::TornTail{log::segment_name(segment), some ? chain->end_offset : 0};
    then("cuts off the torn tail of the log{}",
         chain->lacks_synced ? "" : ": a write that was interrupted, and was never acknowledged");
  }

  bool look_at_directory() {
    auto state = state::Directory::look(dir(), files_);
    if (!state) {
      problem("directory", state.error());
      return false;
    }
    found_.database = fmt::format("state.{}", state->number);
    found_.diverged = files_.exists(state::divergence_marker(database())).value_or(false);
    if (found_.live) return true;  // the running member may be using files that look like leftovers
    const auto first = found_.log && found_.log->blocks > 0 ? std::optional(found_.log->first_index) : std::nullopt;
    if (auto linked = state::Directory::check_link(dir(), first, files_); !linked) {
      problem("directory", linked.error());
      return false;
    }
    for (const std::string& warning : datadir::warnings_about_kept(files_, dir())) then("warns: {}", warning);
    found_.leftovers = std::move(state->leftovers);
    for (const std::string& name : found_.leftovers) {
      if (const auto kept =
              found_.log ? datadir::name_to_keep(files_, dir() / name, found_.log->last_index) : std::nullopt) {
        then("renames {} to {}, and runs without any of its entries after {}. Were old files copied back?", name, *kept,
             found_.log->last_index.value);
      } else {
        then("removes {}, which an interrupted change left", name);
      }
    }
    return true;
  }

  std::filesystem::path database() const { return dir() / found_.database; }

  bool look_at_checkpoint() {
    auto checkpoint = state::checkpoint_of(database(), files_);
    if (!checkpoint) {
      problem("checkpoint", state::with_advice(checkpoint.error(), database()));
      return false;
    }
    found_.checkpoint = std::move(*checkpoint);
    return true;
  }

  void look_at_holder() {
    const auto holder = state::lock_holder(database() / "lock.mdb");
    if (!holder) return problem("database", holder.error());
    if (*holder == 0) return;
    then("waits 2 s for {} to close the database, and fails if it does not",
         *holder > 0 ? fmt::format("process {}", *holder) : "a process of another container");
  }

  void look_at_content() {
    if (!options_.content || !found_.checkpoint) return;
    const auto file = state::open_pages(database(), *found_.checkpoint, files_);
    if (!file) return problem("database", state::with_advice(file.error(), database()));
    const state::MetaPage& meta = found_.checkpoint->meta;
    const auto format = convert::earlier_format(**file, meta);
    if (!format) return problem("database", format.error());
    is_earlier_ = format->has_value();
    auto content = convert::read_any_content(**file, meta);
    if (!content) {
      return found_.problems.push_back({"database", state::with_advice(content.error(), database()), start_verifies()});
    }
    const auto as_said = state::check_taken_back(database(), *found_.checkpoint, content->txn_id, content->applied);
    if (!as_said) problem("database", state::with_advice(as_said.error(), database()));
    if (is_earlier_ && !old_) {
      then(
          "converts the database from the format {}, which needs room for a second copy. Earlier releases cannot open "
          "it "
          "afterwards",
          content->format);
    }
    found_.runs = content->runs;
    found_.checkpointed_configuration = content->applied.configuration;
    found_.content = std::move(*content);
    if (options_.commands != nullptr && found_.content->schema) look_at_schema(**file, *options_.commands);
  }

  void look_at_schema(files::File& file, const Commands& commands) {
    const detail::Declarations& program = detail::Declarations::of(commands);
    state::TableNames retyped;
    for (const state::Content::Table& table : found_.content->tables) {
      const auto declared = program.tables.find(table.name);
      if (table.pairs == 0 && declared != program.tables.end() &&
          state::needs_retyping(*declared->second, *found_.content->schema))
        retyped.insert(table.name);
    }
    if (const auto fits = state::check_compatible(program, found_.content->schema.get(), retyped); !fits) {
      // The installed program declares no tables, and does not claim to be the member's.
      program.tables.empty() ? then("needs a program that declares the tables of the stored schema")
                             : void(found_.misfit = fits.error().message());
    }
    if (found_.has_damaged_tables()) return;  // an index that differs would only be a symptom
    auto indexes = examine_indexes(file, *found_.content, commands);
    if (!indexes) return problem("database", indexes.error());
    found_.indexes = std::move(*indexes);
    const auto unread = std::ranges::find_if(found_.indexes, &ExaminedIndex::has_unreadable_row);
    if (unread != found_.indexes.end() && found_.misfit.empty())
      found_.misfit = unread->problem + ". The index may be right: use a program that can read this row";
    std::erase_if(found_.indexes, [](const ExaminedIndex& index) { return index.has_unreadable_row; });
  }

  bool start_verifies() const {
    const state::MetaPage& meta = found_.checkpoint->meta;
    return is_earlier_ || (meta.last_page() + 1) * meta.page_bytes() <= options_.verify_bytes_max ||
           files_.exists(state::damage_marker(database())).value_or(true);
  }

  void look_at_checksums() {
    if (!options_.for_recovery && found_.diverged && found_.sound() && !found_.has_damaged_tables()) {
      found_.repairs_itself = found_.configuration.has_other_voters(found_.identity->node_id);
      const Error why = found_.repairs_itself ? Error(Errc::diverged, std::string(datadir::outvoted_before))
                                              : datadir::outvoted_alone(dir());
      found_.problems.push_back({"database", why, !found_.repairs_itself});
    }
    if (options_.for_recovery || !found_.has_damaged_tables()) return;
    const Error damage = state::check_pairs(*found_.content).error();
    found_.repairs_itself = !is_earlier_ && start_verifies() && found_.sound() &&
                            found_.configuration.has_other_voters(found_.identity->node_id);
    found_.problems.push_back({"database", found_.repairs_itself ? damage : state::with_advice(damage, database()),
                               start_verifies() && !found_.repairs_itself});
  }

  state::Applied applied_at_start() const { return found_.content ? found_.content->applied : found_.checkpointed(); }

  bool only_log_is_damaged() const {
    return !found_.sound() && std::all_of(found_.problems.begin(), found_.problems.end(), [](const auto& one) {
      return one.part == "log" && (one.error == Errc::damaged || one.error == Errc::not_found);
    });
  }

  void salvage() {
    found_.problems.clear();
    found_.log.reset();
    found_.lacks_synced = false;
    found_.needs_salvage = true;
    auto usable = usable_log(files_, found_);
    if (!usable) return problem("log", usable.error());
    log_ = std::move(usable->log);
    found_.damaged_log_end = usable->end_of_last_part;
    if (!log_) return finish_without_entries(applied_at_start());
    found_.log = log_->recovered();
    replay(applied_at_start());
  }

  void finish_without_entries(const state::Applied& applied) {
    found_.last = Examination::Last{applied.term, applied.index, applied.time};
    finish(applied.configuration);
  }

  /// Checks that log and database belong together, as a start does, and lists the next steps of a start.
  void agree() {
    const state::Applied applied = applied_at_start();
    if (found_.checkpoint) {
      then("returns the database to its checkpoint at entry {}", applied.index.value);
    } else {
      then("creates a new database, because there is none");
    }
    const datadir::LogContinuity fit =
        datadir::check_log_continuity(applied, found_.checkpoint && found_.checkpoint->installed, *log_);
    if (fit.resets_log) {
      then("resets the log to continue after entry {}, where the installed snapshot ends", applied.index.value);
      return finish_without_entries(applied);
    }
    if (fit.finding) {
      if (fit.finding->check == datadir::Finding::Check::mixed) return problem("mixed", fit.finding->error);
      const bool has_gap = fit.finding->check == datadir::Finding::Check::gap;
      if (has_gap) found_.log_after_gap = found_.log;
      return problem(has_gap && !applied.index ? "database" : "log", fit.finding->error);
    }
    replay(applied);
  }

  /// Stops at an entry that cannot be read. replay() reports it if a start needs it.
  void note_committed() {
    found_.committed_crcs.clear();
    const Index last = std::min(found_.log->known_committed(), found_.log->last_index);
    for (Index next = found_.log->first_index; next <= last;) {
      const auto entries = log_->read(next, read_bytes);
      if (!entries || entries->empty()) return;
      for (const raft::Entry& entry : *entries) {
        if (entry.index <= last) found_.committed_crcs.push_back(entry.crc);
      }
      next = entries->back().index.next();
    }
  }

  void replay(const state::Applied& applied) {
    raft::Configuration newest = applied.configuration;
    Index last = std::min(found_.log->commit_index, found_.log->last_index);
    if (options_.for_recovery) note_committed();
    found_.last = Examination::Last{found_.log->last_term, found_.log->last_index, applied.time};
    for (Index next = applied.index.next(); next <= found_.log->last_index;) {
      const auto entries = log_->read(next, read_bytes);
      if (!entries) return problem("log", entries.error());
      if (entries->empty())
        return problem("log", {Errc::damaged, fmt::format("entry {} is missing in the log", next.value)});
      next = entries->back().index.next();
      found_.last->time = std::max(found_.last->time, entries->back().time);
      datadir::add_runs(found_.runs, *entries);
      for (const raft::Entry& entry : *entries) {
        if (entry.type == raft::EntryType::configuration) take_configuration(entry, last, newest);
      }
    }
    if (newest.ids() == std::vector<NodeId>{found_.identity->node_id}) last = found_.log->last_index;
    if (last > applied.index) then("applies entries {} to {} of the log again", applied.index.next().value, last.value);
    finish(newest);
  }

  void take_configuration(const raft::Entry& entry, Index committed, raft::Configuration& newest) {
    auto next = raft::decode_configuration(entry.payload.view());
    if (!next) return;
    const NodeId id = found_.identity->node_id;
    removed_ = removed_ || (entry.index <= committed && newest.contains(id) && !next->contains(id));
    newest = std::move(*next);
  }

  void finish(raft::Configuration newest) {
    const NodeId id = found_.identity->node_id;
    const bool is_unformed = found_.content && found_.last && !found_.content->removed.contains(id) &&
                             datadir::is_unformed(*found_.identity, found_.content->applied, found_.last->index);
    if (is_unformed) newest = {.members = {{id, Address(), true}}};
    found_.configuration = newest;
    if (found_.content) found_.content->applied.configuration = newest;  // the log may have changed it since
    if (removed_ || (found_.content && found_.content->removed.contains(id)))
      return problem("directory", datadir::removed(dir()));
    if (found_.has_old_identity()) {
      return then(
          "stops with rolled_back, because the file `node` is older than the data. If a majority of the voters works, "
          "move the directory away, and start with an empty one. Otherwise, keep it, and run `flotilla recover`");
    }
    then("raises the incarnation to {}", found_.identity->incarnation + 1);
    if (!found_.content) return;  // only the content says which members the cluster has
    if (!found_.identity->cluster_id) {
      then("looks for a cluster to join, because this member belongs to none yet");
      if (const Address caller = datadir::read_expected(files_, dir()).value_or(""); !caller.empty()) {
        then("forms no cluster alone, because the cluster of {0} expects it. Start it with --join {0}", caller);
      }
    } else if (is_unformed) {
      then(
          "becomes the leader of a new cluster, unless a member that its options name was restored from the same "
          "backup");
    } else if (newest.ids() == std::vector<NodeId>{id}) {
      then("becomes the leader, because the cluster has no other member");
    } else {
      then("looks for the leader of its cluster, which has {} members", newest.ids().size());
    }
  }

  const ExamineOptions options_;
  Examination found_;
  mutable datadir::ReadOnlyFiles files_;
  std::vector<datadir::Finding> markers_;
  std::unique_ptr<log::Log> log_;
  std::optional<convert::OldIdentity> old_;  ///< set if the directory is of version 0.1.0
  bool is_earlier_ = false;                  ///< the database awaits its conversion, which refuses any damage
  bool removed_ = false;
};

}  // namespace

Examination examine(const std::filesystem::path& data_dir, const ExamineOptions& options) {
  return Examiner(data_dir, options).run();
}

}  // namespace flotilla::repair
