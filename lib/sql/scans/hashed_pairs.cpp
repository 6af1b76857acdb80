#include "sql/scans/hashed_pairs.hpp"

#include <algorithm>
#include <bit>
#include <charconv>
#include <functional>
#include <new>

#include "sql/values/notation.hpp"

namespace flotilla::sql {
namespace {

/// Up to this size, parsing a text as a double cannot round it to a different integer.
constexpr std::int64_t hashed_integer_max = std::int64_t{1} << 48;

std::uint64_t mixed(std::uint64_t hash, std::uint64_t more) {
  hash = (hash ^ more) * 0x9e3779b97f4a7c15;
  return (hash ^ hash >> 32) * 0x9e3779b97f4a7c15;
}

/// A text that SQLite may convert to an integer gets that integer as its hash, so that '007' is found for 7.
std::uint64_t hash_of_bytes(const Column& column, std::string_view bytes) {
  if (column.kind == Column::Kind::text) {
    const char* const end = bytes.data() + bytes.size();
    const char* const begin =
        std::find_if(bytes.data(), end, [](unsigned char byte) { return byte > ' ' && byte != '+'; });
    double number = 0;  // from_chars() leaves this unchanged on underflow
    const char* const rest = begin == end || *begin > '9' ? begin : std::from_chars(begin, end, number).ptr;
    const bool is_whole =
        rest != begin && std::all_of(rest, std::find(rest, end, '\0'), [](unsigned char byte) { return byte <= ' '; });
    if (is_whole && std::abs(number) <= 2.0 * hashed_integer_max &&
        std::abs(number - std::round(number)) <= 1e-14 * (1 + std::abs(number)))
      return static_cast<std::uint64_t>(std::llround(number));
  }
  return std::hash<std::string_view>()(bytes);
}

std::uint64_t hash_of_value(const Notation& notation, std::string_view text) {
  return std::hash<std::string>()(notation.sort_key(text).value_or(Bytes(text)));
}

}  // namespace

std::uint64_t hash_with(std::uint64_t hash, const Column& column, const ValueFilter& filter, Cell& cell) {
  if (filter.read_as != nullptr) return mixed(hash, hash_of_value(*filter.read_as, cell.bytes));
  return mixed(hash, column.has_rank() ? cell.rank : hash_of_bytes(column, column.bytes_of(cell)));
}

std::optional<std::uint64_t> hash_with(std::uint64_t hash, const Column& column, const ValueFilter& filter) {
  if (filter.read_as != nullptr) return mixed(hash, hash_of_value(*filter.read_as, filter.sought));
  if (column.has_rank()) return mixed(hash, filter.least);
  if (filter.equal.is_set) return mixed(hash, hash_of_bytes(column, filter.equal.bytes));
  if (!filter.number || *filter.number > hashed_integer_max || *filter.number < -hashed_integer_max)
    return std::nullopt;
  return mixed(hash, static_cast<std::uint64_t>(*filter.number));
}

std::size_t HashedPairs::bytes_for(std::uint64_t count) {
  return count * sizeof(Item) + std::bit_ceil(count) * sizeof(Position);
}

HashedPairs::HashedPairs(std::uint64_t count, Budget& budget) {
  if (count >= end) throw std::bad_alloc();
  budget.charge(bytes_for(count));
  items_.reserve(count);
  heads_.assign(std::bit_ceil(count), end);
}

void HashedPairs::link() {
  for (auto at = static_cast<Position>(items_.size()); at-- > 0;)
    items_[at].next = std::exchange(heads_[items_[at].hash & (heads_.size() - 1)], at);
}

}  // namespace flotilla::sql
