// The entries of a unique index that its build could not store, because an older row has the same key or the key is too
// long. They wait in duplicates_table until somebody corrects their rows (FORMAT.md#duplicates).
//
// Invariant: if a waiting entry has a key of an allowed length, the index has that key for another row. So the index
// alone can judge a new write. When that other row gives its key up, a waiting entry takes its place.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "flotilla/txn.hpp"

namespace flotilla::state {

/// An entry is the key in the index, and the key of the row.
class Duplicates {
 public:
  /// `beside` is any table of the transaction, and `index` the name of the index's table.
  Duplicates(const Table& beside, std::string_view index);

  /// Creates the table in the running command, and returns false if the database has no name left for it.
  static bool make_room(WriteTxn& txn);
  /// Returns the bytes with which the keys of this index begin in duplicates_table.
  static Bytes prefix_of(std::string_view index);
  /// Decodes a value of that table.
  static std::pair<Bytes, Bytes> entry_of(std::string_view value);

  bool contains(KeyValue entry) const;
  /// The pairs whose values are the entries.
  Range all() const { return table_.prefix(prefix_); }

  // ---- only in a command

  void add(KeyValue entry) const;
  /// Returns whether the entry was waiting.
  bool remove(KeyValue entry) const;
  /// Moves an entry with this key into the index, which has just lost it.
  void fill(WriteTable index, std::string_view key) const;
  void clear() const;

 private:
  Bytes start_of(std::string_view key) const;
  Bytes key_of(KeyValue entry) const;

  Table table_;
  Bytes prefix_;
};

}  // namespace flotilla::state
