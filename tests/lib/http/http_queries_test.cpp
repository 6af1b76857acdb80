// Queries and live queries over HTTP.
#include <deque>
#include <optional>
#include <string>

#include "lib/http/shop.hpp"

namespace flotilla::test::shop {
namespace {

using namespace std::chrono_literals;

const std::string place = R"({"table":"t","key":"k"})";
const std::string place_in_url = "args=%7B%22table%22:%22t%22,%22key%22:%22k%22%7D";

std::string text_between(const std::string& text, const std::string& before, char after) {
  REQUIRE_MESSAGE(has(text, before), text);
  const std::size_t begin = text.find(before) + before.size();
  return text.substr(begin, text.find(after, begin) - begin);
}
std::uint64_t id_in(const std::string& event) {
  return std::stoull(text_between(event, "\nid: ", '\n'));
}
std::string value_in(const std::string& event) {
  return text_between(event, R"("value":")", '"');
}

}  // namespace

TEST_CASE("a query takes its arguments from the body or the URL, and answers with the names of the fields") {
  Server server;
  server.put("t", "k", "v");
  const std::string index = std::to_string(server.db().read()->index().value);
  const std::string expected = R"({"result":{"value":"v","caller":""},"index":)" + index + "}\n";
  CHECK(body_of(server.ask("POST", "/queries/find", place)) == expected);
  CHECK(body_of(server.ask("POST", "/queries/find?consistency=local", "[" + place + "]")) == expected);
  CHECK(body_of(server.ask("GET", "/queries/find?consistency=at_least:" + index + "&" + place_in_url)) == expected);
  CHECK(header_of(server.ask("HEAD", "/queries/find?" + place_in_url), "Flotilla-Index") == index);
  CHECK(has(server.ask("POST", "/queries/letters", "[200000]"), "{\"result\":\"" + std::string(200'000, 'x') + "\","));
}

TEST_CASE("a query that cannot run says why") {
  Server server;
  const std::string unknown = server.ask("GET", "/queries/put");
  CHECK(status_of(unknown) == 404);
  CHECK(header_of(unknown, "Flotilla-Error") == "unknown_command");
  CHECK(status_of(server.ask("GET", "/queries/zebra?watch")) == 404);
  CHECK(header_of(server.ask("POST", "/queries/find", place), "Flotilla-Error") == "not_found");
  CHECK(status_of(server.ask("POST", "/queries/find", "[7]")) == 400);
  CHECK(status_of(server.ask("POST", "/queries/find?watch", "{")) == 400);
  CHECK(status_of(server.ask("POST", "/queries/letters?args=[1]", "[2]")) == 400);
  CHECK(status_of(server.ask("GET", "/queries/letters", "[2]")) == 400);
  CHECK(status_of(server.ask("POST", "/queries/letters?consistency=fast", "[2]")) == 400);
  CHECK(status_of(server.ask("POST", "/queries/letters?watch", "[2]", "Last-Event-ID: reset\r\n")) == 400);
  CHECK(status_of(server.ask("HEAD", "/queries/letters?watch&args=[2]")) == 405);
  CHECK(header_of(server.ask("PUT", "/queries/letters", "[2]"), "Allow") == "GET, HEAD, POST");
}

TEST_CASE("a query is linearizable unless the request says otherwise") {
  Server server;
  const auto barriers_of = [&](const std::string& target) {
    const std::uint64_t before = server.db().metrics().linearizable_reads;
    REQUIRE(status_of(server.ask("POST", target, "[1]")) == 200);
    return server.db().metrics().linearizable_reads - before;
  };
  CHECK(barriers_of("/queries/letters") == 1);
  CHECK(barriers_of("/queries/letters?consistency=local") == 0);
}

TEST_CASE("slow queries delay neither /healthz nor commands, also after their clients have gone") {
  std::optional<Server> server;
  Gate gate;
  const auto slow = [wait = gate.waiter()](const ReadTxn&, const Args&) -> Result<Bytes> {
    wait();
    return Bytes("late");
  };
  server.emplace(HttpOptions(), commands().add_query("slow", slow));
  const unsigned before = server->db().status().connections.open;
  {
    Connection follower(*server, "GET", "/queries/slow?watch");
    REQUIRE(status_of(follower.head()) == 200);
    REQUIRE(gate.holds(1));
  }
  CHECK(eventually([&] { return server->db().status().connections.open <= before; }));
  std::deque<Connection> clients;
  for (unsigned i = 0; i < 2 * Options().query_threads; ++i) clients.emplace_back(*server, "GET", "/queries/slow");
  REQUIRE(gate.holds(Options().query_threads));
  for (unsigned i = 0; i < 2 * Options().service_threads; ++i) {
    CHECK(status_of(server->ask("GET", "/healthz")) == 200);
    CHECK(status_of(server->ask("PUT", "/tables/t/k", "v")) == 204);
    CHECK(status_of(server->ask("GET", "/tables/t/k")) == 200);
  }
  gate.open();
  for (Connection& client : clients) CHECK(has(client.until("}\n"), R"({"result":"late",)"));
}

TEST_CASE("the results of a live query arrive in order, and go on after a failed run") {
  Server server;
  Connection client(server, "POST", "/queries/find?watch", "", place);
  CHECK(header_of(client.head(), "Content-Type").starts_with("text/event-stream"));
  const std::string failure = client.event();
  CHECK(failure.starts_with("failure\ndata: {\"error\":"));
  CHECK(failure.ends_with("nothing is there\",\"code\":\"not_found\",\"status\":404}\n\n"));
  for (int value = 1; value <= 30; ++value) server.put("t", "k", std::to_string(value));
  std::uint64_t id = 0;
  for (int value = 0; value < 30;) {
    const std::string event = client.event();
    CHECK(event.starts_with("result\n"));
    CHECK(event.ends_with(",\"index\":" + std::to_string(id_in(event)) + "}\n\n"));
    CHECK(std::exchange(id, id_in(event)) < id_in(event));
    CHECK(std::exchange(value, std::stoi(value_in(event))) < std::stoi(value_in(event)));
  }
}

TEST_CASE("a client that does not read misses results of a live query, but not the last one") {
  Server server;
  server.put("t", "k", "first");
  Connection client(server, "GET", "/queries/find?watch&" + place_in_url);
  REQUIRE(value_in(client.event()) == "first");
  Connection reader(server, "GET", "/queries/find?watch&" + place_in_url);
  REQUIRE(value_in(reader.event()) == "first");
  constexpr int changes = 10;  // of 1 MB in JSON, which is far more than the buffers of a socket hold
  for (int i = 0; i < changes; ++i) {
    server.put("t", "k", std::string(170'000, static_cast<char>(1 + i)));
    reader.event();
  }
  server.put("t", "k", "last");
  int results = 0;
  while (value_in(client.event()) != "last") ++results;
  CHECK(results < changes);
}

TEST_CASE("a live query continues on another member with a result that is not older") {
  Server first;
  Server second({}, commands(), first.address());
  first.put("t", "k", "1");
  Connection before(first, "POST", "/queries/find?watch", "", place);
  const std::uint64_t id = id_in(before.event());
  // As if `first` were ahead by two entries.
  Connection after(second, "POST", "/queries/find?watch&consistency=local",
                   "Last-Event-ID: " + std::to_string(id + 2) + "\r\n", place);
  REQUIRE(status_of(after.head()) == 200);
  REQUIRE(status_of(second.ask("POST", "/queries/find", place)) == 200);
  first.put("t", "k", "2");
  first.put("t", "k", "3");
  const std::string event = after.event();
  CHECK(id_in(event) >= id + 2);
  CHECK((value_in(event) == "3" || value_in(after.event()) == "3"));
}

TEST_CASE("a member without a leader ends its watches and live queries") {
  std::optional<Server> first(std::in_place);
  Server second({.heartbeat = 300ms}, commands(), first->address());
  second.put("t", "k", "1");
  Connection query(second, "POST", "/queries/find?watch", "", place);
  Connection table(second, "GET", "/tables/t?watch");
  CHECK(value_in(query.event()) == "1");
  table.until("event: complete");
  first.reset();
  CHECK(query.rest().ends_with(last_chunk));
  CHECK(table.rest().ends_with(last_chunk));
}

}  // namespace flotilla::test::shop
