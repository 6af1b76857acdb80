// Calls of a Client that only the program `flotilla` needs.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/client.hpp"

namespace flotilla::client {

/// A member of version 1.0 cannot tell, and seems to have none.
Result<std::vector<std::string>> tables_with_duplicates(Client& client);

/// Like Client::backup(), but passes the bytes to `take`, in order.
Result<void> stream_backup(Client& client, std::function<Result<void>(std::string_view)> take,
                           std::function<void(std::uint64_t, std::uint64_t)> progress, Consistency consistency);

}  // namespace flotilla::client
