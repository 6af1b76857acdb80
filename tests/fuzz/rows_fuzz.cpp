// The files of `flotilla import`. Each row that is read must have its type, and must come back from each format of an export.
#include <cstdlib>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "cli/value_types.hpp"
#include "flotilla/detail/row_files.hpp"
#include "flotilla/detail/type_info.hpp"
#include "flotilla/keys.hpp"
#include "fuzz/seeds.hpp"
#include "state/values/stored_schema.hpp"

namespace {

using namespace flotilla;
using namespace flotilla::detail::rows;
using namespace value_types;

/// Few cells make a whole row of this.
struct Sparse {
  std::optional<std::string> a;
  std::optional<Money> b;
  std::optional<std::chrono::duration<double>> c;
  std::optional<Time> d;
  std::optional<std::vector<std::vector<float>>> e;
  std::optional<Line> f;
  std::optional<std::map<State, std::chrono::seconds>> g;
};

template <class Key, class Value>
model::RecordedTable table_of() {
  const state::StoredTable stored{.key_type = detail::meaning_text<Key>(),
                                  .format = {"", detail::meaning_text<Value>()}};
  return model::RecordedTable::make("t", encode(stored)).value();
}

void expect_that(bool holds, std::string_view about) {
  if (!holds) fmt::print(stderr, "{}\n", about), std::abort();
}

Result<void> read_rows(std::string_view text, const Reading& how, std::vector<Row>& rows) {
  const auto source = [&text](std::span<char> piece) {
    const std::size_t size = text.copy(piece.data(), piece.size());
    return text.remove_prefix(size), size;
  };
  return read(source, how, [&rows](Row&& row) { return rows.push_back(std::move(row)), Result<void>(); });
}

using Pair = std::pair<Bytes, Bytes>;

template <class Key, class Value>
Pair stored_pair(const Row& row) try {
  Key key{};
  Value value{};
  expect_that(decode_value(row.key, key) && decode_value(row.value, value), "a row is not of its type");
  return {encode_key(key), encode_value(value)};
} catch (const std::out_of_range&) {  // a member refuses such a number for a date
  return {};
}

Reading reading_of(unsigned options) {
  const auto has = [options](int bit) { return (options >> bit & 1) != 0; };
  Reading how{.table = "t", .has_short_rows = has(0)};
  if (has(1)) how.format = has(2) ? Format::postgres : Format::plain_csv;
  if (has(2)) how.columns = {"id", "a", "e"};
  if (has(3)) how.time_units = {"ms"}, how.dates = "dmy";
  if (has(4)) how.nulls = {"NA"}, how.decimals = {","};
  if (has(5)) how.first_number = 1;
  if (has(6) && !has(5)) how.key_columns = {"id", "a"};
  if (has(7)) how.hex_columns = {"a"}, how.ignored_columns = {"3"};
  return how;
}

void round_trip(const Pair& pair, const Reading& first, Pair (*stored)(const Row&), unsigned choice) {
  Writing how{static_cast<Format>(choice % 4)};
  if (!first.recorded.empty()) how.recorded = first.recorded[0];
  std::string text;
  expect_that(begin_writing(how, text)(pair.first, pair.second, text).has_value(), "a row cannot be exported");
  std::vector<Row> again;
  const Result<void> done = read_rows(text, {.table = "t", .recorded = first.recorded}, again);
  expect_that(again.size() == 1 && stored(again[0]) == pair,
              text + (done ? "comes back changed" : done.error().message()));
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" int LLVMFuzzerInitialize(int* count, char*** words) {
  using namespace std::string_literals;
  std::vector<std::string> seeds{
      "\0\0key;value\r\n\"a\"\"\";'=1\r\n"s,
      "\0\0[{\"id\":{\"base64\":\"/w==\"},\"a\":[1.10]},{\"key\":1,\"value\":2}]"s,
      "\1\0id;b;c;d\n1;1.234,50;-1 days +23:59:00;1 Feb 2026 10:00\n2;(5);P1DT1.5S;stored:7\n"s,
      "\1\0id,e,f,g\n1,\"[(1.5, nan)]\",\"(1.5,2026-01-01,{})\",{'paid': '1m'}\n"s,
      "\1\0061\ta\\nb\\x41\t{{1,2},{\"NaN\",3}}\n2\t\\N\t{}\n"s,
      "\1\10{\"id\":1,\"b\":0.98999999999999999111,\"d\":1769940000000,\"g\":{\"1\":9000}}"s};
  const Sample sample{.name = "a", .seen = Time(), .tags = {"x", {}}, .votes = {{1, true}, {1, false}}};
  for (const Format format : {Format::json_lines, Format::csv, Format::plain_csv}) {
    std::string& text = seeds.emplace_back("\2\0"s);
    expect_that(begin_writing({format, table_of<Uuid, Sample>()}, text)(encode_key(Uuid()), encode_value(sample), text)
                    .has_value(),
                "no seed");
  }
  return test::write_seeds(*count, *words, seeds);
}

// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 2) return 0;
  static const std::array tables{table_of<int, Sparse>(), table_of<Uuid, Sample>()};
  const std::array<Pair (*)(const Row&), 3> stored{[](const Row& row) { return Pair(row.key, row.value); },
                                                   stored_pair<int, Sparse>, stored_pair<Uuid, Sample>};
  const unsigned kind = data[0] % 3U;
  Reading how = reading_of(data[1]);
  if (kind > 0) how.recorded = {tables[kind - 1]};
  std::vector<Row> rows;
  static_cast<void>(read_rows({reinterpret_cast<const char*>(data) + 2, size - 2}, how, rows));
  rows.resize(std::min<std::size_t>(rows.size(), 4));
  for (const Row& row : rows) {
    if (const Pair pair = stored[kind](row); !pair.first.empty()) round_trip(pair, how, stored[kind], data[0] / 3U);
  }
  return 0;
}
