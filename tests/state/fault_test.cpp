// Calls of LMDB and of the system that fail. The linker redirects these calls to functions in this file (see
// meson.build). All other calls go to the real LMDB.
#include <doctest/doctest.h>

#include <atomic>
#include <cerrno>
#include <filesystem>
#include <functional>
#include <future>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fcntl.h>
#include <sys/mman.h>

#include "engine/lmdb/page.hpp"
#include "state/checkpoints/directory.hpp"
#include "state/copies/snapshot.hpp"
#include "state/support.hpp"

using namespace state_test;

namespace {

/// Lets `after` calls succeed. Then the next `times` calls fail with `code`.
struct Plan {
  int after = -1;
  int code = 0;
  int times = 0;

  int next() {
    if (times == 0) return 0;
    if (after > 0) {
      --after;
      return 0;
    }
    --times;
    return code;
  }
};
Plan put_plan;
Plan commit_plan;
Plan get_plan;
Plan file_sync_plan;
Plan directory_sync_plan;
Plan open_directory_plan;
Plan write_out_plan;
Plan page_sync_plan;
Plan map_page_plan;
bool fails_at_meta_page = false;  ///< once commit_plan has struck, LMDB refuses all transactions
int requests_for_room = 0;
std::function<void(MDB_txn*)> before_commit;
std::function<void()> after_commit;  ///< runs after the next successful commit
std::function<void()> during_page_sync;
thread_local std::function<void()> before_begin;
int begun = 0;
std::atomic<int> reads_begun = 0;
std::vector<std::string> synced;  ///< synced files and directories, in order

int do_sync(int descriptor, Plan& plan, int (*real)(int)) {
  std::error_code ignored;
  const auto path = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(descriptor), ignored);
  synced.push_back(path.filename());
  if (const int code = plan.next(); code != 0) {
    errno = code;
    return -1;
  }
  return real(descriptor);
}

}  // namespace

