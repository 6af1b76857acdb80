// Timers as the command line and the console show them. Applications must not use this.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/detail/type_tree.hpp"
#include "flotilla/txn.hpp"
#include "flotilla/types.hpp"

namespace flotilla::detail {

/// Takes the name of a command and an id after which to begin. Both may be empty.
inline constexpr std::string_view failed_timers_query = "__failed_timers";

// Clients decode these structures, so their fields keep this order.

struct FailedTimer {
  ReadTxn::Timer timer;
  LogTime failed_at;
  std::uint64_t index = 0;  ///< of the entry that ran it
  std::uint16_t code = 0;   ///< an Errc
  std::string message;
  std::string parameters;  ///< the meanings that its command declared then, as a tuple; empty if it is not typed
};

struct FailedTimerPage {
  std::vector<FailedTimer> timers;
  Bytes next;                  ///< the next page begins after this id; empty if there is none
  std::uint64_t revision = 0;  ///< changes with each retry and each drop
};

/// Returns each argument as JSON; nullopt unless they fit `parameters`, which is the meaning of a tuple.
inline std::optional<std::vector<std::string>> typed_arguments(const ReadTxn::Timer& timer,
                                                               std::string_view parameters) {
  const auto types = TypeTree::parse(parameters);
  if (!types || types->parts.size() != timer.args.size()) return std::nullopt;
  std::vector<std::string> arguments;
  for (std::size_t at = 0; at < timer.args.size(); ++at) {
    const auto argument = json_of_value(types->parts[at], timer.args[at]);
    if (!argument) return std::nullopt;
    arguments.push_back(*argument);
  }
  return arguments;
}

}  // namespace flotilla::detail
