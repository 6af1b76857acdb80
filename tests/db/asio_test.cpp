// Streams and the change feed as operations of Asio (flotilla/asio.hpp).
#include "flotilla/asio.hpp"

#include <doctest/doctest.h>

#include <future>
#include <string>

#include "support/db_fixture.hpp"

using namespace flotilla;
using namespace std::chrono_literals;
namespace asio = boost::asio;

TEST_SUITE_BEGIN("member.asio");

TEST_CASE("an AsioSubscription begins with a view, and misses no change between two waits") {
  test::TempDir directory;
  DB db = DB::open(test::test_options(directory / "db"), test::test_commands()).value();
  db.command("put", {"k", "0"}).get().value();
  AsioSubscription table(db, {.table = "t"});
  const Result<Changes> first = table.async_next(asio::use_future).get();
  REQUIRE(first);
  REQUIRE(first->view);
  CHECK(first->view->table("t").get("k") == "0");
  for (const char* const value : {"1", "2"}) db.command("put", {"k", value}).get().value();
  std::string heard;
  while (heard.size() < 2) {
    const Result<Changes> next = table.async_next(asio::use_future).get();
    REQUIRE(next);
    CHECK_FALSE(next->view);
    for (const Change& change : next->changes) heard += change.value;
  }
  CHECK(heard == "12");
}

TEST_CASE("an AsioSubscription that is closed or destroyed ends its wait") {
  test::TempDir directory;
  DB db = DB::open(test::test_options(directory / "db"), test::test_commands()).value();
  std::optional<AsioSubscription> table;
  table.emplace(db, Subscribe{.table = "t"});
  REQUIRE(table->async_next(asio::use_future).get());
  std::future<Result<Changes>> waits = table->async_next(asio::use_future);
  CHECK(waits.wait_for(20ms) == std::future_status::timeout);
  SUBCASE("closed") {
    table->close();
    CHECK(table->async_next(asio::use_future).get().error() == Errc::closed);
  }
  SUBCASE("destroyed") {
    table.reset();
  }
  CHECK(waits.get().error() == Errc::closed);
}

TEST_CASE("an AsioSubscription reports why it cannot subscribe") {
  test::TempDir directory;
  DB db = DB::open(test::test_options(directory / "db"), test::test_commands()).value();
  AsioSubscription wrong(db, {.prefix = "a"});
  CHECK(wrong.async_next(asio::use_future).get().error() == Errc::invalid_argument);
}

TEST_CASE("a database closes although the handler of a service waits for a change that never comes") {
  test::TempDir directory;
  Options options = test::test_options(directory / "db");
  options.listen = "127.0.0.1:0";
  options.bootstrap = true;
  DB db = DB::open(options, test::test_commands()).value();
  std::promise<void> waits;
  std::promise<Errc> ended;
  REQUIRE(db.streams().service(0x80, [&](const Stream&) {
    AsioSubscription table(db, {.table = "t"});
    table.async_next(asio::use_future).get().value();  // the view
    waits.set_value();
    ended.set_value(static_cast<Errc>(table.async_next(asio::use_future).get().error().code().value()));
  }));
  const Stream client = db.streams().dial(db.status().listen, 0x80).value();
  waits.get_future().wait();
  CHECK(db.close());
  CHECK(ended.get_future().get() == Errc::closed);
}

TEST_CASE("operations of an AsioStream fail after its port has closed") {
  std::optional<StreamMux> port = StreamMux::open({.listen = "127.0.0.1:0"}).value();
  std::promise<Stream> accepted;
  REQUIRE(port->service(0x80, [&](Stream stream) { accepted.set_value(std::move(stream)); }));
  AsioStream client(port->dial(port->address(), 0x80).value());
  const Stream server = accepted.get_future().get();
  char byte = 'x';
  CHECK(client.async_write_some(asio::buffer(&byte, 1), asio::use_future).get() == 1);
  port.reset();
  auto written = asio::async_write(client, asio::buffer(&byte, 1), asio::use_future);
  auto read = client.async_read_some(asio::buffer(&byte, 1), asio::use_future);
  for (auto* const operation : {&written, &read}) {
    REQUIRE(operation->wait_for(30s) == std::future_status::ready);
    CHECK_THROWS_AS(operation->get(), boost::system::system_error);
  }
}

namespace {

/// Not a coroutine, because clang 14 cannot compile those of Asio with sanitizers.
void call_for_ever(DB& db, const asio::any_io_executor& thread) {
  async_command(db, Call("put", "k", "v"),
                asio::bind_executor(thread, [&db, thread](const Result<Bytes>&) { call_for_ever(db, thread); }));
}

}  // namespace

TEST_CASE("a database closes although a service repeats each call that fails") {
  test::Cluster cluster(1);
  DB& db = cluster[0];
  std::promise<void> begun;
  REQUIRE(db.service(0x80, [&](Stream stream) {
    call_for_ever(db, AsioStream(std::move(stream)).get_executor());
    begun.set_value();
  }));
  const Stream client = db.streams().dial(db.status().listen, 0x80).value();
  begun.get_future().wait();
  CHECK(db.close());
}

TEST_SUITE_END();