extern "C" {
int __real_open64(const char* path, int flags, mode_t mode);
int __wrap_open64(const char* path, int flags, mode_t mode) {
  if ((flags & (O_DIRECTORY | O_PATH)) == O_DIRECTORY) {  // a directory that is opened to be synced
    if (const int code = open_directory_plan.next(); code != 0) {
      errno = code;
      return -1;
    }
  }
  return __real_open64(path, flags, mode);
}
int __real_fsync(int descriptor);
int __wrap_fsync(int descriptor) {
  return do_sync(descriptor, directory_sync_plan, __real_fsync);
}
int __real_fdatasync(int descriptor);
int __wrap_fdatasync(int descriptor) {
  return do_sync(descriptor, file_sync_plan, __real_fdatasync);
}
int __real_sync_file_range(int descriptor, off_t offset, off_t bytes, unsigned flags);
int __wrap_sync_file_range(int descriptor, off_t offset, off_t bytes, unsigned flags) {
  if (const int code = write_out_plan.next(); code != 0) {
    errno = code;
    return -1;
  }
  return __real_sync_file_range(descriptor, offset, bytes, flags);
}
int __real_msync(void* pages, std::size_t bytes, int flags);
int __wrap_msync(void* pages, std::size_t bytes, int flags) {
  if (const auto then = std::exchange(during_page_sync, {})) then();
  errno = page_sync_plan.next();
  return errno != 0 ? -1 : __real_msync(pages, bytes, flags);
}
void* __real_mmap64(void* at, std::size_t bytes, int access, int flags, int descriptor, off_t offset);
void* __wrap_mmap64(void* at, std::size_t bytes, int access, int flags, int descriptor, off_t offset) {
  if (const int code = bytes == 1 ? map_page_plan.next() : 0; code != 0) {
    errno = code;
    return MAP_FAILED;
  }
  return __real_mmap64(at, bytes, access, flags, descriptor, offset);
}
int __real_mdb_put(MDB_txn* txn, MDB_dbi dbi, MDB_val* key, MDB_val* data, unsigned flags);
int __wrap_mdb_put(MDB_txn* txn, MDB_dbi dbi, MDB_val* key, MDB_val* data, unsigned flags) {
  if (const int code = put_plan.next(); code != 0) return code;
  ++requests_for_room;  // all other puts use a cursor
  return __real_mdb_put(txn, dbi, key, data, flags);
}
int __real_mdb_cursor_put(MDB_cursor* cursor, MDB_val* key, MDB_val* data, unsigned flags);
int __wrap_mdb_cursor_put(MDB_cursor* cursor, MDB_val* key, MDB_val* data, unsigned flags) {
  if (const int code = put_plan.next(); code != 0) return code;
  return __real_mdb_cursor_put(cursor, key, data, flags);
}
int __real_mdb_txn_commit(MDB_txn* txn);
int __wrap_mdb_txn_commit(MDB_txn* txn) {
  if (const auto first = std::exchange(before_commit, {})) first(txn);
  if (const int code = commit_plan.next(); code != 0) {
    mdb_txn_abort(txn);
    return code;
  }
  const int code = __real_mdb_txn_commit(txn);
  if (const auto then = std::exchange(after_commit, {}); then && code == 0) then();
  return code;
}
int __real_mdb_get(MDB_txn* txn, MDB_dbi dbi, MDB_val* key, MDB_val* data);
int __wrap_mdb_get(MDB_txn* txn, MDB_dbi dbi, MDB_val* key, MDB_val* data) {
  if (const int code = get_plan.next(); code != 0) return code;
  return __real_mdb_get(txn, dbi, key, data);
}
int __real_mdb_cursor_open(MDB_txn* txn, MDB_dbi dbi, MDB_cursor** cursor);
int __wrap_mdb_cursor_open(MDB_txn* txn, MDB_dbi dbi, MDB_cursor** cursor) {
  if (const int code = get_plan.next(); code != 0) return code;
  return __real_mdb_cursor_open(txn, dbi, cursor);
}
int __real_mdb_txn_begin(MDB_env* env, MDB_txn* parent, unsigned flags, MDB_txn** txn);
int __wrap_mdb_txn_begin(MDB_env* env, MDB_txn* parent, unsigned flags, MDB_txn** txn) {
  if (const auto then = std::exchange(before_begin, {})) then();
  if (fails_at_meta_page && commit_plan.times == 0) return MDB_PANIC;
  if (flags == 0) ++begun;
  const int code = __real_mdb_txn_begin(env, parent, flags, txn);
  if ((flags & MDB_RDONLY) != 0) ++reads_begun;
  return code;
}
}

TEST_SUITE_BEGIN("state.fault");

// Found by `./dev crash --faults`, seed 1, image 1732. The directory to which the link already led was removed.
TEST_CASE("if the new link cannot be made durable for lack of space or descriptors, the old one stays") {
  const TempDir dir;
  auto directory = flotilla::state::Directory::create(dir.path(), true).value();
  std::filesystem::create_directory(directory.incoming());
  const auto staged = directory.stage(directory.incoming()).value();
  for (const int code : {ENOSPC, EDQUOT, EMFILE}) {
    CAPTURE(code);
    open_directory_plan = {0, code, 1};
    const auto published = directory.publish(staged);
    open_directory_plan = {};
    REQUIRE_FALSE(published);
    CHECK(published.error() == Errc::disk_full);
    CHECK(std::filesystem::read_symlink(dir.path() / "state") == "state.1");
  }
}

