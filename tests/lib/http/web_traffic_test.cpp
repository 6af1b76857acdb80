// What browsers and other ordinary clients send to the port.
#include <list>
#include <optional>
#include <thread>

#include "lib/http/web_site.hpp"

namespace flotilla::test::web_traffic {
namespace {

using namespace std::chrono_literals;

const std::string listed = "Origin: https://shop.example\r\n";

web::Routes routes_for(std::vector<std::string> origins) {
  web::Routes routes;
  routes.origins = std::move(origins);
  return routes.get("/api/address", web::anyone, [](web::Request& request) {
    return web::Response{200, request.client_address()}.with_header("X-Total", "3");
  });
}

TEST_CASE("a burst of connections may stay silent before it sends its requests") {
  WebSite site(routes_for({}), {}, {.change = [](Options& options) { options.classify_timeout = 1h; }});
  std::list<shop::Connection> burst;
  while (burst.size() < 300) burst.emplace_back(site);
  REQUIRE(eventually([&] { return site.db().streams().stats().accepted >= burst.size(); }));
  REQUIRE(site.db().streams().stats().refused == 0);
  CHECK(site.db().streams().stats().classified == 0);
  for (const shop::Connection& one : burst) one.ask("GET", "/healthz");
  for (shop::Connection& one : burst) CHECK(status_of(one.head()) == 200);
}

TEST_CASE("a connection that a browser has opened ahead of time stays open") {
  WebSite site(routes_for({}), {}, {.change = [](Options& options) { options.classify_timeout = 200ms; }});
  shop::Connection early(site);
  REQUIRE(eventually([&] {
    const StreamMuxStats stats = site.db().streams().stats();
    return stats.classified + stats.classify_timeout > 0;
  }));
  early.ask("GET", "/healthz");
  CHECK(status_of(early.head()) == 200);
}

TEST_CASE("a handler learns the address of its client") {
  CHECK(WebSite(routes_for({}), {}).brief("GET", "/api/address") == "200 127.0.0.1");
}

TEST_CASE("only pages of listed origins may embed a route") {
  WebSite site(routes_for({"https://shop.example"}), {});
  const auto embed = [&](const std::string& page, const std::string& path = "/api/address") {
    const std::string answer = site.ask(
        "GET", path, "",
        "Sec-Fetch-Site: cross-site\r\nSec-Fetch-Dest: image\r\n" + (page.empty() ? "" : "Referer: " + page + "\r\n"));
    return answer.substr(9, 4) + header_of(answer, "Cross-Origin-Resource-Policy");
  };
  CHECK(embed("https://shop.example/") == "200 cross-origin");
  CHECK(embed("https://shop.example/cart?a=b") == "200 cross-origin");
  for (const char* page : {"", "https://shop.example.org/", "https://other.example/https://shop.example/"})
    CHECK(embed(page) == "403 same-origin");
  CHECK(embed("https://shop.example/", "/healthz") == "403 same-origin");
}

TEST_CASE("only origins that are listed by name may send credentials, and only to routes") {
  WebSite site(routes_for({"*", "https://shop.example"}), {}, {.http = {.origins = {"https://shop.example"}}});
  const std::string wants_header = listed + "Access-Control-Request-Headers: x-own\r\n";
  const std::string preflight = site.ask("OPTIONS", "/api/address", "", wants_header);
  CHECK(header_of(preflight, "Access-Control-Allow-Origin") == "https://shop.example");
  CHECK(header_of(preflight, "Access-Control-Allow-Credentials") == "true");
  CHECK(has(header_of(preflight, "Access-Control-Allow-Headers"), "x-own"));
  CHECK_FALSE(has(site.ask("OPTIONS", "/commands/add", "", wants_header), "Allow-Credentials"));
  const std::string answer = site.ask("GET", "/api/address", "", listed);
  CHECK(header_of(answer, "Access-Control-Allow-Credentials") == "true");
  CHECK(has(header_of(answer, "Access-Control-Expose-Headers"), "X-Total"));
  CHECK_FALSE(has(site.ask("GET", "/api/address", "", "Origin: https://other.example\r\n"), "Allow-Credentials"));
}

TEST_CASE("a page can read that its host is not listed, and the log names an origin that is not") {
  WebSite site(routes_for({}), {}, {.http = {.token = "root", .origins = {"https://shop.example"}}});
  expect_answer(site.brief("OPTIONS", "/api/address", "", "Origin: https://typo.example\r\n"), "403", "typo.example");
  CHECK(eventually([&] { return has(site.logged("https://typo.example"), "--http-origins"); }));
  const std::string rest = " /commands/add HTTP/1.1\r\nHost: db.example\r\n" + listed + shop::bearer("root") + "\r\n";
  CHECK(status_of(site.raw("OPTIONS" + rest)) == 204);
  const std::string refusal = site.raw("POST" + rest);
  CHECK(status_of(refusal) == 421);
  CHECK(header_of(refusal, "Access-Control-Allow-Origin") == "https://shop.example");
  CHECK(has(refusal, "db.example"));
}

TEST_CASE("the port gives the answers that the RFCs require") {
  WebSite site(routes_for({}), standard_commands(), {.http = {.token = "root"}});
  const std::string root = shop::bearer("root");
  const std::string chunked = site.raw("PUT /tables/t/k HTTP/1.0\r\nConnection: keep-alive\r\n" + root +
                                       "Transfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n"
                                       "GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n");
  CHECK(header_of(chunked, "Connection") == "close");
  CHECK(body_of(chunked).empty());
  CHECK(header_of(site.ask("GET", "/live"), "Connection") == "upgrade, close");
  expect_answer(site.brief("GET", "/tables", "", "Authorization: Bearer   root\r\n"), "200");
  expect_answer(site.brief("GET", "/tables", "", "Authorization: Basic   bWU6cm9vdA==\r\n"), "200");
  for (const char* path : {"/tables", "/api/address"}) expect_answer(site.brief("QUERY", path, "", root), "405");
  expect_answer(
      site.brief("GET", "/live", "", "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: eA==\r\n"),
      "400", "16 bytes");
  for (const std::string host : {"a b", "a/b", "user@a", "a:port", "[a]"})
    CHECK(status_of(site.raw("GET /api/address HTTP/1.1\r\nHost: " + host + "\r\n\r\n")) == 400);
  for (const std::string host : {"my_shop.example:80", "[::1]:80"})
    CHECK(status_of(site.raw("GET /api/address HTTP/1.1\r\nHost: " + host + "\r\n\r\n")) == 200);
}

TEST_CASE("close() lets a handler finish for as long as Options::shutdown_grace says") {
  std::optional<WebSite> site;
  shop::Gate gate;
  web::Routes routes;
  routes.post("/api/pay", web::anyone, [wait = gate.waiter()](web::Request& request) {
    wait();
    request.as_application().call(nothing());
  });
  site.emplace(routes, Commands(), WebSite::Settings{.change = [](Options& all) { all.shutdown_grace = 1min; }});
  shop::Connection client(*site, "POST", "/api/pay");
  REQUIRE(gate.holds(1));
  auto closed = std::async(std::launch::async, [&] { return site->db().close().has_value(); });
  CHECK(closed.wait_for(2 * Options().shutdown_grace) == std::future_status::timeout);
  gate.open();
  CHECK(status_of(client.head()) == 204);
  CHECK(closed.get());
}

TEST_CASE("close() logs that a handler has outlived Options::shutdown_grace") {
  std::optional<WebSite> site;
  shop::Gate gate;
  web::Routes routes;
  routes.post("/api/pay", web::anyone, [wait = gate.waiter()](web::Request&) { wait(); });
  site.emplace(routes, Commands(), WebSite::Settings{.change = [](Options& all) { all.shutdown_grace = 1ms; }});
  const shop::Connection client(*site, "POST", "/api/pay");
  REQUIRE(gate.holds(1));
  auto closed = std::async(std::launch::async, [&] { return site->db().close().has_value(); });
  CHECK(eventually([&] { return !site->logged("shutdown_grace").empty(); }));
  gate.open();
  CHECK(closed.get());
}

}  // namespace
}  // namespace flotilla::test::web_traffic
