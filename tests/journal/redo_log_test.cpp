// The redo log of a store, on a disk in memory. tests/datadir/redo_test.cpp has whole members.
#include "state/apply/redo_log.hpp"

#include <memory>
#include <span>
#include <string>

#include <doctest/doctest.h>

#include "own_rows.hpp"
#include "random_work.hpp"
#include "support/temp_dir.hpp"
#include "testing/files/memory_file.hpp"

namespace flotilla::test {
namespace {

struct CollectedEffects final : state::EffectSink {
  void committed(const Commit& commit) override { bytes += commit.records.value(); }
  void replaced(const DigestAt& /*last*/, std::uint64_t /*time*/) override {}
  void diverged() override {}
  std::string bytes;
};

struct RedoWork {
  explicit RedoWork(std::size_t buffer_bytes = 0) : work(directory / "first", buffer_bytes) {
    REQUIRE(disk.make_directory("/redo"));
    work.uses_sessions = true;
    work.store->keep_redo_log(open());
    work.store->machine().record_effects(effects);
  }
  std::shared_ptr<state::RedoLog> open() { return std::make_shared<state::RedoLog>(disk, "/redo"); }
  /// The last entry up to which a start at this checkpoint finds records.
  Index recorded_after(Index checkpoint) {
    const auto log = open();
    for (;;) {
      const state::RedoSegment segment = log->read(checkpoint.next());
      if (checkpoint.next() - segment.first >= segment.records.size()) return checkpoint;
      checkpoint = Index{segment.first.value + segment.records.size() - 1};
    }
  }
  Index applied() const { return work.store->applied_index(); }

  TempDir directory;
  files::MemoryFileSystem disk;
  CollectedEffects effects;
  RandomWork work;
};

TEST_CASE("a store without commands redoes the rows, sessions and journal of a twin that never stopped") {
  for (const std::size_t buffer_bytes : {0, 100'000}) {
    RedoWork first(buffer_bytes);
    const auto twin = state::Store::open({.directory = first.directory / "twin",
                                          .map_size = 256U << 20,
                                          .sync = false,
                                          .buffer = {100'000 - buffer_bytes}},
                                         {})
                          .value();
    CollectedEffects effects;
    twin->machine().record_effects(effects);
    for (unsigned round = 0; round < 30; ++round) {
      for (unsigned batch = 0; batch < 3; ++batch) first.work.apply(1 + (round + batch) % 23);
      const state::RedoSegment segment = first.open()->read(first.applied());
      while (twin->applied_index() < first.applied()) {
        const Index next = twin->applied_index().next();
        const auto entries = std::span(first.work.log).subspan(next.value - 1);
        const auto records = std::span(segment.records).subspan(next - segment.first);
        REQUIRE(records.size() == entries.size());
        REQUIRE(records.front().belongs_to(entries.front()));
        REQUIRE(twin->redo(entries, records));
      }
      REQUIRE(own_rows(*twin) == own_rows(*first.work.store));
    }
    CHECK(effects.bytes == first.effects.bytes);
  }
}

TEST_CASE("a record belongs only to the entry with its term and checksum") {
  RedoWork redo;
  redo.work.apply(3);
  const state::RedoSegment segment = redo.open()->read(Index{3});
  raft::Entry entry = redo.work.log.at(2);
  CHECK(segment.records.at(2).belongs_to(entry));
  ++entry.time;
  raft::seal(entry);
  CHECK_FALSE(segment.records.at(2).belongs_to(entry));
}

TEST_CASE("a changed or missing byte ends the records before its batch") {
  RedoWork redo;
  redo.work.apply(3);
  const std::string path = "/redo/" + redo.disk.list("/redo").value().at(0);
  const std::size_t first_bytes = files::read_file(redo.disk, path).value().size();
  redo.work.apply(2);
  const std::string sound = files::read_file(redo.disk, path).value();
  REQUIRE(redo.recorded_after({}) == Index{5});
  for (std::size_t at = 0; at < sound.size(); ++at) {
    std::string changed = sound;
    changed[at] ^= 4;
    for (const std::string& bytes : {changed, sound.substr(0, at)}) {
      REQUIRE(files::replace_file(redo.disk, path, bytes, false));
      REQUIRE(redo.recorded_after({}) == Index{at < first_bytes ? 0U : 3U});
    }
  }
}

TEST_CASE("a trim keeps every record after its checkpoint, a bounded tail, and little else") {
  RedoWork redo;
  const auto log = redo.open();
  const std::string large(3U << 20, 'x');
  state::EffectRecorder effects;
  effects.begin_entry();
  effects.add(state::EffectOp::Kind::put, "k", large);
  effects.end_entry({});
  std::string result;
  state::CallRecord().append_to(result);
  for (std::uint64_t index = 1; index <= 7; ++index)
    REQUIRE(log->append(Index{index}, Index{index}, effects.records().value(), result));
  log->keep_tail(13U << 20);
  log->trim(Index{6});
  CHECK(redo.recorded_after(Index{2}) == Index{7});
  CHECK(redo.recorded_after(Index{1}) == Index{1});
  log->keep_tail(0);
  for (std::uint64_t checkpoint = 2; checkpoint <= 7; ++checkpoint) {
    log->trim(Index{checkpoint});
    CHECK(redo.recorded_after(Index{checkpoint}) == Index{7});
    CHECK(redo.disk.list("/redo").value().size() == (checkpoint == 7 ? 0 : 4 - checkpoint / 2));
  }
}

TEST_CASE("a later run's segment replaces the end of an earlier one") {
  RedoWork redo;
  redo.work.apply(9);
  RandomWork later(redo.directory / "later");
  later.uses_sessions = true;
  later.apply(4);
  later.store->keep_redo_log(redo.open());
  later.store->machine().forget_from(Index{5});
  later.misapplies = true;
  later.apply(1);
  CHECK(redo.open()->read(Index{4}).records.size() == 4);
  CHECK(redo.recorded_after({}) == Index{5});
}

TEST_CASE("a batch whose records cannot be written takes no effect") {
  RedoWork redo;
  RandomWork later(redo.directory / "later");
  redo.work.apply(3);
  later.store->keep_redo_log(std::make_shared<state::RedoLog>(redo.disk, "/missing/folder"));
  CHECK_FALSE(later.store->apply(redo.work.log));
  CHECK(later.store->applied_index() == Index());
}

}  // namespace
}  // namespace flotilla::test
