// What the write buffer promises beyond equal results: whole copies, bounded memory, and space for each flush.
#include <sys/stat.h>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include "state/support.hpp"
#include "state/txn/database.hpp"
#include "state/txn/verification.hpp"

using namespace state_test;

namespace {

/// Has the table "t" in LMDB.
class Buffered : public Rig {
 public:
  explicit Buffered(
      std::size_t bytes, const std::function<void(StoreOptions&)>& change = [](StoreOptions&) {})
      : Rig(test_commands(), [&](StoreOptions& options) {
          options.buffer.bytes = bytes;
          options.map_size = 1U << 30;
          change(options);
        }) {
    REQUIRE(command("put", {"t", "k", "first"}));
  }

  bool is_buffering() { return store().disk().buffer_usage().bytes > 0; }
  /// Puts each `step`th key below `end` in one command.
  void put(int first, int end, int step, const std::string& value, std::size_t key_bytes = 8) {
    REQUIRE(run([&](WriteTxn& txn) -> Result<Bytes> {
      for (int i = first; i < end; i += step) txn.table("t").put(fmt::format("{:0{}}", i, key_bytes), value);
      return Bytes();
    }));
  }
  std::uint64_t allocated_bytes() const {
    struct stat status {};
    REQUIRE(::stat(data_file().c_str(), &status) == 0);
    return std::uint64_t{512} * status.st_blocks;
  }
  bool has_reserved() { return allocated_bytes() > store().disk().file_bytes() + (200 << 10); }
};

}  // namespace

TEST_CASE("a cursor that has read ahead in LMDB turns at the pair that it has returned last") {
  Buffered rig(1 << 20);
  rig.put(0, 40, 1, "stored");
  REQUIRE(rig.store().disk().checkpoint());
  rig.put(5, 6, 1, "buffered");
  flotilla::state::buffer::MergedPairs pairs;
  const auto database = rig.store().databases().get();
  const auto txn = database->read_applied(pairs).value();
  std::unique_ptr<flotilla::state::PairCursor> cursor;
  REQUIRE(pairs.open_cursor(database->catalog()->at("t").dbi, cursor) == 0);
  flotilla::KeyValue pair;
  std::span<const flotilla::KeyValue> run;
  REQUIRE(cursor->move(MDB_FIRST, pair) == 0);
  REQUIRE(cursor->read_many(MDB_NEXT, run) == 0);
  REQUIRE(run.back().first == "00000004");
  REQUIRE(cursor->move(MDB_PREV, pair) == 0);
  CHECK(pair.first == "00000003");
}

TEST_CASE("a copy and a checkpoint include what is buffered") {
  Buffered rig(1 << 20);
  REQUIRE(rig.command("put", {"t", "k", "second"}));
  REQUIRE(rig.is_buffering());
  CHECK(rig.store().disk().copy(rig.options().directory / "copy").value().applied().index == Index{2});
  REQUIRE(rig.command("put", {"t", "k", "third"}));
  REQUIRE(rig.is_buffering());
  SUBCASE("at the close") {
    rig.close();
  }
  SUBCASE("after pages were released") {
    REQUIRE(rig.store().disk().release_pages());
    CHECK_FALSE(rig.is_buffering());
    rig.close();
  }
  SUBCASE("when a removed file is written again") {
    std::filesystem::remove(rig.data_file());
    REQUIRE(rig.store().disk().write_files_again());
    rig.crash();
  }
  rig.options().buffer = {};
  rig.open();
  CHECK(rig.table("t")->get("k") == "third");
}

TEST_CASE("a checkpoint after a flush names the entry of that flush") {
  Buffered rig(1 << 20);
  REQUIRE(rig.command("put", {"t", "k", "flushed"}));
  REQUIRE(rig.store().disk().flush());
  REQUIRE(rig.command("put", {"t", "k", "buffered"}));
  CHECK(rig.store()
            .disk()
            .finish_checkpoint(*rig.store().disk().begin_flushed_checkpoint().value(), [] { return true; })
            .value() == Index{2});
  rig.crash();
  rig.open();
  CHECK(rig.table("t")->get("k") == "flushed");
}

TEST_CASE("a copy waits for no command, and has none of its writes") {
  Buffered rig(1 << 20);
  REQUIRE(rig.command("put", {"t", "k", "second"}));
  CHECK_FALSE(rig.run([&](WriteTxn& txn) -> Result<Bytes> {
    txn.table("t").put("k", "undone");
    std::thread([&] { CHECK(rig.store().disk().copy(rig.options().directory / "copy")); }).join();
    return flotilla::fail(Errc::not_found, "on purpose");
  }));
  rig.reopen();
  CHECK(rig.table("t")->get("k") == "second");
}

