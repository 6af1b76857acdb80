// The code that /commands/NAME and /live share.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "http/exchange/exchange.hpp"

namespace flotilla::http {

/// An unknown command has no types.
model::Function command_named(const DB& db, const std::string& name);

/// Reads the arguments of a call by `caller` from their JSON.
Result<std::vector<Bytes>> command_arguments(const Exchange& exchange, const model::Caller& caller,
                                             const model::Function& function, std::string_view body);

/// Fails with already_applied if JSON cannot carry the result.
Result<std::string> command_result_as_json(const model::Function& function, const Bytes& result);

}  // namespace flotilla::http
