// Internal: how the built-in servers ask the port whom to admit. Applications must not use this header.
#pragma once

#include <string_view>

#include "flotilla/stream.hpp"

namespace flotilla::detail {

/// Tells the port that one of its servers has a token or a password. Thread: any.
void add_client_credential(StreamMux& port);

// These return why the client is refused, or an empty text. Call them on the thread that serves the stream.

/// For a client without a credential. `is_forwarded`: a proxy acts for it, so the owner of the connection proves nothing.
std::string_view refuse_anonymous(const Stream& stream, bool is_forwarded = false);
/// For a client that has sent a token or a password.
std::string_view refuse_credential(const Stream& stream);

}  // namespace flotilla::detail
