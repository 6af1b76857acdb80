// After a crash, a start finds the database as of its checkpoint, whatever else reached the disk.
#include <doctest/doctest.h>

#include <cstring>
#include <fstream>
#include <random>

#include "state/checkpoints/loaded.hpp"
#include "state/support.hpp"
#include "testing/files/faulty_file.hpp"

using namespace state_test;
using flotilla::state::Checkpoint;
using flotilla::state::read_checkpoint;
using flotilla::state::write_checkpoint;

namespace {

constexpr std::size_t page_bytes = 4096;

std::string read_file(const std::filesystem::path& path) {
  // Reads all bytes in one call. Reading them one by one took most of this file's time under the sanitizers.
  std::string bytes(std::filesystem::file_size(path), '\0');
  REQUIRE(std::ifstream(path, std::ios::binary).read(bytes.data(), static_cast<std::streamsize>(bytes.size())));
  return bytes;
}

void write_file(const std::filesystem::path& path, const std::string& bytes) {
  std::ofstream file(path, std::ios::binary | std::ios::trunc);
  file << bytes;
  REQUIRE(file.flush());
}

/// The log of this test: puts to a few tables. Some values are large enough to need pages of their own.
Entry entry_at(std::uint64_t index) {
  std::mt19937_64 random(index);
  const std::string table = "t" + std::to_string(random() % 4);
  const std::string key = "key" + std::to_string(random() % 300);
  const std::size_t size = random() % 10 == 0 ? random() % 11'000 : random() % 200;
  return command_entry(index, "put", {table, key, std::string(size, static_cast<char>('a' + index % 26))});
}

void apply_next(Store& store, std::uint64_t count) {
  const std::uint64_t first = store.applied().index.value + 1;
  std::vector<Entry> entries;
  for (std::uint64_t i = 0; i < count; ++i) entries.push_back(entry_at(first + i));
  REQUIRE(store.apply(entries));
}

Result<Index> copy_checkpoint(Store& store) {
  const auto begun = store.disk().begin_checkpoint().value();
  return store.disk().finish_checkpoint(
      *begun, [] { return true; }, flotilla::state::CheckpointKind::copy);
}

std::uint64_t hash_of(Store& store) {
  return Store::content_hash(store.read().value()).value();
}

/// A data file as a power loss may leave it: each page, or each sector of a page, is as it was at one of `moments`.
std::string crash_image(const std::vector<std::string>& moments, std::mt19937_64& random) {
  std::string image = moments.front();  // the state at the checkpoint is durable
  image.resize(moments.front().size() + random() % (moments.back().size() - moments.front().size() + 1), '\0');
  const auto take = [&](std::size_t offset, std::size_t bytes) {
    const std::string& from = moments[random() % moments.size()];
    if (offset >= image.size() || offset >= from.size()) return;
    std::memcpy(image.data() + offset, from.data() + offset,
                std::min({bytes, image.size() - offset, from.size() - offset}));
  };
  for (std::size_t offset = 0; offset < image.size(); offset += page_bytes) {
    if (random() % 10 != 0) {
      take(offset, page_bytes);
      continue;
    }
    for (std::size_t sector = 0; sector < page_bytes; sector += 512) take(offset + sector, 512);
  }
  return image;
}

}  // namespace

TEST_SUITE_BEGIN("state.checkpoint");

TEST_CASE("after a crash the database returns to its checkpoint, and the log restores the rest") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "1"}));
  REQUIRE(rig.store().disk().checkpoint());
  CHECK(rig.store().disk().last_checkpoint().index == Index{1});
  REQUIRE(rig.command("put", {"t", "k", "2"}));
  rig.crash();
  rig.open();
  CHECK(rig.store().applied().index == Index{1});
  CHECK(rig.store().disk().last_checkpoint().index == Index{1});
  CHECK(rig.table("t")->get("k") == "1");
  REQUIRE(rig.command("put", {"t", "k", "2"}));
  CHECK(rig.table("t")->get("k") == "2");
}

