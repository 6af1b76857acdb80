#include "journaled.hpp"

namespace flotilla::test {
namespace {

using namespace std::chrono_literals;

/// A second has 100 entries.
void run_for(Journaled& source, unsigned seconds, Index consumed = Index{UINT64_MAX},
             const std::set<NodeId>& removed = {}) {
  for (unsigned half = 0; half < 2 * seconds; ++half) {
    source.work.apply(50);
    source.write();
    source.journal->archiver().prune(source.work.store->machine().applied_time(), consumed, removed);
  }
  source.journal->backlog().confirm(source.applied());
  CHECK(source.check().problems.empty());
}

TEST_CASE("the archive reaches back as far as its age allows, and to the slowest consumer") {
  Journaled source({.journal_backup_interval = 2s, .journal_age_max = 3s});
  run_for(source, 10, Index{120});
  CHECK(source.restore(Index{700}));
  CHECK_FALSE(source.restore(Index{450}));
  CHECK(source.journal->read(Index{120}));
  CHECK_FALSE(source.journal->read(Index{90}));
  CHECK(source.journal->archiver().held_before() > Index{120});
  run_for(source, 1);
  CHECK_FALSE(source.journal->archiver().held_before());
  CHECK_FALSE(source.journal->read(Index{450}));
}

TEST_CASE("a leap of the clock lets nothing expire, and later files expire as usual") {
  Journaled source({.journal_backup_interval = 1s, .journal_age_max = 4s});
  run_for(source, 3);
  source.work.clock_ahead = 240h / 1us;
  run_for(source, 1);
  CHECK(source.restore(Index{50}));
  run_for(source, 5);
  CHECK_FALSE(source.restore(Index{300}));
}

TEST_CASE("a limit on the size overrules consumers, but keeps the newest moment") {
  for (const std::uint64_t bytes_max : {1, 3'000'000}) {
    Journaled source({.journal_bytes_max = bytes_max});
    run_for(source, 60, Index{1});
    CHECK(source.journal->report().bytes <= 3'000'000);
    CHECK(source.check().bytes <= source.journal->report().bytes);
    const auto read = source.journal->read(Index{1});
    CHECK((!read && read.error() == Errc::damaged));
    CHECK(source.restore(source.applied()));
  }
}

TEST_CASE("the files of another member expire only once it is removed") {
  Journaled source({.journal_backup_interval = 1s, .journal_age_max = 1s});
  run_for(source, 1);
  source.start(NodeId{8});
  run_for(source, 3, Index{UINT64_MAX}, {NodeId{6}});
  CHECK(source.chains().size() == 2);
  run_for(source, 1, source.applied(), {NodeId{7}});
  CHECK(source.chains().size() == 1);
}

}  // namespace
}  // namespace flotilla::test
