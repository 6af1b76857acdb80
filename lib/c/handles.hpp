// What the opaque types of flotilla.h contain.
#pragma once

#include <atomic>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "flotilla/db.hpp"
#include "flotilla/flotilla.h"

struct flotilla_options {
  flotilla::Options options;
  flotilla::Commands commands;
  std::vector<std::string> typed_commands;
};

struct flotilla_db {
  flotilla::DB db;
  std::atomic<bool> serves_http = false;
};

struct flotilla_subscription {
  flotilla::Subscription subscription;
};

struct flotilla_table {
  flotilla_txn* txn;
  flotilla::Table readable;
  std::optional<flotilla::WriteTable> writable;  ///< set in a command
};

struct flotilla_cursor {
  flotilla_txn* txn;
  flotilla::Cursor cursor;
};

/// Either `read` or `write` is set.
struct flotilla_txn {
  explicit flotilla_txn(flotilla::ReadTxn&& txn) : owned(std::move(txn)), read(&*owned) {}
  explicit flotilla_txn(const flotilla::ReadTxn* txn) : read(txn) {}
  explicit flotilla_txn(flotilla::WriteTxn* txn) : write(txn) {}
  flotilla_txn(const flotilla_txn&) = delete;
  flotilla_txn& operator=(const flotilla_txn&) = delete;

  const std::optional<flotilla::ReadTxn> owned;
  const flotilla::ReadTxn* const read = nullptr;
  flotilla::WriteTxn* const write = nullptr;
  bool is_query = false;
  flotilla::Bytes result;
  bool has_result = false;
  std::map<std::pair<std::string, int>, flotilla_table> tables;  ///< by name and kind
  std::list<flotilla_cursor> cursors;                            ///< the newest first
};
