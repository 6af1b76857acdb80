// Few files: the spool appends to its items, the archive merges its volumes, and both share the disk with other work.
#include "base/codec.hpp"
#include "journal/disk_budget.hpp"
#include "journaled.hpp"
#include "testing/files/faulty_file.hpp"
#include "testing/files/memory_file.hpp"

namespace flotilla::test {
namespace {

constexpr std::uint64_t one_second = 1'000'000;
constexpr std::uint64_t one_hour = 3600 * one_second;

/// A sole member on a disk in memory. Each of its entries has a short record and a volume of its own.
struct Ticking {
  static constexpr ClusterId cluster{1, 2};

  Ticking() {
    disk.set_contents("/data/node", "");
    start();
  }
  void start() {
    files.set_fault({});
    journal = journal::Journal::open(files, options, {NodeId{1}, last, last.index}).value();
    journal->backlog().confirm(journal::no_end);
  }
  /// Returns whether the spool has the entry.
  bool write(std::uint64_t after = one_second) {
    const DigestAt next{last.index.next(), last.digest + 7};
    std::string record;
    const std::uint32_t bytes = value_bytes[next.index];
    Encoder(record).u32(8 + bytes).u64(1).u64(time + after).u64(next.digest).u16(0).u8(0);
    Encoder(record).u8(static_cast<std::uint8_t>(state::EffectOp::Kind::put)).u16(1).u32(bytes);
    record += "k" + std::string(bytes, 'v');
    journal->backlog().committed({.before = last, .last = next, .time = time + after, .records = record});
    if (!journal->spool(journal->backlog().seal())) return false;
    last = next;
    time += after;
    return true;
  }
  void archive() const {
    if (!journal->write(cluster, 0)) return;
    while (journal->archiver().prune(time, journal::no_end, {})) {
    }
  }
  std::vector<journal::Chain> chains() { return journal::list_chains(disk, "/archive", cluster).value(); }
  std::size_t archived_files() { return disk.list(chains().at(0).path).value().size(); }
  /// Checks that one chain has every entry.
  void check_archive() {
    const std::vector<journal::Chain> all = chains();
    REQUIRE(all.size() == 1);
    DigestAt reached;
    for (const journal::ArchiveFile& file : all[0].volumes) {
      const journal::Volume volume = journal::read_volume(disk, all[0].volume_path(file), file).value();
      REQUIRE(volume.has_digest(reached));
      reached = volume.last;
    }
    CHECK(reached.index >= last.index);
    CHECK(journal->report().gaps == 0);
  }

