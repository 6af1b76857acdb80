// The code that /commands/NAME and /live share.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "flotilla/detail/host.hpp"
#include "http/exchange/exchange.hpp"

namespace flotilla::http {

/// An unknown command has no types.
model::Function command_named(const DB& db, const std::string& name);

/// Reads the arguments of a call by `caller` from their JSON. If the client gets its result in other types, `function` becomes those.
Result<Call> call_from_json(const Exchange& exchange, const model::Caller& caller, model::Function& function,
                            std::string_view body, std::string_view signature);

/// Fails with already_applied if JSON cannot carry the result.
Result<std::string> command_result_as_json(const model::Function& function, const Bytes& result);

}  // namespace flotilla::http
