// Named tokens and web origins over HTTP.
#include <map>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "flotilla/model/sign_ins.hpp"
#include "flotilla/routes.hpp"
#include "http/exchange/routes.hpp"
#include "http/request/admission.hpp"
#include "lib/http/live_socket.hpp"
#include "lib/http/shop.hpp"

namespace flotilla::test::shop {
namespace {

using namespace std::chrono_literals;
using Names = std::set<std::string>;

const std::map<std::string, model::Rights> holders = {
    {"nobody", {}},
    {"stranger", {.commands = {"other"}, .queries = {"other"}, .read = {"other"}, .write = {"other", "c*"}}},
    {"caller", {.commands = {"whoami", "put"}}},
    {"asker", {.queries = {"find"}}},
    {"reader", {.read = {"t"}}},
    {"writer", {.write = {"t", "consumer:c"}}},
    {"monitor", {.monitor = true}},
    {"consumer", {.consume = {"*"}}},
    {"analyst", {.sql = true}},
    {"issuer", {.commands = {model::sign_in_right}}},
    {"admin", {.administer = true}},
};
const Names everybody = {"nobody",  "stranger", "caller",  "asker", "reader", "writer",
                         "monitor", "consumer", "analyst", "admin", "issuer"};
const Names readers = {"reader", "writer"};

struct Attempt {
  std::string target;
  Names allowed;     ///< of `holders`
  int status = 200;  ///< for those
  std::string body = {};
  std::string headers = {};
};

/// The attempts for each route. Those of GET are also made with HEAD, except for watches.
std::map<std::string, std::vector<Attempt>> attempts() {
  const std::string find_url = "/queries/find?args=[[%22t%22,%22k%22]]";
  const std::string member = R"({"id":"00000000000000cd","address":"127.0.0.1:2"})";
  return {
      {"GET /tables", {{"/tables", everybody}}},
      {"GET /tables/{table}",
       {{"/tables/t", readers}, {"/tables/t?watch", readers}, {"/tables/t?typed", readers, 400}}},
      {"GET /tables/{table?}/{key?}",
       {{"/tables/t/k", readers},
        {"/tables/t/absent", readers, 404},
        {"/tables/t/k?consistency=local", readers, 304, "", "If-None-Match: *\r\n"},
        {"/tables/t/k?watch", readers}}},
      {"PUT /tables/{table?}/{key}",
       {{"/tables/t/k", {"writer"}, 204, "new"}, {"/tables/t/k", {"writer"}, 412, "new", "If-Match: \"x\"\r\n"}}},
      {"DELETE /tables/{table?}/{key}", {{"/tables/t/k", {"writer"}, 204}}},
      {"GET /queries/{name}", {{find_url, {"asker"}}, {find_url + "&watch", {"asker"}}, {"/queries/absent", {}, 404}}},
      {"POST /queries/{name}",
       {{"/queries/find", {"asker"}, 200, R"([["t","k"]])"},
        {"/queries/find?watch", {"asker"}, 200, R"([["t","k"]])"}}},
      {"GET /live", {{"/live", everybody, 426}}},
      {"POST /sql", {{"/sql", {"analyst"}, 501, R"({"sql":"SELECT 1"})"}}},
      {"POST /commands/{name}",
       {{"/commands/whoami", {"caller"}}, {"/commands/put", {"writer"}, 200, R"(["t","k","new"])"}}},
      {"POST /batch",
       {{"/batch", {"writer"}, 204, R"([{"op":"put","table":"t","key":"k","value":"new"}])"},
        {"/batch", {}, 412, R"([{"op":"absent","table":"secret","key":"k"},{"op":"remove","table":"t","key":"k"}])"}}},
      // The table is not declared. tests/transactions has the rest.
      {"POST /batch/read", {{"/batch/read", readers, 400, R"({"table":"t"})"}}},
      {"POST /batch/commit",
       {{"/batch/commit", {"writer"}, 400, R"({"writes":[{"table":"t","key":"k","remove":true}]})"}}},
      {"GET /commands", {{"/commands", everybody}}},
      {"GET /openapi.json", {{"/openapi.json", everybody}}},
      {"GET /schema", {{"/schema", everybody}}},
      {"GET /consumers", {{"/consumers", {"admin", "monitor"}}}},
      {"PUT /consumers/{name}", {{"/consumers/c", {"admin"}, 400}}},
      {"DELETE /consumers/{name}", {{"/consumers/c", {"admin"}, 501}}},
      {"GET /consumers/{name}/events", {{"/consumers/c/events", {"writer", "consumer"}, 404}}},
      {"POST /consumers/{name}/acknowledge", {{"/consumers/c/acknowledge?position=1", {"writer", "consumer"}, 404}}},
      {"POST /consumers/{name}/reset", {{"/consumers/c/reset", {"admin"}, 501}}},
      {"POST /sign-ins",
       {{"/sign-ins", {"issuer", "admin"}, 200, R"({"user":"bob","seconds":3600,"issuer":"issuer"})"}}},
      {"DELETE /sign-ins/{user}", {{"/sign-ins/bob?issuer=issuer", {"issuer", "admin"}, 204}}},
      {"DELETE /sign-in", {{"/sign-in?issuer=issuer", everybody, 400}}},
      {"GET /healthz", {{"/healthz", everybody}}},
      {"GET /readyz", {{"/readyz", everybody}}},
      {"GET /status", {{"/status", {"admin", "monitor"}}}},
      {"GET /metrics", {{"/metrics", {"admin", "monitor"}}}},
      {"GET /backup", {{"/backup", {"admin"}}}},
      {"GET /members", {{"/members", {"admin", "monitor"}}}},
      {"POST /members", {{"/members", {"admin"}, 400, "{}"}}},
      {"PUT /members", {{"/members", {"admin"}, 428, "{}"}}},
      {"DELETE /members/{id}", {{"/members/00000000000000ab", {"admin"}, 204}}},
      {"POST /members/{id}/promote", {{"/members/00000000000000ab/promote", {"admin"}, 400}}},
      {"POST /members/{id}/replace", {{"/members/00000000000000ab/replace", {"admin"}, 400, member}}},
      {"POST /transfer", {{"/transfer", {"admin"}, 400}}},
      {"GET /", {{"/", everybody}}},
      {"GET /status/files/{name}", {{"/status/files/page.js", everybody}}},
      {"GET /status/caller", {{"/status/caller", everybody}}},
      {"GET /status/events", {{"/status/events", {"admin", "monitor"}}}},
      {"GET /status/calls", {{"/status/calls", {"admin", "monitor"}}}},
      {"GET /status/timers", {{"/status/timers", {"admin"}}}},
      {"GET /status/declarations", {{"/status/declarations", everybody}}},
  };
}

struct Credential {
  std::string name;
  std::string header;
  int refusal = 0;  ///< the status with which everything but the probes is refused; 0: it has all rights
  bool is_sign_in = false;
};

std::string sign_in_of(HttpServer& server, const model::Issuer& issuer) {
  return model::issue_sign_in(server.db(), issuer, "ann", 1h).value().token;
}

std::string expired_sign_in_of(HttpServer& server, const model::Issuer& issuer) {
  const model::SignIn brief = model::issue_sign_in(server.db(), issuer, "ann", 1ms).value();
  std::this_thread::sleep_until(brief.expires);
  return brief.token;
}

/// Each has the name of the holder whose rights it must have.
void add_sign_ins(Server& server, std::vector<Credential>& all) {
  for (const char* const name : {"caller", "asker", "writer"})
    all.push_back({name, bearer(sign_in_of(server, {name})), 403, true});
  for (const char* const name : {"issuer", "admin"}) all.push_back({"nobody", bearer(sign_in_of(server, {name})), 403});
  all.push_back({"expired", bearer(expired_sign_in_of(server, {"writer"})), 401});
  all.push_back({"ended", bearer(sign_in_of(server, {"reader"})), 401});
  REQUIRE(model::end_sign_ins(server.db(), "reader", "ann"));
}

std::vector<Credential> credentials_of(Server& server, bool has_token) {
  const int without_token = has_token ? 401 : 0;  // the test is a loopback client
  std::vector<Credential> all = {{"none", "", without_token},
                                 {"wrong", bearer("wrong"), 401},
                                 {"old", bearer("old"), has_token ? 0 : 401},
                                 {"foreign", Server().token("admin", holders.at("admin")), 401},
                                 {"revoked", server.token("revoked", {{"*"}, {"*"}, {"*"}, {"*"}, true}), 401}};
  server.revoke("revoked");
  for (const auto& [name, rights] : holders) all.push_back({name, server.token(name, rights), 403});
  if (!has_token) add_sign_ins(server, all);
  return all;
}

void check_attempt(Server& server, const std::string& method, const Attempt& attempt, const Credential& credential) {
  INFO(method, " ", attempt.target, " as ", credential.name);
  const bool is_open = attempt.target == "/live" || attempt.target == "/healthz" || attempt.target == "/readyz";
  const bool is_barred = credential.is_sign_in && attempt.target.starts_with("/batch/");
  const bool is_allowed =
      is_open || credential.refusal == 0 || (attempt.allowed.contains(credential.name) && !is_barred);
  Connection client(server, method, attempt.target, credential.header + attempt.headers, attempt.body);
  CHECK(status_of(client.head()) == (is_allowed ? attempt.status : credential.refusal));
  if (server.db().get("t", "k").value() == "old") return;
  CHECK(is_allowed);
  server.put("t", "k", "old");
}

const std::string page = "Origin: https://shop.example\r\nSec-Fetch-Site: cross-site\r\n";

}  // namespace

TEST_CASE("each route admits exactly the tokens that have its right") {
  for (const bool has_token : {true, false}) {
    CAPTURE(has_token);
    Server server({.token = has_token ? "old" : ""});
    server.put("t", "k", "old");
    server.put("secret", "k", "v");
    const std::vector<Credential> credentials = credentials_of(server, has_token);
    const auto all = attempts();
    Names tried;
    for (const std::string& route : http::route_names()) {
      const std::string method = route.substr(0, route.find(' '));
      const auto found = all.find(method == "HEAD" ? "GET" + route.substr(4) : route);
      REQUIRE_MESSAGE(found != all.end(), "say in attempts() who may use ", route);
      tried.insert(found->first);
      for (const Attempt& attempt : found->second) {
        if (method == "HEAD" && has(attempt.target, "watch")) continue;
        for (const Credential& credential : credentials) check_attempt(server, method, attempt, credential);
      }
    }
    CHECK(tried.size() == all.size());
  }
}

TEST_CASE("no route serves a foreign origin, whatever its token") {
  Server server({.token = "old"});
  for (const auto& [route, all] : attempts()) {
    const Attempt& attempt = all.front();
    const std::string head =
        Connection(server, route.substr(0, route.find(' ')), attempt.target, bearer("old") + page, attempt.body).head();
    CHECK_MESSAGE((status_of(head) == 403 && !has(head, "Access-Control")), head);
  }
}

TEST_CASE("the socket admits exactly the tokens that may run the query") {
  Server server({.token = "old"});
  server.put("t", "k", "v");
  std::vector<Credential> credentials = credentials_of(server, true);
  add_sign_ins(server, credentials);
  for (const Credential& credential : credentials) {
    CAPTURE(credential.name);
    CHECK(LiveSocket(server, page + credential.header).status == 403);
    LiveSocket socket(server);
    const std::string token = credential.header.substr(credential.header.rfind(' ') + 1);
    socket.sign_in(token.substr(0, token.find('\r')));
    if (credential.refusal != 401) socket.send(R"({"id":1,"query":"find","args":[["t","k"]]})");
    const bool is_allowed = credential.refusal == 0 || credential.name == "asker";
    CHECK(has(socket.next(), is_allowed ? R"("value":"v")" : R"("status":)" + std::to_string(credential.refusal)));
  }
}

TEST_CASE("the expiry of a sign-in ends its socket and its watch") {
  Server server;
  const std::string token =
      model::issue_sign_in(server.db(), {"web", holders.at("reader")}, "ann", 300ms).value().token;
  LiveSocket socket(server);
  socket.sign_in(token);
  Connection watch(server, "GET", "/tables/t?watch", bearer(token));
  watch.until("the sign-in has expired");
  CHECK(has(socket.next(), "the sign-in has expired"));
  CHECK(socket.next().empty());
}

TEST_CASE("the routes of an application serve neither an expired sign-in nor a foreign origin") {
  const std::vector<web::Access> kinds{web::optional_sign_in("web"), web::signed_in("web"), web::any_token,
                                       web::administrators};
  web::Routes routes;
  for (std::size_t at = 0; at < kinds.size(); ++at)
    routes.get("/api/" + std::to_string(at), kinds[at], [](web::Request&) {});
  const auto serve = [&](DB& db, HttpOptions given) { return serve_http(db, std::move(given), routes); };
  HttpServer server({}, 64U << 20, commands(), {}, {.serve = serve});
  const std::string valid = bearer(sign_in_of(server, {"web", holders.at("admin")}));
  const std::string expired = bearer(expired_sign_in_of(server, {"web"}));
  for (std::size_t at = 0; at < kinds.size(); ++at) {
    const auto status_with = [&](const std::string& headers) {
      return status_of(server.ask("GET", "/api/" + std::to_string(at), "", headers));
    };
    CHECK(status_with(valid) == (at + 1 < kinds.size() ? 204 : 403));
    CHECK(status_with(expired) == 401);
    CHECK(status_with(valid + page) == 403);
  }
}

TEST_CASE("a request without a route needs a token too, and reaches no handler") {
  Server server({.token = "old"});
  server.put("t", "k", "v");
  const std::string nobody = server.token("nobody", {});
  for (const char* const target : {"/absent", "//tables", "//events", "/status//t", "/backup/x", "/healthz/x"}) {
    CAPTURE(std::string(target));
    CHECK(status_of(server.ask("GET", target)) == 401);
    CHECK(status_of(server.ask("GET", target, "", nobody)) == 404);
  }
  CHECK(status_of(server.ask("PATCH", "/tables/t/k")) == 401);
  CHECK(header_of(server.ask("PATCH", "/tables/t/k", "", nobody), "Allow") == "GET, HEAD, PUT, DELETE");
}

TEST_CASE("commands and queries know who calls them, also if the token changes within a connection") {
  Server server;
  server.put("t", "k", "v");
  const std::string token = model::create_token(server.db(), "ann", {{"whoami"}, {"find"}}).value();
  const std::string ann = bearer(token);
  const std::string bob = server.token("bob", {{"whoami"}});
  Connection client(server);
  const auto name_with = [&](const std::string& header) {
    client.ask("POST", "/commands/whoami", header);
    client.head();
    return client.until("}\n");
  };
  CHECK(name_with(ann) == "{\"result\":\"ann\"}\n");
  CHECK(name_with(bob) == "{\"result\":\"bob\"}\n");
  CHECK(name_with("") == "{\"result\":\"\"}\n");
  CHECK(name_with("Authorization: Basic " + encoding::base64("bob:" + token) + "\r\n") == "{\"result\":\"ann\"}\n");
  CHECK(has(server.ask("POST", "/queries/find", R"([["t","k"]])", ann), R"("caller":"ann")"));
  server.revoke("ann");
  client.ask("GET", "/", ann);
  CHECK(status_of(client.head()) == 401);
}

TEST_CASE("sign-ins are issued and ended over HTTP") {
  Server server({.heartbeat = 1h});
  const std::string web = server.token("web", {.commands = {"whoami", model::sign_in_right}, .read = {"t"}});
  const auto issue = [&] {
    const std::string body =
        body_of(server.ask("POST", "/sign-ins", R"({"user":"a/b","seconds":3600})", web + "Idempotency-Key: k\r\n"));
    REQUIRE_MESSAGE(has(body, R"(","caller":"web:a/b","expires_us":)"), body);
    const std::size_t begin = body.find("flt_");
    return bearer(body.substr(begin, body.find('"', begin) - begin));
  };
  const std::string phone = issue();
  const std::string laptop = issue();
  Connection watch(server, "GET", "/tables/t?watch", phone);
  watch.until("event: complete");
  CHECK(status_of(server.ask("DELETE", "/sign-in", "", phone)) == 204);
  CHECK(has(watch.rest(), "the sign-in is unknown or revoked"));
  CHECK(status_of(server.ask("DELETE", "/sign-in", "", web)) == 400);
  CHECK(status_of(server.ask("DELETE", "/sign-ins/", "", web)) >= 400);
  CHECK(status_of(server.ask("DELETE", "/sign-ins/a", "", laptop)) == 403);
  CHECK(has(server.ask("POST", "/commands/whoami", "", laptop), R"("web:a/b")"));
  CHECK(status_of(server.ask("DELETE", "/sign-ins/a%2Fb", "", laptop)) == 204);
  CHECK(status_of(server.ask("POST", "/commands/whoami", "", laptop)) == 401);
  CHECK(has(server.ask("GET", "/tables", "", bearer(expired_sign_in_of(server, {"web"}))), "the sign-in has expired"));

  for (const char* const body : {"", "[]", R"({"user":"a"})", R"({"user":7,"seconds":1})", R"({"user":"","seconds":1})",
                                 R"({"user":"a","seconds":0})", R"({"user":"a","seconds":-1})",
                                 R"({"user":"a","seconds":1.5})", R"({"user":"a","seconds":18446744073709552})",
                                 R"({"user":"a","seconds":1,"read":"t"})", R"({"user":"a","user":"b","seconds":1})"})
    CHECK_MESSAGE(status_of(server.ask("POST", "/sign-ins", body, web)) == 400, std::string(body));
  CHECK(has(server.ask("POST", "/sign-ins", R"({"user":"a","seconds":1})"), "`issuer`"));
}

TEST_CASE("a token sees only its tables, and a refusal names what is missing") {
  Server server;
  server.put("public", "k", "v");
  server.put("secret", "k", "v");
  const std::string token = server.token("ann", {.write = {"pub*"}});
  CHECK(body_of(server.ask("GET", "/tables", "", token)) == "[{\"name\":\"public\",\"rows\":1}]\n");
  CHECK(has(body_of(server.ask("GET", "/tables/secret/k", "", token)), "secret"));
  CHECK(has(body_of(server.ask("GET", "/backup", "", token)), "make a backup"));
  const Index before = server.db().read()->index();
  CHECK(has(body_of(server.ask("POST", "/batch", R"([{"op":"absent","table":"secret","key":"k"}])", token)), "secret"));
  CHECK(server.db().read()->index() == before);
}

TEST_CASE("a client without the right is refused before it sends its body") {
  Server server({.token = "old", .origins = {"https://shop.example"}});
  const std::string revoked = server.token("revoked", {.write = {"*"}});
  server.revoke("revoked");
  const auto status_before_body = [&](const std::string& line, const std::string& headers) {
    Connection client(server);
    client.send(line + " HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Length: 9\r\n" + headers +
                "\r\n");
    return status_of(client.head());
  };
  CHECK(status_before_body("PUT /tables/t/k", server.token("writer", {.write = {"t"}})) == 100);
  CHECK(status_before_body("PUT /tables/t/k", server.token("reader", {.read = {"t"}})) == 403);
  CHECK(status_before_body("POST /batch", revoked) == 401);
  CHECK(status_before_body("POST /batch", "") == 401);
  CHECK(status_before_body("GET /healthz", revoked) == 413);
  CHECK(status_before_body("OPTIONS /batch", page) == 413);
}

TEST_CASE("a token that is revoked while its request is under way gets nothing") {
  Server server;
  server.put("t", "k", "v");
  for (const char* const line : {"GET /tables/t/k", "GET /tables/t?consistency=at_least:1", "GET /status/timers",
                                 "PUT /tables/t/k", "DELETE /members/00000000000000ab"}) {
    CAPTURE(std::string(line));
    Connection client(server);
    client.send(std::string(line) + " HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Length: 1\r\n" +
                server.token("ann", {.write = {"t"}, .administer = true}) + "\r\n");
    REQUIRE(status_of(client.head()) == 100);
    server.revoke("ann");
    client.send("x");
    CHECK(status_of(client.head()) == 401);
  }
  CHECK(server.db().get("t", "k").value() == "v");
}

TEST_CASE("a named token works from any address, also if the member has no token of its own") {
  using As = http::Admission::As;
  Server server;
  const std::string token = model::create_token(server.db(), "ann", {}).value();
  http::beast::request_header<> request;
  request.method(http::beast::verb::get);
  request.set("Host", "localhost");
  const auto admission = [&] { return http::admit(request, false, {"a stranger"}, HttpOptions()); };
  CHECK(admission().objection.value().status == http::beast::status::unauthorized);
  request.set("Authorization", "Bearer " + token);
  CHECK(admission().as == As::holder);
  CHECK(admission().named_token == token);
}

TEST_CASE("a revocation ends watches and live queries at once, and only those of its token") {
  Server server({.heartbeat = 1h});
  server.put("t", "k", "before");
  const model::Rights rights{.queries = {"find"}, .read = {"t"}, .administer = true};
  const std::string ann = server.token("ann", rights);
  Connection table(server, "GET", "/tables/t?watch", ann);
  Connection query(server, "POST", "/queries/find?watch", ann, R"([["t","k"]])");
  Connection status(server, "GET", "/status/events", ann);
  Connection other(server, "GET", "/tables/t?watch", server.token("bob", rights));
  table.until("event: complete");
  query.until("before");
  status.until("event: history");
  other.until("event: complete");
  server.revoke("ann");
  for (Connection* const client : {&table, &query, &status}) {
    const std::string rest = client->rest();
    CHECK(has(rest, "event: failure\ndata: {\"error\":"));
    CHECK(has(rest, "revoked"));
    CHECK(rest.ends_with(last_chunk));
  }
  server.put("t", "k", "after");
  CHECK(has(other.event(), "after"));
}

TEST_CASE("a watcher gets no change that was made after the revocation, even if it hears of both together") {
  Server server({.heartbeat = 1h});
  Connection table(server, "GET", "/tables/t?watch", server.token("ann", {.read = {"t"}}));
  table.until("event: complete");
  Subscription busy;
  Gate gate;
  busy = server.db().subscribe({.table = "t"}, [wait = gate.waiter()](const News&) { wait(); }).value();
  REQUIRE(gate.holds(1));
  server.revoke("ann");
  server.put("t", "k", "too late");
  gate.open();
  CHECK(!has(table.rest(), "too late"));
}

TEST_CASE("a revocation cuts off a listing, a backup and a half-sent event") {
  Server server;
  for (int i = 10; i < 40; ++i) server.put("t", std::to_string(i), Bytes(50'000, 'v'));
  server.put("large", "k", Bytes(2'000'000, 'v'));
  const std::string ann = server.token("ann", {.read = {"t", "large"}, .administer = true});
  Gate gate;
  for (unsigned i = 0; i < Options().service_threads; ++i)
    detail::Host(server.db()).run_long_read(gate.waiter(), [](const Result<void>&) {});
  REQUIRE(gate.holds(Options().service_threads));
  Connection listing(server, "GET", "/tables/t", ann);
  Connection backup(server, "GET", "/backup", ann);
  Connection watcher(server, "GET", "/tables/large?watch", ann);
  watcher.until("event: put");
  REQUIRE(status_of(listing.head()) == 200);
  REQUIRE(status_of(backup.head()) == 200);
  Connection waiting(server, "GET", "/backup", ann);  // for the first backup to end
  waiting.finish_sending();
  const std::string probe = waiting.until("H");  // the member sends this only while it waits
  server.revoke("ann");
  CHECK(status_of(probe + waiting.head()) == 401);
  gate.open();
  const std::string rows = listing.rest();
  CHECK(!has(rows, R"("key":"39")"));
  CHECK(!rows.ends_with(last_chunk));
  CHECK(backup.rest().empty());
  CHECK(!has(watcher.rest(), "\n\n"));  // which would make a client take the half for a whole
}

TEST_CASE("a page of a listed origin may call the member, but only with a token that it sends itself") {
  Server server({.origins = {"http://localhost:3000", "HTTPS://Shop.example:443/"}});
  server.put("t", "k", "v");
  const std::string token = model::create_token(server.db(), "ann", {.read = {"t"}}).value();
  const auto status_for = [&](const char* method, const char* target, const std::string& headers) {
    const std::string head = Connection(server, method, target, page + headers).head();
    CHECK(header_of(head, "Access-Control-Allow-Origin") == "https://shop.example");
    CHECK(has(header_of(head, "Access-Control-Expose-Headers"), "Flotilla-Error"));
    CHECK(!has(head, "Access-Control-Allow-Credentials"));
    CHECK(!has(head, "Basic"));
    return status_of(head);
  };
  CHECK(status_for("GET", "/tables/t/k", bearer(token)) == 200);
  CHECK(status_for("GET", "/tables/t?watch", bearer(token)) == 200);
  CHECK(status_for("PUT", "/tables/t/k", bearer(token)) == 403);
  CHECK(status_for("GET", "/tables/t/k", "") == 401);
  CHECK(status_for("GET", "/tables/t/k", bearer("wrong")) == 401);
  CHECK(status_for("GET", "/tables/t/k", "Authorization: Basic " + encoding::base64(":" + token) + "\r\n") == 401);
  CHECK(status_for("GET", "/healthz", "") == 200);

  const std::string asks = "Access-Control-Request-Method: PUT\r\nAccess-Control-Request-Headers: authorization\r\n";
  CHECK(status_for("OPTIONS", "/tables/t/k", asks) == 204);
  const std::string preflight = server.ask("OPTIONS", "/tables/t/k", "", page + asks);
  CHECK(has(header_of(preflight, "Access-Control-Allow-Methods"), "PUT"));
  CHECK(has(header_of(preflight, "Access-Control-Allow-Headers"), "Authorization"));

  for (const char* const origin :
       {"http://shop.example", "https://shop.example:8443", "https://shop.example.org", "null"}) {
    for (const char* const method : {"GET", "OPTIONS"}) {
      const std::string answer = server.ask(method, "/tables/t/k", "", bearer(token) + "Origin: " + origin + "\r\n");
      CHECK(status_of(answer) == 403);
      CHECK(!has(answer, "Access-Control"));
    }
  }
}

TEST_CASE("only a client that sent no token of its own is asked for a password") {
  Server server({.token = "old"});
  CHECK(header_of(server.ask("GET", "/"), "WWW-Authenticate").starts_with("Basic"));
  CHECK(header_of(server.ask("GET", "/", "", bearer("wrong")), "WWW-Authenticate").starts_with("Bearer"));
  CHECK(has(server.ask("GET", "/", "", bearer("wrong")), "does not know the token"));
}

TEST_CASE("words that an error quotes do not change its status") {
  Server server;
  const std::string reply = server.ask("GET", "/tables/t/k?the+named+token+is+unknown+or+revoked");
  CHECK(has(reply, "the named token is unknown or revoked"));
  CHECK(reply.starts_with("HTTP/1.1 400"));
}

TEST_CASE("a malformed origin is refused") {
  Server server;
  for (const char* const origin :
       {"", "*", "null", "shop.example", "https://", "https://*.example", "https://a/shop", "https://a:0",
        "https://a:65536", "https://a:", "https://me@a", "https://a\r\nX: y"}) {
    CAPTURE(std::string(origin));
    const Result<void> served = serve_http(server.db(), {.origins = {origin}});
    REQUIRE(!served);
    CHECK(has(served.error().message(), "no web origin"));
  }
}

}  // namespace flotilla::test::shop
