// Two copies of a member's directory that write to one archive, and the order of the branches that copies leave.
#include "journaled.hpp"

namespace flotilla::test {
namespace {

namespace fs = std::filesystem;

/// Starts a copy that was made at this entry, with the archive of `original`.
void start_copy(Journaled& copy, const Journaled& original, unsigned entries, NodeId member = NodeId{7}) {
  copy.work.apply(entries);
  copy.work.clock_ahead = 1'000'000;
  copy.options.journal_dir = original.options.journal_dir;
  copy.start(member);
}

bool reports_conflict(const Journaled& writer) {
  writer.write();
  const std::optional<Error> failure = writer.journal->report().failure;
  return failure && *failure == Errc::diverged;
}

bool is_refused(const Result<repair::RestoredMoment>& restored) {
  return !restored && restored.error() == Errc::diverged;
}

/// Makes the archive look as if release 1.2 had written it.
void remove_successions(const Journaled& source) {
  for (const journal::Chain& chain : source.chains()) REQUIRE(fs::remove(fs::path(chain.path) / "succession"));
}

TEST_CASE("a copy that runs beside the original is a conflict, which both report and only the operator ends") {
  Journaled original;
  original.advance(20);
  original.advance(10);
  Journaled copy;
  start_copy(copy, original, 20);
  const DigestAt of_copy = copy.advance(40);
  const journal::Chain foreign = copy.chains().back();
  SUBCASE("the original is idle") {}
  SUBCASE("the original is busy") {
    original.advance(5);
  }
  CHECK(reports_conflict(original));
  CHECK(reports_conflict(copy));
  const journal::Chain own = original.chains().back();
  CHECK(is_refused(original.restore({})));
  CHECK(is_refused(original.restore({}, 250'000)));
  CHECK(original.restore({}).error().message().find("--branch " + std::string(foreign.folder())) != std::string::npos);
  CHECK(original.restore({}, {}, foreign.folder()).value().last == of_copy);
  CHECK(original.restore({}, {}, own.folder()).value().last == original.newest());
  CHECK(original.restore({}, {}, "elsewhere").error() == Errc::not_found);

  original.start(NodeId{7});
  original.advance(5);
  CHECK(reports_conflict(original));
  copy.start(NodeId{7});
  copy.advance(5);
  CHECK(is_refused(original.restore({})));
  fs::remove_all(copy.chains().back().path);
  fs::remove_all(foreign.path);
  CHECK_FALSE(reports_conflict(original));
  CHECK(original.restore({}).value().last == original.newest());
}

TEST_CASE("an original that goes on without noticing the copy is a conflict too") {
  Journaled original;
  original.advance(20);
  original.advance(10);
  Journaled copy;
  start_copy(copy, original, 20);
  copy.advance(5);
  const std::string hidden = copy.chains().back().path;
  fs::rename(hidden, copy.directory / "hidden");
  original.work.clock_ahead = 2'000'000;
  original.advance(5);
  fs::rename(copy.directory / "hidden", hidden);
  SUBCASE("in this release") {
    CHECK(reports_conflict(copy));
  }
  SUBCASE("in release 1.2") {
    remove_successions(original);
  }
  CHECK(is_refused(original.restore({})));
}

TEST_CASE("a member leaves its folder to a copy that has continued it") {
  Journaled original;
  original.advance(20);
  Journaled copy;
  start_copy(copy, original, 20);
  copy.advance(10);
  CHECK(reports_conflict(original));
  CHECK(reports_conflict(copy));
  original.advance(5);
  CHECK(is_refused(original.restore({})));
  CHECK(original.restore({}, {}, original.chains().back().folder()).value().last == original.newest());
  const journal::Chain shared = original.chains().front();
  fs::remove(shared.volume_path(shared.volumes.back()));
  CHECK_FALSE(reports_conflict(original));
  CHECK(original.restore({}).value().last == original.newest());
}

TEST_CASE("a folder into which the archives of two clones were copied restores only what both have") {
  Journaled original;
  Journaled clone;
  for (Journaled* const one : {&original, &clone}) one->advance(20);
  clone.work.clock_ahead = 1'000'000;
  SUBCASE("the later one is shorter") {
    clone.advance(10);
  }
  SUBCASE("the later one looks like a merged volume") {
    clone.advance(30);
  }
  original.advance(10);
  original.advance(10);
  SUBCASE("the folder was ended since") {
    clone.advance(10);
    Journaled copy;
    start_copy(copy, original, 20);
    copy.advance(5);
  }
  fs::copy(clone.options.journal_dir, original.options.journal_dir,
           fs::copy_options::recursive | fs::copy_options::skip_existing);
  CHECK(is_refused(original.restore({})));
  CHECK_FALSE(original.restore(Index{25}));
  CHECK(original.restore(Index{20}));
  CHECK_FALSE(original.check().problems.empty());
}

TEST_CASE("no file expires during a conflict") {
  Journaled original({.journal_backup_interval = std::chrono::seconds(1), .journal_age_max = std::chrono::seconds(1)});
  original.advance(30);
  Journaled copy;
  start_copy(copy, original, 20);
  const DigestAt of_copy = copy.advance(5);
  const std::string folder(copy.chains().back().folder());
  for (unsigned count = 0; count < 12; ++count) {
    original.advance(50);
    original.journal->archiver().prune(original.work.store->machine().applied_time(), journal::no_end, {});
  }
  CHECK(original.restore({}, {}, folder).value().last == of_copy);
}

/// The members 7 and 8 run with clocks that are ahead. Then 7 returns to a copy, and 8 is gone.
struct Replaced {
  Replaced() {
    gone.options.journal_dir = first.options.journal_dir;
    gone.start(NodeId{8});
    for (Journaled* const one : {&first, &gone}) {
      one->advance(20);
      one->work.clock_ahead = 9'000'000;
      one->advance(one == &gone ? 40 : 30);
    }
    start_copy(back, first, 20);
    wanted = back.advance(5);
    back.advance(5);
  }
  Journaled first;
  Journaled gone;
  Journaled back;
  DigestAt wanted;
};

TEST_CASE("the folder of a replaced member ends with its branch, even if it is the longest and its clock was ahead") {
  const Replaced source;
  CHECK(source.back.restore({}).value().last == source.back.newest());
  CHECK(source.back.restore({}, 1'250'000).value().last == source.wanted);
  CHECK(source.back.restore({}, {}, source.back.chains().back().folder()).value().last == source.gone.newest());
  CHECK(source.back.check().problems.empty());
}

TEST_CASE("the folder of a replaced member does not stand in for lost files") {
  Replaced source;
  source.back.advance(50);
  source.back.advance(5);
  const journal::Chain chain = source.back.chains().at(1);
  for (std::size_t at = 0; at + 1 < chain.volumes.size(); ++at) fs::remove(chain.volume_path(chain.volumes[at]));
  fs::remove(chain.backup_path(chain.backups.front()));
  CHECK(source.back.readable_through() == Index{20});
}

TEST_CASE("an old copy that has only applied its log again replaces nothing") {
  Journaled original;
  original.advance(20);
  original.advance(20);
  original.advance(20);
  const journal::Chain chain = original.chains().front();
  for (const std::string& path : {chain.volume_path(chain.volumes[0]), chain.volume_path(chain.volumes[1])})
    fs::remove(path);
  Journaled copy;
  copy.options.journal_dir = original.options.journal_dir;
  copy.start(NodeId{7}, Index{10});
  copy.advance(10);
  REQUIRE(copy.chains().size() == 2);
  CHECK(is_refused(original.restore({})));
}

TEST_CASE("the branches of release 1.2 keep their order") {
  Journaled original;
  const DigestAt abandoned = original.advance(40);
  Journaled copy;
  start_copy(copy, original, 20);
  copy.advance(5);
  remove_successions(copy);
  copy.start(NodeId{7});
  copy.advance(5);
  CHECK_FALSE(reports_conflict(copy));
  CHECK(copy.restore({}).value().last == copy.newest());
  CHECK(copy.restore({}, 400'000).value().last == abandoned);
}

TEST_CASE("each changed byte of a succession is noticed") {
  const journal::Succession succession{{journal::OtherChain::Kind::ended, "a-1-0", Index{2}, Index{3}, Index{4}, 5},
                                       {journal::OtherChain::Kind::rival, "a-2-7", Index{6}}};
  const std::string sound = journal::succession_text(succession);
  CHECK(sound.starts_with("flotilla succession 1\nended a-1-0 2 3 4 5\nrival a-2-7 6 0 0 0\n"));
  CHECK(journal::parse_succession(sound) == succession);
  for (std::size_t at = 0; at < sound.size(); ++at) {
    std::string changed = sound;
    changed[at] ^= 1;
    CHECK_FALSE(journal::parse_succession(changed));
  }
}

}  // namespace
}  // namespace flotilla::test
