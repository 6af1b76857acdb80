// When slow searches for free pages make a member compact its file. The tests state the time of these searches.
#include "member/storage/fragmentation.hpp"

#include <doctest/doctest.h>

#include "state/txn/database.hpp"
#include "support/db_fixture.hpp"
#include "support/options.hpp"

namespace flotilla::member::fragmentation_test {
namespace {

using namespace std::chrono_literals;

struct Observed {
  /// Lets time pass, of which searches take so many percent. Returns the number of compactions that were asked for.
  int pass(Duration span, int percent) {
    int compactions = 0;
    for (const Duration end = now + span; now < end; compactions += fragmentation.take_compaction() ? 1 : 0)
      fragmentation.observe(now += 100ms, searched += percent * 1ms, [this] { return sizes; });
    return compactions;
  }

  Fragmentation fragmentation;
  Fragmentation::Sizes sizes{3'000'000'000, 2'000'000'000, 10'000'000'000};
  Duration now{};
  Duration searched{};
};

TEST_CASE("searches for free pages start a compaction only if it pays, and not again soon") {
  Observed member;
  CHECK(member.pass(10min, 9) == 0);
  CHECK_FALSE(member.fragmentation.slows_puts());
  CHECK(member.pass(2s, 90) == 0);
  CHECK(member.fragmentation.slows_puts());
  CHECK(member.pass(1s, 90) == 1);
  CHECK(member.pass(3min, 90) == 0);
  CHECK(member.pass(1min, 90) == 1);
  CHECK(member.pass(1min, 0) == 0);
  CHECK_FALSE(member.fragmentation.slows_puts());
}

TEST_CASE("slow puts start no compaction if the disk lacks room, or if the file has few free pages") {
  Observed member;
  member.sizes.spare_disk_bytes = member.sizes.contents_bytes;
  CHECK(member.pass(1min, 90) == 0);
  CHECK(member.fragmentation.slows_puts());
  member = {};
  member.sizes.file_bytes = member.sizes.contents_bytes + (1U << 20);
  CHECK(member.pass(1min, 90) == 0);
  CHECK_FALSE(member.fragmentation.slows_puts());
}

TEST_CASE("a member compacts a fragmented file, and reports the next one until DB::compact() has run") {
  const test::TempDir directory;
  Options options = test::test_options(directory.path());
  options.map_size = 1U << 30;
  const Commands commands = Commands().add("resize", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    txn.table("t").put("k", Bytes(std::stoul(Bytes(args[0])) << 20, 'x'));
    return Bytes();
  });
  DB db = DB::open(options, commands).value();
  const auto free_pages = [&] {
    for (const char* const size : {"35", "2"}) REQUIRE(db.command("resize", {size}).get());
  };
  const auto search = [&] {
    const ReadTxn txn = db.read().value();
    detail::ReadTxnState::of(txn).database().environment().page_searches().add(1min);
    return db.status();
  };
  free_pages();
  test::eventually([&] { return search().state_bytes < 16U << 20 && !db.status().compacting; });
  free_pages();
  test::eventually([&] { return search().fragmented; });
  test::eventually([&] { return db.compact().get().has_value(); });
  test::eventually([&] { return !search().fragmented; });
  CHECK(db.get("t", "k").value() == Bytes(2U << 20, 'x'));
}

}  // namespace
}  // namespace flotilla::member::fragmentation_test
