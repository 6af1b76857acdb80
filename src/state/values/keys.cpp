#include "flotilla/keys.hpp"

namespace flotilla {
namespace {

// Within a key, a zero byte of a text is stored as 0 1, and the text ends with 0 0. So "a" comes before "a\0", which comes
// before "aa", whatever follows.
constexpr char zero = 1;
constexpr char end = 0;

}  // namespace

void KeyWriter::number(std::uint64_t value, std::size_t bytes) {
  for (std::size_t left = bytes; left > 0; --left) key_ += static_cast<char>(value >> (8 * (left - 1)));
}

void KeyWriter::text(std::string_view bytes, bool last) {
  if (last) {
    key_ += bytes;
    return;
  }
  for (const char byte : bytes) {
    key_ += byte;
    if (byte == 0) key_ += zero;
  }
  key_.append({0, end});
}

bool KeyReader::number(std::uint64_t& value, std::size_t bytes) {
  if (rest_.size() < bytes) return false;
  value = 0;
  for (const char byte : rest_.substr(0, bytes)) value = value << 8 | static_cast<unsigned char>(byte);
  rest_.remove_prefix(bytes);
  return true;
}

bool KeyReader::text(std::string& bytes, bool last) {
  bytes.clear();
  if (last) {
    bytes = rest_;
    rest_ = {};
    return true;
  }
  for (std::size_t at = 0; at + 1 < rest_.size(); ++at) {
    if (rest_[at] != 0) {
      bytes += rest_[at];
    } else if (rest_[++at] == zero) {
      bytes += '\0';
    } else {
      const bool complete = rest_[at] == end;
      rest_.remove_prefix(at + 1);
      return complete;
    }
  }
  return false;
}

}  // namespace flotilla
