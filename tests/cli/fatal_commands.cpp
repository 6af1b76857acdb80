// The program `flotilla` with commands that end a member or hold it up forever. Each first writes its argument to the
// table "t". With REPAIRED in the environment, that is all they do. `./dev upgrade` also compiles this against
// release 1.2.
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <cstdlib>
#include <string>

#include "flotilla/redis.hpp"
#include "flotilla/replay.hpp"
#include "flotilla/standard.hpp"

using namespace flotilla;

namespace {

void write_to_a_forbidden_page() {
  std::signal(SIGSEGV, SIG_DFL);  // a sanitizer would report it, and exit in its own way
  const rlimit no_core_file{};
  ::setrlimit(RLIMIT_CORE, &no_core_file);
  *static_cast<volatile char*>(::mmap(nullptr, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)) = 1;
}

[[noreturn]] void loop_forever() {
  for (;;) ::pause();
}

CommandFn writing_before(void (*fatal)()) {
  return [fatal](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    if (auto put = txn.table("t").put(args[0], "written"); !put) return fail(put.error());
    if (std::getenv("REPAIRED") == nullptr) fatal();
    return Bytes();
  };
}

}  // namespace

int main(int count, char** words) {
  Commands commands = standard_commands();
  commands.add(redis::data_types().for_database());
  commands.add("crash", writing_before([] {
                 // A member runs an entry while it stores it. Some tests need the entry to be committed when the members crash.
                 if (std::getenv("CRASH_LATE") != nullptr) ::usleep(500'000);
                 write_to_a_forbidden_page();
               }));
  commands.add("hang", writing_before(loop_forever));
  commands.add("slow", writing_before([] { ::usleep(400'000); }));
  commands.add("crash_twice_by_timer", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
    txn.schedule(txn.time(), "crash", {"first"});
    return txn.schedule(txn.time(), "crash", {"second"});
  });
  commands.add("crash_by_timer", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    txn.schedule(txn.time(), "crash", {Bytes(args[0])});
    return txn.schedule(txn.time() + std::chrono::milliseconds(1), "put", {"t", "after the timer", "yes"});
  });
  // These two make the members differ instead.
  commands.add("read_zone", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    const Bytes zone = std::getenv("WEST") != nullptr ? "west" : "east";
    return txn.table("t").put(args[0], zone).map([&] { return zone; });
  });
  commands.add("read_clock", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    const Bytes now = std::to_string(std::chrono::system_clock::now().time_since_epoch().count());
    return txn.table("t").put(args[0], now).map([&] { return now; });
  });
  // These two are harmless.
  commands.add("remind_in_an_hour", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
    const Bytes timer = txn.schedule(txn.time() + std::chrono::hours(1), "put", {"t", "reminded", "yes"});
    return txn.table("t").put("timer", timer).map([] { return Bytes("started"); });
  });
  commands.add("forget_reminder", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
    if (!txn.cancel(txn.table("t").get("timer").value_or(""))) return Bytes("too late");
    return txn.table("t").put("cancelled", "yes").map([] { return Bytes("cancelled"); });
  });
  return run_command_line(count, words, commands);
}
