#include "log/segment_maker.hpp"

#include <atomic>
#include <future>
#include <thread>

#include "support.hpp"

using namespace flotilla;
using namespace flotilla::files;
using namespace flotilla::log;
using namespace flotilla::log::test;

namespace {

/// Stops a thread at a chosen point, and counts calls.
class WatchedFileSystem final : public FileSystem {
 public:
  explicit WatchedFileSystem(FileSystem& inner) : inner_(inner) {}

  int directory_syncs() const { return syncs_; }
  /// A file whose name ends with this is not created until let_go().
  void hold(std::string suffix) {
    suffix_ = std::move(suffix);
    held_ = true;
  }
  void let_go() {
    held_ = false;
    held_.notify_all();
  }
  void wait_until_held() { arrived_.wait(false); }

  Result<std::unique_ptr<File>> open(const std::string& path, Mode mode) override {
    if (!suffix_.empty() && path.ends_with(suffix_)) {
      arrived_ = true;
      arrived_.notify_all();
      held_.wait(true);
    }
    return inner_.open(path, mode);
  }
  Result<void> rename(const std::string& from, const std::string& to) override { return inner_.rename(from, to); }
  Result<void> remove(const std::string& path) override { return inner_.remove(path); }
  Result<void> sync_directory(const std::string& directory) override {
    Result<void> done = inner_.sync_directory(directory);
    ++syncs_;
    return done;
  }
  Result<void> make_directory(const std::string& path) override { return inner_.make_directory(path); }
  Result<std::vector<std::string>> list(const std::string& directory) override { return inner_.list(directory); }
  Result<bool> exists(const std::string& path) override { return inner_.exists(path); }
  Result<void> make_link(const std::string& target, const std::string& path) override {
    return inner_.make_link(target, path);
  }
  Result<std::string> read_link(const std::string& path) override { return inner_.read_link(path); }
  Result<std::uint64_t> free_bytes(const std::string& directory) override { return inner_.free_bytes(directory); }

 private:
  FileSystem& inner_;
  std::string suffix_;
  std::atomic<int> syncs_{0};
  std::atomic<bool> held_{false};
  std::atomic<bool> arrived_{false};
};

void wait_until_ready(const SegmentMaker& maker) {
  while (maker.bytes_ready() == 0) std::this_thread::yield();
}

}  // namespace

TEST_SUITE_BEGIN("log.segment_maker");

TEST_CASE("a segment that was prepared ahead is durable and filled with zeros") {
  MemoryFileSystem memory;
  WatchedFileSystem files(memory);
  REQUIRE(memory.make_directory("log"));
  REQUIRE(memory.sync_directory("."));
  SegmentMaker maker(files, "log", true, 5, std::nullopt);
  CHECK(maker.bytes_ready() == 0);
  SUBCASE("that were written") {
    maker.want(8192, Zeros::written);
  }
  SUBCASE("that were only reserved") {
    maker.want(8192, Zeros::reserved);
  }
  wait_until_ready(maker);
  const std::unique_ptr<MemoryFileSystem> after = memory.clone();
  after->crash([] { return false; });
  CHECK(after->contents(segment_path(5)) == std::string(8192, '\0'));
  const Result<Segment> segment = maker.take(8192);
  REQUIRE(segment);
  CHECK(segment->id == 5);
  CHECK(segment->bytes == 8192);
  CHECK(files.directory_syncs() == 1);
  CHECK(maker.bytes_ready() == 0);
}

TEST_CASE("if no segment is ready, one is created immediately, and the prepared one gets the next id") {
  MemoryFileSystem memory;
  WatchedFileSystem files(memory);
  REQUIRE(memory.make_directory("log"));
  files.hold("ahead.tmp");
  SegmentMaker maker(files, "log", true, 5, std::nullopt);
  maker.want(8 << 20);
  files.wait_until_held();
  const Result<Segment> now = maker.take(8 << 20);
  REQUIRE(now);
  CHECK(now->id == 5);
  CHECK(now->bytes == 4 << 20);  // small, because the log had to wait for it
  files.let_go();
  wait_until_ready(maker);
  const Result<Segment> next = maker.take(8 << 20);
  REQUIRE(next);
  CHECK(next->id == 6);
  CHECK(next->bytes == 8 << 20);
}

