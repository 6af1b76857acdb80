// Writes to the reserved table that belong to no log entry.
#pragma once

#include <functional>
#include <string_view>

#include "engine/pairs/direct_txn.hpp"
#include "state/rows/rows.hpp"
#include "state/txn/environment.hpp"

namespace flotilla::state {

/// Changes rows of the reserved table in a transaction of their own. `write` returns LMDB's code. It is called again if
/// LMDB refuses the commit (see commit_writes()). `doing` names the operation in an error.
inline Result<void> change_rows(const Environment& env, std::string_view doing,
                                const std::function<int(const Rows&)>& write) {
  const int code = DirectTxn(env.handle(), env.reserved()).run_and_commit([&](DirectTxn& txn) {
    return write(Rows(txn, env.reserved()));
  });
  return code == 0 ? Result<void>() : fail(lmdb::error_of(code, doing));
}

}  // namespace flotilla::state
