// Internal: how the built-in servers protect end users from each other. Applications must not use this header.
//
// An end user is a client with a sign-in, or a visitor of a route. The DB itself filters the errors of the commands and queries of a
// sign-in, so a server that passes its caller along needs nothing from this header for those.
#pragma once

#include <cstdint>
#include <string>

#include "flotilla/db.hpp"

namespace flotilla::detail {

/// Whether the caller has a sign-in, and sees the errors of its calls itself.
bool is_end_user(const model::Caller& caller);
/// Returns the same caller for calls that the application makes on its behalf. They get complete errors, and may pass any bytes.
model::Caller through_application(const model::Caller& caller);

/// Returns the error as an end user may see it, and logs what it leaves out. The result passes unchanged a second time.
Error for_end_user(DB& db, const Error& error);
/// The same if the caller is an end user. Other callers get the error as it is.
inline Error for_caller(DB& db, const model::Caller& caller, const Error& error) {
  return is_end_user(caller) ? for_end_user(db, error) : error;
}
/// Returns a random text by which an operator can find an end user's error in the log.
std::string new_error_id();

/// From now on, typed commands refuse an end user's argument that has a string which is not UTF-8.
void require_utf8_from_end_users(DB& db);

/// How many commands the calling thread has passed to any DB.
std::uint64_t commands_of_this_thread();

}  // namespace flotilla::detail