TEST_CASE("the thread names no segment while another one is being created") {
  MemoryFileSystem memory;
  WatchedFileSystem files(memory);
  REQUIRE(memory.make_directory("log"));
  files.hold("now.tmp");
  SegmentMaker maker(files, "log", true, 5, std::nullopt);
  std::future<Result<Segment>> now = std::async(std::launch::async, [&] { return maker.take(8192); });
  files.wait_until_held();
  maker.want(8192);
  // The thread has written its zeros, and could name its segment now.
  while (!memory.exists("log/ahead.tmp").value() || memory.unsynced() < 1 ||
         memory.contents("log/ahead.tmp").size() < 8192) {
    std::this_thread::yield();
  }
  for (int turn = 0; turn < 1000; ++turn) std::this_thread::yield();
  CHECK(segment_paths(memory).empty());
  files.let_go();
  CHECK(now.get().value().id == 5);
  wait_until_ready(maker);
  CHECK(maker.take(8192).value().id == 6);
}

TEST_CASE("without a thread, each segment is created in full size when it is taken") {
  MemoryFileSystem files;
  REQUIRE(files.make_directory("log"));
  SegmentMaker maker(files, "log", false, 1, std::nullopt);
  maker.want(8192);
  for (std::uint64_t id = 1; id < 4; ++id) {
    const Result<Segment> segment = maker.take(8192);
    REQUIRE(segment);
    CHECK(segment->id == id);
    CHECK(files.contents(segment_path(id)).size() == 8192);
  }
}

TEST_CASE("a failure to prepare a segment is no error until the segment is needed, and leaves no file") {
  MemoryFileSystem files;
  REQUIRE(files.make_directory("log"));
  files.set_capacity(10'000);
  SegmentMaker maker(files, "log", true, 1, std::nullopt);
  REQUIRE(maker.take(8192));
  for (int round = 0; round < 3; ++round) {
    maker.want(8192);
    const Result<Segment> none = maker.take(8192);
    REQUIRE_FALSE(none);
    CHECK(none.error() == Errc::disk_full);
  }
  files.set_capacity(1 << 20);
  maker.want(8192);
  const Result<Segment> segment = maker.take(8192);
  REQUIRE(segment);
  CHECK(segment->id == 2);
}

TEST_CASE("a log with prepared segments equals a vector, also after crashes while one is being prepared") {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    MemoryFileSystem files;
    LogOptions options = small_options(8192);
    options.prepare_ahead = true;
    Model model;
    for (int run = 0; run < 6; ++run) {
      auto log = must_open(files, options);
      model.forget_below(log->first_index().value);
      check_same(*log, model);
      for (std::uint64_t step = random() % 30; step > 0; --step) {
        const std::vector<raft::Entry> what =
            entries(model.last() + 1, model.last() + random() % 4, 1, random() % 3000);
        REQUIRE(append(*log, what, vote(1)));
        model.put(what);
        if (random() % 10 == 0) {
          REQUIRE(log->trim(Index{model.last() - random() % (model.held.size() + 1)}));
          model.forget_below(log->first_index().value);
        }
      }
      check_same(*log, model);
      files.crash([&] { return random() % 2 == 0; });  // at any moment of the thread
    }
  }
}

TEST_CASE("the next segment is prepared even if each block fills a segment of its own") {
  MemoryFileSystem files;
  LogOptions options = small_options();
  options.prepare_ahead = true;
  const auto log = must_open(files, options);
  REQUIRE(append(*log, entries(1, 1, 1, 5000), vote(1)));
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
  while (segment_paths(files).size() < 3 && std::chrono::steady_clock::now() < deadline) std::this_thread::yield();
  CHECK(segment_paths(files).size() == 3);
}

TEST_SUITE_END();
