// What a member knows about itself and its cluster at one moment; see DB::status().
//
//   #include <iostream>
//   #include <flotilla/flotilla.hpp>
//
//   auto db = flotilla::DB::open(options, {}).value();
//   const flotilla::Status status = db.status();
//   if (status.fault) std::cout << "stopped: " << status.fault->message() << "\n";
//   if (status.refusing) std::cout << "no new commands: " << status.refusing->message() << "\n";
//   for (const flotilla::MemberInfo& member : status.members) {
//     std::cout << (member.voter ? "voter" : "learner") << " " << member.address << "\n";
//   }
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "flotilla/error.hpp"
#include "flotilla/types.hpp"

namespace flotilla {

/// The role of a member in its term. A pre_candidate asks the other voters whether they would vote for it. A candidate
/// has started an election.
enum class Role : std::uint8_t { follower, pre_candidate, candidate, leader };

/// What a member has failed to write for lack of space. It tries again by itself.
enum class Unwritten : std::uint8_t {
  nothing,
  database,  ///< the member applies no entries, but stores them as long as its log has room
  log,       ///< the member stores no entries
  snapshot,  ///< the member cannot store the snapshot that it needs
};

/// A member as the cluster's configuration describes it.
struct MemberInfo {
  NodeId id;
  Address address;     ///< empty for a one-member database without a port
  bool voter = false;  ///< false: a learner, which holds all data but counts in no quorum
  /// True for a learner that the leader will make a voter as soon as it has caught up.
  bool joining = false;

  friend bool operator==(const MemberInfo&, const MemberInfo&) = default;
};

/// What a leader knows about another member.
struct MemberProgress {
  NodeId id;
  Index match_index;       ///< the member's disk holds the leader's log up to this index
  bool caught_up = false;  ///< the member has all committed entries; if it is a learner, it can be promoted
  /// The member no longer holds all entries that it acknowledged, because its directory is an older copy. It counts in
  /// no quorum. Restart it with an empty directory.
  bool rolled_back = false;
  std::chrono::milliseconds silent{0};  ///< time since the leader received something from the member
  /// Why the member could not lead now: disk_full or map_full (its own Status::refusing). nullopt if it could lead.
  std::optional<Errc> short_of;
  /// Names a command that the voters have and this learner's program lacks. Such a learner cannot become a voter. Empty
  /// if it lacks no command.
  std::string lacks = {};
  /// For how long the member has stored no entry, although it lacks some of the leader's. 0 while it keeps up.
  std::chrono::milliseconds stalled{0};
  /// Why the last snapshot for the member failed, if it still needs one. Otherwise empty.
  std::string snapshot_failure = {};
};

/// A copy of the database that is on its way from one member to another.
struct SnapshotTransfer {
  NodeId member;                  ///< the other member
  bool sending = false;           ///< false: this member receives the copy
  std::uint64_t bytes = 0;        ///< what the receiver has written to its disk
  std::uint64_t total_bytes = 0;  ///< size of the copy; 0 while it is being made

  friend bool operator==(const SnapshotTransfer&, const SnapshotTransfer&) = default;
};

/// The connections that this member has accepted on its port.
struct Connections {
  unsigned open = 0;          ///< all that are open now
  unsigned members = 0;       ///< of these, the connections from other members; each member has several
  std::uint64_t refused = 0;  ///< closed since the start, because of a limit or a missing cluster secret
};

/// A version of a command for which this program also has a newer one (see Commands).
struct OldVersion {
  std::string command;
  unsigned version = 1;
  /// Whether the log of this member may still contain the version, or a later call may use it. It stays true until a newer
  /// version has been called. If no member needs it any more, it can be removed from the program.
  bool needed = true;

