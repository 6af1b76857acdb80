#include "flotilla/encoding.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>

#include <msgpack/pack.hpp>

namespace flotilla {
namespace {

template <class F>
[[gnu::flatten]] void pack(detail::ByteSink& bytes, F&& write) {
  msgpack::packer<detail::ByteSink> packer(bytes);
  write(packer);
}

// First bytes of values. https://github.com/msgpack/msgpack/blob/master/spec.md has all of them.
constexpr unsigned char few_pairs = 0x80;
constexpr unsigned char few_elements = 0x90;
constexpr unsigned char short_text = 0xa0;
constexpr unsigned char nil = 0xc0;
constexpr unsigned char no = 0xc2;
constexpr unsigned char yes = 0xc3;
constexpr unsigned char bytes_8 = 0xc4;  // then bytes_16, bytes_32
constexpr unsigned char bytes_32 = 0xc6;
constexpr unsigned char float_32 = 0xca;
constexpr unsigned char float_64 = 0xcb;
constexpr unsigned char natural_8 = 0xcc;  // then 16, 32 and 64 bits
constexpr unsigned char natural_64 = 0xcf;
constexpr unsigned char integer_8 = 0xd0;  // then 16, 32 and 64 bits
constexpr unsigned char integer_64 = 0xd3;
constexpr unsigned char text_8 = 0xd9;  // then text_16, text_32
constexpr unsigned char text_32 = 0xdb;
constexpr unsigned char list_16 = 0xdc;  // then list_32
constexpr unsigned char map_16 = 0xde;   // then map_32
constexpr unsigned char small_negative = 0xe0;

/// Whole numbers are written as integers. msgpack-c would do that too, but its result for 2^64 depends on the processor.
template <class Bits, class Number>
void pack_number(detail::ByteSink& bytes, unsigned char first, Number value) {
  const bool is_negative_zero = value == 0 && std::signbit(value);  // an integer would lose the sign
  if (!is_negative_zero && value == std::trunc(value) && value >= Number(-0x1p63) && value < Number(0x1p64)) {
    return pack(bytes, [value](auto& to) {
      value < 0 ? to.pack_int64(static_cast<std::int64_t>(value)) : to.pack_uint64(static_cast<std::uint64_t>(value));
    });
  }
  // The bits of a computed NaN depend on the compiler and the processor.
  if (std::isnan(value)) value = std::numeric_limits<Number>::quiet_NaN();
  bytes.number(first, 1);
  bytes.number(std::bit_cast<Bits>(value), sizeof(Bits));
}

}  // namespace

[[gnu::noinline]] void detail::ByteSink::spill(std::string_view more) {
  // With room for one more buffer, the fields after a large text do not copy it again.
  const std::size_t needed = spilled_.size() + used_ + more.size();
  if (needed > spilled_.capacity()) spilled_.reserve(std::max(needed + buffer_bytes, 2 * spilled_.size()));
  spilled_.append(reinterpret_cast<const char*>(buffer_), std::exchange(used_, 0)).append(more);
}

[[gnu::noinline]] void detail::ByteSink::copy_buffer(const ByteSink& other) noexcept {
  used_ = other.used_;
  std::memcpy(buffer_, other.buffer_, used_);
}

[[gnu::noinline]] Bytes detail::ByteSink::take_spilled() {
  spill({});
  return std::exchange(spilled_, {});
}

std::int32_t detail::Conversion<std::chrono::year_month_day>::to(const std::chrono::year_month_day& date) {
  const auto month = static_cast<unsigned>(date.month()), day = static_cast<unsigned>(date.day());
  if (month > 99 || day > 99) throw std::out_of_range("a date has a month or a day above 99");
  return static_cast<int>(date.year()) * 10'000 + static_cast<int>(month * 100 + day);
}

std::chrono::year_month_day detail::Conversion<std::chrono::year_month_day>::from(std::int32_t number) {
  const int rest = (number % 10'000 + 10'000) % 10'000;  // the year may be negative
  const auto year = static_cast<int>((std::int64_t{number} - rest) / 10'000);
  if (year < -32'768 || year > 32'767) throw std::out_of_range("a date is a number such as 20261231");
  return {std::chrono::year(year), std::chrono::month(rest / 100), std::chrono::day(rest % 100)};
}

void ValueWriter::nothing() {
  pack(bytes_, [](auto& to) { to.pack_nil(); });
}
void ValueWriter::boolean(bool value) {
  pack(bytes_, [value](auto& to) { value ? to.pack_true() : to.pack_false(); });
}
void ValueWriter::integer(std::int64_t value) {
  if (value >= 0) return natural(static_cast<std::uint64_t>(value));
  pack(bytes_, [value](auto& to) { to.pack_int64(value); });
}
// msgpack-c writes the same bytes. But it collects them one by one, and the processor stalls when it then copies them as a word.
[[gnu::flatten]] void ValueWriter::natural(std::uint64_t value) {
  if (value < few_pairs) return bytes_.number(value, 1);
  if (value <= UINT8_MAX) return bytes_.number(std::uint64_t{natural_8} << 8 | value, 2);
  if (value <= UINT16_MAX) return bytes_.number(std::uint64_t{natural_8 + 1} << 16 | value, 3);
  if (value <= UINT32_MAX) return bytes_.number(std::uint64_t{natural_8 + 2} << 32 | value, 5);
  bytes_.number(natural_64, 1);
  bytes_.number(value, 8);
}
void ValueWriter::number(float value) {
  pack_number<std::uint32_t>(bytes_, float_32, value);
}
void ValueWriter::number(double value) {
  pack_number<std::uint64_t>(bytes_, float_64, value);
}
void ValueWriter::text(std::string_view bytes) {
  pack(bytes_, [bytes](auto& to) {
    to.pack_str(static_cast<std::uint32_t>(bytes.size()));
    to.pack_str_body(bytes.data(), static_cast<std::uint32_t>(bytes.size()));
  });
}
void ValueWriter::list(std::size_t size) {
  pack(bytes_, [size](auto& to) { to.pack_array(static_cast<std::uint32_t>(size)); });
}
void ValueWriter::map(std::size_t size) {
  pack(bytes_, [size](auto& to) { to.pack_map(static_cast<std::uint32_t>(size)); });
}

// msgpack-c has a decoder, too. But it first makes a tree of all values, which needs up to 24 times the memory of the bytes.

/// Reads a number with its highest byte first. Requires: it has 1 to 8 bytes, and so many are left.
std::uint64_t ValueReader::take(std::size_t bytes) {
  std::uint64_t value = 0;
  if (rest_.size() >= sizeof value) {
    std::memcpy(&value, rest_.data(), sizeof value);
    value = __builtin_bswap64(value) >> (64 - 8 * bytes);
  } else {
    for (std::size_t at = 0; at < bytes; ++at) value = value << 8 | static_cast<unsigned char>(rest_[at]);
  }
  rest_.remove_prefix(bytes);
  return value;
}

namespace {

/// How many bytes follow the first one of a number; 0 if it is no integer, or complete.
std::size_t integer_bytes(unsigned char type) {
  if (type >= natural_8 && type <= natural_64) return std::size_t{1} << (type - natural_8);
  if (type >= integer_8 && type <= integer_64) return std::size_t{1} << (type - integer_8);
  return 0;
}

}  // namespace

bool ValueReader::nothing() {
  if (rest_.empty() || static_cast<unsigned char>(rest_[0]) != nil) return false;
  rest_.remove_prefix(1);
  return true;
}

bool ValueReader::boolean(bool& value) {
  const auto type = rest_.empty() ? nil : static_cast<unsigned char>(rest_[0]);
  if (type != no && type != yes) return false;
  value = type == yes;
  rest_.remove_prefix(1);
  return true;
}

bool ValueReader::integer(std::int64_t& value) {
  if (rest_.empty()) return false;
  const auto type = static_cast<unsigned char>(rest_[0]);
  if (type < few_pairs || type >= small_negative) {
    value = static_cast<signed char>(type);
    rest_.remove_prefix(1);
    return true;
  }
  const std::size_t bytes = integer_bytes(type);
  if (bytes == 0 || rest_.size() < 1 + bytes) return false;
  if (type == natural_64 && static_cast<signed char>(rest_[1]) < 0) return false;  // too large
  rest_.remove_prefix(1);
  const std::uint64_t bits = take(bytes);
  const auto unused = static_cast<unsigned>(64 - 8 * bytes);
  value = type >= integer_8 ? static_cast<std::int64_t>(bits << unused) >> unused : static_cast<std::int64_t>(bits);
  return true;
}

[[gnu::flatten]] bool ValueReader::natural(std::uint64_t& value) {
  // With a constant size in each case, the next value need not wait for this one.
  const auto read = [&](std::size_t bytes) {
    if (rest_.size() < 1 + bytes) return false;
    rest_.remove_prefix(1);
    value = take(bytes);
    return true;
  };
  const auto type = rest_.empty() ? nil : static_cast<unsigned char>(rest_[0]);
  if (type < few_pairs) {
    value = type;
    rest_.remove_prefix(1);
    return true;
  }
  if (type == natural_8 + 1) return read(2);
  if (type == natural_8 + 2) return read(4);
  if (type == natural_64) return read(8);
  const std::string_view before = rest_;
  std::int64_t wide = 0;
  if (!integer(wide)) return false;
  value = static_cast<std::uint64_t>(wide);
  if (wide < 0) rest_ = before;
  return wide >= 0;
}

bool ValueReader::number(double& value) {
  const auto type = rest_.empty() ? nil : static_cast<unsigned char>(rest_[0]);
  if (type == float_64 && rest_.size() >= 9) {
    rest_.remove_prefix(1);
    const std::uint64_t bits = take(8);
    std::memcpy(&value, &bits, sizeof(value));
    return true;
  }
  if (type == float_32 && rest_.size() >= 5) {
    rest_.remove_prefix(1);
    const auto bits = static_cast<std::uint32_t>(take(4));
    float small = 0;
    std::memcpy(&small, &bits, sizeof(small));
    value = static_cast<double>(small);
    return true;
  }
  std::int64_t wide = 0;
  std::uint64_t large = 0;
  if (integer(wide)) {
    value = static_cast<double>(wide);
  } else if (natural(large)) {
    value = static_cast<double>(large);
  } else {
    return false;
  }
  return true;
}

/// Reads the size of a text, list or map. Each of its elements has at least `least_bytes` bytes, so a few bytes cannot
/// claim to have many elements.
bool ValueReader::size_of(std::size_t& size, unsigned char few, unsigned char few_max, unsigned char two_bytes,
                          std::size_t least_bytes) {
  if (rest_.empty()) return false;
  const auto type = static_cast<unsigned char>(rest_[0]);
  const std::string_view before = rest_;
  if (type >= few && type <= few_max) {
    size = type - few;
    rest_.remove_prefix(1);
  } else if (type == two_bytes || type == two_bytes + 1) {
    const std::size_t bytes = type == two_bytes ? 2 : 4;
    if (rest_.size() < 1 + bytes) return false;
    rest_.remove_prefix(1);
    size = take(bytes);
  } else {
    return false;
  }
  if (size * least_bytes <= rest_.size()) return true;
  rest_ = before;
  return false;
}

bool ValueReader::text(std::string_view& bytes) {
  if (rest_.empty()) return false;
  const auto type = static_cast<unsigned char>(rest_[0]);
  std::size_t size = 0;
  if (type == text_8 || type == bytes_8) {
    if (rest_.size() < 2 || rest_.size() - 2 < static_cast<unsigned char>(rest_[1])) return false;
    rest_.remove_prefix(1);
    size = take(1);
  } else {
    const unsigned char two_bytes = type <= bytes_32 && type > bytes_8 ? bytes_8 + 1 : text_32 - 1;
    if (!size_of(size, short_text, short_text + 31, two_bytes, 1)) return false;
  }
  bytes = rest_.substr(0, size);
  rest_.remove_prefix(size);
  return true;
}

bool ValueReader::list(std::size_t& size) {
  if (depth_ == depth_max || !size_of(size, few_elements, few_elements + 15, list_16, 1)) return false;
  ++depth_;
  return true;
}

bool ValueReader::map(std::size_t& size) {
  if (depth_ == depth_max || !size_of(size, few_pairs, few_pairs + 15, map_16, 2)) return false;
  ++depth_;
  return true;
}

}  // namespace flotilla
