// Converts between keys and the cursors of paged listings (state/FORMAT.md#page-cursors).
//
// A listing is a table or an index in one direction. A cursor identifies its listing, so that one which is passed to another listing is
// refused instead of giving wrong rows. It also sorts just before the next key, so it still works for a reader that takes it as a key.
// For example, the forward cursor for the key "b" is "a", four bytes 0xff, the magic bytes, and a hash of the listing's names.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/codec.hpp"
#include "flotilla/detail/declaration.hpp"

namespace flotilla::encoding {

class PageCursors {
 public:
  /// `index` is empty for the order of the table's own keys.
  PageCursors(std::string_view table, std::string_view index, bool is_backward)
      : listing_(table), suffix_(filler_bytes, is_backward ? '\0' : '\xff'), is_backward_(is_backward) {
    if (!index.empty()) listing_.append(".").append(index);
    Encoder(suffix_).raw(magic).u32(
        static_cast<std::uint32_t>(detail::hash_of_name(index, detail::hash_of_name(table)) >> 32));
  }

  /// Whether these bytes are the cursor of any listing.
  static bool is_cursor(std::string_view bytes) {
    return bytes.substr(0, bytes.size() - std::min(bytes.size(), hash_bytes)).ends_with(magic);
  }
  /// Whether these bytes were a cursor until something replaced its invalid UTF-8, as URLSearchParams does.
  static bool was_converted_to_text(std::string_view bytes) {
    return bytes.find("\uFFFDpg\uFFFD") != std::string_view::npos;
  }
  Bytes cursor_of(std::string_view key) const {
    Bytes cursor(key);
    return is_backward_ || shift(cursor, -1) ? cursor + suffix_ : Bytes(key);
  }
  /// Returns the key of a cursor. A plain key is returned as it is. Returns nullopt for the cursor of another listing.
  std::optional<Bytes> key_of(std::string_view cursor) const {
    if (!cursor.ends_with(suffix_)) return is_cursor(cursor) ? std::nullopt : std::optional(Bytes(cursor));
    Bytes key(cursor.substr(0, cursor.size() - suffix_.size()));
    if (!is_backward_) shift(key, 1);
    return key;
  }
  std::string refusal() const {
    return "this cursor is not one of " + listing_ +
           ", but of another table, index or direction. Begin again with the first page";
  }

 private:
  static constexpr std::string_view magic = "\xc1pg\xc1";
  static constexpr std::size_t filler_bytes = 4, hash_bytes = 4;

  /// Adds 1 or -1 to a key as if it were a number. Returns false if that overflows.
  static bool shift(Bytes& key, int step) {
    for (auto byte = key.rbegin(); byte != key.rend(); ++byte) {
      *byte = static_cast<char>(*byte + step);
      if (*byte != (step > 0 ? '\0' : '\xff')) return true;
    }
    return false;
  }

  std::string listing_;
  Bytes suffix_;  ///< what follows the key in each cursor
  bool is_backward_;
};

}  // namespace flotilla::encoding
