// The requests that use the stored schema: /tables with the parameter `typed`.
#pragma once

#include <string>
#include <string_view>

#include "flotilla/model/recorded.hpp"
#include "http/exchange/exchange.hpp"

namespace flotilla::http {

/// Writes the rows of one answer. If the client wants types, a row has the field `type` unless the row before it had the same one.
class RowObjects {
 public:
  explicit RowObjects(bool wants_type) : wants_type_(wants_type) {}

  std::string object(const model::RecordedTable& table, const model::JsonRow& row);
  /// The next row gets its type again, because the client will not see the rows that were written so far.
  void forget() { last_type_.clear(); }

 private:
  bool wants_type_;
  std::string last_type_;
};

struct TypedRows {
  model::RecordedTable table;
  model::StoredRange range;
  mutable RowObjects objects;

  /// Returns the JSON of the row to which a pair of the range belongs.
  std::string object(const ReadTxn& txn, std::string_view key, std::string_view value) const;
};

/// Error: invalid_argument, if the stored schema lacks the table.
Result<model::RecordedTable> typed_table(const ReadTxn& txn, std::string_view name);
/// Returns what the parameters `key`, `index` and `prefix` select. With `is_listing`, also `from`, `to` and `next`.
Result<TypedRows> select_typed(const ReadTxn& txn, const Target& target, bool is_listing);
/// The value of `next` for a page that begins with this pair.
std::string next_token(const Target& target, std::string_view key);

Reply typed_row_of(const Exchange& exchange, const ReadTxn& txn);

}  // namespace flotilla::http
