// Counts the pages that were read because they were announced.
#include <sys/mman.h>

#include <cstddef>
#include <new>
#include <stdexcept>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "state/support.hpp"
#include "state/txn/database.hpp"
#include "support/cold_files.hpp"

using namespace state_test;
using flotilla::test::requested_pages;

namespace {

thread_local long pages_announced = 0;

struct PageCount {
  long announced() const { return pages_announced - announced_before; }

  long announced_before = pages_announced;
};

constexpr int cold_rows = 8000;
constexpr int cold_leaves = cold_rows / 4;

std::string cold_key(int number) {
  return fmt::format("{:08}", number);
}

/// Has the table "t" with three levels, and "large" with values of five pages.
class ColdRig : flotilla::test::DiskDir, public Rig {
 public:
  explicit ColdRig(const Commands::Hint& hint = {}, std::size_t buffer_bytes = 0)
      : Rig(hint ? test_commands().prefetch("get", hint) : test_commands(),
            [buffer_bytes, directory = path / "state"](StoreOptions& options) {
              options.directory = directory;
              options.verify_bytes_max = 0;
              options.buffer.bytes = buffer_bytes;
            }) {
    REQUIRE(run([](WriteTxn& txn) -> Result<Bytes> {
      for (int i = 0; i < cold_rows; ++i) txn.table("t").put(cold_key(i), cold_key(i) + std::string(900, 'v'));
      for (int i = 0; i < cold_rows; i += 80)
        txn.table("large").put(cold_key(i), cold_key(i) + std::string(20'000, 'v'));
      return Bytes();
    }));
    close();
    flotilla::test::evict_file(data_file());
    open();
  }

  /// Applies a batch that reads 100 scattered rows, and checks its results.
  void get_rows(int first, std::string_view table = "t") {
    std::vector<Entry> entries;
    for (int i = 0; i < 100; ++i)
      entries.push_back(command_entry(next_index() + i, "get", {table, cold_key(first + 80 * i)}));
    const auto outcomes = apply(entries).value();
    for (int i = 0; i < 100; ++i) REQUIRE(outcomes.at(i).result.value().starts_with(cold_key(first + 80 * i)));
  }
};

void name_first_key(Commands::Keys& keys, const Args& args) {
  keys.add(args[0], args[1]);
}

void scan_cold_rows(const Table& table, bool forward, int count) {
  int seen = 0;
  for (const auto [key, value] : forward ? table.all() : table.all_backward()) {
    if (key != cold_key(forward ? seen : cold_rows - 1 - seen) || ++seen == count) break;
  }
  CHECK(seen == count);
}

}  // namespace

// NOLINTBEGIN: the linker's --wrap needs these names
extern "C" int __real_madvise(void* address, std::size_t bytes, int advice);
extern "C" int __wrap_madvise(void* address, std::size_t bytes, int advice) {
  if (advice != MADV_WILLNEED) return __real_madvise(address, bytes, advice);
  const long before = requested_pages();
  const int code = __real_madvise(address, bytes, advice);
  pages_announced += requested_pages() - before;
  return code;
}
// NOLINTEND

TEST_CASE("a cold scan reads ahead in both directions, also in a command, but not much further than it has come") {
  FLOTILLA_NEEDS_COLD_FILES()
  for (const bool in_command : {false, true}) {
    ColdRig rig;
    for (const bool forward : {true, false}) {
      CAPTURE(in_command);
      CAPTURE(forward);
      const auto scan = [forward](auto&& txn) -> Result<Bytes> {
        const PageCount pages;
        scan_cold_rows(txn.table("t"), forward, cold_rows / 5);
        CHECK(pages.announced() > cold_leaves / 6);
        CHECK(pages.announced() < cold_leaves / 2);
        return Bytes();
      };
      REQUIRE((in_command ? rig.run(scan) : scan(rig.read())));
    }
  }
}

TEST_CASE("short scans read nothing ahead, however many one cursor makes") {
  FLOTILLA_NEEDS_COLD_FILES()
  ColdRig rig;
  const ReadTxn txn = rig.read();
  auto cursor = txn.table("t").cursor();
  const PageCount pages;
  for (int first = 0; first < cold_rows; first += 400) {
    REQUIRE(cursor.seek(cold_key(first)));
    for (int i = 0; i < 20; ++i) REQUIRE(cursor.next());
  }
  CHECK(pages.announced() == 0);
}

TEST_CASE("a flush announces the leaves that have left the cache") {
  FLOTILLA_NEEDS_COLD_FILES()
  ColdRig rig({}, 8U << 20);
  REQUIRE(rig.run([](WriteTxn& txn) -> Result<Bytes> {
    for (int i = 0; i < cold_rows; i += 4) txn.table("t").put(cold_key(i), "new");
    return Bytes();
  }));
  const std::string_view map = rig.store().databases().get()->environment().map();
  REQUIRE(::madvise(const_cast<char*>(map.data()), map.size(), MADV_DONTNEED) == 0);
  flotilla::test::evict_file(rig.data_file());
  const PageCount pages;
  REQUIRE(rig.store().disk().flush());
  CHECK(pages.announced() > cold_leaves * 9 / 10);
  rig.reopen();
  for (int i = 0; i < cold_rows; i += 10) REQUIRE((rig.table("t")->get(cold_key(i)) == "new") == (i % 4 == 0));
}

TEST_CASE("once commands have needed the disk, hints announce the leaves and the large values of the next ones") {
  FLOTILLA_NEEDS_COLD_FILES()
  for (const std::size_t buffer_bytes : {0U, 1U << 20}) {
    ColdRig rig(name_first_key, buffer_bytes);
    rig.get_rows(0);
    for (int first = 4; first < 80; first += 4) {  // longer than the first batch has paid for
      const PageCount pages;
      rig.get_rows(first);
      CHECK(pages.announced() >= 90);
    }
    const PageCount pages;
    rig.get_rows(0, "large");
    CHECK(pages.announced() >= 490);
  }
}

TEST_CASE("hints stop running when the rows are cached") {
  FLOTILLA_NEEDS_COLD_FILES()
  int calls = 0;
  ColdRig rig([&](Commands::Keys&, const Args&) { ++calls; });
  rig.get_rows(0);
  rig.get_rows(0);
  REQUIRE(calls > 0);
  for (int batches = 0; std::exchange(calls, 0) > 0; ++batches) {
    REQUIRE(batches < 1000);
    rig.get_rows(0);
  }
}

TEST_CASE("a hint that is wrong, throws or names keys without end changes no result") {
  FLOTILLA_NEEDS_COLD_FILES()
  const std::vector<Commands::Hint> wrong{[](Commands::Keys& keys, const Args&) {
                                            CHECK(flotilla::state::inside_command());  // so the DB refuses its calls
                                            for (const char* table : {"t", "", "missing", "__flotilla", "duplicates"}) {
                                              for (const std::size_t bytes : {0, 1, 511, 100'000})
                                                keys.add(table, std::string(bytes, '\xff'));
                                            }
                                          },
                                          [](Commands::Keys& keys, const Args& args) { keys.add("t", args[9]); },
                                          [](Commands::Keys&, const Args&) { throw std::bad_alloc(); },
                                          [](Commands::Keys&, const Args&) { throw flotilla::StopMember("no"); },
                                          [](Commands::Keys&, const Args&) { throw 1; },
                                          [](Commands::Keys& keys, const Args&) {
                                            for (int i = 0; i < 100'000; ++i) keys.add("t", "k");
                                            FAIL_CHECK("the hint was not ended");
                                          }};
  Commands::Hint hint = name_first_key;
  int calls = 0;
  ColdRig rig([&](Commands::Keys& keys, const Args& args) { ++calls, hint(keys, args); });
  ColdRig without;
  for (ColdRig* one : {&rig, &without}) {
    REQUIRE(one->command("add", {"duplicates", "k", "v"}));
    one->get_rows(0);
  }
  int first = 0;
  for (const Commands::Hint& next : wrong) {
    hint = next;
    calls = 0;
    rig.get_rows(first += 8);
    without.get_rows(first);
    CHECK(calls > 0);
    CHECK_FALSE(flotilla::state::inside_command());
  }
  CHECK(rig.store().applied().digest == without.store().applied().digest);
}

TEST_CASE("a hint that crashes is blamed on its entry, and does not run once that is skipped") {
  FLOTILLA_NEEDS_COLD_FILES()
  using flotilla::state::CommandTrace;
  auto& files = flotilla::files::posix_file_system();
  const TempDir directory;
  std::vector<Index> blamed;
  ColdRig rig([&](Commands::Keys&, const Args&) {
    blamed.push_back(CommandTrace::read_running(files, directory / "running").value().entry.index);
  });
  rig.get_rows(0);
  const Entry skipped = command_entry(rig.next_index(), "get", {"t", "k"});
  const Entry next = command_entry(rig.next_index() + 1, "get", {"t", "k"});
  rig.store().machine().safeguards() = {{flotilla::state::id_of(skipped)},
                                        CommandTrace::open(files, directory / "running", {}, {}).value()};
  REQUIRE(rig.apply({skipped, next}));
  CHECK(blamed == std::vector{next.index});
}
