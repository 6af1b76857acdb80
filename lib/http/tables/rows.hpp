// Sends the rows of a table as JSON. Once that has taken more than a moment, the rest is read in long jobs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "http/exchange/exchange.hpp"
#include "http/tables/typed_rows.hpp"

namespace flotilla::http {

struct WantedRows {
  std::string table;
  std::string from = {};
  std::optional<std::string> to = {};
  bool reverse = false;
  std::size_t limit = SIZE_MAX;  ///< the last key still has all its values, because the next page begins at a key
  // Each row is {"key":...,"value":...}, surrounded by these literals.
  std::string_view before = {};
  std::string_view after = {};
  std::string_view between = {};
  std::optional<TypedRows> typed = {};

  /// Selects these rows instead, and shows them with their types.
  void use(TypedRows rows);
};

/// Thread: any, one at a time.
class RowText {
 public:
  /// `beginning` is sent before the rows.
  RowText(std::shared_ptr<const ReadTxn> txn, WantedRows wanted, std::string beginning);

  /// Extends the text until it has about piece_bytes, or until `time` has passed.
  void read_piece(std::chrono::steady_clock::duration time);
  std::string take();
  bool is_complete() const { return complete_; }
  /// Whether the limit has left out rows.
  bool has_more() const { return more_; }
  /// The key of the first pair that was left out. Requires: has_more().
  std::string_view next_key() const { return (*at_).first; }

 private:
  bool begin_row();

  const std::shared_ptr<const ReadTxn> txn_;
  const WantedRows wanted_;
  const Table table_;
  Range range_;
  Range::Iterator at_ = range_.begin();
  std::optional<encoding::JsonPieces> value_;  ///< of the untyped row that has begun
  std::string_view last_key_;
  std::size_t count_ = 0;
  std::string text_;
  bool complete_ = false;
  bool more_ = false;
};

/// Writes all but the last piece, which take() then returns. Throws, as a failed write does, if a job fails.
asio::awaitable<void> send_rows(Exchange& exchange, std::shared_ptr<RowText> rows);

}  // namespace flotilla::http
