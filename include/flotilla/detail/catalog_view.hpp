// Which tables a read transaction has, for SQL and the servers. Applications must not use this.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::detail {

/// What SQL keeps from one transaction of a database to the next. It may refer to CatalogView::declared().
struct StatementCache {
  virtual ~StatementCache() = default;
};

/// A live query runs again when something that it has read changes. Of these functions, only check_name() counts as a read.
class CatalogView {
 public:
  using Version = std::pair<std::uint64_t, std::size_t>;

  explicit CatalogView(const ReadTxn& txn) noexcept : txn_(txn) {}

  /// The tables that the program has registered.
  const decltype(Declarations::tables)& declared() const;
  /// The tables to which the stored schema does not apply, including the empty ones that a drop leaves behind.
  std::vector<std::string> plain_tables() const;
  /// Whether this may be the name of a dropped table, index or total.
  bool may_be_dropped(std::string_view table) const;
  /// Fails with invalid_argument if this is the old name of a table that has moved.
  Result<void> check_name(std::string_view table) const;

  /// Returns a value that changes when a table is created or the stored schema changes.
  Version version() const;
  /// All transactions of a database share one, which the first call makes.
  StatementCache& cache(std::unique_ptr<StatementCache> (*make)()) const;

 private:
  const ReadTxn& txn_;
};

}  // namespace flotilla::detail
