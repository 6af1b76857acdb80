// The trees of the last commit, for reading ahead. A write transaction shares all pages that it has not changed yet
// with that commit, so these trees show which pages it will need.
#pragma once

#include <string_view>

#include "engine/lmdb/lmdb.hpp"
#include "engine/pairs/lmdb_pairs.hpp"

namespace flotilla::state {

/// It holds a read transaction, which keeps LMDB from reusing pages, so it should not live long.
class CommittedTrees {
 public:
  explicit CommittedTrees(MDB_env* env) noexcept {
    const auto* const map = static_cast<const std::string_view*>(mdb_env_get_userctx(env));  // Environment::map()
    if (map != nullptr && !map->empty() && mdb_txn_begin(env, nullptr, MDB_RDONLY, &txn_) == 0)
      pairs_.begin(txn_, *map);
  }
  CommittedTrees(const CommittedTrees&) = delete;
  CommittedTrees& operator=(const CommittedTrees&) = delete;
  ~CommittedTrees() {
    if (txn_ != nullptr) mdb_txn_abort(txn_);
  }

  /// The depth is 0 if the tree is not known.
  MappedTree of(MDB_dbi dbi) noexcept { return pairs_.tree_of(dbi); }

 private:
  MDB_txn* txn_ = nullptr;
  MappedPairs pairs_;
};

}  // namespace flotilla::state
