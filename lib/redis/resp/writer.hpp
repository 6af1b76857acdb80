// Writes replies in the Redis protocol.
//
// A reply is written once, although clients may use version 2 or 3 of the protocol. What differs between the two is
// written in a form of its own, and converted when it is sent:
//
//   ,1.5          a number; version 2 has it as a string
//   #t, (123      a truth value, a big number; version 2 has an integer, a string
//   $-1, *-1      nothing; version 3 has one form for both
//   %2, ~2        a map of 2 pairs, a set of 2 elements; version 2 has arrays
//   @2 ^ a b ^ c d   2 pairs in an array; version 2 has one array of 4 elements
//   &2 ; a b ; c d   a map of 2 pairs; version 2 has an array of 2 arrays
//   =             text for people; version 2 has a string
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace flotilla::redis {

class Writer {
 public:
  static constexpr std::size_t bytes_max = std::size_t{512} << 20;

  /// Throws LimitReached if the replies become larger than `limit`.
  explicit Writer(std::size_t limit = bytes_max) : limit_(limit) {}
  std::size_t limit() const { return limit_; }
  void status(std::string_view text) { text_line('+', text); }
  /// `text` begins with its code, such as "ERR".
  void error(std::string_view text) { text_line('-', text); }
  void integer(std::int64_t value) { count(':', value); }
  void bulk(std::string_view bytes);
  /// A number that is already written out.
  void decimal(std::string_view text) { differs_in_2(), line(',', text); }
  void number(double value);
  void verbatim(std::string_view text);
  void boolean(bool value) { differs_in_2(), line('#', value ? "t" : "f"); }
  void big_number(std::string_view digits) { differs_in_2(), line('(', digits); }
  void null();
  /// Where a list was expected.
  void null_array();
  /// Is followed by `size` replies, or twice as many in a map.
  void array(std::size_t size) { count('*', static_cast<std::int64_t>(size)); }
  void map(std::size_t size) { differs_in_2(), count('%', static_cast<std::int64_t>(size)); }
  void set(std::size_t size) { differs_in_2(), count('~', static_cast<std::int64_t>(size)); }
  /// Is followed by `size` calls of pair(), each with two replies.
  void pairs(std::size_t size);
  void pair() { text_ += '^'; }

  /// For lists whose size is known at their end: `begin` is what size() was before their first element.
  void insert_array(std::size_t begin, std::size_t size) { insert('*', begin, size); }
  void insert_set(std::size_t begin, std::size_t size) { differs_in_2(), insert('~', begin, size); }
  /// A map that version 2 has as a list of pairs. Each pair begins with keyed_pair().
  void insert_keyed(std::size_t begin, std::size_t size) { differs_in_2(), differs_in_3(), insert('&', begin, size); }
  void keyed_pair() { text_ += ';'; }
  std::size_t size() const { return text_.size(); }
  /// Removes what was written since size() was `size`.
  void cut(std::size_t size) { text_.resize(size); }
  /// Appends what take() returned.
  void append(std::string_view replies);
  void append(const Writer& other) { append(other.text_); }

  /// The replies, with a first byte that says whether they must be converted.
  std::string take();
  /// The same, valid until the next change.
  std::string_view view() const { return text_; }

 private:
  void text_line(char type, std::string_view text);
  void line(char type, std::string_view text);
  void count(char type, std::int64_t value);
  void insert(char type, std::size_t begin, std::size_t size);
  void differs_in_2() { text_[0] |= 1; }
  void differs_in_3() { text_[0] |= 2; }

  /// To be called before `bytes` are added. Some more may follow without a check.
  void expect(std::size_t bytes) const;

  std::string text_ = "0";
  std::size_t limit_;
};

/// Writes an array of strings.
template <class Texts>
void write_all(Writer& out, const Texts& texts) {
  out.array(texts.size());
  for (const std::string_view text : texts) out.bulk(text);
}

/// Removes the first replies from `replies`, and returns them. Both are without the first byte that Writer::take() adds.
std::string_view take_replies(std::string_view& replies, std::size_t count);

/// Appends what Writer::take() returned to `out`, as version `protocol` has it.
void convert(std::string_view replies, int protocol, std::string& out);
/// Does the same with some of these replies. `form`: the first byte that Writer::take() adds.
void convert(char form, std::string_view replies, int protocol, std::string& out);

}  // namespace flotilla::redis
