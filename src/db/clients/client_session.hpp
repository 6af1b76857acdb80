// Serves the programs that use a database without being members (flotilla/client.hpp). Each connection is one session.
#pragma once

#include "flotilla/stream.hpp"

namespace flotilla::detail {
class DbImpl;
}

namespace flotilla::db {

/// `db` must outlive the threads of the stream.
void serve_client(detail::DbImpl& db, Stream stream, bool needs_token = false);

}  // namespace flotilla::db