  friend bool operator==(const OldVersion&, const OldVersion&) = default;
};

/// A feature that this program registers (model/feature.hpp).
struct FeatureStatus {
  std::string name;
  bool is_on = false;          ///< for the next command
  std::string waits_for = {};  ///< if it is off: a voter that lacks it, or a part of the migration
  /// Whether the program has the branches without the feature, that is, it does not register it as model::finished().
  bool has_old_branches = true;
  /// Whether the log of this member may still have a call that ran without the feature, or a later call may. If no member needs the old
  /// branches any more, you can delete them.
  bool needs_old_branches = true;

  friend bool operator==(const FeatureStatus&, const FeatureStatus&) = default;
};

/// Values marked with * are updated once per tick, which is a fifth of Options::heartbeat_interval. An idle database of
/// one member ticks only once per second.
struct Status {
  ClusterId cluster_id;  ///< zero until the member belongs to a cluster
  NodeId node_id;
  std::uint64_t incarnation = 0;  ///< number of this start of the member, counted from 1
  Address listen;                 ///< address on which the member listens; if Options::listen has port 0, the real port
  Role role = Role::follower;
  Term term;
  std::optional<MemberInfo> leader;  ///< the leader that this member knows, if any
  /// * How long this member has known its leader, without another election. 0 if it knows none.
  std::chrono::milliseconds leader_known_for{0};
  std::uint64_t leader_changes = 0;     ///< * elections whose winner this member has learned since its start
  std::chrono::milliseconds uptime{0};  ///< time since DB::open()
  /// The members of the cluster, according to the newest committed change that this member knows.
  std::vector<MemberInfo> members;
  /// The members after a change that is in this member's log, but not complete. Otherwise empty. Until it is complete or
  /// discarded, the cluster may need a majority of these voters, too.
  std::vector<MemberInfo> next_members;
  /// * On the leader, the progress of the other members. Empty on all other members.
  std::vector<MemberProgress> progress;
  /// * On the leader, a message about voters that have not answered for a minute or longer. It names them, says how
  /// many more failures the cluster survives, and gives the call that removes a voter that is gone for good. Empty if
  /// all voters answer.
  std::string silent_voters;
  /// * The commands whose calls fail, because the voters have no version in common. A command that only some voters
  /// have is listed once it was called. So is one whose arguments only some voters could decode. Only the leader reports
  /// them.
  std::vector<std::string> commands_without_version;
  /// * A member of another cluster that expects one of its own members at this address, or that this member expects in
  /// its own cluster. Normally empty. If it is set, one of the two clusters was probably formed by mistake.
  Address foreign_caller;
  /// * The other members to which this one has no connection now.
  std::vector<NodeId> unreachable;
  /// * Set if this member knows a leader, but cannot connect to it to pass on commands. Its calls then time out.
  std::optional<Error> cannot_forward;
  /// * Why the last checkpoint failed, if a shortage was the cause. The member tries again every five seconds. Until that
  /// succeeds, its log grows, and it may be unable to start again.
  std::optional<Error> cannot_checkpoint;
  /// Why the changed files with the secret or the certificates cannot be used. The member still uses their previous
  /// contents, but could not start again.
  std::optional<Error> bad_credentials;
  /// A message if this member's certificate, or one that signed it, has expired or expires soon. Otherwise empty. Soon
  /// means within 14 days, and in the last fifth of the certificate's lifetime.
  std::string expiring_certificate;

  // Positions in the log. On each member, applied_index <= commit_index.
  Index commit_index;      ///< entries up to here are durable on a majority, as far as this member knows
  Index applied_index;     ///< entries up to here are confirmed, and visible to read()
  Index last_index;        ///< newest entry in this member's log
  Index stable_index;      ///< entries up to here are durable in this member's log
  Index first_index;       ///< oldest entry in this member's log
  Index checkpoint_index;  ///< * a restart applies the entries after this one again

