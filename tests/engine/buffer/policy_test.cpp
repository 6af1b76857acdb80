// The automatic write buffer: when it is used, and how large it gets.
#include <doctest/doctest.h>

#include "base/random.hpp"
#include "state/support.hpp"
#include "testing/files/faulty_file.hpp"

using namespace state_test;

namespace policy_test {

constexpr std::size_t unit = 16 << 10;

/// Applies a batch in each millisecond of log time.
struct Load : Rig {
  explicit Load(std::uint64_t spare_memory = 1U << 30, const std::function<void(StoreOptions&)>& change = {})
      : Rig(test_commands(), [&](StoreOptions& options) {
          options.map_size = 1U << 30;
          options.buffer = {.bytes = 256 * unit, .automatic = {{[spare_memory] { return spare_memory; }, unit}}};
          if (change) change(options);
        }) {}

  /// Returns the size of the buffer afterwards; 0 if there is none.
  std::uint64_t write(int batches, int puts, std::size_t value_bytes, bool ascends = false) {
    const std::string value(value_bytes, 'v');
    for (; batches > 0; --batches) {
      std::vector<Entry> entries;
      time += pause;
      for (int i = 0; i < puts; ++i) {
        const std::string key = std::to_string(ascends ? ++last_key : random.below(1'000'000));
        entries.push_back(command_entry(next_index() + entries.size(), "put", {"t", key, value}));
        entries.back().time = time;
      }
      REQUIRE(apply(entries));
      if (const auto usage = store().disk().buffer_usage(); usage.is_retiring || usage.has_sealed) {
        store().disk().seal_buffer();
        REQUIRE(store().disk().flush());
      }
    }
    return store().disk().buffer_usage().layer_bytes;
  }
  void scan() { REQUIRE(std::ranges::distance(table("t")->all()) > 0); }

  flotilla::Random random{1};
  std::uint64_t time = 1'000'000;
  std::uint64_t pause = 1000;
  std::uint64_t last_key = 1'000'000;
};

TEST_CASE("an automatic buffer takes many small scattered writes, and nothing else") {
  CHECK(Load().write(50, 20, 50) == 64 * unit);
  CHECK(Load().write(50, 20, 4000) == 0);
  CHECK(Load().write(50, 200, 50, true) == 0);
  Load slow;
  slow.pause = 1'000'000;
  CHECK(slow.write(50, 20, 50) == 0);
}

TEST_CASE("an automatic buffer steps aside when the writes change, and keeps all of them") {
  Load load;
  REQUIRE(load.write(50, 20, 50) > 0);
  const std::uint64_t before = load.table("t")->size();
  CHECK(load.write(220, 300, 50, true) == 0);
  load.reopen();
  CHECK(load.table("t")->size() == before + 66'000);
}

TEST_CASE("an automatic buffer steps aside for scans, tries again ever more rarely, and returns when they end") {
  Load load;
  load.pause = 20'000;
  int attempts = 0;
  bool was_on = false;
  for (int batch = 0; batch < 1500; ++batch) {
    const bool is_on = load.write(1, 2, 50) > 0;
    attempts += is_on && !was_on ? 1 : 0;
    was_on = is_on;
    for (int scan = 0; is_on && scan < 30; ++scan) load.scan();
  }
  CHECK(attempts == 4);  // after 0, 4, 12 and 28 seconds
  CHECK(load.write(2000, 2, 50) > 0);
}

TEST_CASE("an automatic buffer grows with the data") {
  Load load;
  REQUIRE(load.write(20, 100, 4000, true) == 0);
  CHECK(load.write(50, 20, 50) >= load.store().disk().contents_bytes() / 5);
}

TEST_CASE("an automatic buffer is smaller or absent if memory, the map or the disk are short") {
  CHECK(Load(224 * unit).write(50, 20, 50) == 10 * unit);
  CHECK(Load(100 * unit).write(50, 20, 50) == 0);
  CHECK(Load(1U << 30, [](StoreOptions& options) { options.buffer.file_bytes_max = 1U << 20; }).write(50, 20, 50) == 0);
  // The flushes would fit on the smaller disk, but a backup might then not.
  for (const std::uint64_t free : {1000 * unit, 100'000 * unit}) {
    flotilla::files::FaultyFileSystem disk(flotilla::files::posix_file_system());
    disk.set_free_bytes(free);
    Load load(1U << 30, [&](StoreOptions& options) { options.files = &disk; });
    CHECK((load.write(50, 20, 50) == 0) == (free == 1000 * unit));
  }
}

}  // namespace policy_test
