// Calls of a Client that only the library and the program `flotilla` need.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "client/protocol.hpp"
#include "flotilla/client.hpp"
#include "state/values/skipped.hpp"

namespace flotilla::client {

/// Returns the names of the tables with sorted duplicates.
Result<std::vector<std::string>> tables_with_duplicates(Client& client);

/// Works like model::arguments_from_words(), but the words may leave out fields that an earlier program lacked. Only the member knows those.
Result<EncodedWords> encode_words(Client& client, const model::Function& function, bool is_query,
                                  const std::vector<std::string>& words);

/// These send an encoded detail::ConsumerRequest. The member may take `wait` longer than ClientOptions::timeout.
void ask_about_consumer(Client& client, Bytes request, std::chrono::milliseconds wait, Completion done);
Result<Bytes> ask_about_consumer(Client& client, Bytes request, std::chrono::milliseconds wait);

/// Asks the leader to log a decision that fails this entry; see services::Change.
Result<void> skip(Client& client, const state::EntryId& entry);

/// Asks it to log a decision that suspends or resumes this command.
Result<void> set_suspended(Client& client, std::string command, bool is_suspended);

/// Tells the member of this client.
Result<void> announce_stop(Client& client, StopIntent intent, CallOptions call);

/// Like Client::backup(), but passes the bytes to `take`, in order.
Result<void> stream_backup(Client& client, std::function<Result<void>(std::string_view)> take,
                           std::function<void(std::uint64_t, std::uint64_t)> progress, Consistency consistency);

/// Runs a query that sends its result in parts, and passes those to `take`, in order. They are complete only if this
/// call succeeds. Without a timeout in `options`, the query may run for 24 days.
Result<model::Answer<Bytes>> query_in_parts(Client& client, std::string_view name, std::vector<Bytes> args,
                                            const model::QueryOptions& options,
                                            std::function<Result<void>(std::string_view)> take);

}  // namespace flotilla::client