  /// * On the leader: how far WriteTxn::time() is ahead of the members' clocks, because a leader's clock was
  /// ahead earlier. Until the clocks have caught up, WriteTxn::time() advances at nine tenths of its normal speed.
  std::chrono::milliseconds time_ahead{0};
  /// * How far the clock of this machine is ahead of the median of the members' clocks. Negative if it is behind.
  std::chrono::milliseconds clock_ahead{0};
  /// * On the leader: for how long the oldest timer has been due, counted at most from the election. Timers wait while
  /// their command is suspended, or some voter lacks it or cannot decode their arguments.
  std::chrono::milliseconds timers_overdue{0};
  /// * For how long the oldest unfinished write to the log has been waiting for the disk.
  std::chrono::milliseconds log_waiting{0};
  /// * For how long running commands have held up a committed entry. That may be one command, or many slow ones.
  std::chrono::milliseconds command_running{0};

  std::uint64_t snapshots_installed = 0;    ///< snapshots that this member received and installed since its start
  std::uint64_t snapshots_sent = 0;         ///< snapshots that other members received from this one since its start
  std::vector<SnapshotTransfer> snapshots;  ///< * those that are being sent or received now
  Connections connections;                  ///< * those on the port of this member
  std::uint64_t pending_calls = 0;          ///< commands that were called here and are waiting for their result
  std::uint64_t log_bytes = 0;              ///< disk space of the log
  std::uint64_t state_bytes = 0;            ///< size of the database file
  std::uint64_t free_disk_bytes = 0;        ///< * free space on the disk of Options::data_dir
  /// * Time until this disk is full if it keeps filling as it did in the last ten minutes. 0 if it is not filling, or
  /// if the member has just started.
  std::chrono::milliseconds disk_full_in{0};
  /// Resident memory of this process, not counting mapped files.
  std::uint64_t memory_bytes = 0;
  /// Resident pages of the files that this process has mapped, mainly the database. The kernel can reclaim them.
  std::uint64_t mapped_bytes = 0;
  bool compacting = false;  ///< * the database file is being compacted
  unsigned readers = 0;     ///< open ReadTxns of this process
  std::chrono::milliseconds oldest_reader_age{0};
  /// Bytes of old data that cannot be reused or given back because open ReadTxns see them.
  std::uint64_t pinned_bytes = 0;
  /// * Why this member refuses new commands, or would refuse them if it were the leader: disk_full or map_full.
  /// nullopt if it accepts them.
  std::optional<Error> refusing;
  /// * Which write has failed, if that is the reason for `refusing`.
  Unwritten unwritten = Unwritten::nothing;
  /// * Set if this member knows that the members' data differs. The message names the members and the log entry.
  /// The code is `unknown_command` if this member
  /// has fallen behind because its program lacks a command. It is `damaged` if this member has found its
  /// database damaged.
  std::optional<Error> diverged;
  /// * Whether this member serves no reads and completes no commands, because it waits for another member's data.
  /// `diverged` has the reason.
  bool fenced = false;
  /// The old versions of commands in this program.
  std::vector<OldVersion> old_versions;
  /// The features of this program, sorted by name.
  std::vector<FeatureStatus> features;
  /// The commands of this program whose arguments are encoded by msgpack (typed.hpp).
  std::vector<std::string> typed_commands;
  /// Why this member knows no leader, if it has found out: for example, which address does not answer, or which member
  /// refused it and why. The message of calls that fail with Errc::no_leader has the same reason.
  std::optional<Error> no_leader;
  /// Why this member stopped itself, if it did. Repair the cause, then open the database again. Errc::removed and
  /// Errc::rolled_back need an empty directory.
  std::optional<Error> fault;
  /// * Why this member cannot serve clients yet, or could not stand in for another one: for example, it is still catching
  /// up. Empty if it is ready. `/readyz` answers with this. Stop the next member only while all others are ready.
  std::string not_ready;
  /// * Set if this member refuses commands, because a second cluster accepts them at an address where it expects one of its
  /// own members. The message says how to decide between the two.
  std::optional<Error> second_cluster;
  /// * Why this member should not lead: its disk is far slower than the others, or its network drops large packets.
  /// Empty if nothing is known against it.
  std::string unfit_to_lead;
  unsigned priority = 0;  ///< see Options::priority
  /// A message if this member listens only on loopback, although the others seem to be on other machines. Otherwise empty.
  std::string only_on_loopback;

