// The id of an entry of a stream.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace flotilla::redis {

struct StreamId {
  std::uint64_t time = 0;  ///< in ms since 1970, unless the client chose it
  std::uint64_t sequence = 0;

  static constexpr StreamId max() { return {UINT64_MAX, UINT64_MAX}; }
  /// Reads "5-1", or "5" with `sequence`. nullopt: the text is no id.
  static std::optional<StreamId> parse(std::string_view text, std::uint64_t sequence = 0);
  /// Does the same, but refuses a text that is no id.
  static StreamId of(std::string_view text, std::uint64_t sequence = 0);
  /// Read the bounds of a range, which may also be "-", "+", or excluded as in "(5-1". The results are included.
  static StreamId low_of(std::string_view text);
  static StreamId high_of(std::string_view text);
  static StreamId from_bytes(std::string_view bytes);

  std::string text() const;
  /// Returns 16 bytes whose order is that of the ids.
  std::string bytes() const;
  /// Requires: this is not max().
  StreamId next() const { return {sequence == UINT64_MAX ? time + 1 : time, sequence + 1}; }

  friend auto operator<=>(const StreamId&, const StreamId&) = default;
};

}  // namespace flotilla::redis
