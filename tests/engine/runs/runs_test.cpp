// The order of entries in sorted runs, and that of the writes of a merge.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "base/random.hpp"
#include "engine/pairs/lmdb_pairs.hpp"
#include "engine/runs/run_set.hpp"
#include "state/page_sizes.hpp"

namespace runs_test {
namespace {

namespace state = flotilla::state;
using flotilla::KeyValue;
using flotilla::Random;
using flotilla::TableKind;

TEST_CASE("entries are sorted by key and then by value, wherever their keys differ") {
  Random random(1);
  for (int round = 0; round < 300; ++round) {
    const std::string start(random.below(20), 'p');
    const std::uint64_t bytes_max = random.below(12), letters = std::uint64_t{1} << random.below(9);
    state::runs::Entries entries;
    for (std::uint64_t left = random.below(round % 30 == 0 ? 40'000 : 400); left > 0; --left) {
      std::string key = start;
      for (std::uint64_t more = 1 + random.below(bytes_max + 1); more > 0; --more)
        key += static_cast<char>(random.below(letters));
      entries.add(key, std::to_string(random.below(3)));
    }
    std::vector<KeyValue> expected;
    for (const state::runs::Entry& entry : entries.all()) expected.push_back(entry.pair());
    std::ranges::sort(expected);
    REQUIRE(std::ranges::equal(entries.sorted(), expected, {}, &state::runs::Entry::pair));
  }
}

// In a sorted build, the digest covers these writes.
TEST_CASE("a merge rewrites its inputs in key order, and then appends to its output") {
  const state_test::TempDir dir;
  const auto env = state_test::new_environment(dir.path(), 4096);
  const auto txn = state::lmdb::Txn::begin_write(env.get()).value();
  MDB_dbi table = 0;
  REQUIRE(state::TableWriter::create(txn.get(), "t", TableKind::plain, table) == 0);
  state::LmdbPairs pairs(txn.get());
  std::vector<std::string> written;
  state::runs::RunSet runs(pairs, table, [&](std::string_view key, std::optional<std::string_view> value) {
    written.emplace_back(key);
    return pairs.write(table, TableKind::plain, {!value, key, value}, nullptr);
  });
  constexpr int fan_in = 4, count = 4000;
  for (int run = 0; run < fan_in; ++run) {
    state::runs::Entries entries;
    for (int number = run; number < count; number += fan_in) entries.add(std::to_string(10'000 + number), "v");
    runs.add(entries.sorted(), fan_in);
  }
  const auto merge = std::ranges::is_sorted_until(written);  // the new runs come first
  CHECK(written.end() - merge > 20);
  CHECK(std::is_sorted(merge, written.end()));
  REQUIRE(runs.finish() == 0);

  state::runs::Entries all;
  runs.take(count + 1, all);
  REQUIRE(runs.finish() == 0);
  REQUIRE(all.size() == count);
  for (int number = 0; number < count; ++number) REQUIRE(all.all()[number].key() == std::to_string(10'000 + number));
}

}  // namespace
}  // namespace runs_test