TEST_CASE("a command that outgrows the buffer runs once, and keeps its views") {
  Buffered rig(64 << 10);
  int runs = 0;
  REQUIRE(rig.run([&](WriteTxn& txn) -> Result<Bytes> {
    ++runs;
    auto table = txn.table("t");
    std::vector<std::string_view> views;
    for (int i = 0; i < 5000; ++i) {
      table.put("k", std::to_string(i));
      views.push_back(table.get("k").value());
    }
    for (int i = 0; i < 5000; ++i) CHECK(views[i] == std::to_string(i));
    return Bytes();
  }));
  CHECK(runs == 1);
  CHECK_FALSE(rig.is_buffering());
}

TEST_CASE("a flush needs no more of the disk than was reserved, and returns the rest") {
  for (const std::size_t key_bytes : {8, 511}) {
    for (const std::size_t value_bytes : {0, 100, 1400, 2100}) {
      for (const int step : {2, 14, 62, 1000}) {
        INFO(key_bytes, " ", value_bytes, " ", step);
        Buffered rig(16 << 20);
        rig.put(0, 6000, 2, std::string(100, 'a'), key_bytes);
        REQUIRE(rig.store().disk().checkpoint());
        rig.put(value_bytes == 100 ? 0 : 1, 6000, step, std::string(value_bytes, 'b'), key_bytes);
        REQUIRE(rig.is_buffering());
        const std::uint64_t reserved = rig.allocated_bytes();
        REQUIRE(rig.store().disk().flush());
        CHECK(rig.store().disk().file_bytes() <= reserved);
        CHECK_FALSE(rig.has_reserved());
      }
    }
  }
}