TEST_CASE("any call of LMDB that fails stops applying for good, and the batch takes no effect (G10)") {
  struct Case {
    int code;
    Errc expected;
  };
  for (const Case one :
       {Case{EIO, Errc::io_error}, Case{MDB_CORRUPTED, Errc::damaged}, Case{MDB_PANIC, Errc::io_error}}) {
    CAPTURE(one.code);
    for (int after = 0;; ++after) {
      CAPTURE(after);
      Rig rig;
      REQUIRE(rig.session(1, 1, 5));
      REQUIRE(rig.command("count", {"t", "n"}, {5, 1}));
      REQUIRE(rig.store().disk().checkpoint());
      put_plan = {after, one.code, 1};
      const std::vector<Entry> entries{command_entry(3, "count", {"t", "n"}, {5, 2}),
                                       command_entry(4, "put", {"new", "k", "v"}, {5, 3})};
      const auto stopped = rig.apply(entries);
      const bool reached = put_plan.times == 0;
      put_plan = {};
      if (!reached) {
        CHECK(stopped);
        CHECK(after > 4);
        break;
      }
      REQUIRE_FALSE(stopped);
      CHECK(stopped.error() == one.expected);
      CHECK(rig.store().applied_index() == Index{2});
      CHECK(rig.table("t")->get("n") == "1");
      CHECK_FALSE(rig.table("new")->exists());
      // LMDB works again, but this store cannot continue.
      CHECK(rig.apply(entries).error() == one.expected);
      rig.reopen();
      CHECK(rig.apply(entries).value().size() == 2);
      CHECK(rig.table("t")->get("n") == "2");
    }
  }
}

TEST_CASE("if the disk is full in any call of LMDB, the batch takes no effect and can be applied later") {
  for (int after = 0;; ++after) {
    CAPTURE(after);
    Rig rig;
    REQUIRE(rig.session(1, 1, 5));
    REQUIRE(rig.command("count", {"t", "n"}, {5, 1}));
    put_plan = {after, ENOSPC, 2};
    // Repeats the first call of a session. Its row must be unchanged.
    const std::vector<Entry> entries{command_entry(3, "count", {"t", "n"}, {5, 2}),
                                     command_entry(4, "count", {"t", "n"}, {5, 2}),
                                     command_entry(5, "put", {"new", "k", "v"}, {5, 3})};
    const auto first = rig.apply(entries);
    if (put_plan.times == 2) {
      put_plan = {};
      CHECK(first);
      CHECK(after > 4);
      break;
    }
    REQUIRE(first.error() == Errc::disk_full);
    CHECK(rig.store().applied_index() == Index{2});
    CHECK(rig.table("t")->get("n") == "1");
    CHECK_FALSE(rig.table("new")->exists());
    CHECK(rig.apply(entries).error() == Errc::disk_full);
    put_plan = {};
    CHECK(rig.apply(entries).value().size() == 3);
    CHECK(rig.table("t")->get("n") == "2");
    CHECK(rig.table("new")->get("k") == "v");
  }
}

TEST_CASE("if the map is full in any call of LMDB, the batch is applied in parts, and each command takes effect once") {
  for (int after = 0;; ++after) {
    CAPTURE(after);
    Rig rig;
    REQUIRE(rig.session(1, 1, 5));
    put_plan = {after, MDB_MAP_FULL, 1};
    CHECK(rig.apply({command_entry(2, "count", {"t", "n"}, {5, 1}), command_entry(3, "count", {"t", "n"}, {5, 1}),
                     command_entry(4, "count", {"t", "n"}, {5, 2})})
              .value()
              .size() == 3);
    CHECK(rig.table("t")->get("n") == "2");
    const bool reached = put_plan.times == 0;
    put_plan = {};
    if (reached) continue;
    CHECK(after > 3);
    break;
  }
}

TEST_CASE("if LMDB refuses a commit for its list of free pages, the writes are made again, and take effect once") {
  Rig rig;
  commit_plan = {0, MDB_PAGE_FULL, 2};
  CHECK(rig.command("count", {"t", "n"}).value() == "1");
  CHECK(commit_plan.times == 0);
  commit_plan = {0, MDB_PAGE_FULL, 2};
  CHECK(rig.store().disk().release_pages());
  CHECK(commit_plan.times == 0);
  rig.reopen();
  CHECK(rig.table("t")->get("n") == "1");
}

// Found by `./dev crash`, seed 8001.
TEST_CASE("a full disk at a meta page is a fault, because LMDB does not go on when space returns") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "1"}));
  REQUIRE(rig.store().disk().checkpoint());
  commit_plan = {0, ENOSPC, 1};
  fails_at_meta_page = true;
  Result<void> written;
  SUBCASE("a batch") {
    written = rig.apply({command_entry(2, "put", {"t", "k", "2"})}).map([](const auto&) {});
  }
  SUBCASE("an empty commit") {
    written = rig.store().disk().release_pages();
  }
  fails_at_meta_page = false;
  REQUIRE_FALSE(written);
  CHECK(written.error() == Errc::io_error);
  rig.reopen();
  CHECK(rig.table("t")->get("k") == "1");
}

