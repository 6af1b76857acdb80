// How a remote client numbers its calls (docs/design.md, "Sessions of clients"). The numbers travel in the request id, so that
// every interface carries them. docs/http.md#sessions describes that text.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "flotilla/error.hpp"

namespace flotilla::state {

/// The client chooses it. Five bytes say in which second it expires, with the highest first, and the others are random.
struct ClientSessionId {
  std::array<unsigned char, 16> bytes = {};

  /// `expires` is a log time.
  static ClientSessionId random(std::uint64_t expires);
  /// Requires: `stored` has 16 bytes.
  static ClientSessionId of(std::string_view stored);
  std::string_view view() const { return {reinterpret_cast<const char*>(bytes.data()), bytes.size()}; }
  std::uint64_t expires() const;

  friend bool operator==(const ClientSessionId&, const ClientSessionId&) = default;
};

struct ClientCall {
  ClientSessionId session;
  std::uint64_t number = 0;  ///< 1, 2, 3, ...
};

/// What the owner of a session says about a call when it sends it.
struct ClientTurn {
  /// A number is less than this far above `answered_below`.
  static constexpr std::uint64_t window = 1024;

  ClientCall call;
  std::uint64_t answered_below = 0;  ///< nobody will ask for the results of lower numbers again
  /// The newest earlier call that has no answer yet, or 0. It is nullopt if the calls of the session need no order.
  std::optional<std::uint64_t> after = {};
};

/// The parts of a request id.
struct RequestParts {
  std::optional<ClientTurn> turn = {};
  std::optional<ClientCall> repeats = {};  ///< the call whose outcome was unknown
  std::string_view name = {};              ///< the end of the id, if the caller has named the request itself

  /// Any text is valid, because what has no other form is a name.
  static RequestParts of(std::string_view id);
};
std::string request_id_of(const ClientTurn& turn, std::string_view name = {});

// The two errors that a client handles itself. Their calls have not run.

/// The client sends the call again once the earlier ones have their answers.
Error out_of_turn();
bool is_out_of_turn(const Error& error);
/// `expires` is a log time that a new session may have.
Error session_ended(std::uint64_t expires);
/// Returns that time, or nullopt for any other error.
std::optional<std::uint64_t> expiry_after_session_ended(const Error& error);

}  // namespace flotilla::state