TEST_CASE("a flush that only replaces values has room for the copies of their pages") {
  Buffered rig(16 << 20);
  rig.put(0, 40'000, 1, std::string(100, 'a'));
  REQUIRE(rig.store().disk().checkpoint());
  rig.put(0, 40'000, 30, std::string(100, 'b'));
  const std::uint64_t reserved = rig.allocated_bytes();
  REQUIRE(rig.store().disk().flush());
  CHECK(rig.store().disk().file_bytes() <= reserved);
}

TEST_CASE("a failed command that has cleared a table leaves it whole") {
  for (const std::size_t bytes : {0, 16 << 20}) {
    for (const int rows : {10, 5000}) {
      Buffered rig(bytes);
      rig.put(1, rows, 1, "v");
      CHECK_FALSE(rig.run([](WriteTxn& txn) -> Result<Bytes> {
        txn.table("t").clear();
        return flotilla::fail(Errc::not_found, "on purpose");
      }));
      rig.reopen();
      CHECK(rig.table("t")->size() == static_cast<std::uint64_t>(rows));
      CHECK_FALSE(rig.store().disk().damage());
    }
  }
}

TEST_CASE("a start returns the space that a killed process had reserved") {
  Buffered rig(0);
  rig.close();
  const int file = ::open(rig.data_file().c_str(), O_WRONLY);
  REQUIRE(::fallocate(file, FALLOC_FL_KEEP_SIZE, 0, 8 << 20) == 0);
  ::close(file);
  rig.open();
  CHECK_FALSE(rig.has_reserved());
}

TEST_CASE("nothing is buffered whose flush might not fit into the map, or onto the disk") {
  Buffered roomy(8 << 20);
  Buffered small_map(8 << 20, [](StoreOptions& options) { options.map_size = 2 << 20; });
  Buffered small_disk(8 << 20, [](StoreOptions& options) { options.buffer.disk_reserve_bytes = 1ULL << 60; });
  for (Buffered* const rig : {&roomy, &small_map, &small_disk}) {
    rig->put(0, 1000, 1, std::string(1000, 'v'));
    CHECK(rig->is_buffering() == (rig == &roomy));
    CHECK(rig->table("t")->size() == 1001);
  }
}

TEST_CASE("a buffer that lacks room says so, and is not tried for each batch") {
  std::vector<std::string> lines;
  Buffered rig(8 << 20, [&](StoreOptions& options) {
    options.map_size = 2 << 20;
    options.log_sink = [&](flotilla::LogLevel, std::string_view line) { lines.emplace_back(line); };
  });
  rig.put(0, 500, 1, std::string(1000, 'v'));
  for (int i = 0; i < 300; ++i) {
    REQUIRE(rig.command("put", {"t", "k", "v"}));
    REQUIRE(rig.is_buffering() == (i >= 255));
    REQUIRE(rig.store().disk().checkpoint());
  }
  REQUIRE(lines.size() == 1);
  CHECK(lines.front().find("too little room") != std::string::npos);
}

TEST_CASE("old readers keep at most four layers, and delay no command") {
  Buffered rig(1 << 20);
  std::vector<ReadTxn> readers;
  for (int i = 0; i < 8; ++i) {
    REQUIRE(rig.command("put", {"t", "k", std::to_string(i)}));
    CHECK(rig.is_buffering() == (i < 4));
    readers.push_back(rig.read());
    REQUIRE(rig.store().disk().checkpoint());
  }
  for (int i = 0; i < 8; ++i) CHECK(readers[i].table("t").get("k") == std::to_string(i));
  readers.clear();
  REQUIRE(rig.command("put", {"t", "k", "v"}));
  CHECK(rig.is_buffering());
}

TEST_CASE("a reader finds its version among thousands") {
  Buffered rig(8 << 20);
  std::vector<ReadTxn> readers;
  for (int i = 0; i < 2000; ++i) {
    REQUIRE(rig.command("count", {"t", "n"}));
    if (i % 17 == 0) readers.push_back(rig.read());
  }
  for (std::size_t i = 0; i < readers.size(); ++i) CHECK(readers[i].table("t").get("n") == std::to_string(17 * i + 1));
}

TEST_CASE("a queue whose head is searched again and again stays in the buffer") {
  Buffered rig(8 << 20);
  rig.put(0, 3000, 1, "job");
  for (int i = 0; i < 2000; ++i) {
    if (i == 100) CHECK(rig.is_buffering());
    REQUIRE(rig.run([](WriteTxn& txn) -> Result<Bytes> {
      txn.table("t").remove((*txn.table("t").all().begin()).first);
      return Bytes();
    }));
  }
  CHECK(rig.is_buffering());
  CHECK(rig.table("t")->size() == 1001);
}

TEST_CASE("flushes of many pages are whole, and reuse the pages of earlier ones") {
  Buffered rig(64 << 20);
  rig.put(0, 24'000, 1, std::string(900, 'a'));
  for (int round = 0; round < 5; ++round) {
    rig.put(round, 24'000, 3, std::string(900, static_cast<char>(round)));
    rig.store().disk().seal_buffer();
    REQUIRE(rig.store().disk().flush());
    REQUIRE(rig.store().disk().finish_checkpoint(*rig.store().disk().begin_flushed_checkpoint().value(),
                                                 [] { return true; }));
  }
  CHECK(rig.store().disk().file_bytes() < rig.store().disk().contents_bytes() / 2 * 5);
  rig.reopen();
  CHECK_FALSE(rig.store().disk().damage());
  CHECK(rig.table("t")->get("00000004") == std::string(900, 4));
}

TEST_CASE("readers see whole commits while another thread flushes, and batches move to LMDB") {
  Buffered rig(32 << 10);
  std::atomic<bool> is_over = false;
  const auto read = [&] {
    for (std::uint64_t round = 0; !is_over; ++round) {
      const Index applied = rig.store().applied_index();
      const ReadTxn txn = rig.read();
      CHECK(txn.index() >= applied);
      CHECK(txn.table("t").size() == txn.index().value);
      if (round % 4096 == 0) CHECK(flotilla::state::verify_tables(txn, [] { return false; }));
    }
  };
  std::vector<std::thread> threads;
  threads.emplace_back(read);
  threads.emplace_back(read);
  threads.emplace_back([&] {
    for (; !is_over; std::this_thread::yield())
      CHECK((!rig.store().disk().buffer_usage().has_sealed || rig.store().disk().flush()));
  });
  for (std::uint64_t i = 1; i < 10'000; ++i) {
    CHECK(rig.command("put", {"t", std::to_string(i * 7919 % 10'007), std::string(i % 500 == 0 ? 50'000 : 20, 'v')}));
  }
  is_over = true;
  for (std::thread& thread : threads) thread.join();
}

TEST_CASE("a loop that has read ahead throws once its transaction has ended") {
  Buffered rig(0);
  rig.put(0, 10, 1, "v");
  std::optional<ReadTxn> txn = rig.read();
  flotilla::Range range = txn->table("t").all();
  auto at = range.begin();
  CHECK((*++at).first == "00000001");
  txn.reset();
  CHECK_THROWS_AS(*at, std::logic_error);
  CHECK_THROWS_AS(++at, std::logic_error);
}

TEST_CASE("one transaction tells a hundred tables apart") {
  for (const std::size_t bytes : {0, 1 << 20}) {
    Buffered rig(bytes);
    for (int round = 0; round < 2; ++round) {
      REQUIRE(rig.run([&](WriteTxn& txn) -> Result<Bytes> {
        for (int i = 0; i < 100; ++i) txn.table(std::to_string(i)).put("k", std::to_string(i + round));
        for (int i = 0; i < 100; ++i) CHECK(txn.table(std::to_string(i)).get("k") == std::to_string(i + round));
        return Bytes();
      }));
      const ReadTxn txn = rig.read();
      for (int i = 0; i < 100; ++i) CHECK(txn.table(std::to_string(i)).get("k") == std::to_string(i + round));
    }
  }
}