TEST_CASE("if the disk has no room for a whole batch, its first part is applied, and the rest later") {
  Rig rig;
  const std::vector<Entry> entries{command_entry(1, "put", {"t", "k", "1"}), command_entry(2, "put", {"t", "k", "2"}),
                                   command_entry(3, "put", {"t", "k", "3"}), command_entry(4, "put", {"t", "k", "4"})};
  // The batch runs in two transactions, and the disk is full in the second one.
  put_plan = {1, MDB_TXN_FULL, 1};
  commit_plan = {1, ENOSPC, 1};
  CHECK(rig.apply(entries).value().size() == 2);
  CHECK(rig.store().applied_index() == Index{2});
  CHECK(rig.table("t")->get("k") == "2");
  put_plan = commit_plan = {};
  CHECK(rig.apply(entries).value().size() == 2);
  CHECK(rig.table("t")->get("k") == "4");
}

TEST_CASE("each step of a checkpoint is durable before the next one, and a new database has a checkpoint") {
  using Steps = std::vector<std::string>;
  TempDir dir;
  StoreOptions options = options_in(dir.path() / "state.1");
  options.sync = true;
  synced.clear();
  auto store = Store::open(options, test_commands()).value();
  const Steps steps{"data.mdb", "checkpoint.tmp", "state.1"};
  Steps first = steps;
  first.push_back(dir.path().filename());
  CHECK(synced == first);
  synced.clear();
  const std::vector<Entry> entries{command_entry(1, "put", {"t", "k", "1"})};
  REQUIRE(store->apply(entries));
  CHECK(synced.empty());
  REQUIRE(store->disk().checkpoint());
  CHECK(synced == steps);
}

TEST_CASE("if a checkpoint cannot be made durable, the previous one stays in force") {
  Rig rig(test_commands(), [](StoreOptions& options) { options.sync = true; });
  REQUIRE(rig.command("put", {"t", "k", "1"}));
  REQUIRE(rig.store().disk().checkpoint());
  REQUIRE(rig.command("put", {"t", "k", "2"}));
  int code = EIO;
  SUBCASE("the disk reports an error") {}
  SUBCASE("the sync fails because the disk is full, which may lose pages as well") {
    code = ENOSPC;
  }
  SUBCASE("a page cannot be written before the sync, which the system reports only once") {
    write_out_plan = {0, std::exchange(code, 0), 1};
  }
  if (code != 0) file_sync_plan = {0, code, 1};
  auto pending = rig.store().disk().begin_checkpoint().value();
  CHECK(rig.store().disk().checkpoint().error() == Errc::io_error);
  // The system now treats these pages as clean. So another sync would succeed, although pages are lost.
  CHECK(rig.store().disk().checkpoint().error() == Errc::io_error);
  CHECK(rig.store().disk().finish_checkpoint(*pending, [] { return true; }).error() == Errc::io_error);
  pending.reset();
  CHECK(rig.store().disk().last_checkpoint().index == Index{1});
  rig.crash();
  rig.open();
  CHECK(rig.table("t")->get("k") == "1");
}

