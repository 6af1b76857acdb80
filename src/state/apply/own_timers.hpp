// What jobs and leases share: each has a row in a table of the library, and a timer with a tag.
#pragma once

#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include "flotilla/encoding.hpp"
#include "flotilla/selection.hpp"
#include "state/rows/timers.hpp"
#include "state/txn/table_access.hpp"

namespace flotilla::state {

inline detail::WriteTxnState& command_of(const WriteTable& table) {
  return *detail::TableAccess::command_of(table);
}

/// The command fails with the error even if it catches the exception.
template <class T>
T written_or_throw(Result<T> done) {
  if (!done) throw std::runtime_error(done.error().message());
  if constexpr (!std::is_void_v<T>) return std::move(*done);
}

template <class Row>
std::optional<Row> own_row(const Table& table, std::string_view key) {
  const auto bytes = table.get(key);
  Row row{};
  if (bytes && !decode_value(*bytes, row))
    throw model::Rejected::without_data(Errc::command_failed, "a row of a job or a lease was overwritten");
  return bytes ? std::optional(std::move(row)) : std::nullopt;
}

/// Looks in the transaction of `beside`.
inline bool has_timer(const Table& beside, std::string_view tag) {
  detail::TxnState& txn = detail::TableAccess::state_of(beside);
  if (txn.query() != nullptr) txn.query()->read_unreported();
  std::string id;
  if (const int code = txn.fault() ? 0 : find_tagged_timer(txn.rows(), tag, id); code != 0)
    txn.fault(code, "find a timer");
  txn.throw_fault();
  return !id.empty();
}

}  // namespace flotilla::state
