#include "state/txn/incremental_scrub.hpp"

#include <fstream>

#include <doctest/doctest.h>

#include "random_work.hpp"
#include "state/txn/database.hpp"
#include "support/change_bytes.hpp"
#include "support/temp_dir.hpp"

namespace flotilla::test {
namespace {

/// Returns the number of steps. Commands run between all of their parts.
Result<unsigned> check_once(RandomWork& work, unsigned entries) {
  state::IncrementalScrub check;
  unsigned steps = 0;
  do {
    check.read_pages(work.store->databases().get(), 40'000);
    if (entries > 0) work.apply(entries);
    check.track_changes();
    if (entries > 0) work.apply(entries);
    if (const auto summed = check.sum_pairs(); !summed) return fail(summed.error());
    ++steps;
  } while (!check.is_complete());
  return steps;
}

TEST_CASE("the background check raises no alarm while commands write, fail and clear tables") {
  for (const std::size_t buffer_bytes : {0, 20'000, 300'000}) {
    const TempDir directory;
    RandomWork work(directory / "state", buffer_bytes);
    work.apply(1000);
    for (unsigned round = 1; round <= 12; ++round) {
      REQUIRE(check_once(work, round).value() > work.store->databases().get()->catalog()->size());
      REQUIRE(work.store->disk().checkpoint());
    }
  }
}

TEST_CASE("the background check finds a changed value, also while commands run") {
  for (const std::string& value : {std::string(100, 'd'), std::string("on purpose")}) {
    const TempDir directory;
    RandomWork work(directory / "state");
    work.apply(1000);
    // The last byte of a match in a page's free space can be the size of the next node.
    REQUIRE(change_bytes(directory / "state/data.mdb", value, std::string(value).replace(5, 1, 1, 'f')) > 0);
    CHECK_FALSE(check_once(work, value.size() == 100 ? 2 : 0));
    CHECK(work.store->disk().damage().has_value());
  }
}

TEST_CASE("the background check finds a damaged head in each page that a start would refuse") {
  const TempDir directory;
  RandomWork work(directory / "state");
  work.apply(600);
  const auto file =
      files::posix_file_system().open(directory / "state/data.mdb", files::FileSystem::Mode::open).value();
  const state::MetaPage meta = work.store->databases().get()->environment().pin_with_meta().value().second;
  unsigned found = 0;
  for (std::uint64_t page = 2; page <= meta.last_page(); ++page) {
    const std::uint64_t at = page * meta.page_bytes() + 10;
    const std::string sound = file->read_at(at, 8).value();
    REQUIRE(file->write_at(at, "\x01\x70\x70\x70\x70\x70\x70\x70"));
    const bool is_damaged = !state::read_content(*file, meta);
    REQUIRE(is_damaged == !check_once(work, 0));
    found += is_damaged ? 1 : 0;
    REQUIRE(file->write_at(at, sound));
  }
  CHECK(found > 30);
}

}  // namespace
}  // namespace flotilla::test