TEST_CASE("a copy and its name are durable before the checkpoint refers to it, unless the data file lost pages (E6)") {
  Rig rig;
  rig.options().sync = true;
  rig.reopen();
  const auto copy = [&] {
    REQUIRE(rig.command("put", {"t", "k", "v"}));
    const auto begun = rig.store().disk().begin_checkpoint().value();
    return rig.store().disk().finish_checkpoint(
        *begun, [] { return true; }, flotilla::state::CheckpointKind::copy);
  };
  synced.clear();
  CHECK(copy() == Index{1});
  CHECK(synced == std::vector<std::string>{"checkpoint.1.mdb", "state", "checkpoint.tmp", "state"});
  SUBCASE("pages were lost") {
    page_sync_plan = {0, EIO, 1};
    CHECK_FALSE(copy());
  }
  SUBCASE("the disk is full after the copy, which is removed again") {
    open_directory_plan = {1, ENOSPC, 1};
    CHECK_FALSE(copy());
    CHECK_FALSE(std::filesystem::exists(rig.options().directory / "checkpoint.2.mdb"));
  }
  SUBCASE("no descriptor is free, and pages are reused as before") {
    open_directory_plan = {0, EMFILE, 2};
    CHECK_FALSE(copy());
    for (int i = 0; i < 1000; ++i) REQUIRE(rig.command("put", {"t", "k", "v"}));
    CHECK(rig.store().disk().file_bytes() < 1u << 20);
  }
  CHECK(rig.store().disk().last_checkpoint().index == Index{1});
}

TEST_CASE("each step of installing a snapshot is durable before the next one (F6)") {
  Rig source;
  flotilla::raft::Configuration configuration;
  configuration.members.push_back({NodeId{7}, "here", true});
  REQUIRE(source.apply({entry_of(EntryType::configuration, 1, flotilla::raft::encode(configuration))}));
  TempDir dir;
  const auto copy = source.store().disk().copy(dir.path() / "copy").value();
  const std::filesystem::path data = dir.path() / "data";
  std::filesystem::create_directory(data);
  using Steps = std::vector<std::string>;
  synced.clear();
  auto directory = flotilla::state::Directory::create(data, true).value();
  CHECK(synced == Steps{"data"});
  synced.clear();
  auto writer =
      flotilla::state::SnapshotWriter::create({directory.incoming(), copy.bytes(), copy.hash(), true}).value();
  REQUIRE(writer.write(copy.read(0, copy.bytes()).value()));
  CHECK(synced.empty());
  const auto received = writer.finish().value();
  CHECK(synced == Steps{"data.mdb", "checkpoint.tmp", "state.2.tmp"});
  synced.clear();
  CHECK(received.index == Index{1});
  const auto staged = directory.stage(directory.incoming()).value();
  CHECK(synced == Steps{"data"});
  synced.clear();
  REQUIRE(directory.publish(staged));
  CHECK(synced == Steps{"data"});
  // If a process is killed before that sync, the new link is visible, but perhaps not durable.
  synced.clear();
  REQUIRE(flotilla::state::Directory::open(data, true));
  CHECK(synced == Steps{"data"});
}

TEST_CASE("a start makes the checkpoint of a killed process durable before it relies on it (E7)") {
  TempDir dir;
  StoreOptions options = options_in(dir.path() / "state");
  options.sync = true;
  Store::open(options, test_commands()).value();
  synced.clear();
  Store::open(options, test_commands()).value();
  REQUIRE_FALSE(synced.empty());
  CHECK(synced.front() == "state");
}

TEST_CASE("if a commit fails, its tables are not published, and no reader waits for them") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "1"}));
  REQUIRE(rig.store().disk().checkpoint());
  commit_plan = {0, ENOSPC, 1};
  CHECK(rig.command("put", {"new", "k", "2"}).error() == Errc::disk_full);
  commit_plan = {};
  CHECK(rig.store().applied().index == Index{1});
  CHECK(rig.store().applied_index() == Index{1});
  CHECK_FALSE(rig.table("new")->exists());
  CHECK(rig.table("t")->get("k") == "1");
  CHECK(rig.command("put", {"new", "k", "2"}));
  CHECK(rig.table("new")->get("k") == "2");
}

TEST_CASE("a reader that begins between a commit and the publication of its new table waits for the table") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "1"}));
  std::thread reader;
  std::string read;
  after_commit = [&] {
    const int before = reads_begun;
    reader = std::thread([&] {
      const auto txn = rig.store().read();
      read = txn && txn->index() == Index{2} ? txn->table("new").get("k").value_or("no such table") : "an old state";
    });
    // The reader sees the data of the commit, and holds the lock that publishing the table needs.
    while (reads_begun == before) std::this_thread::yield();
  };
  REQUIRE(rig.command("put", {"new", "k", "2"}));
  reader.join();
  CHECK(read == "2");
}

