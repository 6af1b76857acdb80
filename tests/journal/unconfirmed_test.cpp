// An agreement covers only the history of the database that a member has now. These journals have records of another one.
#include "journaled.hpp"

namespace flotilla::test {
namespace {

/// Its files end with entry 50, of which a majority has confirmed 30.
struct Unconfirmed : Journaled {
  Unconfirmed() {
    work.apply(20);
    write();
    work.apply(30);
    const std::uint64_t newest = journal->backlog().seal();
    journal->backlog().confirm(Index{30});
    REQUIRE(journal->write(cluster, newest));
  }
  /// The entry at which a consumer stops, once a later one is confirmed.
  Index consume() const {
    journal->backlog().confirm(Index{1000});
    return readable_through();
  }
};

TEST_CASE("a copy of the database does not confirm the records before it") {
  const Unconfirmed source;
  source.journal->backlog().replaced({Index{70}, 1}, 700'000);
  CHECK(source.consume() == Index{30});
  CHECK_FALSE(source.journal->read(Index{30}));  // an error sends the consumer to other members
  REQUIRE(source.journal->write(Journaled::cluster, source.journal->backlog().seal()));
  CHECK(source.consume() == Index{30});
  CHECK(source.restore(Index{30}));
  CHECK_FALSE(source.restore(Index{31}));
}

TEST_CASE("wrong data is marked before a copy replaces it") {
  const Unconfirmed source;
  source.work.store->fence(Errc::diverged);
  REQUIRE(source.journal->write(Journaled::cluster, source.journal->backlog().seal()));
  CHECK(source.chains().at(0).wrong_after == Index{30});
}

TEST_CASE("consumers get only the confirmed records of a chain that has ended without a mark") {
  for (const NodeId reader : {NodeId{7}, NodeId{8}}) {
    Unconfirmed source;
    source.work.apply(20);
    source.start(reader);
    source.work.apply(5);
    source.write();
    CHECK(source.consume() == Index{30});
    CHECK(source.restore(Index{50}));
  }
}

TEST_CASE("after a start, the end of the chain waits until the database has the same digest") {
  Unconfirmed source;
  source.work = RandomWork(source.directory / "checkpoint");
  source.work.apply(20);
  source.start(NodeId{7});
  source.journal->backlog().committed({.before = source.newest(), .last = source.newest(), .records = ""});
  REQUIRE(source.journal->write(Journaled::cluster, source.journal->backlog().seal()));
  CHECK(source.consume() == Index{20});
  const auto early = source.journal->read(Index{20});
  CHECK((!early && early.error() == Errc::timeout));
  source.work.apply(30);
  source.work.apply(5);
  source.write();
  CHECK(source.consume() == Index{55});
}

}  // namespace
}  // namespace flotilla::test
