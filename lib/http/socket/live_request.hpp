// Reads the messages that a client sends to /live. All errors are invalid_argument.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/answer.hpp"
#include "flotilla/error.hpp"
#include "flotilla/types.hpp"

namespace flotilla::http {

struct LiveRequest {
  enum class Kind : std::uint8_t { command, query, sql, read, commit, stop };

  std::uint64_t id = 0;
  Kind kind = Kind::stop;
  std::string name;       ///< the name of the command or query
  std::string body;       ///< as for POST /commands/NAME, POST /queries/NAME, POST /sql or POST /batch/...
  std::string signature;  ///< from which the client was generated
  Index at_least;
  bool wants_type = false;
  std::string request_id;                   ///< of a command or a commit
  std::optional<model::QueryOptions> once;  ///< is set for a query or statement that is not live
};

/// The first message of a socket.
struct LiveHello {
  std::string token;
  bool takes_parts_and_patches = false;
};

Result<LiveHello> parse_live_hello(std::string_view message);
/// A message has one request, or a list of them.
Result<std::vector<LiveRequest>> parse_live_requests(std::string_view message, bool& is_list);

}  // namespace flotilla::http
