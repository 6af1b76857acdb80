// Writes to the reserved table that belong to no log entry.
#pragma once

#include <functional>
#include <string_view>

#include "engine/lmdb/writes.hpp"
#include "state/rows/rows.hpp"
#include "state/txn/environment.hpp"

namespace flotilla::state {

/// Changes rows of the reserved table in a transaction of their own. `write` returns LMDB's code. It is called again if
/// LMDB refuses the commit (see commit_writes()). `doing` names the operation in an error.
inline Result<void> change_rows(const Environment& env, std::string_view doing,
                                const std::function<int(const Rows&)>& write) {
  constexpr unsigned refusals_max = 8;
  for (unsigned refusals = 0; refusals < refusals_max; ++refusals) {
    auto txn = lmdb::Txn::begin_write(env.handle());
    if (!txn) return fail(txn.error());
    if (const int code = write(Rows(txn->get(), env.reserved())); code != 0) return fail(lmdb::error_of(code, doing));
    const auto committed = commit_writes(*txn, env.reserved(), refusals);
    if (!committed) return fail(committed.error());
    if (*committed) return {};
  }
  return fail(lmdb::error_of(MDB_PAGE_FULL, doing));
}

}  // namespace flotilla::state