TEST_CASE("a start finds the checkpoint whichever later pages reached the disk, even after repeated crashes (G11)") {
  std::mt19937_64 random(first_seed());
  for (int trial = 0; trial < 60; ++trial) {
    CAPTURE(trial);
    Rig rig;
    apply_next(rig.store(), 1 + random() % 200);
    REQUIRE(rig.store().disk().checkpoint());
    std::uint64_t at_checkpoint = hash_of(rig.store());
    Index index = rig.store().applied().index;
    for (int losses = 0; losses < 3; ++losses) {
      CAPTURE(losses);
      std::vector<std::string> moments{read_file(rig.data_file())};
      for (std::uint64_t i = 1 + random() % 12; i > 0; --i) {
        apply_next(rig.store(), 1 + random() % 30);
        moments.push_back(read_file(rig.data_file()));
      }
      if (random() % 2 == 0) {
        REQUIRE(rig.store().disk().checkpoint());
        index = rig.store().applied().index;
        at_checkpoint = hash_of(rig.store());
        moments = {read_file(rig.data_file())};
        apply_next(rig.store(), 1 + random() % 30);
        moments.push_back(read_file(rig.data_file()));
      }
      rig.crash();
      write_file(rig.data_file(), crash_image(moments, random));
      rig.open();
      REQUIRE(rig.store().applied().index == index);
      REQUIRE(hash_of(rig.store()) == at_checkpoint);
      if (random() % 2 == 0) {
        rig.crash();  // a second crash, before anything else happens
        rig.open();
        REQUIRE(hash_of(rig.store()) == at_checkpoint);
      }
    }
    apply_next(rig.store(), 50);
    rig.reopen();
    Rig reference;
    for (std::uint64_t i = 1; i <= rig.store().applied().index.value; ++i) REQUIRE(reference.apply({entry_at(i)}));
    CHECK(hash_of(rig.store()) == hash_of(reference.store()));
  }
}

TEST_CASE("the database survives the loss of both LMDB meta pages") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "1"}));
  rig.close();
  std::string bytes = read_file(rig.data_file());
  std::memset(bytes.data(), 0xff, 200);
  std::memset(bytes.data() + page_bytes, 0, 200);
  write_file(rig.data_file(), bytes);
  rig.open();
  CHECK(rig.table("t")->get("k") == "1");
}

TEST_CASE("the pages of a checkpoint are reused only after the next checkpoint is durable") {
  Rig rig;
  const std::string value(2000, 'x');
  for (int i = 0; i < 200; ++i) REQUIRE(rig.command("put", {"t", std::to_string(i), value}));
  REQUIRE(rig.store().disk().checkpoint());
  CHECK(rig.store().disk().grown_bytes() == 0);
  const auto churn = [&] {
    for (int i = 0; i < 200; ++i) REQUIRE(rig.command("put", {"t", std::to_string(i % 200), value}));
  };
  churn();
  const std::uint64_t grown = rig.store().disk().grown_bytes();
  CHECK(grown > 100 * page_bytes);
  for (int round = 0; round < 20; ++round) {
    REQUIRE(rig.store().disk().checkpoint());
    CHECK(rig.store().disk().grown_bytes() == 0);
    churn();
    // Replaced pages count even if the file does not grow.
    CHECK(rig.store().disk().grown_bytes() > 100 * page_bytes);
  }
  CHECK(rig.store().disk().file_bytes() < 10 * grown);
}

TEST_CASE("a read transaction that has ended does not keep pages from being reused") {
  Rig rig;
  const auto write_and_checkpoint = [&] {
    for (int i = 0; i < 100; ++i) REQUIRE(rig.command("put", {"t", "k", "v"}));
    REQUIRE(rig.store().disk().checkpoint());
  };
  for (int round = 0; round < 3; ++round) write_and_checkpoint();
  CHECK(rig.table("t")->get("k") == "v");
  const std::uint64_t bytes = rig.store().disk().file_bytes();
  for (int round = 0; round < 5; ++round) write_and_checkpoint();
  CHECK(rig.store().disk().file_bytes() < 2 * bytes);
}

