// What makes members faster must not show otherwise: threads that block together, and write buffers.
#include <atomic>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "flotilla/typed.hpp"
#include "member/apply/blocked_calls.hpp"
#include "support/db_fixture.hpp"

namespace flotilla::speed_test {
namespace {

constexpr Command<int(int)> echo{"echo"};

Commands with_echo() {
  Commands commands = test::test_commands();
  commands.add(echo, [](WriteTxn& txn, int number) {
    txn.table("t").put(std::to_string(number), "v");
    return number;
  });
  return commands;
}

}  // namespace

TEST_CASE("the calls of blocked threads are sent once all answered threads have run") {
  const auto all = std::make_shared<member::BlockedCalls>();
  int sent = 0;
  all->send_with([&] { ++sent; });
  member::BlockedCalls::Caller first(all);
  member::BlockedCalls::Caller second(all);
  first.answer("1", false);
  second.answer("2", false);
  CHECK(first.wait().value() == "1");
  CHECK(sent == 0);
  CHECK(second.wait().value() == "2");
  CHECK(sent == 1);
}

TEST_CASE("each blocked thread gets its own result and reads its write, and a close ends them all") {
  for (const std::size_t bytes : {0, 64 << 10}) {
    const test::TempDir dir;
    Options options = test::test_options(dir / "data");
    options.write_buffer_bytes = bytes;
    DB db = DB::open(options, with_echo()).value();
    std::atomic<int> next = 0;
    std::vector<std::thread> threads(24);
    for (std::thread& thread : threads) {
      thread = std::thread([&] {
        for (int number = next++; const Result<int> result = db.call(echo, number); number = next++) {
          CHECK(*result == number);
          CHECK(db.get("t", std::to_string(number)).value_or("v") == "v");
        }
      });
    }
    test::eventually([&] { return next > 2000; }, std::chrono::seconds(120));
    CHECK(db.close());
    for (std::thread& thread : threads) thread.join();
  }
}

TEST_CASE("a blocked thread does not wait for a later completion of its batch") {
  const test::TempDir dir;
  DB db = DB::open(test::test_options(dir / "data"), with_echo()).value();
  std::promise<void> holds;
  std::promise<void> is_logged;
  std::promise<void> has_returned;
  db.command("time", {}, [&](const Result<Bytes>&) {
    holds.set_value();
    is_logged.get_future().wait();
  });
  holds.get_future().wait();
  const auto logged = [&](std::uint64_t index) {
    test::eventually([&] { return db.status().commit_index.value >= index; });
  };
  const std::uint64_t index = db.read()->index().value;
  std::thread caller([&] {
    CHECK(db.call(echo, 1));
    has_returned.set_value();
  });
  logged(index + 1);
  db.command("time", {}, [&](const Result<Bytes>&) { has_returned.get_future().wait(); });
  logged(index + 2);
  is_logged.set_value();
  caller.join();
  CHECK(db.close());
}

TEST_CASE("a compaction and a close keep what is buffered, and the status shows it") {
  const test::TempDir dir;
  Options options = test::test_options(dir / "data");
  options.checkpoint_interval = std::chrono::hours(1);
  options.write_buffer_bytes = 64;
  CHECK(DB::open(options, with_echo()).error() == Errc::invalid_argument);
  for (const char* const off : {"0", "off"}) {
    REQUIRE(set_option(options, "write_buffer_bytes", "automatic"));
    CHECK(options.write_buffer_bytes == Options().write_buffer_bytes);
    REQUIRE(set_option(options, "write_buffer_bytes", off));
    CHECK(options.write_buffer_bytes == 0);
  }
  REQUIRE(set_option(options, "write_buffer_bytes", "1000000"));
  DB db = DB::open(options, with_echo()).value();
  REQUIRE(db.call(echo, 0));
  REQUIRE(db.checkpoint().get());
  for (int i = 1; i < 10; ++i) REQUIRE(db.call(echo, i));
  test::eventually([&] { return db.status().buffered_bytes > 0; });
  REQUIRE(db.compact().get());
  REQUIRE(db.call(echo, 10));
  const Index last = db.read()->index();
  REQUIRE(db.close());
  options.write_buffer_bytes = 0;
  db = DB::open(options, with_echo()).value();
  test::eventually([&] { return db.status().checkpoint_index >= last; });
  CHECK(db.read()->table("t").size() == 11);
}

}  // namespace flotilla::speed_test
