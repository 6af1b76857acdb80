#include "redis/types/payload.hpp"

#include <algorithm>

#include <boost/crc.hpp>

#include "redis/resp/text.hpp"
#include "redis/table/call.hpp"

namespace flotilla::redis {
namespace {

constexpr std::uint64_t payload_version = 10;
constexpr unsigned end_of_elements = 0xff;
constexpr std::uint64_t many_elements = 0xffff;  // a head has this count if the true one does not fit

std::uint64_t payload_checksum(std::string_view bytes) {
  return boost::crc<64, 0xad93d23594c935a9, 0, 0, true, true>(bytes.data(), bytes.size());
}

/// An element of a listpack is followed by its size, seven bits in each byte, so that Redis can read backward.
std::string backward_size(std::uint64_t size) {
  const int bytes = size < 128 ? 1 : size < 16'383 ? 2 : size < 2'097'151 ? 3 : size < 268'435'455 ? 4 : 5;
  std::string text;
  for (int i = bytes - 1; i >= 0; --i) text += static_cast<char>((size >> 7 * i & 0x7f) | (text.empty() ? 0 : 0x80));
  return text;
}

std::string as_listpack_element(const std::string& text) {
  if (const auto value = integer_of(text)) {
    const auto bits = static_cast<std::uint64_t>(*value);
    return bits < 128 ? little_endian(bits, 1) : '\xf4' + little_endian(bits, 8);
  }
  return (text.size() < 64 ? little_endian(0x80 | text.size(), 1) : '\xf0' + little_endian(text.size(), 4)) + text;
}

std::string signed_text(std::uint64_t value, std::size_t bits) {
  return std::to_string(static_cast<std::int64_t>(value << (64 - bits)) >> (64 - bits));
}

}  // namespace

void expect_in_payload(bool condition) {
  if (!condition) refuse("ERR Bad data format");
}

std::string_view PayloadReader::content_of(std::string_view payload) {
  const std::size_t size = payload.size();
  if (size < 10 || from_little_endian(payload.substr(size - 10, 2)) > payload_version ||
      from_little_endian(payload.substr(size - 8)) != payload_checksum(payload.substr(0, size - 8)))
    refuse("ERR DUMP payload version or checksum are wrong");
  return payload.substr(0, size - 10);
}

std::string_view PayloadReader::take(std::uint64_t bytes) {
  expect_in_payload(bytes <= rest_.size());
  const std::string_view taken = rest_.substr(0, bytes);
  rest_.remove_prefix(bytes);
  return taken;
}

unsigned PayloadReader::peek() const {
  expect_in_payload(!ended());
  return static_cast<unsigned char>(rest_[0]);
}

std::uint64_t PayloadReader::fixed(std::size_t bytes) {
  return from_little_endian(take(bytes));
}

std::string PayloadReader::integer(std::size_t bytes) {
  return signed_text(fixed(bytes), 8 * bytes);
}

std::string PayloadReader::copy(std::uint64_t bytes) {
  return std::string(take(bytes));
}

std::uint64_t PayloadReader::length() {
  const std::uint64_t code = fixed(1);
  if (code < 0x40) return code;
  if (code < 0x80) return (code & 0x3f) << 8 | fixed(1);
  expect_in_payload(code <= 0x81);
  return unsortable(take(code == 0x80 ? 4 : 8));
}

std::string PayloadReader::text() {
  space_.spend(0);
  if (peek() < 0xc0) return copy(length());
  const std::uint64_t form = fixed(1) & 0x3f;
  if (form < 3) return integer(std::size_t{1} << form);
  expect_in_payload(form == 3);
  const std::uint64_t compressed = length();
  const std::uint64_t size = length();
  return PayloadReader(space_, take(compressed)).expand(size);
}

/// Undoes the compression LZF. Each part either has its bytes, or repeats earlier ones.
std::string PayloadReader::expand(std::uint64_t size) {
  expect_in_payload(size <= string_bytes_max);
  space_.spend(4 * size);  // the text is copied a few times before it is stored
  std::string bytes;
  while (!ended() && bytes.size() < size) {
    const std::uint64_t code = fixed(1);
    if (code < 32) {
      bytes += take(code + 1);
      continue;
    }
    std::uint64_t count = 2 + (code >> 5) + (code >> 5 == 7 ? fixed(1) : 0);
    const std::uint64_t distance = 1 + ((code & 31) << 8 | fixed(1));
    expect_in_payload(distance <= bytes.size());
    for (; count > 0; --count) bytes += bytes[bytes.size() - distance];
  }
  expect_in_payload(ended() && bytes.size() == size);
  return bytes;
}

std::string PayloadReader::listpack_element() {
  const std::uint64_t code = fixed(1);
  if (code < 0x80) return std::to_string(code);
  if (code < 0xc0) return copy(code & 0x3f);
  if (code < 0xe0) return signed_text(code << 8 | fixed(1), 13);
  if (code < 0xf0) return copy((code & 0xf) << 8 | fixed(1));
  if (code == 0xf0) return copy(fixed(4));
  expect_in_payload(code <= 0xf4);
  return integer(code == 0xf4 ? 8 : code - 0xf1 + 2);
}

void PayloadReader::listpack(Texts& all) {
  const std::string bytes = text();
  PayloadReader in(space_, bytes);
  expect_in_payload(in.fixed(4) == bytes.size());
  const std::uint64_t count = in.fixed(2);
  std::uint64_t found = 0;
  for (; in.peek() != end_of_elements; ++found) {
    space_.spend(0);
    const std::size_t before = in.rest_.size();
    all.push_back(in.listpack_element());
    const std::string size = backward_size(before - in.rest_.size());
    expect_in_payload(in.take(size.size()) == size);
  }
  expect_in_payload(in.rest_.size() == 1 && (count == found || count == many_elements));
}

std::string PayloadReader::ziplist_element() {
  if (fixed(1) == 0xfe) take(4);  // the size of the previous element
  if (peek() <= 0x80) return copy(length());
  switch (const std::uint64_t code = fixed(1)) {
    case 0xfe: return integer(1);
    case 0xc0: return integer(2);
    case 0xf0: return integer(3);
    case 0xd0: return integer(4);
    case 0xe0: return integer(8);
    default: expect_in_payload(code > 0xf0 && code < 0xfe); return std::to_string(code - 0xf1);
  }
}

void PayloadReader::ziplist(Texts& all) {
  const std::string bytes = text();
  PayloadReader in(space_, bytes);
  expect_in_payload(in.fixed(4) == bytes.size());
  in.take(4);  // the place of the last element
  const std::uint64_t count = in.fixed(2);
  std::uint64_t found = 0;
  for (; in.peek() != end_of_elements; ++found) {
    space_.spend(0);
    all.push_back(in.ziplist_element());
  }
  expect_in_payload(in.rest_.size() == 1 && (count == found || count == many_elements));
}

void PayloadReader::integers(Texts& all) {
  const std::string bytes = text();
  PayloadReader in(space_, bytes);
  const std::uint64_t width = in.fixed(4);
  const std::uint64_t count = in.fixed(4);
  expect_in_payload((width == 2 || width == 4 || width == 8) && count * width == in.rest_.size());
  while (!in.ended()) {
    space_.spend(0);
    all.push_back(in.integer(width));
  }
}

void PayloadWriter::append(std::string_view bytes) {
  if (bytes_.size() + bytes.size() > Writer::bytes_max)
    refuse("ERR the payload would have more than 512 MiB; read the key in parts");
  bytes_ += bytes;
}

void PayloadWriter::fixed(std::uint64_t value) {
  append(little_endian(value, 8));
}

void PayloadWriter::length(std::uint64_t value) {
  if (value < 0x40) return append(little_endian(value, 1));
  if (value < 0x4000) return append(sortable(value | 0x4000).substr(6));
  append(value <= UINT32_MAX ? '\x80' + sortable(value).substr(4) : '\x81' + sortable(value));
}

void PayloadWriter::text(std::string_view bytes) {
  length(bytes.size());
  append(bytes);
}

void PayloadWriter::listpack(const std::vector<std::string>& elements) {
  std::string body = little_endian(std::min(elements.size(), many_elements), 2);
  for (const std::string& element : elements) {
    const std::string encoded = as_listpack_element(element);
    body.append(encoded).append(backward_size(encoded.size()));
  }
  body += static_cast<char>(end_of_elements);
  text(little_endian(body.size() + 4, 4) + body);
}

std::string PayloadWriter::finish() && {
  append(little_endian(payload_version, 2));
  fixed(payload_checksum(bytes_));
  return std::move(bytes_);
}

}  // namespace flotilla::redis
