// Returns to an earlier moment: replay() rebuilds the database as it was after an earlier log entry. explain() says
// what one entry did.
//
//   #include <iostream>
//   #include <flotilla/flotilla.hpp>
//   #include <flotilla/replay.hpp>
//   #include <flotilla/standard.hpp>
//
//   const flotilla::Commands commands = flotilla::standard_commands();
//   auto db = flotilla::DB::open(options, commands).value();
//   db.command("put", {"accounts", "alice", "90"}).get().value();
//   const flotilla::Index before = db.barrier().get().value();
//   db.command("remove", {"accounts", "alice"}).get().value();  // a mistake
//   if (!db.close()) std::cerr << "the member still runs\n";
//
//   flotilla::ReplayOptions past;
//   past.member_dir = options.data_dir;
//   past.new_dir = "before the mistake";
//   past.last_index = before;
//   flotilla::replay(past, commands).value();
//   options.data_dir = past.new_dir;
//   auto old = flotilla::DB::open(options, commands).value();
//   std::cout << "alice had " << old.get("accounts", "alice").value().value() << "\n";
//
// Both functions read the log of a stopped member, and run its commands again on an older database. The log
// keeps only the newest entries (Options::trailing_entries). With a backup, you can return to every later entry that
// the log still has.
//
// Each command must have the same effect as when it first ran. The log has digests of these effects. If a command has a
// different one now, the functions fail with `diverged`, and the message names the command.
//
// The subcommands `flotilla replay` and `flotilla explain` do the same. They need a program that has your commands, whose main()
// returns `flotilla::run_command_line(argc, argv, my_commands())`. This header includes command_line.hpp, which declares that.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "flotilla/command.hpp"
#include "flotilla/command_line.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "flotilla/status.hpp"
#include "flotilla/txn.hpp"
#include "flotilla/types.hpp"
#include "flotilla/write.hpp"

namespace flotilla {

struct ReplayOptions {
  /// Data directory of a stopped member, or a copy of it. It is never changed.
  std::filesystem::path member_dir = {};
  /// The backup to begin with (DB::backup()). It must come from the same cluster. Default: the last checkpoint of the
  /// database in `member_dir`. If that is too new, and the log still has entry 1, all commands run again on an empty
  /// database.
  std::filesystem::path backup = {};

  // ---- For replay() only.

  /// The new or empty directory for the result. It must not be inside `member_dir`.
  std::filesystem::path new_dir = {};
  /// The last entry to include, and the latest log time (WriteTxn::time()) of an entry to include. Default: all entries
  /// that are known to be committed.
  std::optional<Index> last_index = {};
  std::optional<LogTime> last_time = {};
  /// Also includes the last entries of the log, which may not be committed, as `flotilla recover` does. Use it only if
  /// the old cluster is given up, and with the member that has the newest log.
  bool include_uncertain = false;

  // ---- As in Options.

  /// Accepts commands that have a different effect than when they first ran. This shows what changed commands would
  /// have done. It also helps if their old functions are lost.
  bool accept_changed_replay = false;
  std::size_t map_size = Options().map_size;
  LogSink log_sink = {};
};

struct Replayed {
  Index index;   ///< the last entry that the new database includes
  LogTime time;  ///< its log time
  /// Log time of the next entry, which was left out; nullopt if no later entry is known to be committed.
  std::optional<LogTime> next_time;
  /// If there is no such entry: how many entries were left out because this member does not know whether they were
  /// committed. Another member may have reported them as successful.
  std::uint64_t uncertain_entries = 0;
  std::uint64_t digest = 0;  ///< of all writes up to `index`
};

/// Makes a new cluster of one member in `new_dir`, with the data as it was after an earlier entry. Open it with
/// DB::open(). The new cluster has an id of its own, so its members never exchange data with those of the old one. It
/// still remembers the named requests up to that entry.
///
/// After an error, `new_dir` is empty except for its lock. Errors: in_use if a member runs in `member_dir`; not_found
/// if the log lacks entries that are needed; invalid_argument if the backup is too new or belongs to another cluster,
/// or if `new_dir` is not empty; diverged; unknown_command; stopped if a command throws StopMember; damaged, disk_full, map_full, io_error.
[[nodiscard]] Result<Replayed> replay(const ReplayOptions& options, const Commands& commands);

/// What a command did.
struct CommandEffect {
  enum class Run : std::uint8_t {
    ran,               ///< the command ran
    repeated_call,     ///< it did not run, because its member sent the call twice and an earlier entry has it
    repeated_request,  ///< it did not run, because an earlier call had the same CallOptions::request_id
    refused,           ///< it did not run; `result` has the reason
  };
  Run run = Run::ran;
  /// The result for the caller.
  Result<Bytes> result;
  /// All changes, in order. If `result` is an error, they were rolled back.
  std::vector<Write> writes;
};

/// One entry of the log.
struct Explanation {
  enum class Kind : std::uint8_t {
    command,        ///< a call of a command
    configuration,  ///< a membership change
    session,        ///< a member registered its start, so that its calls take effect once
    empty,          ///< changes no data, such as the first entry of a new leader
  };
  Index index;
  Term term;
  LogTime time;
  Kind kind = Kind::command;

  // Set only for a command:
  std::string command;      ///< "transfer", or "transfer@2" for version 2 of the command
  std::vector<Bytes> args;  ///< as the caller passed them
  Bytes request_id;         ///< CallOptions::request_id; empty if the request had no name
  bool timer = false;       ///< a timer ran the command, and `request_id` names the timer
  /// What the command did. If it could not run again, this is an error that says why. All other fields are valid even
  /// then, because they come from the log.
  Result<CommandEffect> effect = CommandEffect();

  std::vector<MemberInfo> members;  ///< for a configuration, the members from this entry on
  NodeId member;                    ///< for a session, the member that has started
};

/// Says what the entry `index` is and what it did. To run its command again, this rebuilds the database as it was
/// before the entry, in a directory inside std::filesystem::temp_directory_path(). It removes that directory before it
/// returns.
///
/// Errors: in_use if a member runs in `member_dir`; not_found if the log does not have the entry; damaged, io_error.
[[nodiscard]] Result<Explanation> explain(const ReplayOptions& options, Index index, const Commands& commands);

}  // namespace flotilla
