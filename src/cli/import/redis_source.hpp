// Finds the servers that hold the data behind the address that `import-redis` gets.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/import/redis_client.hpp"

namespace flotilla::cli {

struct SourceWords {
  std::string address;  ///< HOST:PORT, or a URL
  std::string user;
  std::string password_file;
  std::string master;
  std::string sentinel_password_file;
  bool only_this = false;
};

struct RedisSource {
  struct Shard {
    std::string address;
    RedisClient client;
  };
  std::string name;  ///< without a password
  std::vector<Shard> shards;
  std::optional<std::string> database;  ///< the only one to copy
  bool is_part = false;                 ///< of a cluster, whose other servers are left out
  std::optional<Error> why_part;        ///< unless the words have asked for that
};

Result<RedisSource> find_source(const SourceWords& words);

/// Returns "unknown" if INFO does not have the field. `name` includes the colon.
Result<std::string> field_of(RedisClient& server, std::string_view name);

}  // namespace flotilla::cli
