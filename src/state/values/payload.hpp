// Payloads of command and session entries. FORMAT.md describes the bytes.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/codec.hpp"
#include "flotilla/error.hpp"
#include "flotilla/types.hpp"
#include "raft/entry.hpp"
#include "state/values/client_call.hpp"

namespace flotilla::state {

/// Identifies one call. It is never reused, so a command takes effect once, however many copies of it reach the log.
struct CallId {
  std::uint64_t session = 0;   ///< a random number, unique in the cluster; 0: the call has no session
  std::uint64_t sequence = 0;  ///< 1, 2, 3, ... within the session

  friend auto operator<=>(const CallId&, const CallId&) = default;
};

/// The name that the application has given to its request (CallOptions::request_id).
struct RequestName {
  std::string_view id;       ///< empty: the request has no name
  std::uint64_t memory = 0;  ///< microseconds of log time for which the request is remembered; 0: it is a timer
  /// If it is not 0, the command runs only in an entry with an earlier log time, and the request is remembered until
  /// then. So a copy of the call cannot run again, however late it arrives.
  std::uint64_t until = 0;
  std::optional<ClientTurn> turn = {};
  std::optional<ClientCall> repeats = {};  ///< only if `id` is empty

  /// The call as which a client's session remembers this request; nullptr if none does.
  const ClientCall* in_session() const noexcept {
    return repeats ? &*repeats : turn && id.empty() ? &turn->call : nullptr;
  }
  /// Whether a repetition gets the result of the first call.
  bool is_remembered() const noexcept { return (!id.empty() && memory != 0) || in_session() != nullptr; }
  bool is_timer() const noexcept { return !id.empty() && memory == 0; }
  bool is_late_at(std::uint64_t time) const noexcept { return until != 0 && until <= time; }
};
inline constexpr std::size_t request_id_bytes_max = 255;

/// The named token with which a command was called, and the caller's types.
struct CallerName {
  std::string_view name = {};  ///< empty: there is none
  std::uint64_t id = 0;        ///< see StoredToken::id
  /// It is a standard command, which needs no right of its own, but may use only the token's tables.
  bool is_confined = false;
  /// See TokenSecret::id(). Only calls of earlier releases may lack it.
  std::optional<std::uint64_t> secret = {};
  /// The signature that the arguments have, if they are not in the types of the member that has made the call. A caller without a
  /// token may have one too.
  std::string_view signature = {};
};
/// A command with a caller travels as the arguments of this one. No program can register such a name.
inline constexpr std::string_view envelope_name = "named tokens@2";
inline constexpr std::size_t envelope_args = 2;

/// A decoded command. Its views point into the payload.
struct CommandPayload {
  CallId call;
  std::uint64_t acknowledged_below = 0;  ///< the caller has the results of all sequences below this
  std::string_view name;
  std::vector<std::string_view> args;
  RequestName request;
  std::string_view
      content;  ///< name and arguments as they are encoded; only set for a timer or a request that is remembered
  CallerName caller = {};
  bool has_strict_wrapper = false;  ///< FORMAT.md#entries-of-earlier-releases
};

/// Largest number of arguments of one command.
inline constexpr std::size_t args_max = 65'536;

/// Requires: there are at most args_max arguments, including envelope_args if there is a caller, and the request id has at most request_id_bytes_max bytes.
SharedBytes encode_command(const CallId& call, std::uint64_t acknowledged_below, std::string_view name,
                           std::span<const std::string_view> args, const RequestName& request = {},
                           const CallerName& caller = {});
/// The name and the arguments, as they are in the payload of a command.
std::string encode_content(std::string_view name, std::span<const std::string_view> args);
/// Returns the payload of the entry that runs the command of a timer.
SharedBytes encode_timer(std::string_view id, std::string_view content);
/// Size of what encode_command() returns.
std::size_t encoded_command_bytes(std::string_view name, std::span<const std::string_view> args,
                                  const RequestName& request = {}, const CallerName& caller = {});
/// Returns nullopt if the payload is malformed.
std::optional<CommandPayload> decode_command(std::string_view payload);
/// The same, but reuses the memory of `command`. If the payload is malformed, returns false and leaves `command`
/// unspecified.
[[nodiscard]] bool decode_command(std::string_view payload, CommandPayload& command);

/// The name in a command payload; empty if the payload is malformed.
std::string_view command_name(std::string_view payload);

/// The shapes of the parameters of typed commands (flotilla/detail/type_info.hpp), by the labels of the commands.
using Shapes = std::map<std::string, std::string, std::less<>>;

/// Registers a session of one run of a member. This ends all earlier sessions of that member.
struct SessionPayload {
  NodeId node_id;
  std::uint64_t incarnation = 0;
  std::uint64_t session = 0;
  /// Labels of the commands that the member has, sorted and without duplicates. At most Commands::commands_max.
  std::vector<std::string> commands;
  Shapes shapes = {};
};
/// Whether a member can read the payload of an entry of this type. Reuses the memory of `command`.
[[nodiscard]] bool is_readable(const raft::Entry& entry, CommandPayload& command);

/// Appends the number of names, then the names.
void encode_names(std::string& out, const std::vector<std::string>& names);
std::string encode_session(const SessionPayload& session);
std::optional<SessionPayload> decode_session(std::string_view payload);
/// Reads what encode_names() has written. Returns nullopt if that is malformed, has too many names, or is not sorted.
std::optional<std::vector<std::string>> decode_names(Decoder& in);
/// The shapes are the rest of a payload or row.
void encode_shapes(std::string& out, const Shapes& shapes);
std::optional<Shapes> decode_shapes(Decoder& in);

/// What a caller gets for a command or a session entry once it is applied.
struct Outcome {
  CallId call;  ///< the sequence of a session entry is 0
  Index index;
  Term term;
  Result<Bytes> result;
};

}  // namespace flotilla::state
