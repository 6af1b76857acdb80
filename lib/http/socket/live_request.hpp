// Reads the messages that a client sends to /live. All errors are invalid_argument.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "flotilla/answer.hpp"
#include "flotilla/error.hpp"
#include "flotilla/types.hpp"

namespace flotilla::http {

struct LiveRequest {
  enum class Kind : std::uint8_t { command, query, sql, stop };

  std::uint64_t id = 0;
  Kind kind = Kind::stop;
  std::string name;       ///< the name of the command or query
  std::string body;       ///< as for POST /commands/NAME, POST /queries/NAME or POST /sql
  std::string signature;  ///< from which the client was generated
  Index at_least;
  bool wants_type = false;
  std::string request_id;                   ///< of a command
  std::optional<model::QueryOptions> once;  ///< is set for a query or statement that is not live
};

/// The first message of a socket.
struct LiveHello {
  std::string token;
  bool takes_parts_and_patches = false;
};

Result<LiveHello> parse_live_hello(std::string_view message);
Result<LiveRequest> parse_live_request(std::string_view message);

}  // namespace flotilla::http
