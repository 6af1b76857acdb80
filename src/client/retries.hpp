// Which calls a client may send again, and after which errors.
#pragma once

#include <string_view>

#include "client/protocol.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/error.hpp"
#include "flotilla/model/tokens.hpp"
#include "services/change.hpp"

namespace flotilla::client {

/// Whether the member has refused a call for its types.
inline bool has_other_types(const Error& error) {
  return detail::cause_of(error).has(detail::Cause::other_types);
}

/// Whether a command that ends with this error has not run on this member.
inline bool was_refused(const Error& error) {
  for (const Errc code :
       {Errc::unknown_command, Errc::entry_too_large, Errc::overloaded, Errc::disk_full, Errc::map_full,
        Errc::no_leader, Errc::timeout, Errc::shutting_down, Errc::stopped, Errc::proposal_dropped, Errc::session_full,
        Errc::diverged, Errc::closed, Errc::wrong_cluster}) {
    if (error == code) return true;
  }
  return model::is_unknown_token(error) || has_other_types(error);
}

/// Whether a member ended the call only because it is being closed. It may be back soon.
inline bool is_closing(const Error& error) {
  return error == Errc::shutting_down || error == Errc::closed || error == Errc::outcome_unknown;
}

/// Why a client leaves the member that has ended a call like this. The errors of other calls quote it, so it must say nothing
/// about their outcome.
inline Error reason_to_leave(const Error& error) {
  return error == Errc::outcome_unknown ? Error(error.code(), "it did not complete an earlier call") : error;
}

/// Whether another member can probably do what this one cannot.
inline bool is_of_member(const Error& error) {
  return error == Errc::stopped || error == Errc::diverged || error == Errc::proposal_dropped;
}

/// Whether a read has failed because the member's own copy of a pair is damaged.
inline bool has_met_damage(const Error& error) {
  return detail::cause_of(error).has(detail::Cause::wrong_checksum);
}

inline bool works_anywhere(Ask kind) {
  return kind != Ask::compact && kind != Ask::checkpoint && kind != Ask::content && kind != Ask::announce_stop;
}

/// A member that was paused may still carry out its copy of such a change, and so undo later ones. The success of a second
/// copy would hide that from the caller.
inline bool sets_all_members(Ask kind, std::string_view body) {
  const auto change = kind == Ask::change ? services::decode_change(Decoder(body).bytes()) : std::nullopt;
  return change && change->kind == services::Change::Kind::configure;
}

}  // namespace flotilla::client