TEST_CASE("after a checkpoint with a copy, pages are reused at once, and a start needs nothing from the data file") {
  Rig rig;
  for (int i = 0; i < 50; ++i) apply_next(rig.store(), 10);
  const std::uint64_t hash = hash_of(rig.store());
  REQUIRE(copy_checkpoint(rig.store()) == Index{500});
  const std::uint64_t bytes = rig.store().disk().file_bytes();
  for (int i = 0; i < 1000; ++i) REQUIRE(rig.command("put", {"t", "k", "v"}));
  CHECK(rig.store().disk().file_bytes() <= bytes * 5 / 4);
  for (const std::uint64_t left : {bytes, std::uint64_t{0}}) {
    rig.crash();
    write_file(rig.data_file(), std::string(left, 'x'));
    rig.open();
    CHECK(hash_of(rig.store()) == hash);
  }
  rig.crash();
  std::filesystem::remove(rig.data_file());
  rig.open();
  CHECK(hash_of(rig.store()) == hash);
  rig.reopen();  // with a checkpoint in place
  CHECK(hash_of(rig.store()) == hash);
  CHECK_FALSE(std::filesystem::exists(rig.options().directory / "checkpoint.1.mdb"));
}

TEST_CASE("a start from a copy removes an unfinished copy, and reuses pages at once") {
  Rig rig;
  apply_next(rig.store(), 10);
  REQUIRE(copy_checkpoint(rig.store()));
  rig.crash();
  write_file(rig.options().directory / "checkpoint.2.mdb", "unfinished");
  rig.open();
  CHECK_FALSE(std::filesystem::exists(rig.options().directory / "checkpoint.2.mdb"));
  for (int i = 0; i < 1000; ++i) REQUIRE(rig.command("put", {"t", "k", "v"}));
  CHECK(rig.store().disk().file_bytes() < 1u << 20);
}

TEST_CASE("a missing or truncated copy is reported as damage, even if pages are not verified") {
  Rig rig;
  apply_next(rig.store(), 100);
  REQUIRE(copy_checkpoint(rig.store()));
  rig.crash();
  const std::filesystem::path copy = rig.options().directory / "checkpoint.1.mdb";
  SUBCASE("missing") {
    std::filesystem::remove(copy);
  }
  SUBCASE("truncated") {
    std::filesystem::resize_file(copy, std::filesystem::file_size(copy) - page_bytes);
  }
  for (const std::uint64_t verified : {1u << 30, 0u}) {
    rig.options().verify_bytes_max = verified;
    const auto opened = Store::open(rig.options(), test_commands());
    REQUIRE_FALSE(opened);
    CHECK(opened.error() == Errc::damaged);
    CHECK(opened.error().message().find(copy.string()) != std::string::npos);
  }
}

TEST_CASE("whichever step of a copy fails, a start finds the previous checkpoint or the new one") {
  for (std::uint64_t step = 0;; ++step) {
    CAPTURE(step);
    TempDir dir;
    flotilla::files::FaultyFileSystem files(flotilla::files::posix_file_system());
    StoreOptions options = options_in(dir.path() / "state");
    options.files = &files;
    auto store = Store::open(options, test_commands()).value();
    apply_next(*store, 10);
    REQUIRE(copy_checkpoint(*store));
    apply_next(*store, 10);
    auto begun = store->disk().begin_checkpoint().value();
    files.set_fault({.at = step, .from_then_on = true});
    const auto done = store->disk().finish_checkpoint(
        *begun, [] { return true; }, flotilla::state::CheckpointKind::copy);
    files.set_fault({});
    begun.reset();
    store.reset();
    const auto opened = Store::open(options, test_commands());
    REQUIRE(opened);
    CHECK((*opened)->applied().index >= done.value_or(Index{10}));
    if (done) break;
  }
}

TEST_CASE("a checkpoint that is never finished changes nothing") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "1"}));
  REQUIRE(rig.store().disk().checkpoint());
  REQUIRE(rig.command("put", {"t", "k", "2"}));
  REQUIRE(rig.store().disk().begin_checkpoint());
  CHECK(rig.store().disk().last_checkpoint().index == Index{1});
  rig.crash();
  rig.open();
  CHECK(rig.table("t")->get("k") == "1");
}

