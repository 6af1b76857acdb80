// HyperLogLogs estimate how many different elements they have seen. They are strings in the format of Redis, so they can
// be copied between both servers. FORMAT.md describes it.
#include <algorithm>
#include <array>
#include <bit>
#include <cmath>

#include "redis/resp/text.hpp"
#include "redis/table/call.hpp"

namespace flotilla::redis {
namespace hyperloglog {
namespace {

constexpr unsigned index_bits = 14;
constexpr unsigned rank_bits = 64 - index_bits;
constexpr unsigned registers = 1 << index_bits;
constexpr std::size_t head_bytes = 16;
constexpr std::size_t dense_bytes = registers * 6 / 8;
constexpr std::size_t sparse_bytes_max = 3000 - head_bytes;
constexpr std::string_view dense_mark{"HYLL\0", 5};
constexpr std::string_view sparse_mark = "HYLL\1";

/// MurmurHash64A, with the seed that the format prescribes.
std::uint64_t murmur(std::string_view bytes) {
  constexpr std::uint64_t factor = 0xc6a4a7935bd1e995;
  const auto fold = [](std::uint64_t value) { return value ^ value >> 47; };
  std::uint64_t hash = 0xadc83b19 ^ bytes.size() * factor;
  for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
    hash = (hash ^ fold(from_little_endian(bytes.substr(0, 8)) * factor) * factor) * factor;
  }
  if (!bytes.empty()) hash = (hash ^ from_little_endian(bytes)) * factor;
  return fold(fold(hash) * factor);
}

// The two series of Otmar Ertl, "New cardinality estimation algorithms for HyperLogLog sketches", 2017. They use only
// operations whose results IEEE 754 prescribes. After 64 terms, a double no longer changes.

double sigma(double x) {
  double sum = x;
  for (int k = 0; k < 64; ++k) {
    x *= x;
    sum += std::ldexp(x, k);
  }
  return sum;
}

double tau(double x) {
  double sum = 1 - x;
  for (int k = 1; k <= 64; ++k) {
    x = std::sqrt(x);
    sum -= std::ldexp((1 - x) * (1 - x), -k);
  }
  return sum / 3;
}

class Sketch {
 public:
  /// Without a row, the sketch is empty.
  Sketch(Space& space, const std::optional<Row>& row) {
    space.spend(registers);
    if (!row) return;
    const std::string_view bytes = row->payload;
    dense_ = bytes.starts_with(dense_mark) && bytes.size() == head_bytes + dense_bytes;
    if (dense_) {
      std::copy(bytes.begin() + head_bytes, bytes.end(), packed_.begin());
    } else if (bytes.starts_with(sparse_mark) && bytes.size() >= head_bytes) {
      if (!read_runs(bytes.substr(head_bytes))) refuse("INVALIDOBJ Corrupted HLL object detected");
    } else {
      refuse("WRONGTYPE Key is not a valid HyperLogLog string value.");
    }
  }

  /// Returns whether the sketch has changed.
  bool add(std::string_view element) {
    const std::uint64_t hash = murmur(element);
    return raise(hash % registers, std::min<unsigned>(std::countr_zero(hash >> index_bits), rank_bits) + 1);
  }

  void merge(const Sketch& other) {
    dense_ = dense_ || other.dense_;
    for (unsigned index = 0; index < registers; ++index) raise(index, other.rank(index));
  }

  std::int64_t estimate() const {
    std::array<unsigned, 64> counts{};
    for (unsigned index = 0; index < registers; ++index) ++counts[rank(index)];
    constexpr double all = registers;
    double sum = all * tau(1 - counts[rank_bits + 1] / all);
    for (unsigned k = rank_bits; k > 0; --k) sum = (sum + counts[k]) / 2;
    sum += all * sigma(counts[0] / all);
    const double size = 0.5 / M_LN2 * all * all / sum;
    return size < 0x1p63 ? std::llround(size) : INT64_MAX;
  }