TEST_CASE("a batch that is too large for one transaction is applied in parts, and nothing is applied twice") {
  Rig rig;
  REQUIRE(rig.session(1, 1, 5));
  std::vector<Entry> entries;
  for (std::uint64_t i = 0; i < 16; ++i) entries.push_back(command_entry(2 + i, "count", {"t", "n"}, {5, 1 + i}));
  put_plan = {9, MDB_TXN_FULL, 3};  // fails in the whole batch, then in its first parts
  begun = 0;
  const auto outcomes = rig.apply(entries);
  put_plan = {};
  REQUIRE(outcomes);
  REQUIRE(outcomes->size() == 16);
  for (std::size_t i = 0; i < 16; ++i) CHECK((*outcomes)[i].result.value() == std::to_string(i + 1));
  CHECK(begun > 4);
  CHECK(rig.table("t")->get("n") == "16");
  CHECK(rig.store().applied().index == Index{17});
}

TEST_CASE("a command that fills its transaction runs again, wherever that happens") {
  Rig rig;
  REQUIRE(rig.command("count", {"t", "n"}));
  SUBCASE("in the command, again and again") {
    put_plan = {0, MDB_TXN_FULL, 5};
  }
  SUBCASE("in the rows of the library") {
    put_plan = {1, MDB_TXN_FULL, 1};
  }
  SUBCASE("in the commit") {
    commit_plan = {0, MDB_TXN_FULL, 1};
  }
  const auto counted = rig.command("count", {"t", "n"});
  put_plan = commit_plan = {};
  CHECK(counted == "2");
  CHECK(rig.table("t")->get("n") == "2");
}

TEST_CASE("after full transactions, each write asks for room, until one commits") {
  Rig rig(test_commands(), [](StoreOptions& options) { options.buffer = {}; });
  REQUIRE(rig.command("count", {"t", "n"}));
  requests_for_room = 0;
  put_plan = {0, MDB_TXN_FULL, 4};
  REQUIRE(rig.command("count", {"t", "n"}));
  CHECK(std::exchange(requests_for_room, 0) >= 3);  // the pair, the checksum of its table, and the applied index
  REQUIRE(rig.command("count", {"t", "n"}));
  CHECK(requests_for_room == 0);
}

TEST_CASE("a flush that fills its transaction runs again") {
  Rig rig(test_commands(), [](StoreOptions& options) { options.buffer.bytes = 1 << 20; });
  for (int calls = 0; calls < 2; ++calls) REQUIRE(rig.command("count", {"t", "n"}));
  REQUIRE(rig.store().disk().buffer_usage().bytes > 0);
  put_plan = {0, MDB_TXN_FULL, 1};
  CHECK(rig.store().disk().checkpoint());
  put_plan = {};
  rig.reopen();
  CHECK(rig.table("t")->get("n") == "2");
}

TEST_CASE("a command that LMDB refuses at every attempt stops this member until its entry is skipped") {
  Rig rig;
  REQUIRE(rig.command("count", {"t", "n"}));
  put_plan = {0, MDB_TXN_FULL, 100};
  const auto stopped = rig.apply({command_entry(2, "count", {"t", "n"}), command_entry(3, "count", {"t", "n"})});
  put_plan = {};
  REQUIRE_FALSE(stopped);
  CHECK(rig.store().applied().index == Index{1});
  CHECK(rig.table("t")->get("n") == "1");
  const auto id = flotilla::state::id_of(command_entry(2, "count", {"t", "n"}));
  CHECK(stopped.error().message().find("flotilla skip " + to_text(id)) != std::string::npos);
  rig.reopen();
  rig.store().machine().safeguards().skipped.insert(id);
  CHECK(rig.command("count", {"t", "n"}) == "1");
  CHECK_FALSE(rig.command("count", {"t", "n"}));
  CHECK(rig.command("count", {"t", "n"}) == "2");
}

