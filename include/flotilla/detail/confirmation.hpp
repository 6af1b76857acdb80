// Lets the servers of `lib` finish a linearizable read. Only for `src` and `lib`: applications must not use this.
//
// After a read barrier, a local transaction may see newer writes that no majority has confirmed yet. So a server reads, and then
// holds its answer until that state is confirmed.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "flotilla/db.hpp"
#include "flotilla/detail/long_jobs.hpp"

namespace flotilla::detail {

/// What a read transaction has seen. It stays valid after the transaction has ended.
struct SeenState {
  Index index;
  std::uint64_t digest = 0;

  static SeenState of(const ReadTxn& txn) { return {txn.index(), txn.digest()}; }
};

/// Whether an answer from this state may be given now. This is cheap, and usually true unless commands are running.
bool is_confirmed(DB& db, const SeenState& seen);
/// Calls `done` once it is, as DB::barrier() does. Errors: those of barrier(); diverged if the member's database was replaced
/// first, so that the read must be repeated.
void when_confirmed(DB& db, const SeenState& seen, std::function<void(Result<void>)> done,
                    const CallOptions& call = {});
/// Runs a query in the newest local state, and blocks this thread until that state is confirmed. After a barrier, that makes the
/// query linearizable.
Result<model::Answer<Bytes>> query_confirmed(DB& db, std::string_view name, const std::vector<Bytes>& args,
                                             const model::Caller& caller, const Abandoned& abandoned);

}  // namespace flotilla::detail
