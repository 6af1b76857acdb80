// Copies of the database that are made, sent and received.
#include <doctest/doctest.h>

#include <sys/resource.h>

#include <atomic>
#include <csignal>
#include <cstring>
#include <fstream>
#include <optional>
#include <random>
#include <set>
#include <thread>
#include <vector>

#include "state/checkpoints/directory.hpp"
#include "state/copies/content.hpp"
#include "state/copies/snapshot.hpp"
#include "state/snapshot_fixture.hpp"
#include "support/rounds.hpp"
#include "testing/files/faulty_file.hpp"

namespace snapshot_test {

TEST_SUITE_BEGIN("state.snapshot");

TEST_CASE("a copy says which log entries it includes, and arrives complete") {
  Source source;
  source.fill(300);
  const SnapshotCopy copy = source.copy();
  CHECK(copy.applied().index == source.store().applied().index);
  CHECK(copy.applied().term == Term{1});
  CHECK(copy.applied().time == source.store().applied().time);
  CHECK(copy.applied().configuration == source.store().applied().configuration);
  CHECK(copy.applied().configuration_index == Index{1});
  Target target;
  const auto received = target.receive(copy);
  REQUIRE(received);
  CHECK(received->index == copy.applied().index);
  CHECK(target.store().applied_index() == Index{0});  // the received database is not in use yet
  REQUIRE(target.install(*received));
  CHECK(target.store().applied_index() == copy.applied().index);
  CHECK(target.get("k") == "first");
  CHECK(Store::content_hash(target.store().read().value()).value() ==
        Store::content_hash(source.store().read().value()).value());
}

TEST_CASE("a copy has no unused pages") {
  Source source;
  for (int i = 0; i < 50; ++i) {
    REQUIRE(source.run([](WriteTxn& txn) -> Result<Bytes> {
      static_cast<void>(txn.table("t").put("large", std::string(100'000, 'x')));
      return Bytes();
    }));
    REQUIRE(source.run([](WriteTxn& txn) -> Result<Bytes> {
      static_cast<void>(txn.table("t").remove("large"));
      return Bytes();
    }));
  }
  CHECK(source.copy().bytes() * 2 < source.store().disk().file_bytes());
}

TEST_CASE("a copy holds the state of one moment, even if commands are applied while it is made (F9)") {
  Source source;
  source.fill(50);
  const SnapshotCopy copy = source.copy();
  REQUIRE(source.command("put", {"t", "k", "later"}));
  Target target;
  REQUIRE(target.install(target.receive(copy).value()));
  CHECK(target.get("k") == "first");
}

TEST_CASE("a copy has the state of one entry, although each command replaces all data while it is made (F9)") {
  Source source;
  source.options().map_size = std::size_t{1} << 30;
  source.reopen();
  const auto value = [](Index index, int key) {
    return std::to_string(index.value) + std::string(static_cast<std::size_t>(key) * 400, 'x');
  };
  const auto replace_all = [&] {
    REQUIRE(source.run([&](WriteTxn& txn) -> Result<Bytes> {
      for (int key = 0; key < 100; ++key)
        static_cast<void>(txn.table("t").put(std::to_string(key), value(txn.index(), key)));
      return Bytes();
    }));
    REQUIRE(
        source.store().disk().checkpoint());  // otherwise, the pages of the last checkpoint would not be reused anyway
  };
  replace_all();
  const TempDir place;
  for (int round = 0; round < 5; ++round) {
    std::atomic<bool> done = false;
    std::optional<Result<SnapshotCopy>> copy;
    std::thread copier([&] {
      copy = source.store().disk().copy(place.path() / "copy");
      done = true;
    });
    while (!done) replace_all();
    copier.join();
    REQUIRE(copy->has_value());
    Target target;
    REQUIRE(target.install(target.receive(**copy).value()));
    for (int key = 0; key < 100; ++key) {
      CAPTURE(key);
      CHECK(target.get(std::to_string(key)) == value((*copy)->applied().index, key));
    }
  }
}

TEST_CASE("a copy has the pages in use, whatever they contain, and no others") {
  Source source;
  REQUIRE(source.run([](WriteTxn& txn) -> Result<Bytes> {
    auto values = txn.duplicates_table("values");
    for (int i = 0; i < 3000; ++i) {
      const std::string number = std::to_string(i);
      static_cast<void>(txn.table("t").put(number, std::string(static_cast<std::size_t>(i % 50) * 200, 'x')));
      static_cast<void>(values.put(i % 3 == 0 ? "many" : number, number + std::string(40, 'x')));
    }
    return Bytes();
  }));
  REQUIRE(source.run([](WriteTxn& txn) -> Result<Bytes> {  // leaves unused pages everywhere
    for (int i = 0; i < 3000; i += 7) static_cast<void>(txn.table("t").remove(std::to_string(i)));
    return Bytes();
  }));
  const TempDir place;
  REQUIRE(source.store().disk().backup(place.path() / "backup", {}, 0));
  const auto file = flotilla::files::posix_file_system()
                        .open(place.path() / "backup", flotilla::files::FileSystem::Mode::read)
                        .value();
  const auto content = flotilla::state::read_content(*file, flotilla::state::read_meta_page(*file).value()).value();
  CHECK(content.hash == Store::content_hash(source.read()).value());
  CHECK(content.pages->free == 0);
  CHECK((content.pages->used + 1) * content.pages->bytes ==
        file->size().value());  // the last page is that of the backup
}

TEST_CASE("if any call fails, there is no copy and no backup, and the next attempt succeeds") {
  flotilla::files::FaultyFileSystem files(flotilla::files::posix_file_system());
  Source source;
  source.fill(300);
  source.options().files = &files;
  source.reopen();
  const TempDir place;
  const std::filesystem::path path = place.path() / "copy";
  for (const bool backup : {false, true}) {
    CAPTURE(backup);
    std::uint64_t call = 0;
    for (bool struck = true; struck; ++call) {
      CAPTURE(call);
      files.set_fault({.at = call});
      const auto done =
          backup ? source.store().disk().backup(path, {}, 0) : source.store().disk().copy(path).map([](const auto&) {});
      struck = files.struck();
      files.set_fault({});
      CHECK(done.has_value() == !struck);
      // A copy to be sent loses its name as soon as it is complete.
      if (struck && done.error().message().starts_with("remove ")) REQUIRE(std::filesystem::remove(path));
      CHECK(std::filesystem::is_empty(place.path()) == (struck || !backup));
    }
    CHECK(call > 8);
  }
}

TEST_CASE("a cancelled backup stops at its next read, leaves no file, and is not taken for damage") {
  Source source;
  source.fill(300);
  const TempDir place;
  int allowed = 0;
  for (;; ++allowed) {
    CAPTURE(allowed);
    int reads = 0;
    const auto done = source.store().disk().backup(place.path() / "backup", {}, 0, [&] { return ++reads > allowed; });
    if (done) break;
    REQUIRE(done.error() == Errc::stopped);
    CHECK(reads == allowed + 1);
    CHECK(std::filesystem::is_empty(place.path()));
  }
  CHECK(allowed > 8);  // the copy needs fewer reads, so this has also cancelled the check
  CHECK_FALSE(source.store().disk().damage());
}

TEST_CASE("a snapshot whose bytes differ from those that were sent is refused (F5)") {
  Source source;
  const SnapshotCopy copy = source.copy();
  const std::string bytes = copy.read(0, copy.bytes()).value();
  REQUIRE(bytes.size() == copy.bytes());
  Target target;
  const auto receive = [&](const std::string& sent, std::uint64_t announced) -> Result<Applied> {
    auto writer = SnapshotWriter::create({target.directory().incoming(), announced, copy.hash(), true});
    REQUIRE(writer);
    if (auto written = writer->write(sent); !written) return fail(written.error());
    return writer->finish();
  };
  SUBCASE("one bit differs") {
    std::string other = bytes;
    other[other.size() / 2] = static_cast<char>(other[other.size() / 2] ^ 1);
    CHECK(receive(other, bytes.size()).error() == Errc::damaged);
  }
  SUBCASE("the end is missing") {
    CHECK(receive(bytes.substr(0, bytes.size() - 1), bytes.size()).error() == Errc::damaged);
  }
  SUBCASE("there is an extra byte") {
    auto writer = SnapshotWriter::create({target.directory().incoming(), bytes.size(), copy.hash(), true}).value();
    CHECK(writer.write(bytes + "x").error() == Errc::damaged);  // nothing of it is written
    CHECK(writer.written() == 0);
  }
  SUBCASE("the announced length is too large, and the end is missing") {
    CHECK(receive(bytes, bytes.size() + 4096).error() == Errc::damaged);
  }
  SUBCASE("the end is missing, and the announced length matches that") {
    CHECK(receive(bytes.substr(0, bytes.size() - 1), bytes.size() - 1).error() == Errc::damaged);
  }
  CHECK(target.store().applied_index() == Index{0});
  target.reopen();
  CHECK(target.names() == Names{"state", "state.1"});
}

TEST_CASE("a snapshot that includes no log entry is refused") {
  Rig empty;
  TempDir place;
  const auto copy = empty.store().disk().copy(place.path() / "copy");
  REQUIRE(copy);
  Target target;
  CHECK(target.receive(*copy).error() == Errc::damaged);
}

TEST_CASE("a file that is not a Flotilla database is refused as a snapshot") {
  const std::string bytes(8192, 'x');
  flotilla::state::SnapshotHasher hasher;
  hasher.add(bytes);
  Target target;
  auto writer = SnapshotWriter::create({target.directory().incoming(), bytes.size(), hasher.hash(), true});
  REQUIRE(writer);
  REQUIRE(writer->write(bytes));
  CHECK_FALSE(writer->finish());
}

TEST_CASE("a received file whose page numbers lead out of the file is refused before LMDB opens it") {
  Source source;
  source.fill(300);
  const SnapshotCopy copy = source.copy();
  const std::string good = copy.read(0, copy.bytes()).value();
  constexpr std::size_t page = 4096;
  const auto receive = [&](const std::string& bytes) {
    flotilla::state::SnapshotHasher hasher;
    hasher.add(bytes);
    Target target;
    auto writer = SnapshotWriter::create({target.directory().incoming(), bytes.size(), hasher.hash(), false}).value();
    REQUIRE(writer.write(bytes));
    return writer.finish();
  };
  CHECK(receive(good));
  for (const std::size_t meta : {std::size_t{0}, page}) {
    CAPTURE(meta);
    const auto with = [&](std::size_t offset, std::initializer_list<int> values) {
      std::string bytes = good;
      for (const int value : values) bytes[meta + offset++] = static_cast<char>(value);
      return bytes;
    };
    CHECK(receive(with(10, {0, 0})).error() == Errc::damaged);                          // flags
    CHECK(receive(with(16, {0})).error() == Errc::damaged);                             // magic
    CHECK(receive(with(20, {2})).error() == Errc::damaged);                             // version
    CHECK(receive(with(40, {0, 0, 0, 0})).error() == Errc::damaged);                    // page size
    CHECK(receive(with(40, {1, 16, 0, 0})).error() == Errc::damaged);                   // page size
    CHECK(receive(with(40, {0, 32, 0, 0})).error() == Errc::damaged);                   // page size
    CHECK(receive(with(46, {33})).error() == Errc::damaged);                            // depth
    CHECK(receive(with(80, {255, 255, 255, 0, 0, 0, 0, 0})).error() == Errc::damaged);  // root of the free pages
    CHECK(receive(with(88 + 40, {255, 255, 0, 0})).error() == Errc::damaged);           // root of the tables
    CHECK(receive(with(88 + 40, {1, 0})).error() == Errc::damaged);
    CHECK(receive(with(136, {255, 255, 255})).error() == Errc::damaged);  // last page
    CHECK(receive(with(136, {0, 0, 0})).error() == Errc::damaged);
  }
  CHECK(receive(good.substr(0, good.size() - page)).error() == Errc::damaged);
  CHECK(receive(good.substr(0, good.size() - 1)).error() == Errc::damaged);
  CHECK(receive(good.substr(0, page)).error() == Errc::damaged);
  CHECK(receive(good.substr(0, 100)).error() == Errc::damaged);
}

TEST_CASE("a snapshot with damaged pages is refused before LMDB opens it, unless it can be read and written (F11)") {
  Source source;
  source.fill(400);
  REQUIRE(source.run([](WriteTxn& txn) -> Result<Bytes> {
    auto values = txn.duplicates_table("values");
    for (int i = 0; i < 400; ++i) {
      static_cast<void>(values.put("few" + std::to_string(i / 5), std::to_string(i)));
      static_cast<void>(values.put("many", std::to_string(i) + std::string(40, 'x')));
    }
    for (int i = 0; i < 5; ++i)
      static_cast<void>(txn.table("t").put("large" + std::to_string(i), std::string(9000, 'x')));
    return Bytes();
  }));
  const std::string_view args[] = {"t", "k", "named"};
  const auto named = flotilla::state::encode_command({}, 0, "put", args, {.id = "order 7", .memory = 1'000'000});
  REQUIRE(source.apply({entry_of(EntryType::command, source.next_index(), std::string(named.view()))}));
  const SnapshotCopy copy = source.copy();
  const std::string good = copy.read(0, copy.bytes()).value();
  constexpr std::size_t page_bytes = 4096;
  std::mt19937_64 random(first_seed());
  int refused = 0;
  for (int round = 0; round < static_cast<int>(flotilla::test::rounds(1500)); ++round) {
    CAPTURE(round);
    std::string bytes = good;
    for (std::uint64_t changes = 1 + random() % 3; changes > 0; --changes) {
      // Three of four changes hit the headers of pages and nodes.
      const std::size_t page = random() % (good.size() / page_bytes) * page_bytes;
      const std::size_t place = random() % 4 == 0 ? random() % page_bytes : random() % 160;
      const std::uint64_t wrong = random() % 3 == 0 ? random() % 64 : random();
      std::memcpy(bytes.data() + page + place, &wrong, std::min(page_bytes - place, 1 + random() % 4));
    }
    flotilla::state::SnapshotHasher hasher;
    hasher.add(bytes);
    TempDir dir;
    auto writer = SnapshotWriter::create({dir.path() / "state", bytes.size(), hasher.hash(), false}).value();
    REQUIRE(writer.write(bytes));
    const auto received = writer.finish();
    if (!received) {
      CHECK((received.error() == Errc::damaged || received.error() == Errc::version_unsupported));
      ++refused;
      continue;
    }
    if (received->index != copy.applied().index) continue;  // the receiver knows which index was announced
    auto options = options_in(dir.path() / "state");
    options.verify_bytes_max = 0;
    const auto store = Store::open(options, test_commands());
    REQUIRE(store);
    REQUIRE(Store::content_hash((*store)->read().value()));
    std::uint64_t index = received->index.value;
    for (const char* key : {"0", "399", "few3", "zzz"}) {
      REQUIRE((*store)->apply(std::vector{command_entry(++index, "put", {"filler", key, std::string(300, 'y')})}));
    }
  }
  CHECK(refused > static_cast<int>(flotilla::test::rounds(500)));
}

TEST_CASE("if the disk is nearly full, copies and snapshots are refused and leave no files") {
  constexpr std::uint64_t all = std::uint64_t{1} << 60;
  Source source;
  TempDir place;
  CHECK(source.store().disk().copy(place.path() / "copy", all).error() == Errc::disk_full);
  CHECK(std::filesystem::is_empty(place.path()));
  Target target;
  CHECK(SnapshotWriter::create({target.directory().incoming(), 1, {}, true, all}).error() == Errc::disk_full);
  CHECK(SnapshotWriter::create({target.directory().incoming(), all, {}, true}).error() == Errc::disk_full);
  CHECK_FALSE(std::filesystem::exists(target.directory().incoming()));
}

TEST_CASE("files of the user beside the database are not removed") {
  Target target;
  for (const char* name : {"state.bak", "state.1.old", "state.copy-x.tmp", "state.0", "state.tmp", "states"}) {
    std::ofstream(target.path() / name) << "kept";
  }
  for (const char* name : {"state.7", "state.8.tmp", "state.copy-3.tmp", "state.link.tmp"}) {
    std::ofstream(target.path() / name) << "ours";
  }
  target.reopen();
  CHECK(target.names() ==
        Names{"state", "state.1", "state.bak", "state.1.old", "state.copy-x.tmp", "state.0", "state.tmp", "states"});
}

TEST_CASE("a snapshot that is too large for the file system is refused before its first byte") {
  Target target;
  struct rlimit before {};
  REQUIRE(::getrlimit(RLIMIT_FSIZE, &before) == 0);
  struct rlimit tight = before;
  tight.rlim_cur = 1u << 20;
  const auto handler = std::signal(SIGXFSZ, SIG_IGN);
  REQUIRE(::setrlimit(RLIMIT_FSIZE, &tight) == 0);
  const auto writer = SnapshotWriter::create({target.directory().incoming(), 2u << 20, {}, true});
  ::setrlimit(RLIMIT_FSIZE, &before);
  static_cast<void>(std::signal(SIGXFSZ, handler));
  REQUIRE_FALSE(writer);
  CHECK(writer.error() == Errc::io_error);  // EFBIG
  CHECK_FALSE(std::filesystem::exists(target.directory().incoming()));
}

TEST_CASE("a copy that fails leaves no file") {
  Source source;
  source.fill(2000);
  TempDir place;
  struct rlimit before {};
  REQUIRE(::getrlimit(RLIMIT_FSIZE, &before) == 0);
  struct rlimit tight = before;
  tight.rlim_cur = 64u << 10;
  const auto handler = std::signal(SIGXFSZ, SIG_IGN);
  REQUIRE(::setrlimit(RLIMIT_FSIZE, &tight) == 0);
  const auto copy = source.store().disk().copy(place.path() / "copy");
  ::setrlimit(RLIMIT_FSIZE, &before);
  static_cast<void>(std::signal(SIGXFSZ, handler));
  CHECK_FALSE(copy);
  CHECK(std::filesystem::is_empty(place.path()));
  CHECK(source.command("put", {"t", "k", "goes on"}));
}

TEST_CASE("a database whose data is wrong is neither sent to another member nor backed up (P8)") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "v"}));
  rig.store().fence(Errc::diverged);
  const TempDir dir;
  const auto copy = rig.store().disk().copy(dir.path() / "copy");
  REQUIRE_FALSE(copy);
  CHECK(copy.error() == Errc::diverged);
  const auto backup = rig.store().disk().backup(dir.path() / "backup", {}, 0);
  REQUIRE_FALSE(backup);
  CHECK(backup.error() == Errc::diverged);
  CHECK(std::filesystem::is_empty(dir.path()));
}

TEST_SUITE_END();

}  // namespace snapshot_test
