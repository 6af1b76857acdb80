// Decisions: log entries that make earlier entries fail, or that suspend a command (FORMAT.md#decisions).
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/types.hpp"
#include "raft/entry.hpp"
#include "state/values/skipped.hpp"

namespace flotilla::state {

/// A call that has crashed the members.
struct CrashingInput {
  std::string command;
  std::uint64_t hash = 0;             ///< see hash_of_input()
  std::vector<std::uint64_t> builds;  ///< the call is refused while a voter runs one of these
  std::string caller = {};            ///< empty for the application itself

  bool has_crashed(const std::vector<std::uint64_t>& running) const {
    return std::ranges::find_first_of(running, builds) != running.end();
  }
};
std::uint64_t hash_of_input(std::string_view command, std::span<const std::string_view> args);

struct Decision {
  /// The numbers are in the log.
  enum class Kind : std::uint8_t {
    // Only earlier releases have logged these two. They change nothing but the row that remembers the newest decision.
    choose = 1,
    reopen = 2,
    fail = 3,          ///< the entry fails without running, because it crashes or hangs the members
    abstain = 4,       ///< an operator asks the members not to run the entry; this settles nothing yet
    dispute = 5,       ///< the entry fails, because the members have computed different outcomes, or lack its command
    fail_command = 6,  ///< like `fail`, but this crash has suspended the command, so its later calls fail too
    suspend = 7,  ///< an operator suspends the command, and its logged calls fail if no leader can have answered them
    resume = 8,   ///< an operator ends a suspension, and has the crashes of the command forgotten
  };
  Kind kind = Kind::fail;
  bool is_by_operator = false;
  Index entry;
  std::uint64_t digest = 0;  ///< only set by earlier releases, like the next field
  NodeId member;
  std::vector<EntryId> skipped;  ///< the entry, and the later calls that fail with it
  CrashingInput input;           ///< its `command` is that of the entry, if the leader still knew it
  // These are of the entry that holds the decision:
  Index index;
  std::uint64_t time = 0;

  static constexpr std::size_t skipped_max = 65'536;
  bool fails_entries() const { return kind == Kind::fail || kind == Kind::dispute || (suspends() && !skipped.empty()); }
  bool suspends() const { return kind == Kind::fail_command || kind == Kind::suspend; }
};

/// Returns the payload of a `noop` entry.
std::string encode(const Decision& decision);
/// Returns nullopt if the entry holds no decision.
std::optional<Decision> decision_in(const raft::Entry& entry);

/// What the database remembers of decisions.
struct Decided {
  Decision newest;  ///< never of the kind `abstain`, and without `skipped`
  std::vector<CrashingInput> inputs;
  std::vector<std::string> suspended = {};  ///< by an operator

  /// A command is suspended for a caller after this many different inputs of that caller have crashed the members. It is
  /// suspended for all if that caller is the application, or after inputs of this many named callers. All visitors share one name,
  /// so they can only suspend it for themselves.
  static constexpr std::size_t crashes_max = 3;
  /// `builds` are those that the voters run. With an empty `caller`, this says whether the command is suspended for all.
  bool suspends(std::string_view command, std::string_view caller, const std::vector<std::uint64_t>& builds) const;
  bool is_suspended_by_operator(std::string_view command) const { return std::ranges::contains(suspended, command); }

  /// If more inputs crash the members, the oldest is forgotten.
  static constexpr std::size_t inputs_max = 256;
  /// Returns what to remember after this decision. `before` may be nullptr.
  static Decided after(const Decided* before, Decision decision);
};
/// Whether the command can be suspended. The library's own ones cannot.
bool may_suspend(std::string_view command);
std::string encode(const Decided& decided);
std::optional<Decided> decode_decided(std::string_view bytes);

}  // namespace flotilla::state