  /// A change of the stored schema that this member's program declares; see DB::migrate().
  struct Step {
    enum class Kind : std::uint8_t {
      record = 1,  ///< stores the types of the table. The first time, it checks all rows against them
      layout,      ///< converts all rows
      index,       ///< builds an index
      drop_index,
      drop_table,
      rebuild,  ///< compares an index with its rows. If they differ, it removes the index, which is then built again
      move,     ///< copies all rows to the table's new name; see model::was()
      rule,     ///< adds a reference, a check or a total, and applies it to all rows
      drop_rule,
      recheck,  ///< applies a rule to all rows again
    };
    enum class State : std::uint8_t { pending, running, failed };

    Kind kind = Kind::record;
    std::string table;
    std::string name;  ///< of the layout, the index, the rule or the new table
    State state = State::pending;
    std::uint64_t rows_done = 0;
    std::uint64_t rows_total = 0;  ///< when the step began; rows that are added later may count as done, too
    std::string failure = {};      ///< why it has failed; this names the row
    std::string note = {};         ///< what to know before it runs, such as the fields that it renames
    bool is_destructive = false;   ///< it drops or discards something, so by default it waits for DB::migrate()

    /// Returns words such as "build the index customer.by_name".
    std::string description() const;
    friend bool operator==(const Step&, const Step&) = default;
  };
  /// The steps that are not done, in the order in which they run.
  std::vector<Step> steps;

  /// The part of the write buffer that waits to be stored in LMDB; see Options::write_buffer_bytes.
  std::uint64_t buffered_bytes = 0;

  /// This member's part of the archive; see Options::journal_dir.
  struct Journal {
    Index first_index;   ///< a restore can reach every entry from here to `last_index`; 0 until there is a backup
    Index last_index;    ///< the newest entry that is durable in the archive
    Index backup_index;  ///< of the newest backup since the last gap
    std::uint64_t entries_behind = 0;     ///< applied entries that are not in the archive yet
    std::chrono::milliseconds behind{0};  ///< for how long the oldest of them has been waiting
    std::uint64_t bytes = 0;              ///< of this member's files
    std::uint64_t gaps = 0;               ///< that the member has noticed since its start
    std::string last_gap = {};            ///< which entries the newest of them lacks, and why
    std::optional<Error> failure = {};    ///< why the archive is late, or lacks a backup or wanted events
    std::uint64_t spool_bytes = 0;        ///< of the files in the data directory that wait for the archive
    std::uint64_t missing_entries = 0;    ///< in gaps that no other member has filled yet
    Index events_after = {};              ///< this member is known to have the events of all later entries
    /// The log time of the backup at `backup_index`, since 1970; 0 if there is none.
    std::chrono::milliseconds backup_time{0};
  };
  /// * nullopt if this member writes no journal.
  std::optional<Journal> journal;
  /// A durable consumer; see model/consumers.hpp.
  struct Consumer {
    std::string name;
    Index position;                       ///< it has acknowledged all events up to this entry
    std::chrono::milliseconds behind{0};  ///< log time from its last acknowledgement to the newest entry
    bool holds_expired_files = false;     ///< only this position keeps them in the member's archive
    std::optional<Error> failure = {};    ///< why it cannot go on
  };
  /// As of about a second ago.
  std::vector<Consumer> consumers;

  std::uint64_t checks_done = 0;    ///< * complete background checks since the start; see Options::check_interval
  std::uint64_t checked_bytes = 0;  ///< * what these checks and the running one have read

