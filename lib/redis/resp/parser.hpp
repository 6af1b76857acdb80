// Splits what clients send into commands.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "redis/resp/refusal.hpp"
#include "redis/resp/text.hpp"

namespace flotilla::redis {

/// Limits of one command.
struct ParserLimits {
  std::size_t words_max = 1024 * 1024;
  std::size_t word_bytes_max = std::size_t{64} << 20;
  std::size_t bytes_max = std::size_t{128} << 20;
};

/// Reads commands from a buffer. A command is a list of strings, or a line of words as people type it.
class Parser {
 public:
  /// Reads the command at `at`, and moves `at` behind it. The words are views of `in` or of this parser, and valid until
  /// the next call of forget(). Returns false if the rest of the command has not arrived; then call it again with the
  /// same `at` and a longer `in`. Throws a Refusal if the client does not speak the protocol. An empty command has no
  /// words.
  bool read(std::string_view in, std::size_t& at, const ParserLimits& limits, Words& words);
  void forget();
  /// The memory for a command that has arrived in part, and for words in quotes.
  std::size_t held_bytes() const { return places_.capacity() * sizeof(places_[0]) + quoted_bytes_; }
  bool holds_words() const { return quoted_bytes_ > 0; }

 private:
  bool read_line(std::string_view in, std::size_t& at, const ParserLimits& limits, Words& words);

  std::deque<std::string> quoted_;  ///< words that were written with quotes
  std::size_t quoted_bytes_ = 0;
  // Of a list that has arrived in part. Positions are counted from its beginning.
  std::int64_t left_ = 0;
  std::size_t next_ = 0;
  std::vector<std::pair<std::size_t, std::size_t>> places_;
};

}  // namespace flotilla::redis
