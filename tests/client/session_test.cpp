// How a member receives the requests of a client, including some that flotilla::Client would not send.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <future>
#include <memory>
#include <string>
#include <thread>

#include "client/frame_stream.hpp"
#include "client/protocol.hpp"
#include "flotilla/client.hpp"
#include "log/log.hpp"
#include "net/links/mux.hpp"
#include "net/wire/frame.hpp"
#include "services/change.hpp"
#include "state/values/payload.hpp"
#include "support/db_fixture.hpp"

using namespace flotilla;
using namespace std::chrono_literals;
using flotilla::test::Cluster;

namespace {

/// Sends a request to put the key "a", with `rest` appended to it. Returns the first byte of the answer. The result is
/// empty if the member closes the connection instead.
Bytes put_with(Cluster& cluster, std::string_view rest) {
  std::string body = client::encode(client::RequestHead{1});
  Encoder(body).bytes("id").u64(0).bytes("put").u32(2).bytes("a").bytes("value").raw(rest);
  StreamMux mux = StreamMux::open({}).value();
  Stream stream = mux.dial(cluster.options(0).listen, net::clients_tag).value();
  for (const SharedBytes& part : net::to_wire(net::to_frame(static_cast<std::uint8_t>(client::Ask::command), body)))
    REQUIRE(stream.write(part.view()));
  return stream.read(1, 60s).value();
}

}  // namespace

TEST_CASE("a command with bytes after its arguments ends the connection") {
  Cluster cluster(1);
  CHECK(put_with(cluster, "more").empty());
}

TEST_CASE("a command that a member receives after it has expired does not run (P4)") {
  Cluster cluster(1);
  CHECK_FALSE(put_with(cluster, std::string("\1\0\0\0\0\0\0\0", 8)).empty());
  CHECK(test::get(cluster[0], "a") == "(none)");
  CHECK_FALSE(put_with(cluster, std::string(8, '\x7f')).empty());
  CHECK(test::get(cluster[0], "a") == "value");
}

TEST_CASE("one connection serves more requests than may be outstanding at a time") {
  Cluster cluster(1);
  StreamMux mux = StreamMux::open({}).value();
  Stream stream = mux.dial(cluster.options(0).listen, net::clients_tag).value();
  constexpr std::size_t requests = 1100;
  for (std::size_t id = 1; id <= requests; ++id) {
    std::string body = client::encode(client::RequestHead{id});
    Encoder(body).bytes("").u64(0).bytes("append").u32(2).bytes("a").bytes("x");
    for (const SharedBytes& part : net::to_wire(net::to_frame(static_cast<std::uint8_t>(client::Ask::command), body)))
      REQUIRE(stream.write(part.view()));
  }
  test::eventually([&] { return test::get(cluster[0], "a").size() == requests; });
}

TEST_CASE("requests that arrive together are all passed on, even if the stream is held after each of them") {
  std::shared_ptr<client::FrameStream> frames;
  std::string received;
  std::promise<void> closed;
  StreamMux mux = StreamMux::open({.listen = "127.0.0.1:0"}).value();
  constexpr Tag tag = 0x80;
  StreamListener listener = mux.listen(tag).value();
  Stream sender = mux.dial(mux.address(), tag).value();
  const auto take_and_hold = [&](const net::ReceivedFrame& frame) {
    received += frame.body.view();
    frames->hold();
    frames->post([&] { frames->release(); });
  };
  frames = client::FrameStream::start(listener.accept(60s).value(), 100,
                                      {.frame = take_and_hold, .closed = [&](const Error&) { closed.set_value(); }});
  Bytes burst;
  for (const char* const body : {"a", "b", "c"}) {
    for (const SharedBytes& part : net::to_wire(net::to_frame(1, body))) burst += part.view();
  }
  REQUIRE(sender.write(burst));
  sender.finish_writing();
  closed.get_future().get();
  CHECK(received == "abc");
}

