// Defers the entries of unique indexes while update_many() or a commit stores its rows.
//
// One of these rows may take a unique key that a later one gives up. For example, two users swap their names: whichever
// is stored first would collide with the other. So each write removes its old entries at once, but only claims its new
// ones. After the last row, settle() checks and stores the claims in order, which also finds two claims for the same
// key.
//
// Invariant: a claim is added to, and settled by, the innermost UniqueClaims of the thread.
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "base/assert.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::state {

/// Thread: apply.
class UniqueClaims {
 public:
  /// Throws model::Duplicate if another row has the key.
  using Check = std::function<void()>;

  UniqueClaims() noexcept : outer_(std::exchange(current(), this)) {}
  UniqueClaims(const UniqueClaims&) = delete;
  UniqueClaims& operator=(const UniqueClaims&) = delete;
  ~UniqueClaims() { current() = outer_; }

  /// Returns nullptr unless update_many() or a commit is storing its rows.
  static UniqueClaims*& current() noexcept {
    static thread_local UniqueClaims* claims = nullptr;
    return claims;
  }
  void add(const WriteTable& index, KeyValue entry, Check check) {
    FLOTILLA_ASSERT(current() == this);
    claims_.push_back({index, Bytes(entry.first), Bytes(entry.second), std::move(check)});
  }
  void settle() {
    FLOTILLA_ASSERT(current() == this);
    for (Claim& claim : claims_) {
      claim.check();
      claim.index.put(claim.key, claim.value);
    }
  }

 private:
  struct Claim {
    WriteTable index;
    Bytes key;
    Bytes value;
    Check check;
  };

  UniqueClaims* const outer_;
  std::vector<Claim> claims_;
};

}  // namespace flotilla::state
