// The parts of which the payloads of DUMP and RESTORE consist. The format is version 10 of Redis' RDB.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "redis/keyspace/space.hpp"

namespace flotilla::redis {

/// The first byte of a payload.
enum class PayloadType : std::uint8_t {
  string = 0,
  list = 1,
  set = 2,
  hash = 4,
  sorted_set = 5,
  list_ziplist = 10,
  set_integers = 11,
  sorted_set_ziplist = 12,
  hash_ziplist = 13,
  list_ziplists = 14,
  old_stream = 15,
  hash_listpack = 16,
  sorted_set_listpack = 17,
  list_listpacks = 18,
  stream = 19,
};

/// Refuses the payload unless the condition holds.
void expect_in_payload(bool condition);

/// Reads bytes that a client sent, and trusts none of their sizes. All functions refuse what is malformed. A few bytes
/// can stand for many, so all that it returns is charged to `space`.
class PayloadReader {
 public:
  using Texts = std::vector<std::string>;

  PayloadReader(Space& space, std::string_view bytes) : space_(space), rest_(bytes) {}
  /// Checks the version and the checksum at the end of a payload, and returns what is before them.
  static std::string_view content_of(std::string_view payload);

  bool ended() const { return rest_.empty(); }
  std::string_view take(std::uint64_t bytes);
  /// Reads a number whose lowest byte comes first.
  std::uint64_t fixed(std::size_t bytes);
  /// Reads a number of 1 to 9 bytes.
  std::uint64_t length();
  std::string text();
  /// These read a text that holds several elements, and append the elements to `all`.
  void listpack(Texts& all);
  void ziplist(Texts& all);
  void integers(Texts& all);

 private:
  unsigned peek() const;
  std::string integer(std::size_t bytes);
  std::string copy(std::uint64_t bytes);
  std::string expand(std::uint64_t size);
  std::string listpack_element();
  std::string ziplist_element();

  Space& space_;
  std::string_view rest_;
};

class PayloadWriter {
 public:
  PayloadWriter() = default;
  explicit PayloadWriter(PayloadType type) : bytes_(1, static_cast<char>(type)) {}

  /// Refuses a payload that no reply could hold.
  void append(std::string_view bytes);
  void fixed(std::uint64_t value);
  void length(std::uint64_t value);
  void text(std::string_view bytes);
  void listpack(const std::vector<std::string>& elements);
  /// Appends the version and the checksum, and returns the payload.
  std::string finish() &&;

 private:
  std::string bytes_;
};

}  // namespace flotilla::redis
