// Describes the commands and the queries of a running program, for tools that lack their C++ types.
#pragma once

#include <string>
#include <vector>

#include "flotilla/client.hpp"

namespace flotilla::model {

struct Function {
  std::string name;
  bool is_typed = false;  ///< otherwise, it takes any bytes and returns bytes
  /// Types as the stored schema writes them, such as `struct(id:u64,name:text)`. The result is empty for `void`.
  std::vector<std::string> parameters = {};
  std::string result = {};
  std::string shape = {};  ///< see CommandTypes::shape
};

/// Both lists are sorted by name.
struct Functions {
  std::vector<Function> commands;
  std::vector<Function> queries;
};

/// Return what the caller, or the client's token, may call. A member of version 1.0 answers a client with version_unsupported.
[[nodiscard]] Result<Functions> functions_of(DB& db, const detail::Caller& caller = {});
[[nodiscard]] Result<Functions> functions_of(Client& client);

}  // namespace flotilla::model
