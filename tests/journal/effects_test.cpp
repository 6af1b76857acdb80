#include <map>

#include "journaled.hpp"
#include "own_rows.hpp"

namespace flotilla::test {
namespace {

TEST_CASE("a restore has the tables, timers, request ids, versions and members of its entry") {
  for (const std::size_t buffer_bytes : {0, 100'000}) {
    Journaled source({}, buffer_bytes);
    std::map<Index, std::map<std::string, std::string>> expected;
    for (unsigned batch = 0; batch < 60; ++batch) {
      source.work.apply(1 + batch % 29);
      if (batch % 7 == 0) source.write();
      if (batch % 6 == 0) expected[source.applied()] = own_rows(*source.work.store);
    }
    source.write();
    for (const auto& [index, rows] : expected) {
      CHECK(source.restore(index).value().backup == Index{1});
      const auto store =
          state::Store::open({.directory = source.directory / "restored/state", .map_size = 64U << 20}, {}).value();
      CHECK_FALSE(store->disk().damage().has_value());
      CHECK(own_rows(*store) == rows);
    }
  }
}

TEST_CASE("each changed or missing byte of a volume is noticed") {
  Journaled source;
  source.work.apply(4);
  source.write();
  const journal::Chain chain = source.chains().at(0);
  const std::string sound =
      files::read_file(files::posix_file_system(), chain.volume_path(chain.volumes.at(0))).value();
  REQUIRE(journal::decode_volume(SharedBytes(sound)));
  for (std::size_t at = 0; at < sound.size(); ++at) {
    std::string changed = sound;
    changed[at] ^= 4;
    REQUIRE_FALSE(journal::decode_volume(SharedBytes(changed)));
    REQUIRE_FALSE(journal::decode_volume(SharedBytes(sound.substr(0, at))));
  }
}

TEST_CASE("a record that changed before it got its checksum is not restored") {
  Journaled source;
  for (const unsigned entries : {2, 50}) {
    source.work.apply(entries);
    source.write();
  }
  const journal::Chain chain = source.chains().at(0);
  const std::string path = chain.volume_path(chain.volumes.at(1));
  journal::Volume volume = read_volume(files::posix_file_system(), path, chain.volumes.at(1)).value();
  std::string records(volume.records.view());
  records.at(records.find("dddd")) = 'e';
  volume.records = SharedBytes(records);
  write_volume(files::posix_file_system(), path, volume).value();
  const auto restored = source.restore(source.applied());
  REQUIRE_FALSE(restored);
  CHECK(restored.error() == Errc::damaged);
}

TEST_CASE("a backup gets its name only once the volumes reach it") {
  Journaled source;
  source.work.apply(5);
  REQUIRE(source.journal->write(Journaled::cluster, source.journal->backlog().seal()));
  source.work.apply(5);
  source.journal->archiver().backup_ended(
      source.work.store->disk().backup(source.journal->archiver().begin_backup().value_or(""), Journaled::cluster, 0));
  REQUIRE(source.journal->write(Journaled::cluster, 0));
  CHECK(source.chains().at(0).backups.empty());
  source.write();
  CHECK(source.journal->report().backup_index == Index{10});
}

TEST_CASE("an older copy of a database does not take the archive's future for its own") {
  Journaled source;
  source.work.apply(20);
  source.work.apply(30);
  source.journal->backlog().confirm(Index{50});
  source.write();
  source.work = RandomWork(source.directory / "older");
  source.work.apply(20);
  source.start(NodeId{7});
  source.work.clock_ahead = 1;
  source.work.apply(5);
  source.write();
  CHECK(source.journal->report().last_index == Index{25});
  CHECK(source.journal->report().gaps == 1);
  source.journal->backlog().confirm(Index{25});
  CHECK(source.journal->read(Index{10}).value().value_or(journal::Journal::Found()).through == Index{20});
}

TEST_CASE("one batch above the limit of the backlog makes no gap") {
  Journaled source({.journal_memory_bytes_max = 4096});
  source.work.apply(200);
  source.work.apply(1);
  source.write();
  CHECK(source.journal->report().gaps == 0);
}

TEST_CASE("records that the disk does not take in time are given up, and the gap is named") {
  Journaled source({.journal_memory_bytes_max = 4096});
  for (unsigned batch = 0; batch < 10; ++batch) source.work.apply(10);
  source.write();
  CHECK(source.journal->report().last_gap.find("journal_memory_bytes_max") != std::string::npos);
}

TEST_CASE("a member that is found wrong marks its files at once, also if it never gets a copy") {
  Journaled source;
  source.work.apply(10);
  source.write();
  const Index agreed = source.applied();
  source.journal->backlog().confirm(agreed);
  source.work.apply(10);
  source.write();
  source.work.store->fence(Errc::diverged);
  source.write();
  CHECK(source.restore(agreed));
  CHECK_FALSE(source.restore(agreed.next()));
}

}  // namespace
}  // namespace flotilla::test
