// How `import-redis` copies a stream. It does not use RESTORE, because a stream may be larger than a log entry.
#pragma once

#include <string>
#include <vector>

#include "cli/import/redis_client.hpp"

namespace flotilla::cli {

/// Returns the commands that make a stream with its groups, consumers and pending entries. `stream` is the reply to
/// XINFO STREAM key FULL COUNT 0, which Redis has since version 6.
std::vector<RedisClient::Words> commands_for_stream(const std::string& key, const RedisReply& stream);

}  // namespace flotilla::cli
