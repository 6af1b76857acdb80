// A range reads ahead. Neither a command that writes nor the read set of a query may notice that.
#include <map>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "state/support.hpp"
#include "state/txn/query_scope.hpp"

namespace state_test::reading_ahead {
namespace {

using flotilla::detail::QueryScope;
using Contents = std::map<std::string, std::string>;

std::string key_at(int number) {
  return fmt::format("{:03}", number);
}

Contents fill_even_keys(flotilla::WriteTable table, int end) {
  Contents contents;
  for (int i = 100; i < end; i += 2) table.put(key_at(i), contents[key_at(i)] = std::string(60, 'v') + key_at(i));
  return contents;
}

/// Now and then, it puts or removes a key near the present one.
void loop_and_write(flotilla::WriteTable table, Contents& contents, bool backward, std::mt19937& random) {
  std::vector<std::pair<flotilla::KeyValue, Contents::value_type>> seen;
  std::string last = backward ? "800" : "199";
  const auto next = [&] { return backward ? std::prev(contents.lower_bound(last)) : contents.upper_bound(last); };
  for (const auto pair : backward ? table.range_backward("200", "800") : table.range("200", "800")) {
    seen.emplace_back(pair, *next());
    last = pair.first;
    if (random() % 16 != 0) continue;
    const std::string key = key_at(std::stoi(last) - 8 + static_cast<int>(random() % 17));
    contents.erase(key) > 0 ? void(table.remove(key)) : void(table.put(key, contents[key] = "new"));
  }
  CHECK((next()->first < "200" || next()->first >= "800"));
  CHECK(std::ranges::all_of(seen, [](const auto& one) { return one.first == flotilla::KeyValue(one.second); }));
}

TEST_CASE("a long loop that rarely writes sees each of its writes, and keeps its views") {
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): a failure must be repeatable
  for (const std::size_t buffer_bytes : {0, 1 << 20}) {
    Rig rig(test_commands(), [&](StoreOptions& options) { options.buffer.bytes = buffer_bytes; });
    Contents contents;
    for (int round = 0; round < 20; ++round) {
      REQUIRE(rig.run([&](WriteTxn& txn) -> Result<Bytes> {
        if (round == 0) contents = fill_even_keys(txn.table("t"), 900);
        loop_and_write(txn.table("t"), contents, round % 2 == 1, random);
        return Bytes();
      }));
    }
  }
}

struct Loop {
  bool backward;
  std::string low;
  std::optional<std::string> high;
};

void check_read_set(const ReadTxn& txn, const std::string& table, const Loop& loop, int rows) {
  QueryScope scope(
      txn, {}, [] { return std::nullopt; }, true);
  std::optional range = loop.backward ? txn.table(table).range_backward(loop.low, loop.high)
                                      : txn.table(table).range(loop.low, loop.high);
  flotilla::state::KeySpan expected{table, loop.low, loop.high};
  for (int left = rows; const auto [key, value] : *range) {
    if (--left > 0) continue;
    loop.backward ? void(expected.low = key) : void(expected.high = std::string(key) + '\0');
    break;
  }
  if (rows % 3 != 0) range.reset();
  CAPTURE(rows);
  REQUIRE(scope.take_reads().spans == std::vector{expected});
}

TEST_CASE("a query depends on exactly the keys that its loop has reached") {
  Rig rig(test_commands(), [](StoreOptions& options) { options.buffer.bytes = 1 << 20; });
  for (const std::string table : {"plain", "duplicates", "plain"}) {  // the last one is in the buffer
    REQUIRE(rig.run([&](WriteTxn& txn) -> Result<Bytes> {
      return fill_even_keys(table == "plain" ? txn.table(table) : txn.duplicates_table(table), 220), Bytes();
    }));
    const ReadTxn txn = rig.read();
    for (int rows = 1; rows < 63; ++rows) {
      for (const bool backward : {false, true}) {
        check_read_set(txn, table, {backward, "", std::nullopt}, rows);
        check_read_set(txn, table, {backward, "111", "201"}, rows);
        check_read_set(txn, table, {backward, "111", key_at(111 + 2 * rows)}, 1000);
      }
    }
  }
}

TEST_CASE("a query that must end gets no further than a hundred rows") {
  Rig rig;
  REQUIRE(rig.run([](WriteTxn& txn) -> Result<Bytes> { return fill_even_keys(txn.table("t"), 300), Bytes(); }));
  const ReadTxn txn = rig.read();
  QueryScope scope(
      txn, {}, [] { return flotilla::Error(Errc::timeout); }, false);
  flotilla::Range all = txn.table("t").all();
  CHECK_THROWS_AS(std::ranges::for_each(all, [](const auto&) {}), std::runtime_error);
}

}  // namespace
}  // namespace state_test::reading_ahead