  std::string bytes() const {
    const std::string body = dense_ ? std::string() : runs();
    std::string head(body.empty() ? dense_mark : sparse_mark);
    head.resize(head_bytes);
    head.back() = '\x80';  // the head has no estimate
    return body.empty() ? head.append(packed_.data(), dense_bytes) : head.append(body);
  }

 private:
  unsigned rank(unsigned index) const {
    const auto* const at = reinterpret_cast<const unsigned char*>(packed_.data()) + index * 6 / 8;
    return ((at[0] | at[1] << 8) >> index * 6 % 8) & 63;
  }

  bool raise(unsigned index, unsigned to) {
    const unsigned before = rank(index);
    if (before >= to) return false;
    const unsigned flipped = (before ^ to) << index * 6 % 8;
    packed_[index * 6 / 8] ^= static_cast<char>(flipped);
    packed_[index * 6 / 8 + 1] ^= static_cast<char>(flipped >> 8);
    return true;
  }

  /// Returns whether the runs cover exactly all registers.
  bool read_runs(std::string_view body) {
    unsigned index = 0;
    for (std::size_t at = 0; at < body.size(); ++at) {
      const auto code = static_cast<unsigned char>(body[at]);
      const bool has_rank = code >= 0x80;
      unsigned more = code & (has_rank ? 3 : 63);
      if (code >> 6 == 1) {
        if (++at == body.size()) return false;
        more = more << 8 | static_cast<unsigned char>(body[at]);
      }
      if (index + more >= registers) return false;
      for (unsigned i = 0; has_rank && i <= more; ++i) raise(index + i, (code >> 2 & 31) + 1);
      index += more + 1;
    }
    return index == registers;
  }

  /// Returns nothing if the sparse form is too long, or cannot hold a rank.
  std::string runs() const {
    std::string body;
    for (unsigned index = 0, more = 0; index < registers; index += more + 1) {
      const unsigned same = rank(index);
      more = 0;
      while (index + more + 1 < registers && rank(index + more + 1) == same && (same == 0 || more < 3)) ++more;
      if (more >= 64) body += static_cast<char>(0x40 | more >> 8);
      body += static_cast<char>(same == 0 ? more : 0x80 | (same - 1) << 2 | more);
      if (same > 32 || body.size() > sparse_bytes_max) return {};
    }
    return body;
  }

  std::array<char, dense_bytes + 1> packed_{};  ///< with a spare byte, so that each register can be read from two
  bool dense_ = false;
};

void add(Call& call) {
  const auto row = call.find(call.key(), Type::string);
  Sketch sketch(call.space, row);
  bool changed = !row;
  for (const std::string_view element : call.from(1)) changed = sketch.add(element) || changed;
  if (changed) call.put_string(call.key(), sketch.bytes(), row ? row->expires : 0, "pfadd");
  call.out.integer(changed ? 1 : 0);
}

Sketch union_of(Call& call) {
  Sketch all(call.space, call.find(call.key(), Type::string));
  for (const std::string_view key : call.from(1)) all.merge(Sketch(call.space, call.find(key, Type::string)));
  return all;
}

void merge(Call& call) {
  const auto row = call.find(call.key(), Type::string);
  call.put_string(call.key(), union_of(call).bytes(), row ? row->expires : 0, "pfadd");
  call.out.status("OK");
}

}  // namespace
}  // namespace hyperloglog

void add_hyperloglogs(CommandTable& table) {
  using namespace hyperloglog;
  using enum Command::Kind;
  table.add({
      {"pfadd", -2, writes, Traits("write hyperloglog fast", key::inserts), add},
      // Redis keeps the estimate in the string. Here that would need a log entry, which costs more than estimating.
      {"pfcount", -2, reads, Traits("read hyperloglog", key::gets.between(1, -1)),
       [](Call& call) { call.out.integer(union_of(call).estimate()); }},
      {"pfmerge", -2, writes, Traits("write hyperloglog", key::merges, key::gets.between(2, -1)), merge},
  });
}

}  // namespace flotilla::redis
