// Reads and writes the columns of a key, in the form of flotilla/keys.hpp.
#pragma once

#include <span>
#include <vector>

#include "sql/values/record.hpp"

namespace flotilla::sql {

struct KeyPart {
  Column column;            ///< the column as this key encodes it
  bool is_last = false;     ///< it ends the key, so a text has no terminator
  bool maps_empty = false;  ///< the empty text is detail::empty_text_key

  /// Removes this part from the beginning of a key. Throws if the bytes are of another type.
  void take(std::string_view& rest, Cell& cell) const;
  /// Requires: the column may be NULL.
  void append_null(Bytes& key) const;
  void append(std::uint64_t rank, Bytes& key) const;
  void append(std::string_view bytes, Bytes& key) const;
};

/// Reads each of the first parts of a key into the cell of its column.
void read_key(std::span<const KeyPart> parts, std::string_view key, Cell* cells);

}  // namespace flotilla::sql
