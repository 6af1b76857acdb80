// Converts between keys and the cursors of paged listings (state/FORMAT.md#page-cursors).
//
// A listing is a table or an index in one direction. A cursor identifies its listing, so that one which is passed to another listing is
// refused instead of giving wrong rows. It also sorts just before the next key, so it still works for a reader that takes it as a key.
// For example, the forward cursor for the key "b" is "a", four bytes 0xff, the magic bytes, and a hash of the listing's names.
// The low bits of that hash also say how many bytes of the key all rows of the selection share.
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
      : listing_(table),
        suffix_(Bytes(filler_bytes, is_backward ? '\0' : '\xff').append(magic)),
        hash_(static_cast<std::uint32_t>(detail::hash_of_name(index, detail::hash_of_name(table)) >> 32)),
        is_backward_(is_backward) {
    if (!index.empty()) listing_.append(".").append(index);
  }

  /// Whether these bytes are the cursor of any listing.
  static bool is_cursor(std::string_view bytes) {
    return bytes.substr(0, bytes.size() - std::min(bytes.size(), hash_bytes)).ends_with(magic);
  }
  /// Whether these bytes were a cursor until something replaced its invalid UTF-8, as URLSearchParams does.
  static bool was_converted_to_text(std::string_view bytes) {
    return bytes.find("\uFFFDpg\uFFFD") != std::string_view::npos;
  }
  /// Without a `prefix`, any selection that has the key accepts the cursor.
  Bytes cursor_of(std::string_view key, std::optional<std::string_view> prefix = {}) const {
    Bytes cursor(key);
    if (!is_backward_ && !shift(cursor, -1)) return Bytes(key);
    Encoder(cursor).raw(suffix_).u32(hash_ ^ (prefix ? mark_of(*prefix) : 0));
    return cursor;
  }
  /// Whether the cursor was made for a selection with a prefix of another length.
  bool has_other_prefix(std::string_view cursor, std::string_view prefix) const {
    const std::uint32_t mark = mark_in(cursor).value_or(0);
    return mark != 0 && mark != mark_of(prefix);
  }
  /// Returns the key of a cursor. A plain key is returned as it is. Returns nullopt for the cursor of another listing.
  std::optional<Bytes> key_of(std::string_view cursor) const {
    if (!mark_in(cursor)) return is_cursor(cursor) ? std::nullopt : std::optional(Bytes(cursor));
    Bytes key(cursor.substr(0, cursor.size() - suffix_.size() - hash_bytes));
    if (!is_backward_) shift(key, 1);
    return key;
  }
  std::string refusal() const {
    return "this cursor is not one of " + listing_ +
           ", but of another table, index or direction. Begin again with the first page";
  }
  std::string refusal_of_selection() const {
    return "this cursor is one of another selection of " + listing_ + ". Begin again with the first page";
  }

 private:
  static constexpr std::string_view magic = "\xc1pg\xc1";
  static constexpr std::size_t filler_bytes = 4, hash_bytes = 4;
  static constexpr std::uint32_t mark_max = 1023;

  static std::uint32_t mark_of(std::string_view prefix) {
    return static_cast<std::uint32_t>(std::min<std::size_t>(prefix.size() + 1, mark_max));
  }
  /// Returns nullopt unless this is a cursor of the listing.
  std::optional<std::uint32_t> mark_in(std::string_view cursor) const {
    if (cursor.size() < hash_bytes || !cursor.substr(0, cursor.size() - hash_bytes).ends_with(suffix_))
      return std::nullopt;
    const std::uint32_t mark = Decoder(cursor.substr(cursor.size() - hash_bytes)).u32() ^ hash_;
    return mark <= mark_max ? std::optional(mark) : std::nullopt;
  }

  /// Adds 1 or -1 to a key as if it were a number. Returns false if that overflows.
  static bool shift(Bytes& key, int step) {
    for (auto byte = key.rbegin(); byte != key.rend(); ++byte) {
      *byte = static_cast<char>(*byte + step);
      if (*byte != (step > 0 ? '\0' : '\xff')) return true;
    }
    return false;
  }

  std::string listing_;
  Bytes suffix_;  ///< what follows the key in each cursor, before the hash
  std::uint32_t hash_;
  bool is_backward_;
};

}  // namespace flotilla::encoding
