// Internal: how the built-in servers end the queries of a client that has gone. Applications must not use this header.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "flotilla/detail/long_jobs.hpp"
#include "flotilla/stream.hpp"

namespace flotilla::detail {

enum class PeerState : std::uint8_t {
  present,
  silent,  ///< it has closed the connection, or only its own direction. Only a write shows which
  gone
};
/// Takes no bytes from the stream. Thread: any.
PeerState state_of_peer(const Stream& stream);

/// These work like DB::query(), but fail with `closed` once the caller has gone.
Result<model::Answer<Bytes>> run_query(DB& db, std::string_view name, const std::vector<Bytes>& args,
                                       const model::QueryOptions& options, const Abandoned& abandoned);
void start_query(DB& db, std::string_view name, std::vector<Bytes> args, const model::QueryOptions& options,
                 AnswerCompletion done, Abandoned abandoned);

}  // namespace flotilla::detail
