// Archives with more than one history.
#include "journaled.hpp"

namespace flotilla::test {
namespace {

/// Its entries are 10 ms apart. The first 20 are the same in each branch.
struct Branching : Journaled {
  Branching() { advance(20); }

  /// Starts a copy of the directory that was made at entry 20.
  void go_back(std::uint64_t clock_ahead, NodeId member = NodeId{7}) {
    options.data_dir += "+";
    work = RandomWork(options.data_dir.string() + ".state");
    work.apply(20);
    work.clock_ahead = clock_ahead;
    start(member);
  }
  DigestAt restored_at(std::optional<std::uint64_t> time = {}) const { return restore({}, time).value().last; }
  bool has_warned(std::string_view words) const { return warnings.find(words) != std::string::npos; }
};

TEST_CASE("a restore follows the branch that was live at its time") {
  Branching source;
  const DigestAt first = source.advance(10);
  const DigestAt first_end = source.advance(10);
  source.go_back(1'000'000);
  const DigestAt second = source.advance(30);
  source.go_back(2'000'000);
  const DigestAt third = source.advance(10);
  CHECK(source.restored_at(300'000) == first);
  CHECK(source.has_warned("has since abandoned"));
  CHECK(source.restored_at(1'209'999) == first_end);
  CHECK(source.restored_at(1'210'000).index == Index{21});
  CHECK(source.restored_at(1'500'000) == second);
  CHECK(source.restored_at() == third);
  CHECK(source.restore(Index{30}).value().last == third);
  CHECK(source.has_warned("an abandoned branch from entry 21"));
  const journal::Fork fork{journal::Fork::Kind::old_copy, Journaled::cluster, Index{20}, 2'209'999};
  CHECK(source.chains().back().lineage == journal::Lineage{fork});
  CHECK(journal::read_lineage(files::posix_file_system(), source.options.data_dir) == journal::Lineage{fork});
  CHECK(journal::read_lineage(files::posix_file_system(), source.directory / "restored") ==
        journal::Lineage{fork, {journal::Fork::Kind::restore, Journaled::cluster, Index{30}, 2'300'000}});
  CHECK(source.check().problems.empty());
  CHECK(source.check().abandoned.size() == 2);
}

TEST_CASE("an abandoned branch is not the newest one, even if its clock was ahead") {
  Branching source;
  source.work.clock_ahead = 9'000'000;
  source.advance(30);
  source.go_back(1'000'000);
  const DigestAt newest = source.advance(5);
  CHECK(source.restored_at() == newest);
}

TEST_CASE("the later of two branches has a time that both cover, even if its first file does not advance the time") {
  Branching source;
  source.work.clock_ahead = 9'000'000;
  source.advance(30);
  source.go_back(1'000'000);
  source.work.clock_ahead = 0 - std::uint64_t{10'000};  // like the first entry of a term
  source.advance(1);
  source.work.clock_ahead = 1'000'000;
  const DigestAt wanted = source.advance(4);
  source.advance(5);
  CHECK(source.restored_at(1'250'000) == wanted);
  CHECK_FALSE(source.has_warned("has since abandoned"));
}

TEST_CASE("a return to the original directory is a fork too") {
  Branching source;
  source.advance(30);
  RandomWork original = std::move(source.work);
  source.go_back(1'000'000);
  const DigestAt of_copy = source.advance(5);
  source.work = std::move(original);
  source.work.clock_ahead = 2'000'000;
  source.options.data_dir = source.directory / "data";
  source.start(NodeId{7});
  source.advance(5);
  CHECK(source.restored_at(1'250'000) == of_copy);
  CHECK(source.readable_through() == Index{55});
  CHECK(source.check().problems.empty());
}

TEST_CASE("an abandoned branch does not stand in for lost files") {
  Branching source;
  source.advance(10);
  source.go_back(1'000'000);
  source.advance(30);
  source.advance(5);
  const journal::Chain chain = source.chains().back();
  std::filesystem::remove(chain.volume_path(chain.volumes.front()));
  CHECK(source.readable_through() == Index{20});
  CHECK_FALSE(source.restore(Index{25}));
}

TEST_CASE("a restored database does not take a later branch of its parent for its past") {
  Branching source;
  source.work.clock_ahead = 1'000'000;
  source.advance(10);
  const auto history_after_restore_at = [&](std::uint64_t time) {
    const journal::Fork restore{journal::Fork::Kind::restore, Journaled::cluster, Index{46}, time};
    return journal::history_of(files::posix_file_system(), source.chains(), ClusterId{3, 4}, {Index{50}, std::nullopt},
                               {restore})
        .value();
  };
  CHECK(history_after_restore_at(1'299'999).empty());
  CHECK(history_after_restore_at(1'300'000).at(0).usable_end().last == Index{30});
}

TEST_CASE("a restore takes a side only if a majority has confirmed it") {
  Branching source;
  source.work.apply(10);
  source.write();
  const DigestAt right = source.restored_at();
  CHECK(source.has_warned("confirmed the effects after entry 20"));
  bool is_confirmed = false;
  SUBCASE("none has") {}
  SUBCASE("the shorter side") {
    source.advance(1);
    is_confirmed = true;
  }
  source.go_back(0, NodeId{8});
  source.work.misapplies = true;
  source.work.apply(15);
  source.write();
  CHECK(source.restore(Index{20}));
  if (!is_confirmed) {
    const auto refused = source.restore(Index{30});
    CHECK((!refused && refused.error() == Errc::diverged));
    CHECK_FALSE(source.check().problems.empty());
    std::filesystem::rename(source.chains().back().path, source.directory / "wrong side");
  }
  CHECK(source.restore(Index{30}).value().last == right);
}

TEST_CASE("a later digest vouches for records that were unconfirmed when a copy replaced them") {
  Branching source;
  source.work.apply(10);
  source.journal->backlog().replaced({Index{70}, 1}, 700'000);
  REQUIRE(source.journal->write(Journaled::cluster, source.journal->backlog().seal()));
  source.journal->backlog().confirm(Index{70});
  CHECK(source.readable_through() == Index{20});
  CHECK(source.journal->read(Index{20}).error() == Errc::io_error);
  CHECK(source.journal->coverage({}).gaps.back().span.before == Index{30});

  journal::Backlog other(1U << 20);
  source.work.store->machine().record_effects(other);
  source.work.apply(5);
  REQUIRE(source.journal->spool_fetched(other.find(Index{31}).value_or(journal::Volume())));
  REQUIRE(source.journal->copy(Journaled::cluster));
  CHECK(source.readable_through() == Index{35});
  CHECK(source.restore(Index{35}));
}

TEST_CASE("each changed byte of a lineage is noticed") {
  const TempDir directory;
  files::FileSystem& files = files::posix_file_system();
  REQUIRE(journal::record_fork(files, directory.path(), {journal::Fork::Kind::recover, {1, 2}, Index{3}, 4}));
  const std::string sound = files::read_file(files, directory / "lineage").value();
  CHECK(sound.starts_with("flotilla lineage 1\nrecover 00000000000000010000000000000002 3 4\n"));
  for (std::size_t at = 0; at < sound.size(); ++at) {
    std::string changed = sound;
    changed[at] ^= 1;
    REQUIRE(files::replace_file(files, directory / "lineage", changed, false));
    CHECK_FALSE(journal::read_lineage(files, directory.path()));
  }
}

}  // namespace
}  // namespace flotilla::test
