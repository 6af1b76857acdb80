// Commands that treat a string as bits. Bit 0 is the highest bit of the first byte.
#include <algorithm>
#include <bit>
#include <cstring>

#include "redis/resp/text.hpp"
#include "redis/table/call.hpp"

namespace flotilla::redis {
namespace bits {
namespace {

__extension__ using Wide = __int128;  // holds every sum of a field and an increment

unsigned bit_at(std::string_view bytes, std::uint64_t offset) {
  return offset / 8 < bytes.size() ? (static_cast<unsigned char>(bytes[offset / 8]) >> (7 - offset % 8)) & 1 : 0;
}

std::uint64_t word_at(std::string_view bytes, std::uint64_t offset) {
  std::uint64_t word = 0;
  std::memcpy(&word, bytes.data() + offset / 8, sizeof word);
  return word;
}

/// An integer within a string.
struct Field {
  std::uint64_t offset = 0;
  unsigned width = 1;
  bool has_sign = false;

  Wide min() const { return has_sign ? -(Wide{1} << (width - 1)) : 0; }
  Wide max() const { return min() + (Wide{1} << width) - 1; }
  std::int64_t get(std::string_view bytes) const {
    Wide value = 0;
    for (unsigned i = 0; i < width; ++i) value = value << 1 | bit_at(bytes, offset + i);
    return static_cast<std::int64_t>(value > max() ? value - (Wide{1} << width) : value);
  }
  void make_room(std::string& bytes) const {
    const std::uint64_t size = (offset + width + 7) / 8;
    if (size > string_bytes_max) refuse(string_too_long);
    if (size > bytes.size()) bytes.resize(size);
  }
  /// Stores the lowest bits of `value`.
  void put(std::string& bytes, Wide value) const {
    for (std::uint64_t at = offset + width; at-- > offset; value >>= 1) {
      if (bit_at(bytes, at) != (value & 1)) bytes[at / 8] = static_cast<char>(bytes[at / 8] ^ (0x80 >> at % 8));
    }
  }
};

std::uint64_t offset_of(std::string_view text, unsigned unit = 1) {
  const Wide offset = Wide{integer_of(text).value_or(-1)} * unit;
  if (offset < 0 || offset > UINT32_MAX) refuse("ERR bit offset is not an integer or out of range");
  return static_cast<std::uint64_t>(offset);
}

void store(Call& call, const std::optional<Row>& row, std::string_view bytes, std::string_view event) {
  if (bytes != payload_of(row)) call.put_string(call.key(), bytes, row ? row->expires : 0, event);
}

void get_bit(Call& call) {
  const std::uint64_t offset = offset_of(call.args[1]);
  call.out.integer(bit_at(payload_of(call.find(call.key(), Type::string)), offset));
}

void set_bit(Call& call) {
  const Field field{offset_of(call.args[1])};
  if (!call.at(2, "0") && !call.at(2, "1")) refuse("ERR bit is not an integer or out of range");
  const auto row = call.find(call.key(), Type::string);
  std::string bytes(payload_of(row));
  field.make_room(bytes);
  call.out.integer(field.get(bytes));
  field.put(bytes, call.integer(2));
  store(call, row, bytes, "setbit");
}

/// Reads `[first [last [BYTE|BIT]]]`. Returns the first bit, and the bit after the last one.
std::pair<std::uint64_t, std::uint64_t> range_of(const Call& call, std::size_t position, std::size_t bytes) {
  const std::size_t given = call.args.size() - position;
  if (given > 3) refuse(syntax_error);
  const std::int64_t first = given > 0 ? call.integer(position) : 0;
  const std::int64_t last = given > 1 ? call.integer(position + 1) : -1;
  if (given == 3 && !call.at(position + 2, "BIT") && !call.at(position + 2, "BYTE")) refuse(syntax_error);
  const std::uint64_t unit = call.at(position + 2, "BIT") ? 1 : 8;
  const std::uint64_t size = bytes * 8 / unit;
  const auto [begin, count] = slice(first, std::max(last, -static_cast<std::int64_t>(size)), size);
  return {begin * unit, (begin + count) * unit};
}

void count_ones(Call& call) {
  const auto row = call.find(call.key(), Type::string);
  if (!row) return call.out.integer(0);
  if (call.args.size() == 2 || call.args.size() > 4) refuse(syntax_error);
  if (call.args.size() > 2 && call.integer(1) < 0 && call.integer(2) < call.integer(1)) return call.out.integer(0);
  auto [at, end] = range_of(call, 1, row->payload.size());
  std::int64_t ones = 0;
  while (at < end) {
    const bool whole = at % 8 == 0 && end - at >= 64;
    ones += whole ? static_cast<unsigned>(std::popcount(word_at(row->payload, at))) : bit_at(row->payload, at);
    at += whole ? 64 : 1;
  }
  call.out.integer(ones);
}

void find_bit(Call& call) {
  const std::int64_t wanted = call.integer(1);
  if (wanted != 0 && wanted != 1) refuse("ERR The bit argument must be 1 or 0.");
  const auto row = call.find(call.key(), Type::string);
  if (!row) return call.out.integer(wanted == 1 ? -1 : 0);
  auto [at, end] = range_of(call, 2, row->payload.size());
  if (at == end) return call.out.integer(-1);
  const std::uint64_t others = wanted == 1 ? 0 : UINT64_MAX;
  while (at < end && bit_at(row->payload, at) != wanted) {
    at += at % 8 == 0 && end - at >= 64 && word_at(row->payload, at) == others ? 64 : 1;
  }
  // Unless the client names an end, zeros follow the string.
  call.out.integer(at < end || (wanted == 0 && call.args.size() < 4) ? static_cast<std::int64_t>(at) : -1);
}

template <class Operation>
void combine_into(std::string& result, std::string_view other, Operation operation) {
  std::transform(other.begin(), other.end(), result.begin(), result.begin(), operation);
}

void combine(Call& call) {
  const std::string operation = lower(call.args[0]);
  if (operation != "and" && operation != "or" && operation != "xor" && operation != "not") refuse(syntax_error);
  if (operation == "not" && call.args.size() != 3) refuse("ERR BITOP NOT must be called with a single source key.");
  std::string result(payload_of(call.find(call.args[2], Type::string)));
  std::size_t shortest = result.size();
  for (const std::string_view key : call.from(3)) {
    const std::string_view other = payload_of(call.find(key, Type::string));
    shortest = std::min(shortest, other.size());
    if (other.size() > result.size()) result.resize(other.size());
    if (operation == "and") combine_into(result, other, std::bit_and<char>());
    if (operation == "or") combine_into(result, other, std::bit_or<char>());
    if (operation == "xor") combine_into(result, other, std::bit_xor<char>());
  }
  if (operation == "and") std::fill(result.begin() + static_cast<std::ptrdiff_t>(shortest), result.end(), '\0');
  if (operation == "not") std::transform(result.begin(), result.end(), result.begin(), std::bit_not<char>());
  if (result.empty()) {
    call.space.remove(call.args[1], "del");
  } else {
    call.put_string(call.args[1], result, 0, "set");
  }
  call.out.integer(std::ssize(result));
}

// --- BITFIELD

enum class Overflow { wraps, saturates, fails };

struct Step {
  enum Kind { gets, sets, increments } kind = gets;
  Field field;
  std::int64_t operand = 0;
  Overflow overflow = Overflow::wraps;
};

Field field_of(std::string_view type, std::string_view offset) {
  const bool has_sign = type.starts_with('i');
  const std::int64_t bits = has_sign || type.starts_with('u') ? integer_of(type.substr(1)).value_or(0) : 0;
  if (bits < 1 || bits > (has_sign ? 64 : 63))
    refuse("ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.");
  const auto width = static_cast<unsigned>(bits);
  return {offset.starts_with('#') ? offset_of(offset.substr(1), width) : offset_of(offset), width, has_sign};
}

Overflow overflow_of(std::string_view word) {
  if (is(word, "WRAP")) return Overflow::wraps;
  if (is(word, "SAT")) return Overflow::saturates;
  if (!is(word, "FAIL")) refuse("ERR Invalid OVERFLOW type specified");
  return Overflow::fails;
}

std::vector<Step> steps_of(const Call& call) {
  std::vector<Step> steps;
  Overflow overflow = Overflow::wraps;
  for (std::size_t i = 1; i < call.args.size(); ++i) {
    if (call.option(i, "OVERFLOW")) {
      overflow = overflow_of(call.args[++i]);
    } else if (call.option(i, "GET", 2)) {
      steps.push_back({Step::gets, field_of(call.args[i + 1], call.args[i + 2])});
      i += 2;
    } else if (call.option(i, "SET", 3) || call.option(i, "INCRBY", 3)) {
      const Step::Kind kind = call.at(i, "SET") ? Step::sets : Step::increments;
      steps.push_back({kind, field_of(call.args[i + 1], call.args[i + 2]), call.integer(i + 3), overflow});
      i += 3;
    } else {
      refuse(syntax_error);
    }
  }
  return steps;
}

/// Returns whether it has written the field.
bool take_step(Writer& out, std::string& bytes, const Step& step) {
  const Field& field = step.field;
  const std::int64_t before = field.get(bytes);
  if (step.kind == Step::gets) {
    out.integer(before);
    return false;
  }
  const Wide given = field.has_sign ? Wide{step.operand} : Wide{static_cast<std::uint64_t>(step.operand)};
  const Wide wanted = step.kind == Step::sets ? given : Wide{before} + step.operand;
  const Wide nearest = std::clamp(wanted, field.min(), field.max());
  if (nearest != wanted && step.overflow == Overflow::fails) {
    out.null();
    return false;
  }
  field.put(bytes, step.overflow == Overflow::wraps ? wanted : nearest);
  out.integer(step.kind == Step::sets ? before : field.get(bytes));
  return true;
}

void fields(Call& call, bool may_write) {
  const std::vector<Step> steps = steps_of(call);
  const bool writes = std::any_of(steps.begin(), steps.end(), [](const Step& step) { return step.kind != Step::gets; });
  if (writes && !may_write) refuse("ERR BITFIELD_RO only supports the GET subcommand");
  const auto row = call.find(call.key(), Type::string);
  call.out.array(steps.size());
  if (!writes) {
    for (const Step& step : steps) call.out.integer(step.field.get(payload_of(row)));
    return;
  }
  std::string bytes(payload_of(row));
  const auto end_of = [](const Step& step) {
    return step.kind == Step::gets ? 0 : step.field.offset + step.field.width;
  };
  std::ranges::max(steps, {}, end_of).field.make_room(bytes);
  bool written = false;
  for (const Step& step : steps) written = take_step(call.out, bytes, step) || written;
  store(call, row, bytes, written ? "setbit" : no_event);
}

}  // namespace
}  // namespace bits

void add_bits(CommandTable& table) {
  using namespace bits;
  using enum Command::Kind;
  table.add({
      {"getbit", 3, peeks, Traits("read bitmap fast", key::gets), get_bit},
      {"setbit", 4, writes, Traits("write bitmap", key::exchanges), set_bit},
      {"bitcount", -2, reads, Traits("read bitmap", key::gets), count_ones},
      {"bitpos", -3, reads, Traits("read bitmap", key::gets), find_bit},
      {"bitop", -4, writes, Traits("write bitmap", key::replaces.at(2), key::gets.between(3, -1)), combine},
      {"bitfield", -2, writes, Traits("write bitmap", key::exchanges), [](Call& call) { fields(call, true); }},
      {"bitfield_ro", -2, peeks, Traits("read bitmap fast", key::gets), [](Call& call) { fields(call, false); }},
  });
}

}  // namespace flotilla::redis
