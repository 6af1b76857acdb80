// What SQL needs to know about a read transaction. Applications must not use this.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::detail {

class QueryScope;  // src/state/txn/query_scope.hpp

/// A live query runs again when something that it has read changes. Of these functions, only check_name() counts as a read.
struct Reading {
  /// The tables that the program has registered. They outlive the object of cache().
  static const decltype(Declarations::tables)& declared(const ReadTxn& txn);
  /// Returns an object that all transactions of this database share. The first call makes it.
  static void* cache(const ReadTxn& txn, std::shared_ptr<void> (*make)());

  using Version = std::pair<std::uint64_t, std::size_t>;
  /// Returns a value that changes when a table is created or the stored schema changes.
  static Version version(const ReadTxn& txn);
  /// The tables to which the stored schema does not apply, including the empty ones that a drop leaves behind.
  static std::vector<std::string> plain_tables(const ReadTxn& txn);
  /// Whether this may be the name of a dropped table, index or total.
  static bool may_be_dropped(const ReadTxn& txn, std::string_view table);
  /// Fails with invalid_argument if this is the old name of a table that has moved.
  static Result<void> check_name(const ReadTxn& txn, std::string_view table);

  /// While this object lives, reads in the transaction are hidden from the running query, so a live query does not depend on them.
  class Unnoticed {
   public:
    explicit Unnoticed(const ReadTxn& txn);
    Unnoticed(const Unnoticed&) = delete;
    Unnoticed& operator=(const Unnoticed&) = delete;
    ~Unnoticed();

   private:
    ReadTxnState& txn_;
    QueryScope* query_;
  };

  /// Whether the query that runs in this transaction must end now. False if none runs.
  static bool is_over(const ReadTxn& txn);
  /// Whether the caller of the query takes its result in parts.
  static bool takes_parts(const ReadTxn& txn);
  /// Sends a part, or returns false while the caller has no room for it. Requires: takes_parts().
  static bool offer_part(const ReadTxn& txn, std::string_view part);
  /// Returns the permissions of the query's caller as bytes for comparing. They are empty for a caller with full access.
  static Bytes rights(const ReadTxn& txn);
  [[nodiscard]] static Result<void> may_read(const ReadTxn& txn, std::string_view table);
};

}  // namespace flotilla::detail
