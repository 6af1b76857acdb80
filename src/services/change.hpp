// Requests to change the members or the leader, or to log a decision. member/leader carries them out. net/PROTOCOL.md#changes
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/error.hpp"
#include "flotilla/status.hpp"
#include "raft/core.hpp"
#include "services/administration.hpp"
#include "state/values/skipped.hpp"

namespace flotilla::services {

struct Change {
  enum class Kind : std::uint8_t {
    join = 0,  ///< members[0] asks for itself; if it already is a member, only its address counts
    add_learner = 1,
    promote = 2,
    remove = 3,
    replace = 4,
    configure = 5,
    transfer = 6,
    skip = 8,     ///< the command of `entry` hangs or crashes the members, and is to fail
    suspend = 9,  ///< calls of `command` are to fail, and its timers to wait
    resume = 10,
  };
  Kind kind = Kind::configure;
  /// The member to promote or to remove. replace: the old member. transfer: the leader, or 0 if it is not known yet.
  /// join: the member that had this address before, or 0; the leader has checked that it is no longer there.
  NodeId id;
  NodeId to;  ///< transfer: the new leader; 0 for any
  std::vector<MemberInfo>
      members;  ///< join, add_learner, replace: the new member; configure: all members, sorted by id
  /// configure: the members that the caller could see. A change that arrives late must not undo what has happened since.
  /// If it is empty, nothing is checked.
  std::vector<MemberInfo> seen = {};
  state::EntryId entry = {};
  std::string command = {};

  static Change join(MemberInfo member);
  static Change add_learner(NodeId id, Address address);
  static Change promote(NodeId id);
  static Change remove(NodeId id);
  static Change replace(NodeId old, MemberInfo replacement);
  static Change configure(std::vector<MemberInfo> members, std::vector<MemberInfo> seen = {});
  static Change transfer(std::optional<NodeId> to);
  static Change skip(const state::EntryId& entry) { return {Kind::skip, {}, {}, {}, {}, entry}; }
  static Change suspend(std::string command) { return {Kind::suspend, {}, {}, {}, {}, {}, std::move(command)}; }
  static Change resume(std::string command) { return {Kind::resume, {}, {}, {}, {}, {}, std::move(command)}; }

  bool is_decision() const { return kind == Kind::skip || names_command(); }
  bool names_command() const { return kind == Kind::suspend || kind == Kind::resume; }

  friend bool operator==(const Change&, const Change&) = default;
};

/// net/PROTOCOL.md#changes
std::string encode(const Change& change);
/// Returns nullopt for a malformed change, a join, and everything that refuse_unsent() refuses.
std::optional<Change> decode_change(std::string_view bytes);

/// Returns why a change is too large to be sent, or nullopt.
std::optional<Error> refuse_unsent(const Change& change);

/// The answer of a leader.
struct ChangeAnswer {
  enum class Verdict : std::uint8_t {
    done = 0,      ///< it has already taken effect
    appended = 1,  ///< the last step is in the log, at `position`
    begun = 2,     ///< a part of it was done; repeat the change
    later = 3,     ///< nothing was done yet; repeat the change
    refused = 4,   ///< nothing was done, and repeating does not help
  };
  Verdict verdict = Verdict::later;
  raft::Core::Position position;
  Error reason{Errc::overloaded, std::string()};  ///< later, refused: the reason; begun: what the change waits for
};

inline constexpr std::uint8_t change_frame = 3;
inline constexpr std::uint8_t change_answer_frame = 4;

net::Frame change_to_frame(std::uint64_t attempt, const Change& change);
net::Frame change_answer_to_frame(std::uint64_t attempt, const ChangeAnswer& answer);
struct ReceivedChangeAnswer {
  std::uint64_t attempt = 0;
  ChangeAnswer answer;
};
/// Returns nullopt if `frame` is malformed.
std::optional<ReceivedChangeAnswer> decode_change_answer(const net::ReceivedFrame& frame);

/// Answers members whose hello names this cluster, and disconnects all others.
Request change_request(std::function<ChangeAnswer(const Change&)> carry_out);

}  // namespace flotilla::services