TEST_CASE("lone frames arrive whole and in order among others, also if the socket takes only a part of one") {
  StreamMux mux = StreamMux::open({.listen = "127.0.0.1:0"}).value();
  constexpr Tag tag = 0x80;
  StreamListener listener = mux.listen(tag).value();
  Stream receiver = mux.dial(mux.address(), tag).value();
  const auto frames = client::FrameStream::start(listener.accept(60s).value(), 100,
                                                 {.frame = [](const auto&) {}, .closed = [](const Error&) {}});
  constexpr int count = 3000;
  const auto body_of = [](int number) { return std::to_string(number) + std::string(9999, 'x'); };
  const auto send = [&](int number) {
    using Traffic = client::FrameStream::Traffic;
    frames->send(1, body_of(number), {}, number % 1000 == 999 ? Traffic::usual : Traffic::lone);
  };
  // Until the socket is full, the pauses let the stream's thread catch up and fall asleep again.
  for (int number = 0; number < count; ++number) {
    send(number);
    if (frames->unsent_bytes() > 0 && frames->unsent_bytes() < 100'000) std::this_thread::sleep_for(1ms);
  }
  net::FrameReader reader(1u << 20);
  for (int number = 0; number < count;) {
    const Bytes bytes = receiver.read(1u << 16, 60s).value();
    std::string_view rest = bytes;
    while (const auto frame = reader.next(rest)) REQUIRE(frame->body.view() == body_of(number++));
    REQUIRE_FALSE(reader.broken());
  }
  frames->close();
}

TEST_CASE("the log entry of a request says for how long its client wants it to be remembered") {
  Cluster cluster(1);
  Client client = Client::open(cluster[0].client_options()).value();
  REQUIRE(client.command("put", {"a", "1"}, {.request_id = "order", .request_memory = 77s}).get());
  cluster.stop(0);
  const auto log =
      log::Log::open(files::posix_file_system(), {.directory = cluster.options(0).data_dir / "log"}).value();
  std::uint64_t microseconds = 0;
  for (Index index{1}; index <= log->last_index(); index = index.next()) {
    const raft::Entry entry = log->read(index, 1).value().at(0);
    if (entry.type != raft::EntryType::command) continue;
    microseconds = state::decode_command(entry.payload.view()).value().request.memory;
    CHECK(state::decode_command(entry.payload.view()).value().request.until > entry.time);  // late copies expire
  }
  CHECK(microseconds == 77'000'000);
}

TEST_CASE("the longest timeout does not end a wait or a backup at once") {
  Cluster cluster(1);
  constexpr auto longest = std::chrono::milliseconds::max();
  CHECK(cluster[0].wait_ready(1, {.timeout = longest}));
  ClientOptions options = cluster[0].client_options();
  options.timeout = longest;
  CHECK(Client::open(options).value().backup(cluster.path() / "backup"));
}

TEST_CASE("an exception from the progress of a backup cancels it, and reaches the caller") {
  struct Cancel {};
  Cluster cluster(1);
  Client client = Client::open(cluster[0].client_options()).value();
  const test::TempDir directory;
  const auto cancel = [](std::uint64_t, std::uint64_t) { throw Cancel(); };
  CHECK_THROWS_AS(static_cast<void>(client.backup(directory / "copy", cancel)), Cancel);
  CHECK(std::filesystem::is_empty(directory.path()));
  CHECK(client.command("put", {"a", "b"}).get().has_value());
}

TEST_CASE("a long page lets other requests pass, and is still complete") {
  Commands commands;
  commands.add("fill", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
    WriteTable table = txn.duplicates_table("t");
    for (int value = 1'000'000; value < 1'600'000; ++value) table.put("k", std::to_string(value));
    return Bytes();
  });
  const test::TempDir dir;
  DB db = DB::open({.data_dir = dir / "db", .listen = "127.0.0.1:0", .bootstrap = true, .map_size = 1u << 30}, commands)
              .value();
  REQUIRE(db.command("fill", {}, {.timeout = std::chrono::milliseconds::max()}).get());
  Rows rows;
  rows.consistency = Consistency::local;
  rows.after.emplace("k", "1599997");  // the member steps over all earlier values
  Bytes burst;
  const auto add = [&](client::Ask kind, std::uint64_t id, const std::string& body) {
    const auto frame = net::to_frame(static_cast<std::uint8_t>(kind), client::encode(client::RequestHead{id}) + body);
    for (const SharedBytes& part : net::to_wire(frame)) burst += part.view();
  };
  add(client::Ask::read, 1, client::encode("t", rows));
  add(client::Ask::hello, 2, {});
  StreamMux mux = StreamMux::open({}).value();
  Stream stream = mux.dial(db.status().listen, net::clients_tag).value();
  REQUIRE(stream.write(burst));
  const Bytes first = stream.read(1000, 60s).value();
  constexpr std::size_t frame_head_bytes = 9;
  CHECK(Decoder(std::string_view(first).substr(frame_head_bytes)).u64() == 2);
  const Page page = Client::open(db.client_options()).value().read("t", rows, {.timeout = 60s}).value();
  CHECK(page.rows == decltype(page.rows){{"k", "1599998"}, {"k", "1599999"}});
}

TEST_CASE("a replacement stops when its client has gone") {
  Cluster cluster(3);
  const std::size_t leader = cluster.leader();
  const NodeId old = cluster.id(cluster.follower());
  const std::size_t fresh = cluster.add_learner();
  const MemberInfo successor{cluster.id(fresh), cluster.options(fresh).listen, true};
  cluster.stop(fresh);
  REQUIRE(cluster[leader].command("put", {"a", "1"}).get());
  const auto is_silent = [&](const MemberProgress& one) {
    return one.id == successor.id && !one.caught_up && one.silent >= cluster.options(leader).election_timeout;
  };
  test::eventually([&] { return std::ranges::any_of(cluster[cluster.leader()].status().progress, is_silent); });
  std::string body = client::encode(client::RequestHead{1, 600'000});
  Encoder(body).bytes(services::encode(services::Change::replace(old, successor)));
  StreamMux mux = StreamMux::open({}).value();
  Stream stream = mux.dial(cluster.options(leader).listen, net::clients_tag).value();
  for (const SharedBytes& part : net::to_wire(net::to_frame(static_cast<std::uint8_t>(client::Ask::change), body)))
    REQUIRE(stream.write(part.view()));
  stream.finish_writing();
  REQUIRE(stream.read(1, 60s).value().empty());
  cluster.start(fresh);
  REQUIRE(cluster[leader].promote(successor.id, {.timeout = 60s}).get());
  std::this_thread::sleep_for(500ms);  // a pending change would be repeated several times
  CHECK(cluster[leader].status().members.size() == 4);
}
