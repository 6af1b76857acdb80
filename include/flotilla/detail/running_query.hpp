// The query that runs in a read transaction, for SQL and the servers: who has asked, and how the result gets there. Applications
// must not use this.
#pragma once

#include <string_view>

#include "flotilla/txn.hpp"

namespace flotilla::detail {

class QueryScope;  // src/state/txn/query_scope.hpp

/// If no query runs, it acts like one without a time limit, whose caller has full access.
class RunningQuery {
 public:
  explicit RunningQuery(const ReadTxn& txn) noexcept : txn_(txn) {}

  /// Whether it must end now.
  bool is_over() const;
  /// Whether the caller takes the result in parts.
  bool takes_parts() const;
  /// Sends a part, or returns false while the caller has no room for it. Requires: takes_parts().
  bool offer_part(std::string_view part) const;

  /// Returns the permissions of the caller as bytes for comparing. They are empty for a caller with full access.
  Bytes rights() const;
  [[nodiscard]] Result<void> may_read(std::string_view table) const;

 private:
  const ReadTxn& txn_;
};

/// While this object lives, reads in the transaction are hidden from the running query, so a live query does not depend on them.
class UnnoticedReads {
 public:
  explicit UnnoticedReads(const ReadTxn& txn);
  UnnoticedReads(const UnnoticedReads&) = delete;
  UnnoticedReads& operator=(const UnnoticedReads&) = delete;
  ~UnnoticedReads();

 private:
  ReadTxnState& txn_;
  QueryScope* query_;
};

}  // namespace flotilla::detail
