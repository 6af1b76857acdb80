// One type for functions that only read, so that commands and other code can share them.
#pragma once

#include <string_view>

#include "flotilla/txn.hpp"

namespace flotilla::model {

/// Refers to a transaction of either kind. Pass it by value.
class Reader {
 public:
  Reader(WriteTxn& txn) noexcept : write_(&txn) {}      // NOLINT: meant to be implicit
  Reader(const ReadTxn& txn) noexcept : read_(&txn) {}  // NOLINT
  /// Deleted, because a temporary transaction would end before its tables are read.
  Reader(const ReadTxn&&) = delete;

  Table table(std::string_view name) const {
    return read_ != nullptr ? read_->table(name) : Table(write_->table(name));
  }
  /// See WriteTxn::caller().
  std::string_view caller() const { return read_ != nullptr ? read_->caller() : write_->caller(); }

 private:
  WriteTxn* write_ = nullptr;
  const ReadTxn* read_ = nullptr;
};

}  // namespace flotilla::model
