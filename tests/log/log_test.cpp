#include "log/log.hpp"

#include <new>

#include "support.hpp"

using namespace flotilla;
using namespace flotilla::files;
using namespace flotilla::log;
using namespace flotilla::log::test;

TEST_SUITE_BEGIN("log.log");

TEST_CASE("a new log is empty, and its first entry has index 1") {
  MemoryFileSystem files;
  const auto log = must_open(files, small_options());
  CHECK(log->recovered().hard_state == raft::HardState{});
  CHECK(log->recovered().first_index == Index{1});
  CHECK(log->recovered().last_index == Index{0});
  CHECK(log->recovered().last_term == Term{0});
  CHECK_FALSE(log->recovered().torn_tail);
  CHECK(log->read(Index{1}, 100).value().empty());
  CHECK(log->term_at(Index{0}).error() == Errc::not_found);
  CHECK(log->term_at(Index{1}).error() == Errc::not_found);
}

TEST_CASE("the log returns what was appended, also after a restart") {
  MemoryFileSystem files;
  const std::vector<raft::Entry> what = entries(1, 100, 3, 150);
  {
    const auto log = must_open(files, small_options());
    REQUIRE(append(*log, what, vote(3, 7), 90));
    CHECK(read_all(*log) == what);
  }
  const auto log = must_open(files, small_options());
  CHECK(log->recovered().hard_state == vote(3, 7));
  CHECK(log->recovered().commit_index == Index{90});
  CHECK(log->recovered().last_index == Index{100});
  CHECK(log->recovered().last_term == Term{3});
  CHECK(read_all(*log) == what);
}

TEST_CASE("a group that fits into a segment takes one write and one sync") {
  MemoryFileSystem memory;
  FaultyFileSystem files(memory);
  const auto log = must_open(files, small_options(64 << 10));
  const std::vector<raft::Entry> what = entries(1, 200, 1);
  files.set_fault({});
  REQUIRE(append(*log, what, vote(1)));
  CHECK(files.calls() == 2);
}

TEST_CASE("the log calls a block durable only after a sync") {
  MemoryFileSystem files;
  LogOptions options = small_options();
  options.sync_each_group = false;
  const auto log = must_open(files, options);
  const auto noted = [&] {
    REQUIRE(log->note_durable());
    return read_synced_position(files, "log").value().number;
  };
  REQUIRE(log->sync());
  CHECK(noted() == 1);  // the first block of a new log
  REQUIRE(append(*log, entries(1, 3, 1), vote(1)));
  CHECK(noted() == 2);  // a new term is always synced
  REQUIRE(append(*log, entries(4, 5, 1)));
  CHECK(noted() == 2);
  REQUIRE(log->sync());
  CHECK(noted() == 3);
}

TEST_CASE("without a sync for each group, a power loss takes only what came after the last sync") {
  MemoryFileSystem memory;
  FaultyFileSystem files(memory);
  LogOptions options = small_options(16 << 10);
  options.sync_each_group = false;
  auto log = must_open(files, options);
  REQUIRE(append(*log, entries(1, 10, 1), vote(1)));
  REQUIRE(log->sync());
  files.set_fault({});
  REQUIRE(log->sync());  // does nothing
  CHECK(files.calls() == 0);
  for (std::uint64_t index = 11; index <= 20; ++index) REQUIRE(append(*log, entries(index, index, 1), std::nullopt));
  CHECK(files.calls() == 10);  // only writes
  CHECK(log->last_index() == Index{20});
  SUBCASE("a killed process loses nothing") {
    log.reset();
    log = must_open(files, options);
    CHECK(log->last_index() == Index{20});
    CHECK_FALSE(log->recovered().torn_tail);
    // Opening the log has made everything durable that it found.
    memory.crash([] { return false; });
    log = must_open(files, options);
    CHECK(log->last_index() == Index{20});
  }
  SUBCASE("a power loss leaves what was synced") {
    memory.crash([] { return false; });
    log = must_open(files, options);
    CHECK(log->last_index() == Index{10});
  }
  SUBCASE("after a trim, the log begins with a durable block") {
    REQUIRE(append(*log, entries(21, 40, 1, 700), std::nullopt));
    REQUIRE(segment_paths(memory).size() > 1);
    REQUIRE(log->trim(Index{40}));
    REQUIRE(segment_paths(memory).size() == 1);
    memory.crash([] { return false; });
    log = must_open(files, options);
    CHECK(log->recovered().hard_state == vote(1));
    CHECK(log->last_index() == Index{40});
  }
  SUBCASE("everything before a new segment is durable") {
    REQUIRE(append(*log, entries(21, 40, 1, 700), std::nullopt));
    memory.crash([] { return false; });
    log = must_open(files, options);
    CHECK(log->last_index() >= Index{20});
  }
  const Index last = log->last_index();
  REQUIRE(append(*log, entries(last.value + 1, last.value + 5, 2), vote(2)));
  REQUIRE(log->sync());
  memory.crash([] { return false; });
  log = must_open(files, options);
  CHECK(log->last_index() == Index{last.value + 5});
}

