// Decisions: log entries that make an earlier entry fail, because no majority can agree on it (FORMAT.md#decisions).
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
    fail = 3,     ///< the entry fails without running, because it crashes or hangs the members
    abstain = 4,  ///< an operator asks the members not to run the entry; this settles nothing yet
    dispute = 5,  ///< the entry fails, because the members have computed different outcomes, or lack its command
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

  static constexpr std::size_t skipped_max = 4096;
  bool fails_entries() const { return kind == Kind::fail || kind == Kind::dispute; }
};

/// Returns the payload of a `noop` entry.
std::string encode(const Decision& decision);
/// Returns nullopt if the entry holds no decision.
std::optional<Decision> decision_in(const raft::Entry& entry);

/// What the database remembers of decisions.
struct Decided {
  Decision newest;  ///< never of the kind `abstain`, and without `skipped`
  std::vector<CrashingInput> inputs;

  /// If more inputs crash the members, the oldest is forgotten.
  static constexpr std::size_t inputs_max = 256;
  /// Returns what to remember after this decision. `before` may be nullptr.
  static Decided after(const Decided* before, Decision decision);
};
std::string encode(const Decided& decided);
std::optional<Decided> decode_decided(std::string_view bytes);

}  // namespace flotilla::state
