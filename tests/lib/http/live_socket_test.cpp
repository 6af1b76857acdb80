// Many live queries on one WebSocket.
#include "lib/http/live_socket.hpp"

#include <optional>
#include <set>
#include <string>

#include "flotilla/detail/stream_limits.hpp"

namespace flotilla::test::shop {
namespace {

const HttpOptions socket_options{.token = "all", .heartbeat = std::chrono::milliseconds(100)};

std::string with_id(int id, const std::string& rest) {
  return R"({"id":)" + std::to_string(id) + "," + rest;
}
std::string follow_key(int id, const std::string& key, const std::string& more = {}) {
  return with_id(id, R"("query":"find","args":[["t",")" + key + "\"]]" + more + "}");
}
bool is_result(const std::string& message, int id, const std::string& value) {
  return message.starts_with(with_id(id, R"("result":{"value":")" + value + '"'));
}
void check_socket_ends(LiveSocket& socket, std::string_view cause, std::size_t code = 1008) {
  const std::string last = socket.next();
  CAPTURE(last);
  REQUIRE(last.starts_with(R"({"error":)"));
  CHECK(has(last, cause));
  CHECK(socket.next().empty());
  CHECK(socket.close_code == code);
}

}  // namespace

TEST_CASE("socket: each query gets its own results, goes on after a failed run, and ends when it is stopped") {
  Server server(socket_options);
  server.put("t", "a", "1");
  LiveSocket socket(server);
  socket.sign_in("all");
  const std::uint64_t barriers = server.db().metrics().linearizable_reads;
  CHECK(is_result(socket.ask(follow_key(1, "a")), 1, "1"));
  CHECK(server.db().metrics().linearizable_reads == barriers + 1);
  CHECK(socket.ask(follow_key(2, "b")).ends_with(R"("code":"not_found","status":404})"));
  server.put("t", "b", "2");
  CHECK(is_result(socket.next(), 2, "2"));
  socket.send(R"({"id":1,"stop":true})");
  socket.send(R"({"id":2,"stop":true})");
  CHECK(is_result(socket.ask(follow_key(1, "b")), 1, "2"));
  server.put("t", "a", "3");
  server.put("t", "b", "4");
  CHECK(is_result(socket.next(), 1, "4"));

  const std::string index = std::to_string(server.db().read()->index().value);
  CHECK(has(socket.ask(follow_key(3, "a", R"(,"at_least":1000)" + index)), "has no entry"));
  CHECK(is_result(socket.ask(follow_key(3, "a", R"(,"at_least":)" + index)), 3, "3"));
}

TEST_CASE("socket: a refused query leaves the others alone") {
  Server server(socket_options);
  server.put("t", "k", "v");
  LiveSocket socket(server);
  socket.sign_in(model::create_token(server.db(), "web", {.queries = {"find", "absent"}}).value());
  CHECK(socket.ask(R"({"id":1,"query":"absent"})").ends_with(R"(404,"ended":true})"));
  CHECK(socket.ask(R"({"id":1,"query":"find","args":[7]})").ends_with(R"(400,"ended":true})"));
  for (const char* const denied : {R"("query":"letters"})", R"("query":"other"})", R"("sql":"SELECT 1"})"})
    CHECK(socket.ask(with_id(1, denied)).ends_with(R"(403,"ended":true})"));
  for (int id = 0; id < 256; ++id) socket.send(follow_key(id, "k"));
  std::set<std::string> results;
  while (results.size() < 256) REQUIRE(has(*results.insert(socket.next()).first, R"("caller":"web")"));
  CHECK(has(socket.ask(follow_key(256, "k")), "at most 256"));
  socket.send(R"({"id":0,"stop":true})");
  CHECK(is_result(socket.ask(follow_key(256, "k")), 256, "v"));
  socket.send(follow_key(256, "k"));
  check_socket_ends(socket, "the id 256 is in use");
}

TEST_CASE("socket: a malformed or oversized message ends it") {
  Server server(socket_options);
  for (const char* const wrong :
       {"", "{", "[]", R"({"id":1})", R"({"id":-1,"stop":true})", R"({"id":1,"stop":false})", R"({"id":1,"query":7})",
        R"({"id":1,"id":2,"stop":true})", R"({"id":1,"query":"a","sql":"b"})", R"({"id":1,"query":"a","arg":[]})",
        R"({"id":1,"query":"a","at_least":"7"})", R"({"token":"all"})", R"({"id":1,"command":"put","request_id":""})",
        R"({"id":1,"command":"put","once":true})", R"({"id":1,"query":"a","consistency":"local"})",
        R"({"id":1,"query":"a","once":true,"consistency":"any"})",
        R"({"id":1,"query":"a","once":true,"timeout_ms":5})"}) {
    CAPTURE(std::string(wrong));
    LiveSocket socket(server);
    socket.sign_in("all");
    socket.send(wrong);
    check_socket_ends(socket, R"("status":400)");
  }
  LiveSocket stranger(server), whole(server), pieces(server);
  stranger.send(std::string((16U << 10) + 1, ' '));
  whole.sign_in("all");
  whole.send(std::string((64U << 10) + 1, ' '));
  pieces.sign_in("all");
  for (const char first_byte : {'\x01', '\x00', '\x80'}) pieces.send(std::string(30'000, ' '), first_byte);
  for (LiveSocket* const socket : {&stranger, &whole, &pieces}) {
    CHECK(socket->next().empty());
    CHECK(socket->close_code == 1009);
  }
}

TEST_CASE("socket: only the token in its first message counts, and only from an accepted page") {
  Server server({.origins = {"https://shop.example"}});
  CHECK(LiveSocket(server, "Origin: https://other.example\r\n").status == 403);
  CHECK(LiveSocket(server, "Origin: http://other.example\r\n", "other.example").status == 421);
  CHECK(LiveSocket(server, "Origin: https://shop.example\r\n").status == 101);
  for (const char* const token : {"", "wrong"}) {
    LiveSocket socket(server);
    socket.sign_in(token);
    check_socket_ends(socket, R"("status":401)");
  }
  LiveSocket socket(server, server.token("web", {.queries = {"*"}}));
  socket.send(follow_key(1, "k"));
  check_socket_ends(socket, "the first message");
}

TEST_CASE("socket: a revocation ends it with the cause, also if it has no query") {
  Server server(socket_options);
  server.put("t", "k", "v");
  const std::string token = model::create_token(server.db(), "web", {.queries = {"find"}}).value();
  LiveSocket busy(server), idle(server);
  busy.sign_in(token);
  idle.sign_in(token);
  REQUIRE(is_result(busy.ask(follow_key(1, "k")), 1, "v"));
  REQUIRE(!idle.message().empty());
  server.revoke("web");
  server.put("t", "k", "secret");
  check_socket_ends(busy, R"("status":401)");
  check_socket_ends(idle, R"("status":401)");
}

TEST_CASE("socket: a client that does not read is cut off at the limit on memory, and others go on") {
  Server server(socket_options);
  detail::limit_client_memory(server.db().streams(), 1U << 20);
  server.put("t", "k", "v");
  server.put("t", "large", "v");
  LiveSocket reader(server), sleeper(server);
  reader.sign_in("all");
  sleeper.sign_in("all");
  REQUIRE(is_result(reader.ask(follow_key(1, "k")), 1, "v"));
  for (int id = 0; id < 256; ++id) sleeper.send(follow_key(id, "large"));
  for (int id = 0; id < 256; ++id) sleeper.next();
  // This one shares their runs, and is told last.
  std::atomic<int> told = 0;
  const auto last =
      server.db().live_query(find(Place{"t", "large"}), [&](const Result<model::Answer<Found>>&) { ++told; });
  REQUIRE(eventually([&] { return told == 1; }));
  server.put("t", "large", std::string(100'000, 'x'));
  REQUIRE(eventually([&] { return told == 2; }));
  for (int results = 1; !sleeper.next().empty(); ++results) REQUIRE(results < 256);
  server.put("t", "k", "w");
  CHECK(is_result(reader.next(), 1, "w"));
}

TEST_CASE("socket: a member that is cut off says that its results are stale, and then ends it") {
  std::optional<Server> first(std::in_place);
  Server second(socket_options, commands(), first->address());
  LiveSocket socket(second);
  socket.sign_in("all");
  for (std::string beat; beat != "{}";) REQUIRE(!(beat = socket.message()).empty());
  first.reset();
  std::string beat = "{}";
  while (beat == "{}") beat = socket.message();
  REQUIRE(beat.starts_with(R"({"stale":"this member)"));
  check_socket_ends(socket, R"("code":"no_leader")", 1013);
}

TEST_CASE("socket: the database closes while it is open") {
  std::optional<Server> server(std::in_place, socket_options);
  LiveSocket stranger(*server), socket(*server);
  socket.sign_in("all");
  REQUIRE(has(socket.ask(follow_key(1, "k")), "not_found"));
  server.reset();
  while (!socket.next().empty()) {
  }
  CHECK(stranger.next().empty());
}

TEST_CASE("events ask a proxy not to buffer them") {
  Server server;
  for (const char* const target : {"/tables/t?watch", "/queries/letters?watch&args=[1]", "/status/events"})
    CHECK(header_of(Connection(server, "GET", target).head(), "X-Accel-Buffering") == "no");
}

}  // namespace flotilla::test::shop