TEST_CASE("several writes become one block, in which an entry replaces those from its index on (E19)") {
  MemoryFileSystem files;
  const auto log = must_open(files, small_options(64 << 10));
  REQUIRE(append(*log, entries(1, 5, 1), vote(1)));
  const std::vector<raft::Entry> first = entries(6, 9, 1);
  const std::vector<raft::Entry> second = entries(8, 10, 2);
  const std::vector<raft::Entry> third = entries(4, 4, 3);
  const std::vector<raft::Entry> fourth = entries(5, 6, 3);
  const Log::Write group[] = {{std::nullopt, first, Index{1}},
                              {vote(2, 5), second, Index{2}},
                              {vote(3), third, Index{3}},
                              {std::nullopt, fourth, Index{2}}};
  REQUIRE(log->append(group));
  Model model;
  model.put(entries(1, 3, 1));
  model.put(entries(4, 6, 3));
  check_same(*log, model);
  const std::vector<BlockHeader> blocks = blocks_of(files.contents(segment_path(1)));
  REQUIRE(blocks.size() == 3);  // the first is that of a new log
  CHECK(blocks[2].first_index == Index{4});
  CHECK(blocks[2].records == 3);
  CHECK(blocks[2].hard_state == vote(3));
  CHECK(blocks[2].commit_index == Index{3});
  const auto again = must_open(files, small_options(64 << 10));
  check_same(*again, model);
}

TEST_CASE("the stored commit index never exceeds the end of the log and never decreases") {
  MemoryFileSystem files;
  auto log = must_open(files, small_options());
  REQUIRE(append(*log, entries(1, 4, 1), vote(1), 100));
  log = must_open(files, small_options());
  CHECK(log->recovered().commit_index == Index{4});
  REQUIRE(append(*log, {}, std::nullopt, 2));
  log = must_open(files, small_options());
  CHECK(log->recovered().commit_index == Index{4});
}

TEST_CASE("every block has the newest mark, but not one beyond the end of the log (P8)") {
  MemoryFileSystem files;
  auto log = must_open(files, small_options());
  REQUIRE(append(*log, entries(1, 4, 1), vote(1), 1));
  log->applied(Term{1}, {Index{2}, 20});
  log->applied(Term{1}, {Index{1}, 10});
  REQUIRE(append(*log, {}));
  // The database got a snapshot, and the member stops before the log is reset.
  log->applied(Term{1}, {Index{9}, 90});
  REQUIRE(append(*log, {}));
  log = must_open(files, small_options());
  CHECK(log->recovered().marks == std::vector<DigestAt>{{Index{2}, 20}});
  CHECK(log->recovered().commit_index == Index{2});
}

TEST_CASE("the mark of a snapshot does not commit the entries of another term that the log still has") {
  MemoryFileSystem files;
  auto log = must_open(files, small_options());
  REQUIRE(append(*log, entries(1, 4, 1), vote(1), 1));
  log->applied(Term{2}, {Index{3}, 30});
  REQUIRE(append(*log, {}));
  log = must_open(files, small_options());
  CHECK(log->recovered().known_committed() == Index{1});
  REQUIRE(log->reset(Index{3}, Term{2}));
  log->applied(Term{2}, {Index{3}, 30});
  REQUIRE(append(*log, {}));
  CHECK(must_open(files, small_options())->recovered().marks == std::vector<DigestAt>{{Index{3}, 30}});
}

