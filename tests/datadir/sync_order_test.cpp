// The order in which a member syncs its files. The linker replaces fsync and fdatasync with the functions below (see
// meson.build).
#include <algorithm>
#include <atomic>
#include <cerrno>
#include <filesystem>
#include <mutex>
#include <string>
#include <vector>

#include "datadir/start.hpp"
#include "support/db_fixture.hpp"
#include "testing/files/faulty_file.hpp"
#include "testing/files/memory_file.hpp"

using namespace flotilla;
using namespace flotilla::test;

namespace {

std::mutex synced_mutex;
std::vector<std::string> synced;
std::atomic<bool> syncs_fail = false;

void note_sync(int descriptor) {
  std::error_code ignored;
  const auto path = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(descriptor), ignored);
  const std::lock_guard lock(synced_mutex);
  synced.push_back(path.filename().string());
}

}  // namespace

extern "C" {
int __real_fsync(int descriptor);
int __wrap_fsync(int descriptor) {
  note_sync(descriptor);
  return __real_fsync(descriptor);
}
int __real_fdatasync(int descriptor);
int __wrap_fdatasync(int descriptor) {
  note_sync(descriptor);
  if (!syncs_fail) return __real_fdatasync(descriptor);
  errno = EIO;
  return -1;
}
}

TEST_SUITE_BEGIN("member.sync_order");

TEST_CASE("close() syncs the log before it writes the last checkpoint (G2)") {
  const TempDir directory;
  Options options = test_options(directory / "data");
  options.durability = Durability::os;
  DB db = DB::open(options, test_commands()).value();
  REQUIRE(db.checkpoint().get());  // the one that follows the start could otherwise be half done
  {
    const std::lock_guard lock(synced_mutex);
    synced.clear();
  }
  REQUIRE(db.command("put", {"k", "v"}).get());
  REQUIRE(db.close());
  const std::lock_guard lock(synced_mutex);
  const auto checkpoint = std::find(synced.begin(), synced.end(), "checkpoint.tmp");
  REQUIRE(checkpoint != synced.end());
  CHECK(std::any_of(synced.begin(), checkpoint, [](const std::string& name) { return name.ends_with(".seg"); }));
}

TEST_CASE("whichever file call of close() fails, the checkpoint is not ahead of the log after a power loss (G2)") {
  bool has_failed = true;
  for (std::uint64_t call = 0; has_failed; ++call) {
    const TempDir directory;
    files::MemoryFileSystem disk(directory.path());
    files::FaultyFileSystem faulty(disk);
    Options options = test_options(directory / "data");
    options.segment_bytes = 64u << 10;
    options.durability = Durability::os;
    const auto start = [&](files::FileSystem& files) {
      return datadir::start({.files = files, .random = 1, .prepare_ahead = false}, options, test_commands());
    };
    bool is_closed = false;
    {
      datadir::DataDir first = start(faulty).value();
      REQUIRE(first.log().sync());
      const std::string_view args[] = {"k", "v"};
      raft::Entry entry{.term = first.log().recovered().last_term,
                        .index = first.log().last_index().next(),
                        .type = raft::EntryType::command,
                        .payload = state::encode_command({}, 0, "put", args)};
      raft::seal(entry);
      const log::Log::Write write{std::nullopt, {&entry, 1}, entry.index};
      REQUIRE(first.log().append({&write, 1}));
      REQUIRE(first.store().apply({&entry, 1}));
      faulty.set_fault({.at = call});
      is_closed = first.close(std::nullopt).has_value();
      has_failed = faulty.struck();
    }
    INFO("call ", call, ": ", faulty.struck_call(), " ", faulty.struck_path());
    disk.crash([] { return false; });
    const auto again = start(disk);
    REQUIRE_MESSAGE(again.has_value(), (again ? "" : again.error().message()));
    if (is_closed) CHECK(again->store().read().value().table("t").get("k") == "v");
  }
}

TEST_CASE("a member that stops syncs the commands that it has acknowledged") {
  const TempDir directory;
  Options options = test_options(directory / "data");
  options.durability = Durability::os;
  Commands commands = test_commands();
  commands.add("stop", [](WriteTxn&, const Args&) -> Result<Bytes> {
    const std::lock_guard lock(synced_mutex);
    synced.clear();
    throw StopMember("on purpose");
  });
  DB db = DB::open(options, commands).value();
  REQUIRE(db.barrier().get());
  REQUIRE(db.checkpoint().get());  // a later one could sync the log, and leave nothing for the stop
  REQUIRE(db.command("put", {"k", "v"}).get());
  REQUIRE_FALSE(db.command("stop", {}).get());
  eventually([] {
    const std::lock_guard lock(synced_mutex);
    return std::ranges::any_of(synced, [](const std::string& name) { return name.ends_with(".seg"); });
  });
}

TEST_CASE("close() fails if acknowledged commands cannot be synced") {
  const TempDir directory;
  Options options = test_options(directory / "data");
  options.durability = Durability::os;
  DB db = DB::open(options, test_commands()).value();
  REQUIRE(db.command("put", {"k", "v"}).get());
  syncs_fail = true;
  const auto closed = db.close();
  syncs_fail = false;
  REQUIRE_FALSE(closed);
  CHECK(closed.error() == Errc::io_error);
}

TEST_SUITE_END();