  /// The release of Flotilla that this member runs, as in FLOTILLA_VERSION_STRING.
  std::string release;

  /// * Damage that the background check has found in the log. The member cannot start again until it has dropped that part.
  std::optional<Error> damaged_log;
  /// * Whether puts of large values have lately been slow, because the free pages of the file are scattered. The member
  /// then compacts the file, unless it has just done so or lacks the space.
  bool fragmented = false;

  /// * The newest entry for which this member knows that a majority of the voters has computed the same writes. Its readers
  /// see the entries up to `applied_index`.
  Index confirmed_index;
  /// * Set while answers wait, because the members have computed different writes or cannot run a command. The message names the
  /// command, and says whether an operator must act.
  std::optional<Error> unconfirmed;
  /// * Whether this member holds back an entry, because the entry has crashed it, is being skipped, or has a command that its
  /// program lacks. It is also set while the member waits for the majority's writes. It confirms no later entry meanwhile.
  bool abstains = false;
  /// * Describes the calls that the cluster has failed in such a case, and names the command. It stays for an hour, and for as long
  /// as an input is refused because it has crashed this build. Otherwise it is empty.
  std::string decision;

  /// A command whose calls did not have the same writes or result on all members.
  struct DifferingCommand {
    std::string command;
    std::uint64_t outvoted = 0;  ///< calls for which this member computed something else than the majority
    std::uint64_t failed = 0;    ///< calls that this member had run, and that failed because no majority agreed
  };
  /// * This member's own list. It survives restarts, and is cleared when any voter starts with a new build.
  std::vector<DifferingCommand> differing_commands;

  /// The timers of one command that have failed, and are kept for `flotilla timers retry` or `drop`.
  struct FailedTimers {
    std::string command;
    std::uint64_t count = 0;
  };
  std::vector<FailedTimers> failed_timers;  ///< sorted by command

  /// A job (model/jobs.hpp) that is not done.
  struct Job {
    std::int64_t id = 0;
    std::string command;
    std::uint64_t rows_done = 0;
    std::string timer = {};                   ///< an id with which `flotilla timers` cancels, retries or drops it
    std::optional<std::string> failure = {};  ///< the error of its last step
  };
  /// The 20 oldest jobs. This and the next two are about two seconds old.
  std::vector<Job> jobs;
  std::uint64_t job_count = 0;
  std::uint64_t lease_count = 0;

  /// A named token that expires within 14 days, and is in the last fifth of its lifetime.
  struct ExpiringToken {
    std::string name;
    std::chrono::milliseconds left{0};
  };
  std::vector<ExpiringToken> expiring_tokens;  ///< at most 20, the most urgent first

  /// Whether `flotilla may-stop` is asking for this member. Once the member may stop, it is also `not_ready`.
  bool waits_to_stop = false;

  /// * Why this member cannot make progress, although others may. It is then also `not_ready`, clients that know other members
  /// leave it, and it gives up its leadership. Otherwise empty.
  std::string obstacle;
  /// * The command that has been running on this member for a second or more, and the id of its entry for `flotilla skip`.
  /// Otherwise both are empty.
  std::string slow_command;
  std::string slow_entry;

  /// A command whose calls fail, and whose timers wait.
  struct SuspendedCommand {
    std::string command;
    std::string caller;  ///< only the calls of this caller fail; empty if all do
    /// If true, it stays suspended until `flotilla resume`. Otherwise it has kept crashing the members, and is also resumed once
    /// all voters run another build.
    bool is_by_operator = false;
  };
  /// * Sorted by command.
  std::vector<SuspendedCommand> suspended_commands;
};

/// The name of the enumerator, such as "leader".
std::string_view to_string(Role role) noexcept;
std::string_view to_string(Unwritten unwritten) noexcept;
std::string_view to_string(Status::Step::Kind kind) noexcept;
std::string_view to_string(Status::Step::State state) noexcept;

}  // namespace flotilla
