// Calls and single queries on a WebSocket, and how large messages travel there.
#include <optional>
#include <string>
#include <utility>

#include <boost/beast/zlib/deflate_stream.hpp>

#include "flotilla/detail/stream_limits.hpp"
#include "lib/http/live_socket.hpp"

namespace flotilla::test::shop {
namespace {

const HttpOptions calls_options{.token = "all"};

std::string numbered(int id, const std::string& fields) {
  return R"({"id":)" + std::to_string(id) + "," + fields + "}";
}
std::string put_message(int id, const std::string& value, const std::string& more = {}) {
  return numbered(id, R"("command":"put","args":["t","k",")" + value + "\"]" + more);
}
std::string find_message(int id, const std::string& more = R"(,"once":true)") {
  return numbered(id, R"("query":"find","args":[["t","k"]])" + more);
}
bool has_result(const std::string& message, int id) {
  return message.starts_with(R"({"id":)" + std::to_string(id) + R"(,"result":)");
}

/// Has a command `held` and a query `slow`, which wait for their gates.
Commands commands_behind(const Gate& call_gate, const Gate& query_gate) {
  Commands all = commands();
  all.add(Command<void()>{"held"}, [wait = call_gate.waiter()](WriteTxn&) { wait(); });
  return all.add(model::Query<int()>{"slow"}, [wait = query_gate.waiter()](const ReadTxn&) {
    wait();
    return 7;
  });
}

/// Returns the payload of a compressed message (RFC 7692).
std::string deflated(const std::string& text) {
  namespace zlib = boost::beast::zlib;
  zlib::deflate_stream stream;
  std::string bytes(text.size() + 1024, '\0');
  zlib::z_params buffers{};
  buffers.next_in = text.data();
  buffers.avail_in = text.size();
  buffers.next_out = bytes.data();
  buffers.avail_out = bytes.size();
  boost::system::error_code error;
  stream.write(buffers, zlib::Flush::sync, error);
  REQUIRE(!error);
  return bytes.substr(0, buffers.total_out - 4);
}

}  // namespace

