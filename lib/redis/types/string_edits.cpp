// Commands that change or read parts of a string: numbers and ranges.
#include <algorithm>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "redis/resp/text.hpp"
#include "redis/table/call.hpp"

namespace flotilla::redis {
namespace string_edits {
namespace {

void store(Call& call, const std::optional<Row>& row, std::string_view bytes, std::string_view event) {
  call.put_string(call.key(), bytes, row ? row->expires : 0, event);
}

void expect_size(std::uint64_t bytes) {
  if (bytes > string_bytes_max) refuse(string_too_long);
}

void add_integer(Call& call, std::int64_t change) {
  const auto row = call.find(call.key(), Type::string);
  const auto before = row ? integer_of(row->payload) : 0;
  if (!before) refuse(not_an_integer);
  std::int64_t after = 0;
  if (__builtin_add_overflow(*before, change, &after)) refuse("ERR increment or decrement would overflow");
  store(call, row, std::to_string(after), "incrby");
  call.out.integer(after);
}

void subtract_integer(Call& call) {
  const std::int64_t change = call.integer(1);
  if (change == std::numeric_limits<std::int64_t>::min()) refuse("ERR decrement would overflow");
  add_integer(call, -change);
}

void add_number(Call& call) {
  const auto row = call.find(call.key(), Type::string);
  const Sum sum = sum_of(row ? payload_of(row) : "0", call.args[1], call.context->precision);
  if (sum.first == Term::no_number || sum.second == Term::no_number) refuse(not_a_number);
  const std::string text = call.format(sum);
  store(call, row, text, "incrbyfloat");
  call.out.bulk(text);
}

void append(Call& call) {
  const auto row = call.find(call.key(), Type::string);
  const std::string_view before = payload_of(row);
  expect_size(before.size() + call.args[1].size());
  store(call, row, std::string(before).append(call.args[1]), "append");
  call.out.integer(static_cast<std::int64_t>(before.size() + call.args[1].size()));
}

void length(Call& call) {
  call.out.integer(static_cast<std::int64_t>(payload_of(call.find(call.key(), Type::string)).size()));
}

void get_range(Call& call) {
  const std::int64_t first = call.integer(1);
  const std::int64_t last = call.integer(2);
  const std::string_view bytes = payload_of(call.find(call.key(), Type::string));
  if (first < 0 && last < 0 && first > last) return call.out.bulk({});
  // A last position before the first byte counts as the first one.
  const auto size = static_cast<std::int64_t>(bytes.size());
  const auto [begin, count] = slice(first, std::max(last, -size), bytes.size());
  call.out.bulk(bytes.substr(begin, count));
}

void set_range(Call& call) {
  const std::int64_t offset = call.integer(1);
  if (offset < 0) refuse("ERR offset is out of range");
  const auto row = call.find(call.key(), Type::string);
  const std::string_view change = call.args[2];
  std::string bytes(payload_of(row));
  if (!change.empty()) {
    const auto begin = static_cast<std::uint64_t>(offset);
    expect_size(std::max(begin, begin + change.size()));
    if (bytes.size() < begin + change.size()) bytes.resize(begin + change.size());
    bytes.replace(begin, change.size(), change);
    store(call, row, bytes, "setrange");
  }
  call.out.integer(static_cast<std::int64_t>(bytes.size()));
}

// --- LCS: the longest common subsequence

struct LcsOptions {
  bool length = false;
  bool places = false;
  bool match_lengths = false;
  std::int64_t match_min = 0;
};

LcsOptions lcs_options(const Call& call) {
  LcsOptions options;
  for (std::size_t i = 2; i < call.args.size(); ++i) {
    if (call.at(i, "LEN")) {
      options.length = true;
    } else if (call.at(i, "IDX")) {
      options.places = true;
    } else if (call.at(i, "WITHMATCHLEN")) {
      options.match_lengths = true;
    } else if (call.at(i, "MINMATCHLEN") && i + 1 < call.args.size()) {
      options.match_min = std::max<std::int64_t>(0, call.integer(++i));
    } else {
      refuse(syntax_error);
    }
  }
  if (options.length && options.places) refuse("ERR If you want both the length and indexes, please just use IDX.");
  return options;
}

/// A part that both strings have.
struct Match {
  std::size_t left_begin, right_begin, size;
};

void lcs(Call& call) {
  std::string_view texts[2];
  for (std::size_t i = 0; i < 2; ++i) {
    const auto row = call.space.find(call.args[i]);
    if (row && row->type != Type::string) refuse("ERR The specified keys must contain string values");
    texts[i] = payload_of(row);
  }
  const LcsOptions options = lcs_options(call);
  const auto [left, right] = texts;
  const std::size_t width = right.size() + 1;
  constexpr std::size_t cells_max = std::size_t{32} << 20;
  if ((left.size() + 1) > cells_max / width) {
    refuse("ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len");
  }
  call.space.spend((left.size() + 1) * width * sizeof(std::uint32_t));
  std::vector<std::uint32_t> best((left.size() + 1) * width);
  const auto cell = [&](std::size_t i, std::size_t j) -> std::uint32_t& { return best[i * width + j]; };
  for (std::size_t i = 1; i <= left.size(); ++i) {
    for (std::size_t j = 1; j <= right.size(); ++j) {
      cell(i, j) = left[i - 1] == right[j - 1] ? cell(i - 1, j - 1) + 1 : std::max(cell(i - 1, j), cell(i, j - 1));
    }
  }
  const std::uint32_t size = cell(left.size(), right.size());
  if (options.length) return call.out.integer(size);
  std::string common(size, '\0');
  std::vector<Match> matches;  // from the end to the beginning
  for (std::size_t i = left.size(), j = right.size(), rest = size; rest > 0;) {
    if (left[i - 1] == right[j - 1]) {
      --i, --j;
      common[--rest] = left[i];
      if (!matches.empty() && matches.back().left_begin == i + 1 && matches.back().right_begin == j + 1) {
        matches.back() = {i, j, matches.back().size + 1};
      } else {
        matches.push_back({i, j, 1});
      }
    } else if (cell(i - 1, j) > cell(i, j - 1)) {
      --i;
    } else {
      --j;
    }
  }
  if (!options.places) return call.out.bulk(common);
  std::erase_if(matches, [&](const Match& match) { return match.size < static_cast<std::size_t>(options.match_min); });
  const auto place = [&](std::size_t begin, std::size_t count) {
    call.out.array(2);
    call.out.integer(static_cast<std::int64_t>(begin));
    call.out.integer(static_cast<std::int64_t>(begin + count - 1));
  };
  call.out.map(2);
  call.out.bulk("matches");
  call.out.array(matches.size());
  for (const Match& match : matches) {
    call.out.array(options.match_lengths ? 3 : 2);
    place(match.left_begin, match.size);
    place(match.right_begin, match.size);
    if (options.match_lengths) call.out.integer(static_cast<std::int64_t>(match.size));
  }
  call.out.bulk("len");
  call.out.integer(size);
}

}  // namespace
}  // namespace string_edits

void add_string_edits(CommandTable& table) {
  using namespace string_edits;
  using enum Command::Kind;
  table.add({
      {"incr", 2, writes, Traits("write string fast", key::exchanges), [](Call& call) { add_integer(call, 1); }},
      {"decr", 2, writes, Traits("write string fast", key::exchanges), [](Call& call) { add_integer(call, -1); }},
      {"incrby", 3, writes, Traits("write string fast", key::exchanges),
       [](Call& call) { add_integer(call, call.integer(1)); }},
      {"decrby", 3, writes, Traits("write string fast", key::exchanges), subtract_integer},
      {"incrbyfloat", 3, writes, Traits("write string fast", key::exchanges), add_number},
      {"append", 3, writes, Traits("write string fast", key::inserts), append},
      {"strlen", 2, peeks, Traits("read string fast", key::looks), length},
      {"getrange", 4, reads, Traits("read string", key::gets), get_range},
      {"substr", 4, reads, Traits("read string", key::gets), get_range},
      {"setrange", 4, writes, Traits("write string", key::updates), set_range},
      {"lcs", -3, reads, Traits("read string", key::gets.between(1, 2)), lcs},
  });
}

}  // namespace flotilla::redis