  files::MemoryFileSystem disk;
  files::FaultyFileSystem files{disk};
  Options options{.data_dir = "/data", .log_sink = [](LogLevel, std::string_view) {}, .journal_dir = "/archive"};
  std::unique_ptr<journal::Journal> journal;
  DigestAt last;
  std::uint64_t time = 0;
  std::map<Index, std::uint32_t> value_bytes;  ///< of the entries whose value is not empty
};

TEST_CASE("an archive keeps a file for each hour, and for each of the last minutes and seconds") {
  Ticking source;
  std::size_t most = 0;
  while (source.time < one_hour + 300 * one_second) {
    REQUIRE(source.write(2 * one_second));
    source.archive();
    if (source.last.index.value % 10 == 0) most = std::max(most, source.archived_files());
  }
  CHECK(most <= 60 + 90 + 2);
  CHECK(source.chains().at(0).volumes.front().time == one_hour - 2 * one_second);
  CHECK(source.journal->report().bytes < source.archived_files() * 4096 + (80U << 10));
  source.check_archive();
}

TEST_CASE("the spool has few files while the archive is away, and keeps few for a consumer") {
  Ticking source;
  for (unsigned count = 0; count < 3000; ++count) REQUIRE(source.write());
  CHECK(source.disk.list("/data/journal_spool").value().size() < 8);
  CHECK(source.journal->read(Index{1500}).value().value().volume.has_digest({Index{1500}, 1500UL * 7}));
  source.journal->keep_after({});
  for (unsigned count = 0; count < 200; ++count) {
    REQUIRE(source.write());
    source.archive();
  }
  CHECK(source.disk.list("/data/journal_spool").value().size() <= 128 + 1);
  source.check_archive();
}

TEST_CASE("a power loss at any step of appending or merging loses no entry") {
  for (std::uint64_t call = 0, struck = 1; struck > 0; ++call) {
    CAPTURE(call);
    Ticking source;
    source.value_bytes = {{Index{6}, 20'000}, {Index{7}, 5000}, {Index{8}, 20'000}};  // the third replaces two items
    for (unsigned count = 0; count < 5; ++count) {
      REQUIRE(source.write());
      source.archive();
    }
    source.files.set_fault({.at = call, .from_then_on = true});
    std::deque<std::uint64_t> unwritten{one_second, one_second, one_second, 2 * one_hour};
    while (!unwritten.empty() && source.write(unwritten.front())) unwritten.pop_front();
    source.archive();
    struck = source.files.struck() ? 1 : 0;
    bool survives = call % 2 == 0;
    source.disk.crash([&] { return survives = !survives; });
    source.start();
    unwritten.push_back(2 * one_hour);
    for (const std::uint64_t after : unwritten) REQUIRE(source.write(after));
    source.archive();
    source.check_archive();
    CHECK(source.chains().at(0).covered.empty());
  }
}

/// Archives 40 entries in 8 volumes, and returns their chain before they are merged.
journal::Chain write_and_merge(Journaled& source) {
  for (unsigned count = 0; count < 8; ++count) source.advance(5);
  journal::Chain before = source.chains().at(0);
  std::filesystem::copy(source.options.journal_dir, source.directory / "bucket",
                        std::filesystem::copy_options::recursive);
  source.work.clock_ahead = one_hour;
  source.advance(5);
  while (source.journal->archiver().prune(source.work.store->machine().applied_time(), journal::no_end, {})) {
  }
  return before;
}

TEST_CASE("a merged volume restores each entry, also for a reader that has listed its parts") {
  Journaled source;
  const journal::Chain before = write_and_merge(source);
  REQUIRE(source.chains().at(0).volumes.size() == 3);  // the first one ends with the backup
  for (const journal::ArchiveFile& part : before.volumes)
    CHECK(journal::read_volume(files::posix_file_system(), before.volume_path(part), part).value().last.index ==
          part.last);
  CHECK(source.restore({}, 230'000).value().last.index == Index{23});
  CHECK(source.readable_through() == Index{45});
}

TEST_CASE("a copy of the archive may have a merged volume and any of its parts") {
  Journaled source;
  const journal::Chain before = write_and_merge(source);
  std::filesystem::copy(source.directory / "bucket", source.options.journal_dir,
                        std::filesystem::copy_options::recursive | std::filesystem::copy_options::skip_existing);
  std::filesystem::remove(before.volume_path(before.volumes.at(3)));
  CHECK(source.restore({}).value().last == source.newest());
  CHECK(source.check().problems.empty());
}

TEST_CASE("the parts of a merged volume that is damaged are not removed") {
  Journaled source;
  const journal::Chain before = write_and_merge(source);
  const journal::Chain after = source.chains().at(0);
  std::filesystem::resize_file(after.volume_path(after.volumes.at(1)), 100);
  std::filesystem::copy(source.directory / "bucket", source.options.journal_dir,
                        std::filesystem::copy_options::recursive | std::filesystem::copy_options::skip_existing);
  source.start(NodeId{7});
  source.advance(1);
  while (source.journal->archiver().prune(source.work.store->machine().applied_time(), journal::no_end, {})) {
  }
  CHECK(std::filesystem::exists(before.volume_path(before.volumes.at(3))));
}

TEST_CASE("no volume is merged with one whose records have another schema") {
  const auto volume_of = [](std::uint64_t index, state::EffectOp::Kind kind) {
    std::string record;
    Encoder(record).u32(8).u64(1).u64(index).u64(index).u16(0).u8(0);
    Encoder(record).u8(static_cast<std::uint8_t>(kind)).u16(1).u32(0).raw("t");
    return journal::Volume{{Index{index - 1}, index - 1}, {Index{index}, index}, index, {}, {}, SharedBytes(record)};
  };
  CHECK(journal::can_merge(volume_of(1, state::EffectOp::Kind::put), volume_of(2, state::EffectOp::Kind::schema)));
  CHECK_FALSE(
      journal::can_merge(volume_of(1, state::EffectOp::Kind::schema), volume_of(2, state::EffectOp::Kind::put)));
}

TEST_CASE("optional work must leave the spool room to double, and the spool leaves room for commands") {
  files::MemoryFileSystem disk;
  disk.set_capacity(300U << 20);
  const journal::DiskBudget budget(disk, {.data_dir = "/", .disk_reserve_bytes = 64U << 20});
  CHECK(budget.spool_limit({60U << 20, 1}).bytes == (300U + 60 - 128) << 20);
  CHECK(budget.reserve_for_optional_work({60U << 20, 1}).value() == (128U + 60) << 20);
  CHECK(budget.reserve_for_optional_work({4096, 1}).value() == 64U << 20);
}

}  // namespace
}  // namespace flotilla::test
