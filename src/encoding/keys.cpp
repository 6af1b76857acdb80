#include "flotilla/keys.hpp"

#include <bit>
#include <cmath>

namespace flotilla {
namespace {

// Within a key, a zero byte of a text is stored as 0 1, and the text ends with 0 0. So "a" comes before "a\0", which comes
// before "aa", whatever follows.
constexpr char zero = 1;
constexpr char end = 0;

template <class Bits>
constexpr Bits highest_bit = Bits{1} << (8 * sizeof(Bits) - 1);

/// The bits of positive numbers are in order. Those of negative ones are in reverse order.
template <class Bits, class Number>
Bits ordered_bits(Number value) {
  if (std::isnan(value)) return ~Bits{0};
  const auto bits = std::bit_cast<Bits>(value == 0 ? Number{0} : value);
  return (bits & highest_bit<Bits>) != 0 ? ~bits : bits | highest_bit<Bits>;
}

template <class Bits, class Number>
bool read_fraction(KeyReader& in, Number& value) {
  std::uint64_t number = 0;
  if (!in.number(number, sizeof(Bits))) return false;
  const auto bits = static_cast<Bits>(number);
  value = std::bit_cast<Number>((bits & highest_bit<Bits>) != 0 ? bits ^ highest_bit<Bits> : ~bits);
  return true;
}

}  // namespace

void KeyWriter::fraction(float value) {
  number(ordered_bits<std::uint32_t>(value), sizeof value);
}

void KeyWriter::fraction(double value) {
  number(ordered_bits<std::uint64_t>(value), sizeof value);
}

void KeyWriter::text(std::string_view bytes, bool last) {
  if (last) return key_.write(bytes.data(), bytes.size());
  for (std::size_t at = 0; (at = bytes.find('\0')) != bytes.npos; bytes.remove_prefix(at + 1)) {
    key_.write(bytes.data(), at + 1);
    key_.number(zero, 1);
  }
  key_.write(bytes.data(), bytes.size());
  key_.number(end, 2);
}

bool KeyReader::number(std::uint64_t& value, std::size_t bytes) {
  if (rest_.size() < bytes) return false;
  value = 0;
  for (const char byte : rest_.substr(0, bytes)) value = value << 8 | static_cast<unsigned char>(byte);
  rest_.remove_prefix(bytes);
  return true;
}

bool KeyReader::fraction(float& value) {
  return read_fraction<std::uint32_t>(*this, value);
}

bool KeyReader::fraction(double& value) {
  return read_fraction<std::uint64_t>(*this, value);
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