TEST_CASE("a flush gives LMDB only a part of its large values at a time") {
  Rig rig(test_commands(), [](StoreOptions& options) {
    options.buffer.bytes = 64 << 20;
    options.map_size = 1 << 30;
  });
  REQUIRE(rig.command("count", {"t", "n"}));
  const std::string value(1 << 20, 'v');
  for (int key = 0; key < 36; ++key) REQUIRE(rig.command("put", {"t", std::to_string(key), value}));
  REQUIRE(rig.store().disk().buffer_usage().bytes > 36 * value.size());
  int in_memory = -1;
  before_commit = [&](MDB_txn* txn) {
    MDB_dbi table = 0;
    REQUIRE(mdb_dbi_open(txn, "t", 0, &table) == 0);
    in_memory = 0;
    for (int key = 0; key < 36; ++key) {
      const std::string name = std::to_string(key);
      MDB_val wanted = flotilla::state::lmdb::to_val(name);
      MDB_val found{};
      REQUIRE(mdb_get(txn, table, &wanted, &found) == 0);
      const char* const page = static_cast<const char*>(found.mv_data) - flotilla::state::page_header_bytes;
      if ((flotilla::get_fixed<std::uint16_t>(page + 10) & flotilla::state::page_dirty) != 0) ++in_memory;
    }
  };
  REQUIRE(rig.store().disk().checkpoint());
  CHECK(in_memory == 36 % 8);
}

TEST_CASE("a read that fails stops this member, even if the command ignores it") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "1"}));
  const auto stopped = rig.run([](WriteTxn& txn) -> Result<Bytes> {
    get_plan = {0, EIO, 1};
    const auto table = txn.table("t");
    CHECK_FALSE(table.get("k"));
    get_plan = {};
    CHECK_FALSE(table.get("k"));
    CHECK(table.size() == 0);
    return "all is well";
  });
  get_plan = {};
  CHECK(stopped.error() == Errc::io_error);
  CHECK(rig.store().applied().index == Index{1});
}

TEST_CASE("a read transaction reports its first failed read") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "1"}));
  REQUIRE(rig.command("put", {"u", "k", "1"}));
  const ReadTxn txn = rig.read();
  CHECK(txn.table("t").get("k") == "1");
  get_plan = {0, EIO, 2};
  CHECK_FALSE(txn.table("u").get("k"));  // only the first search in a table calls LMDB
  get_plan = {};
  REQUIRE(txn.error());
  CHECK(*txn.error() == Errc::io_error);
  CHECK_FALSE(txn.table("t").get("k"));
  CHECK_FALSE(Store::content_hash(txn));
}

TEST_CASE("a failed sync of a directory is never reported as a full disk") {
  const TempDir dir;
  auto directory = flotilla::state::Directory::create(dir.path(), true).value();
  std::filesystem::create_directory(directory.incoming());
  const auto staged = directory.stage(directory.incoming()).value();
  for (const int code : {ENOSPC, EDQUOT, EIO}) {
    CAPTURE(code);
    directory_sync_plan = {0, code, 1};
    const auto published = directory.publish(staged);
    directory_sync_plan = {};
    REQUIRE_FALSE(published);
    CHECK(published.error() == flotilla::Errc::io_error);
  }
}

TEST_CASE("a data file that lost pages gives no compacted copy, snapshot, backup or checkpoint (E6)") {
  Rig rig;
  rig.options().sync = true;
  rig.reopen();
  REQUIRE(rig.command("put", {"t", "k", "v"}));
  const TempDir dir;
  page_sync_plan = {0, EIO, 1};  // the system reports it only once
  CHECK_FALSE(rig.store().disk().compact_to(dir.path() / "compacted", 0));
  CHECK_FALSE(rig.store().disk().copy(dir.path() / "snapshot"));
  CHECK_FALSE(rig.store().disk().backup(dir.path() / "backup", {1, 1}, 0));
  CHECK_FALSE(rig.store().disk().checkpoint());
  page_sync_plan = {};
}