TEST_CASE("read() returns at least one entry, and otherwise at most bytes_max") {
  MemoryFileSystem files;
  const auto log = must_open(files, small_options(64 << 10));
  REQUIRE(append(*log, entries(1, 10, 1, 64), vote(1)));
  CHECK(log->read(Index{3}, 0).value().size() == 1);
  CHECK(log->read(Index{3}, 2 * (64 + raft::record_header_bytes)).value().size() == 2);
  CHECK(log->read(Index{3}, 3 * (64 + raft::record_header_bytes) - 1).value().size() == 2);
  CHECK(log->read(Index{3}, 1 << 20).value().size() == 8);
  CHECK(log->read(Index{11}, 1 << 20).value().empty());
  CHECK(log->read(Index{0}, 1 << 20).error() == Errc::not_found);
}

TEST_CASE("a group larger than a segment is divided among several") {
  MemoryFileSystem files;
  const std::vector<raft::Entry> what = entries(1, 60, 1, 500);
  auto log = must_open(files, small_options());
  REQUIRE(append(*log, what, vote(1)));
  CHECK(segment_paths(files).size() >= 8);
  CHECK(read_all(*log) == what);
  log = must_open(files, small_options());
  CHECK(read_all(*log) == what);
}

TEST_CASE("an entry larger than a segment gets a segment of its own size") {
  MemoryFileSystem files;
  auto log = must_open(files, small_options());
  REQUIRE(append(*log, entries(1, 2, 1), vote(1)));
  REQUIRE(append(*log, entries(3, 3, 1, 300'000)));
  REQUIRE(append(*log, entries(4, 4, 1)));
  Model model;
  model.put(entries(1, 2, 1));
  model.put(entries(3, 3, 1, 300'000));
  model.put(entries(4, 4, 1));
  check_same(*log, model);
  CHECK(segment_paths(files).size() == 3);
  CHECK(log->bytes() > 300'000);
  log = must_open(files, small_options());
  check_same(*log, model);
}

TEST_CASE("entries in three segments are replaced without changing these segments (E2)") {
  MemoryFileSystem files;
  const LogOptions options = small_options();
  auto log = must_open(files, options);
  Model model;
  for (std::uint64_t index = 1; index <= 24; ++index) {
    REQUIRE(append(*log, entries(index, index, 1, 500), vote(1)));
    model.put(entries(index, index, 1, 500));
  }
  REQUIRE(segment_paths(files).size() >= 3);
  const auto before = image_of(files);
  const std::vector<raft::Entry> fork = entries(3, 5, 2, 100);
  REQUIRE(append(*log, fork, vote(2)));
  model.put(fork);
  check_same(*log, model);
  const auto after = image_of(files);
  // After it come the newest segment and the file `synced`.
  for (std::size_t at = 0; at + 2 < before.size(); ++at) CHECK(before[at] == after[at]);
  log = must_open(files, options);
  check_same(*log, model);
  REQUIRE(append(*log, entries(6, 7, 2)));
  model.put(entries(6, 7, 2));
  check_same(*log, model);
}

TEST_CASE("trim() removes whole segments from the front, and the vote survives (E12)") {
  MemoryFileSystem files;
  const LogOptions options = small_options();
  auto log = must_open(files, options);
  Model model;
  REQUIRE(append(*log, {}, vote(9, 3)));
  for (std::uint64_t index = 1; index <= 30; ++index) {
    REQUIRE(append(*log, entries(index, index, 2, 500)));
    model.put(entries(index, index, 2, 500));
  }
  const std::uint64_t bytes = log->bytes();
  REQUIRE(log->trim(Index{15}));
  CHECK(log->first_index() > Index{1});
  CHECK(log->first_index() <= Index{15});
  CHECK(log->bytes() < bytes);
  model.forget_below(log->first_index().value);
  check_same(*log, model);
  CHECK(log->read(log->first_index().previous(), 1).error() == Errc::not_found);
  log = must_open(files, options);
  check_same(*log, model);
  CHECK(log->recovered().hard_state == vote(9, 3));

  SUBCASE("up to the active segment") {
    REQUIRE(log->trim(Index{1000}));
    CHECK(segment_paths(files).size() == 1);
    log = must_open(files, options);
    CHECK(log->recovered().hard_state == vote(9, 3));
    CHECK(log->recovered().last_index == Index{30});
    CHECK(log->recovered().last_term == Term{2});
  }
}

TEST_CASE("a log without entries still knows its last index") {
  MemoryFileSystem files;
  const LogOptions options = small_options(1024);
  auto log = must_open(files, options);
  REQUIRE(append(*log, entries(1, 3, 5, 100), vote(5)));
  REQUIRE(append(*log, {}));  // begins a new segment, which holds no entry
  REQUIRE(append(*log, {}));
  REQUIRE(log->trim(Index{4}));
  CHECK(log->first_index() == Index{4});
  CHECK(log->last_index() == Index{3});
  log = must_open(files, options);
  CHECK(log->recovered().first_index == Index{4});
  CHECK(log->recovered().last_index == Index{3});
  CHECK(log->recovered().last_term == Term{5});
  REQUIRE(append(*log, entries(4, 4, 5)));
  CHECK(read_all(*log) == entries(4, 4, 5));
}

TEST_CASE("trim() keeps trailing entries until they reach one of their two limits") {
  MemoryFileSystem files;
  auto log = must_open(files, small_options());
  const std::size_t bytes = 2 * small_options().segment_bytes;  // each entry has a segment of its own
  for (std::uint64_t index = 1; index <= 30; ++index) REQUIRE(append(*log, entries(index, index, 1, bytes), vote(1)));
  REQUIRE(log->trim(Index{25}, {.entries = 20, .bytes = 100 * bytes}));
  CHECK(log->first_index() == Index{5});
  REQUIRE(log->trim(Index{25}, {.entries = 20, .bytes = 3 * bytes}));
  CHECK(log->first_index() == Index{22});
  REQUIRE(log->trim(Index{25}, {.entries = 20, .bytes = 0}));
  CHECK(log->first_index() == Index{25});
}

TEST_CASE("trim() keeps all entries of the log, also if a segment holds replaced ones") {
  MemoryFileSystem files;
  const LogOptions options = small_options();
  auto log = must_open(files, options);
  Model model;
  for (std::uint64_t index = 1; index <= 24; ++index) REQUIRE(append(*log, entries(index, index, 1, 500), vote(1)));
  model.put(entries(1, 24, 1, 500));
  REQUIRE(append(*log, entries(6, 6, 2, 500), vote(2)));
  model.put(entries(6, 6, 2, 500));
  // Segments with only replaced entries are removed as soon as those before them are.
  REQUIRE(log->trim(Index{6}));
  model.forget_below(6);
  CHECK(segment_paths(files).size() == 1);
  check_same(*log, model);
  log = must_open(files, options);
  check_same(*log, model);
}

TEST_CASE("reset() drops every entry, keeps term and vote, and continues after the snapshot") {
  MemoryFileSystem files;
  const LogOptions options = small_options();
  auto log = must_open(files, options);
  REQUIRE(append(*log, entries(1, 20, 2, 500), vote(4, 8), 3));
  REQUIRE(log->reset(Index{1000}, Term{4}));
  for (int round = 0; round < 2; ++round) {
    CAPTURE(round);
    CHECK(log->first_index() == Index{1001});
    CHECK(log->last_index() == Index{1000});
    log = must_open(files, options);
    CHECK(log->recovered().hard_state == vote(4, 8));
    CHECK(log->recovered().commit_index == Index{1000});
    CHECK(log->recovered().last_term == Term{4});
  }
  REQUIRE(log->trim(Index{0}));  // the older segments hold no entry of the log
  CHECK(segment_paths(files).size() == 1);
  REQUIRE(append(*log, entries(1001, 1002, 4)));
  log = must_open(files, options);
  CHECK(read_all(*log) == entries(1001, 1002, 4));
}

TEST_CASE("after a failed write or sync, every later call returns the same error") {
  for (std::uint64_t call = 0; call < 2; ++call) {
    CAPTURE(call);
    MemoryFileSystem memory;
    FaultyFileSystem files(memory);
    const auto log = must_open(files, small_options());
    REQUIRE(append(*log, entries(1, 2, 1), vote(1)));
    files.set_fault({.at = call});
    const Result<void> failed = append(*log, entries(3, 3, 1));
    REQUIRE_FALSE(failed.has_value());
    files.set_fault({});  // the disk works again
    CHECK(append(*log, entries(3, 3, 1)).error().message() == failed.error().message());
    CHECK(log->read(Index{1}, 100).error().message() == failed.error().message());
    CHECK(log->term_at(Index{1}).error().message() == failed.error().message());
    CHECK(log->trim(Index{1}).error().message() == failed.error().message());
    CHECK(log->reset(Index{9}, Term{1}).error().message() == failed.error().message());
    CHECK(files.calls() == 0);
  }
}

namespace {

/// Lets memory run out at a chosen allocation.
class ThrowingFileSystem final : public FileSystem {
 public:
  explicit ThrowingFileSystem(FileSystem& inner) : inner_(inner) {}
  void throw_after(int calls) { left_ = calls; }

  Result<std::unique_ptr<File>> open(const std::string& path, Mode mode) override {
    Result<std::unique_ptr<File>> file = inner_.open(path, mode);
    if (!file) return file;
    return std::unique_ptr<File>(std::make_unique<Handle>(*this, std::move(*file)));
  }
  Result<void> rename(const std::string& from, const std::string& to) override { return inner_.rename(from, to); }
  Result<void> remove(const std::string& path) override { return inner_.remove(path); }
  Result<void> sync_directory(const std::string& directory) override { return inner_.sync_directory(directory); }
  Result<void> make_directory(const std::string& path) override { return inner_.make_directory(path); }
  Result<std::vector<std::string>> list(const std::string& directory) override { return inner_.list(directory); }
  Result<bool> exists(const std::string& path) override { return inner_.exists(path); }
  Result<void> make_link(const std::string& target, const std::string& path) override {
    return inner_.make_link(target, path);
  }
  Result<std::string> read_link(const std::string& path) override { return inner_.read_link(path); }
  Result<std::uint64_t> free_bytes(const std::string& directory) override { return inner_.free_bytes(directory); }

 private:
  class Handle final : public File {
   public:
    Handle(ThrowingFileSystem& files, std::unique_ptr<File> inner) : files_(files), inner_(std::move(inner)) {}
    Result<void> write_at(std::uint64_t offset, const iovec* parts, int count) override {
      files_.count();
      return inner_->write_at(offset, parts, count);
    }
    Result<std::string> read_at(std::uint64_t offset, std::size_t count) override {
      files_.count();
      return inner_->read_at(offset, count);
    }
    Result<void> sync() override {
      files_.count();
      return inner_->sync();
    }
    Result<std::uint64_t> size() override { return inner_->size(); }
    Result<void> allocate(std::uint64_t bytes) override { return inner_->allocate(bytes); }

   private:
    ThrowingFileSystem& files_;
    std::unique_ptr<File> inner_;
  };
  void count() {
    if (left_-- == 0) throw std::bad_alloc();
  }

  FileSystem& inner_;
  int left_ = -1;
};

}  // namespace

TEST_CASE("an exception inside a call stops the log, and a restart finds everything acknowledged") {
  for (int calls = 0; calls < 2; ++calls) {
    CAPTURE(calls);
    MemoryFileSystem memory;
    ThrowingFileSystem files(memory);
    {
      const auto log = must_open(files, small_options());
      REQUIRE(append(*log, entries(1, 2, 1), vote(1)));
      files.throw_after(calls);
      CHECK_THROWS_AS(static_cast<void>(append(*log, entries(3, 3, 1))), std::bad_alloc);
      CHECK(append(*log, entries(3, 3, 1)).error() == Errc::stopped);
      CHECK(log->read(Index{1}, 100).error() == Errc::stopped);
    }
    const auto log = must_open(memory, small_options());
    Model model;
    model.put(entries(1, calls == 0 ? 2 : 3, 1));
    check_same(*log, model);
  }
}

TEST_CASE("the log needs memory for its bytes, not for each of its entries") {
  LogMap map;
  std::uint64_t at = 0;
  for (std::uint64_t index = 1; index <= 100'000; ++index) {
    map.add(Index{index}, Term{1 + index / 50'000}, 1, at, at + block_header_bytes);
    at += 512;
  }
  CHECK(map.marks() <= at / (64 << 10) + 1);
  CHECK(map.term_at(Index{49'999}) == Term{1});
  CHECK(map.term_at(Index{50'000}) == Term{2});
  CHECK(map.mark_at(Index{77'777}).first <= Index{77'777});
  CHECK(map.reach_of(map.mark_at(Index{77'777})) >= Index{77'777});
}

TEST_CASE("reading from the middle of a very large block does not start at its first record") {
  MemoryFileSystem files;
  LogOptions options = small_options(4 << 20);
  const auto log = must_open(files, options);
  const std::vector<raft::Entry> what = entries(1, 5000, 1, 350);
  REQUIRE(append(*log, what, vote(1)));
  REQUIRE(blocks_of(files.contents(segment_path(1))).size() == 2);  // the other one is that of a new log
  for (const std::uint64_t index : {1u, 2u, 150u, 151u, 2500u, 4999u, 5000u}) {
    CAPTURE(index);
    const auto some = log->read(Index{index}, 1000);
    REQUIRE(some.has_value());
    CHECK(some->front() == what[index - 1]);
  }
}

TEST_CASE("segments are small in a short log, and larger in a long one") {
  constexpr std::uint64_t mebibyte = 1u << 20;
  MemoryFileSystem files;
  const LogOptions options = small_options(16 * mebibyte);
  const auto log = must_open(files, options);
  CHECK(log->bytes() == 2 * mebibyte);
  std::uint64_t next = 1;
  const auto write = [&](std::uint64_t bytes) {
    for (const std::uint64_t end = next + bytes / (mebibyte / 4); next < end; ++next) {
      REQUIRE(append(*log, entries(next, next, 1, mebibyte / 4), vote(1)));
    }
  };
  // If the log is trimmed all the time, its segments stay small, however much is written.
  for (int round = 0; round < 50; ++round) {
    write(mebibyte);
    REQUIRE(log->trim(Index{next - 1}));
    REQUIRE(log->bytes() <= 4 * mebibyte);
  }
  // If it is not trimmed, it has a few large segments instead of many small ones.
  write(200 * mebibyte);
  CHECK(segment_paths(files).size() < 30);
  std::size_t largest = 0;
  for (const std::string& path : segment_paths(files)) largest = std::max(largest, files.contents(path).size());
  CHECK(largest == options.segment_bytes);
}

TEST_CASE("a noted mark counts only if it is intact and the log has its entry") {
  MemoryFileSystem files;
  REQUIRE(append(*must_open(files, small_options()), entries(1, 3, 2), vote(2)));
  const auto marked = [&] {
    const auto marks = must_open(files, small_options())->recovered().marks;
    return marks.empty() ? 0 : marks.back().index.value;
  };
  const auto marked_after = [&](std::uint64_t term, std::uint64_t index) {
    REQUIRE(must_open(files, small_options())->note_applied(Term{term}, {Index{index}, 7}));
    return marked();
  };
  CHECK(marked_after(1, 3) == 0);
  CHECK(marked_after(2, 4) == 0);
  CHECK(marked_after(2, 3) == 3);
  std::string bytes = files.contents("log/synced");
  bytes.at(56) ^= 1;
  files.set_contents("log/synced", bytes);
  CHECK(marked() == 0);
}

TEST_CASE("all 64 bits of the term and of the vote survive a restart") {
  MemoryFileSystem files;
  const raft::HardState state = vote(0x1122334455667788, 0xfedcba9876543210);
  REQUIRE(append(*must_open(files, small_options()), {}, state));
  CHECK(must_open(files, small_options())->recovered().hard_state == state);
}

TEST_CASE("a reset is durable at once, even if appends are not") {
  MemoryFileSystem files;
  LogOptions options = small_options();
  options.sync_each_group = false;
  const auto log = must_open(files, options);
  REQUIRE(append(*log, entries(1, 2, 1), vote(1)));
  REQUIRE(log->reset(Index{10}, Term{1}));
  files.crash([] { return false; });
  CHECK(must_open(files, options)->last_index() == Index{10});
}

TEST_CASE("the applied position of another log is ignored") {
  MemoryFileSystem files;
  const LogOptions options = small_options();
  REQUIRE(append(*must_open(files, options), entries(1, 2, 1), vote(1)));
  const auto marks_with = [&](std::uint64_t stream) {
    const auto bytes = encode(AppliedPosition{stream, Term{1}, {Index{2}, 7}});
    const std::string path = synced_position_path("log");
    files.set_contents(path,
                       files.contents(path).replace(synced_position_bytes, bytes.size(), bytes.data(), bytes.size()));
    return must_open(files, options)->recovered().marks.size();
  };
  CHECK(marks_with(options.stream_id + 1) == 0);
  CHECK(marks_with(options.stream_id) == 1);
}

TEST_CASE("a start removes all segments without a good block, so that the next start finds a whole log") {
  MemoryFileSystem files;
  REQUIRE(append(*must_open(files, small_options()), entries(1, 2, 1), vote(1)));
  for (std::uint64_t id = 2; id <= 4; ++id) files.set_contents(segment_path(id), std::string(4096, 'x'));
  CHECK(must_open(files, small_options())->recovered().torn_tail);
  const auto log = must_open(files, small_options());
  CHECK_FALSE(log->recovered().torn_tail);
  CHECK(read_all(*log) == entries(1, 2, 1));
}

TEST_CASE("a log that must not be created leaves an empty directory empty, and refuses all calls") {
  MemoryFileSystem files;
  LogOptions options = small_options();
  options.creates = false;
  const auto log = must_open(files, options);
  CHECK_FALSE(append(*log, entries(1, 1, 1), vote(1)));
  CHECK(files.list("log").value().empty());
}

TEST_CASE("a group that waits for space is not replaced by a later one") {
  MemoryFileSystem memory;
  FaultyFileSystem files(memory);
  const auto log = must_open(files, small_options());
  const std::vector<raft::Entry> waiting = entries(1, 3, 1);
  files.set_fault({.at = 0, .error = Errc::disk_full});
  REQUIRE_FALSE(append(*log, waiting, vote(1)));
  const Result<void> later = append(*log, {});
  REQUIRE_FALSE(later);
  CHECK(later.error() == Errc::disk_full);
  REQUIRE(log->resume());
  CHECK(read_all(*log) == waiting);
}

TEST_CASE("a check finds a flipped bit in any block, and a trim then leaves a log that opens") {
  const auto check = [](Log& log) {
    Log::Checked checked;
    while (!checked.is_last && !checked.damage) checked = log.check(700).value();
    return checked;
  };
  for (std::uint64_t segment = 1; segment <= 3; ++segment) {
    // The header, a record and the padding of the second block, and the header of the first one.
    for (const std::size_t place : {512 + 40, 512 + 150, 512 + 500, 40}) {
      INFO(segment, " ", place);
      MemoryFileSystem files;
      const auto flip = [&](std::uint64_t id, std::size_t at) {
        const auto file = files.open(segment_path(id), MemoryFileSystem::Mode::open).value();
        const std::string byte(1, static_cast<char>(file->read_at(at, 1).value().at(0) ^ 1));
        REQUIRE(file->write_at(at, byte));
      };
      REQUIRE(append(*must_open(files, small_options()), entries(1, 1, 1), vote(1, 7)));
      flip(1, 1024);  // a torn tail is no damage
      auto log = must_open(files, small_options());
      for (std::uint64_t index = 2; index <= 11; ++index) REQUIRE(append(*log, entries(index, index, 1)));
      REQUIRE(segment_paths(files).size() == 3);
      REQUIRE_FALSE(check(*log).damage);
      flip(segment, place);
      const Log::Checked found = check(*log);
      REQUIRE(found.damage);
      REQUIRE(log->trim(found.sound_from));
      CHECK(segment_paths(files).front() == segment_path(segment + 1));
      CHECK_FALSE(check(*log).damage);
      log.reset();
      log = must_open(files, small_options());
      CHECK(log->recovered().hard_state == vote(1, 7));
      CHECK(read_all(*log) == entries(found.sound_from.value, 11, 1));
      CHECK(log->last_index() == Index{11});
    }
  }
}

TEST_SUITE_END();