TEST_CASE("a checkpoint holds the state at its beginning, even if commands are applied before it is finished") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "1"}));
  auto begun = rig.store().disk().begin_checkpoint().value();
  for (int i = 2; i < 50; ++i) REQUIRE(rig.command("put", {"t", "k", std::to_string(i)}));
  REQUIRE(rig.store().disk().finish_checkpoint(*begun, [] { return true; }));
  begun.reset();
  CHECK(rig.store().disk().last_checkpoint().index == Index{1});
  for (int i = 50; i < 99; ++i) REQUIRE(rig.command("put", {"t", "k", std::to_string(i)}));
  rig.crash();
  rig.open();
  CHECK(rig.table("t")->get("k") == "1");
}

TEST_CASE("a database whose index or term differs from its checkpoint is refused") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "1"}));
  rig.close();
  Checkpoint checkpoint = read_checkpoint(rig.options().directory).value();
  SUBCASE("index") {
    checkpoint.index = Index{2};
  }
  SUBCASE("term") {
    checkpoint.term = Term{7};
  }
  REQUIRE(write_checkpoint(rig.options().directory, checkpoint, false));
  const auto refused = Store::open(rig.options(), test_commands());
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::damaged);
}

TEST_CASE("a database with a missing or damaged checkpoint is refused and left unchanged") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "1"}));
  rig.close();
  const std::filesystem::path path = rig.options().directory / "checkpoint";
  const std::string good = read_file(path);
  for (std::size_t i = 0; i < good.size(); ++i) {
    CAPTURE(i);
    std::string flipped = good;
    flipped[i] = static_cast<char>(flipped[i] ^ 1);
    write_file(path, flipped);
    CHECK(read_checkpoint(rig.options().directory).error() == Errc::damaged);
  }
  for (std::size_t length = 0; length < good.size(); length += 7) {
    write_file(path, good.substr(0, length));
    CHECK(read_checkpoint(rig.options().directory).error() == Errc::damaged);
  }
  write_file(path, good + "x");
  CHECK(read_checkpoint(rig.options().directory).error() == Errc::damaged);
  CHECK(Store::open(rig.options(), test_commands()).error() == Errc::damaged);
  std::filesystem::remove(path);
  CHECK(read_checkpoint(rig.options().directory).error() == Errc::not_found);
  CHECK(Store::open(rig.options(), test_commands()).error() == Errc::damaged);
  write_file(path, good);
  rig.open();
  CHECK(rig.table("t")->get("k") == "1");
}

TEST_CASE("a checkpoint or data file from another database is reported as damage and crashes nothing") {
  Rig large;
  for (int i = 0; i < 400; ++i) REQUIRE(large.command("put", {"t", std::to_string(i), std::string(500, 'x')}));
  large.close();
  Rig small;
  REQUIRE(small.command("put", {"t", "k", "1"}));
  small.close();
  const auto other_checkpoint = [](Rig& to, Rig& from) {
    std::filesystem::copy(from.options().directory / "checkpoint", to.options().directory / "checkpoint",
                          std::filesystem::copy_options::overwrite_existing);
  };
  SUBCASE("the checkpoint of a larger database, whose pages lie beyond the end of the file") {
    other_checkpoint(small, large);
  }
  SUBCASE("a data file in which all but the meta pages are zero") {
    std::string zeros = read_file(large.data_file());
    std::fill(zeros.begin() + 2 * page_bytes, zeros.end(), '\0');
    write_file(large.data_file(), zeros);
  }
  unsigned refused = 0;
  for (Rig* const rig : {&large, &small}) {
    const auto opened = Store::open(rig->options(), test_commands());
    if (!opened && opened.error() == Errc::damaged) ++refused;
  }
  CHECK(refused == 1);
}

