// The code that /commands/NAME and /live share.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/detail/host.hpp"
#include "http/exchange/exchange.hpp"

namespace flotilla::http {

using SharedFunction = std::shared_ptr<const model::Function>;

std::vector<SharedFunction> commands_of(const DB& db);
/// An unknown command has no types.
SharedFunction command_named(const Exchange& exchange, const std::string& name);

/// Reads the arguments of a call by `caller` from their JSON. If the client gets its result in other types, `function` becomes those.
Result<Call> call_from_json(const Exchange& exchange, const model::Caller& caller, SharedFunction& function,
                            std::string_view body, std::string_view signature);

/// Fails with already_applied if JSON cannot carry the result.
Result<std::string> command_result_as_json(const model::Function& function, const Bytes& result);

}  // namespace flotilla::http