TEST_CASE("a copy does not call a failed file system full") {
  Rig rig;
  const TempDir dir;
  map_page_plan = {0, ENOMEM, 1};
  CHECK(rig.store().disk().compact_to(dir.path() / "first", 0).error() == Errc::disk_full);
  CHECK(rig.store().disk().known_loss());
  map_page_plan = {0, EIO, 1};
  CHECK(rig.store().disk().compact_to(dir.path() / "second", 0).error() == Errc::io_error);
  CHECK_FALSE(rig.store().disk().known_loss());
}

TEST_CASE("asking for a known loss does not wait for a slow sync") {
  Rig rig;
  const TempDir dir;
  std::future<bool> asked;
  during_page_sync = [&] {
    asked = std::async(std::launch::async, [&] { return rig.store().disk().known_loss().has_value(); });
    CHECK(asked.wait_for(std::chrono::seconds(10)) == std::future_status::ready);
  };
  REQUIRE(rig.store().disk().compact_to(dir.path() / "compacted", 0));
  CHECK(asked.get());
}

TEST_CASE("an empty entry is applied even if the map has no room for removing many expired requests") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "v"}));
  commit_plan = {0, MDB_MAP_FULL, 1};
  CHECK(rig.apply({{rig.store().applied().term, Index{rig.next_index()}, flotilla::raft::EntryType::noop}}));
  CHECK(commit_plan.times == 0);
}

TEST_CASE("a failed read does not affect the next read transaction") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "1"}));
  {
    const ReadTxn txn = rig.read();
    get_plan = {0, EIO, 2};
    CHECK_FALSE(txn.table("t").get("k"));
    get_plan = {};
  }
  CHECK(rig.table("t")->get("k") == "1");
}

TEST_CASE("a flush that fails loses nothing, and can be repeated") {
  for (Plan* const plan : {&put_plan, &commit_plan}) {
    Rig rig(test_commands(), [](StoreOptions& options) { options.buffer.bytes = 1 << 20; });
    for (const char* const key : {"a", "b", "c"}) REQUIRE(rig.command("put", {"t", key, "1"}));
    *plan = {plan == &put_plan ? 2 : 0, ENOSPC, 1};
    CHECK(rig.store().disk().checkpoint().error() == Errc::disk_full);
    *plan = {0, ENOSPC, 1};
    CHECK(rig.command("put", {"new", "k", "1"}).error() == Errc::disk_full);
    CHECK(rig.table("t")->size() == 3);
    *plan = {0, plan == &put_plan ? 0 : MDB_PAGE_FULL, 1};
    REQUIRE(rig.command("put", {"new", "k", "1"}));
    rig.reopen();
    CHECK(rig.table("t")->size() == 3);
    CHECK_FALSE(rig.store().disk().damage());
  }
}

TEST_CASE("a reader that begins while a batch moves to LMDB sees one commit") {
  Rig rig(test_commands(), [](StoreOptions& options) { options.buffer.bytes = 64 << 10; });
  for (const char* const key : {"a", "b"}) REQUIRE(rig.command("put", {"t", key, "1"}));
  std::promise<void> has_layers, is_committed;
  const auto read = [&, committed = is_committed.get_future()] {
    before_begin = [&] {
      has_layers.set_value();
      committed.wait();
    };
    const ReadTxn txn = rig.read();
    CHECK(txn.table("t").get("a").value().size() == txn.table("t").get("b").value().size());
  };
  std::thread reader;
  CHECK(rig.run([&, waits = has_layers.get_future().share()](WriteTxn& txn) -> Result<Bytes> {
    reader = std::thread(std::cref(read));
    waits.wait();
    for (const char* const key : {"a", "b"}) txn.table("t").put(key, std::string(100'000, 'v'));
    return Bytes();
  }));
  is_committed.set_value();
  reader.join();
}

TEST_CASE("a command whose undo fails is undone with its batch") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "1"}));
  put_plan = {1, MDB_MAP_FULL, 1};
  CHECK(rig.command("write_and_refuse", {"t", "k", "2"}).error() == Errc::not_found);
  CHECK(rig.table("t")->get("k") == "1");
}

TEST_SUITE_END();