TEST_CASE("a missing or truncated data file is reported as damage and crashes nothing") {
  Rig rig;
  for (int i = 0; i < 200; ++i) REQUIRE(rig.command("put", {"t", std::to_string(i), std::string(100, 'x')}));
  rig.close();
  const std::string good = read_file(rig.data_file());
  for (const std::size_t length : {std::size_t{0}, page_bytes, 2 * page_bytes}) {
    CAPTURE(length);
    write_file(rig.data_file(), good.substr(0, length));
    CHECK(Store::open(rig.options(), test_commands()).error() == Errc::damaged);
  }
  std::filesystem::remove(rig.data_file());
  CHECK(Store::open(rig.options(), test_commands()).error() == Errc::damaged);
  CHECK_FALSE(std::filesystem::exists(rig.data_file()));
  write_file(rig.data_file(), good);
  rig.open();
  CHECK(rig.table("t")->size() == 200);
}

TEST_CASE("only a missing or newly created database counts as unused") {
  TempDir dir;
  const StoreOptions options = options_in(dir.path() / "state");
  CHECK(flotilla::state::is_unused(options.directory).value());
  std::filesystem::create_directory(options.directory);
  CHECK(flotilla::state::is_unused(options.directory).value());
  write_file(options.directory / "data.mdb", std::string(2 * page_bytes, 'x'));
  CHECK(flotilla::state::is_unused(options.directory).value());
  write_file(options.directory / "data.mdb", std::string(100 * page_bytes, 'x'));
  CHECK_FALSE(flotilla::state::is_unused(options.directory).value());
  std::filesystem::remove(options.directory / "data.mdb");
  auto store = Store::open(options, test_commands()).value();
  CHECK(flotilla::state::is_unused(options.directory).value());
  apply_next(*store, 2);
  REQUIRE(store->disk().checkpoint());
  store.reset();
  CHECK_FALSE(flotilla::state::is_unused(options.directory).value());
  write_file(options.directory / "checkpoint", "x");
  CHECK(flotilla::state::is_unused(options.directory).error() == Errc::damaged);
}

TEST_CASE("a database that is removed during a checkpoint can be written again") {
  for (const auto kind : {flotilla::state::CheckpointKind::in_place, flotilla::state::CheckpointKind::copy}) {
    TempDir dir;
    const StoreOptions options = options_in(dir.path() / "state");
    auto store = Store::open(options, test_commands()).value();
    apply_next(*store, 10);
    auto begun = store->disk().begin_checkpoint().value();
    std::filesystem::remove_all(dir.path() / "state");
    REQUIRE_FALSE(store->disk().finish_checkpoint(
        *begun, [] { return true; }, kind));
    begun.reset();
    REQUIRE(store->disk().write_files_again());
    store.reset();
    CHECK(Store::open(options, test_commands()).value()->applied().index == Index{10});
  }
}

TEST_CASE("the checkpoint file has the documented bytes") {
  TempDir dir;
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "1"}));
  rig.close();
  Checkpoint checkpoint = read_checkpoint(rig.options().directory).value();
  checkpoint.index = Index{0x0102};
  checkpoint.term = Term{3};
  checkpoint.installed = true;
  REQUIRE(write_checkpoint(dir.path(), checkpoint, true));
  const std::string bytes = read_file(dir.path() / "checkpoint");
  CHECK(to_hex(bytes.substr(0, 29)) ==
        "4654435001000000"
        "0201000000000000"
        "0300000000000000"
        "01"
        "98000000");
  CHECK(bytes.substr(29, 152) == checkpoint.meta.bytes);
  CHECK(bytes.size() == 29 + 152 + 4);
  const Checkpoint again = read_checkpoint(dir.path()).value();
  CHECK(again.index == checkpoint.index);
  CHECK(again.term == checkpoint.term);
  CHECK(again.installed);
  CHECK(again.meta == checkpoint.meta);

  checkpoint.copy = 2;
  REQUIRE(write_checkpoint(dir.path(), checkpoint, true));
  const std::string with_copy = read_file(dir.path() / "checkpoint");
  CHECK(to_hex(with_copy.substr(0, with_copy.size() - 4)) ==
        "4654435002000000" + to_hex(bytes.substr(8, 21 + 152)) + "02");
  CHECK(read_checkpoint(dir.path()).value().copy == 2);
}

TEST_SUITE_END();