TEST_CASE("socket calls: each sees the one before it, and a repeated one runs once") {
  Server server(calls_options);
  LiveSocket socket(server);
  socket.sign_in("all");
  for (int id = 0; id < 100; id += 2) {
    socket.send(put_message(id, std::to_string(id), R"(,"request_id":")" + std::to_string(id) + '"'));
    socket.send(find_message(id + 1, R"(,"once":true,"consistency":"local")"));
  }
  for (int count = 0, next_call = 0; count < 100; ++count) {
    const std::string message = socket.next();
    const int id = std::stoi(message.substr(6));
    CAPTURE(message);
    REQUIRE(has_result(message, id));
    if (id % 2 == 0) CHECK(id == std::exchange(next_call, next_call + 2));
    if (id % 2 == 1) CHECK(std::stoi(message.substr(message.find(R"("value":")") + 9)) >= id - 1);
  }
  CHECK(has_result(socket.ask(put_message(1, "0", R"(,"request_id":"0")")), 1));
  CHECK(has(socket.ask(find_message(1)), R"("value":"98")"));
}

TEST_CASE("socket calls: they have the permissions of their token, and a final refusal leaves the socket open") {
  Server server(calls_options);
  LiveSocket socket(server);
  socket.sign_in(model::create_token(server.db(), "web", {.commands = {"whoami", "absent"}}).value());
  CHECK(socket.ask(put_message(1, "v")).ends_with(R"(403,"ended":true})"));
  CHECK(socket.ask(find_message(1)).ends_with(R"(403,"ended":true})"));
  CHECK(socket.ask(numbered(1, R"("command":"add","args":["wrong"])")).ends_with(R"(403,"ended":true})"));
  CHECK(socket.ask(numbered(1, R"("command":"whoami","args":[1])")).ends_with(R"(400,"ended":true})"));
  CHECK(socket.ask(numbered(1, R"("command":"absent")")).ends_with(R"(404,"ended":true})"));
  CHECK(socket.ask(numbered(1, R"("command":"whoami")")).starts_with(R"({"id":1,"result":"web","index":)"));

  LiveSocket reader(server);
  reader.sign_in(model::create_token(server.db(), "reader", {.queries = {"find"}}).value());
  server.put("t", "k", "v");
  CHECK(has(reader.ask(find_message(1)), R"("caller":"reader")"));
}

TEST_CASE("socket calls: a failure that is worth repeating closes the socket, so no later call overtakes it") {
  std::optional<Server> first(std::in_place);
  const HttpSetup impatient{.change = [](Options& options) { options.command_timeout = std::chrono::seconds(1); }};
  HttpServer second(calls_options, 64U << 20, commands(), first->address(), impatient);
  LiveSocket socket(second);
  socket.sign_in("all");
  first.reset();
  socket.send(put_message(1, "first"));
  socket.send(numbered(2, R"("query":"letters","args":[1],"once":true,"consistency":"local")"));
  const std::string cause = socket.next();
  CAPTURE(cause);
  REQUIRE(cause.starts_with(R"({"error":)"));
  CHECK(has(cause, R"("status":50)"));
  CHECK(socket.next().empty());
}

TEST_CASE("socket calls: a slow query delays none, and heartbeats go on while one runs") {
  Gate query_gate, call_gate;
  Server server(calls_options, commands_behind(call_gate, query_gate));
  LiveSocket socket(server);
  socket.sign_in("all");
  socket.send(numbered(1, R"("query":"slow","once":true)"));
  CHECK(query_gate.holds(1));
  CHECK(has_result(socket.ask(put_message(2, "v")), 2));
  query_gate.open();
  CHECK(has_result(socket.next(), 1));

  socket.send(numbered(3, R"("command":"held")"));
  socket.send(find_message(4, R"(,"once":true,"consistency":"local")"));
  CHECK(call_gate.holds(1));
  for (int beats = 0; beats < 3; ++beats) CHECK(!has(socket.message(), R"("id")"));
  call_gate.open();
  CHECK(has_result(socket.next(), 3));
  CHECK(has_result(socket.next(), 4));
}

TEST_CASE("socket calls: stopped queries that still wait count against its limit") {
  Server server(calls_options);
  LiveSocket socket(server);
  socket.sign_in("all");
  const std::string waiting = find_message(1, R"(,"once":true,"consistency":"at_least:1000000")");
  for (int count = 0; count < 256; ++count) {
    socket.send(waiting);
    socket.send(numbered(1, R"("stop":true)"));
  }
  CHECK(has(socket.ask(waiting), R"("code":"overloaded")"));
}

TEST_CASE("socket calls: the database closes while a call and a query run") {
  Gate gate;
  std::optional<Server> server(std::in_place, calls_options, commands_behind(gate, gate));
  {
    LiveSocket socket(*server);
    socket.sign_in("all");
    socket.send(numbered(1, R"("query":"slow","once":true)"));
    CHECK(gate.holds(1));
    socket.send(numbered(2, R"("command":"held")"));
    CHECK(gate.holds(2));
  }
  gate.open();
  server.reset();
}

TEST_CASE("socket: only a client that asks for it gets parts and patches") {
  Server server(calls_options);
  std::string value;
  for (int row = 0; row < 5000; ++row) value += "€" + std::to_string(row);
  server.put("t", "k", value);
  LiveSocket old(server), socket(server);
  old.sign_in("all");
  socket.send(R"({"token":"all","protocol":2})");
  const std::string whole = old.ask(find_message(1, ""));
  std::string joined;
  for (std::string part = socket.ask(find_message(1, ""));; part = socket.next()) {
    REQUIRE((part[0] == '+' || part[0] == '='));
    CHECK(part.size() <= (16U << 10) + 1);
    CHECK((static_cast<unsigned char>(part[1]) & 0xc0U) != 0x80U);
    joined += part.substr(1);
    if (part[0] == '=') break;
  }
  CHECK(joined == whole);

  server.put("t", "k", value.replace(value.find("€2500"), 3, "₭"));
  CHECK(has(old.next(), value));
  const std::string patch = socket.next();
  CHECK(patch.starts_with(R"({"id":1,"patch":[[0,)"));
  CHECK(has(patch, R"(],"₭",[)"));
  CHECK(patch.size() < 100);
}

TEST_CASE("socket: without memory for the last result, it sends the whole next one") {
  Server server(calls_options);
  detail::limit_client_memory(server.db().streams(), 1U << 20);
  const std::string value(300'000, 'x');
  server.put("t", "k", value);
  LiveSocket socket(server);
  socket.send(R"({"token":"all","protocol":2})");
  for (std::string part = socket.ask(find_message(1, "")); part[0] != '=';) REQUIRE(!(part = socket.next()).empty());
  server.put("t", "k", value + "y");
  CHECK(socket.next().starts_with(R"(+{"id":1,"result":)"));
}

TEST_CASE("socket: a compressed message that expands beyond the limit ends it, and one of any other size arrives") {
  Server server(calls_options);
  const std::string offer = "Sec-WebSocket-Extensions: permessage-deflate\r\n";
  constexpr char compressed = '\xc1';
  LiveSocket stranger(server, offer), member(server, offer);
  stranger.send(deflated(std::string(8U << 20, ' ')), compressed);
  member.sign_in("all");
  // Without its end, the member would wait for more if it expanded a message before it checked the size.
  member.send(deflated(std::string(32U << 20, ' ')), '\x41');
  for (LiveSocket* const socket : {&stranger, &member}) {
    while (!socket->message().empty()) {
    }
    CHECK(socket->close_code == 1009);
  }

  LiveSocket socket(server, offer);
  socket.send(deflated(R"({"token":"all"})"), compressed);
  const std::string stop = numbered(1, R"("stop":true)");
  for (std::size_t size = stop.size(); size < 5000; ++size)
    socket.send(deflated(stop + std::string(size - stop.size(), ' ')), compressed);
  socket.send(deflated(stop + std::string((64U << 10) - stop.size(), ' ')), compressed);
  socket.send(deflated(put_message(2, "arrived")), compressed);
  CHECK(eventually([&] { return server.db().get("t", "k").value() == "arrived"; }));
}

TEST_CASE("socket calls: a client that asks and never reads is cut off at the limit on memory") {
  Server server(calls_options);
  detail::limit_client_memory(server.db().streams(), 2U << 20);
  LiveSocket reader(server), sleeper(server);
  reader.sign_in("all");
  sleeper.send(R"({"token":"all","protocol":2})");
  std::string all;
  for (int id = 0; id < 200; ++id)
    all += LiveSocket::frame(numbered(id, R"("query":"letters","args":[900000],"once":true)"));
  sleeper.send_frames(all);
  // After 30 seconds, the limit on time would cut it off.
  REQUIRE(eventually([&] { return sleeper.is_cut_off(); }, std::chrono::seconds(25)));
  CHECK(has_result(reader.ask(put_message(1, "v")), 1));
}

}  // namespace flotilla::test::shop
