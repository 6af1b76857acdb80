// Reads the Redis commands in a log entry. lib/redis/FORMAT.md#log-entries
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace flotilla::cli {

/// The views point into the arguments of the entry.
struct RedisEntry {
  struct Command {
    std::string name;  ///< in upper case; printable
    std::vector<std::string_view> args;

    /// Compares the name in either case, as Redis does.
    bool is(std::string_view other) const;
  };
  std::string_view database;
  std::vector<Command> commands;
};

/// Returns nothing if the entry belongs to another command, is malformed, or has no Redis command.
std::optional<RedisEntry> decode_redis_entry(std::string_view name, std::span<const std::string_view> args);

}  // namespace flotilla::cli
