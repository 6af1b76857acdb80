// The routes of an application, through real sockets.
#include <list>
#include <set>
#include <stdexcept>
#include <thread>

#include "flotilla/detail/host.hpp"
#include "flotilla/model/sign_ins.hpp"
#include "flotilla/replay.hpp"
#include "flotilla/routes.hpp"
#include "lib/http/shop.hpp"

namespace flotilla::test::routed {
namespace {

using namespace std::chrono_literals;
using shop::bearer;
using web::Request;

enum class Mood : std::uint8_t { calm, cross };
struct Note {
  std::string text;
  Mood mood = Mood::calm;
  std::optional<LogTime> due;
};

constexpr Command<std::size_t()> count_up{"count_up"};
constexpr auto hello = [](Request&) { return web::Response{200, "hello"}; };

template <class... Arguments>
constexpr bool can_add = requires(web::Routes routes, Arguments... given) {
  routes.get("/api", given...);
};
static_assert(can_add<web::Access, decltype(hello)> && !can_add<decltype(hello)>);
static_assert(!std::is_default_constructible_v<web::Access>);

Commands counting(const std::function<void()>& pause = [] {}) {
  return shop::commands().add(count_up, [pause](WriteTxn& txn) {
    pause();
    const std::string marks = std::string(txn.table("t").get("count").value_or("")) + 'x';
    txn.table("t").put("count", marks);
    return marks.size();
  });
}

class Site : public HttpServer {
 public:
  explicit Site(const web::Routes& routes, HttpOptions http = {}, const std::function<void(Options&)>& change = {},
                Commands commands = counting(), const Address& join = {})
      : HttpServer(std::move(http), 64U << 20, std::move(commands), join,
                   {[&](Options& options) {
                      options.command_timeout = 10min;
                      if (change) change(options);
                    },
                    [&](DB& db, HttpOptions given) { return serve_http(db, std::move(given), routes); }}) {}

  std::string sign_in(const std::string& user, const std::string& issuer = "web") {
    const model::Rights rights{.commands = {"whoami", "count_up"}, .queries = {"find"}};
    return model::issue_sign_in(db(), {issuer, rights}, user, 1h).value().token;
  }
  /// Returns the status and the body.
  std::string brief(std::string_view method, std::string_view target, std::string_view headers = {},
                    std::string_view body = {}) {
    const std::string answer = ask(method, target, body, headers);
    return std::to_string(status_of(answer)) + ' ' + body_of(answer);
  }
};

void expect(const std::string& brief, std::string_view status, std::string_view cause = {}) {
  CHECK_MESSAGE((brief.starts_with(status) && has(brief, cause)), brief, " instead of ", std::string(status), " ",
                std::string(cause));
}

TEST_CASE("routes: a request reaches the most specific route, with typed parameters") {
  web::Routes routes;
  routes.get("/api/n/{id}", web::anyone, [](Request& request) {
    return std::tuple(request.path<std::uint8_t>("id"), request.parameter<int>("limit", 20),
                      request.parameter<std::optional<Mood>>("mood"));
  });
  routes.get("/api/n/new", web::anyone, hello).remove("/api/n/{id}", web::anyone, [](Request&) {});
  routes.get("/api/a/b/{text}", web::anyone,
             [](Request& request) { return request.path("text") + request.parameter("q"); });
  routes.get("/api/time", web::anyone, [](Request& request) { return request.parameter<LogTime>("t"); });
  Site site(routes);
  expect(site.brief("GET", "/api/time?t=2026-01-01T02:00:00+02:00"), "400", "%2B");
  expect(site.brief("GET", "/api/time?t=2026-01-01T02:00:00%2B02:00"), "200", "2026-01-01T00:00:00");
  CHECK(site.brief("GET", "/api/n/7") == "200 [7,20,null]");
  CHECK(site.brief("GET", "/api/n/7?limit=-3&mood=cross&other=1") == R"(200 [7,-3,"cross"])");
  CHECK(site.brief("GET", "/api/n/new") == "200 hello");
  CHECK(site.brief("HEAD", "/api/n/new") == "200 ");
  CHECK(site.brief("DELETE", "/api/n/new") == "204 ");
  CHECK(site.brief("GET", "/api/a/b/%22x%2Fy+%22?q=007+null") == R"(200 "\"x/y+\"007 null")");
  expect(site.brief("GET", "/api/n/256"), "400", "the parameter `id` must be");
  expect(site.brief("GET", "/api/n/7?limit=3x"), "400", "the parameter `limit` must be");
  expect(site.brief("GET", "/api/n/7?mood=glad"), "400", "cross");
  expect(site.brief("GET", "/api/n/7?mood=9"), "400", "cross");
  expect(site.brief("GET", "/api/n/7?limit=1&limit=2"), "400", "more than once");
  expect(site.brief("GET", "/api/a/b/x"), "400", "`q` is missing");
  expect(site.brief("GET", "/api/a/b/%ff?q"), "400", "UTF-8");
  expect(site.brief("GET", "/api/n/7?limit=%"), "400", "malformed");
  for (const char* path : {"/api", "/api/n/", "/api/n/7/", "/api/n%2F7", "/api/../tables"})
    expect(site.brief("GET", path), "404");
  CHECK(header_of(site.ask("PATCH", "/api/n/7"), "Allow") == "GET, HEAD, DELETE");
}

TEST_CASE("routes: bodies are typed JSON of a limited size") {
  web::Routes routes;
  routes.body_bytes_max = 100'000;
  routes.put("/api/note", web::anyone, [](Request& request) { return request.body<Note>(); });
  routes.patch("/api/note", web::anyone, [](Request& request) {
    return web::json_field("note", request.body<std::optional<Note>>("note"), 201);
  });
  Site site(routes);
  const auto put = [&](std::string_view body) { return site.brief("PUT", "/api/note", "", body); };
  const std::string note = R"({"text":"a","mood":"cross","due":"2026-02-18T03:22:56.637Z"})";
  CHECK(put(note) == "200 " + note);
  CHECK(site.brief("PATCH", "/api/note", "", "{}") == R"(201 {"note":null})");
  expect(put(""), "400", "the body must be JSON");
  expect(put(R"({"text":"a"})"), "400", "lacks the field");
  expect(put(R"({"text":"a","mood":9})"), "400", "body.mood must be");
  expect(put(std::string(40'000, '[') + std::string(40'000, ']')), "400");
  const std::string head = "PUT /api/note HTTP/1.1\r\nHost: localhost\r\n";
  CHECK(status_of(site.raw(head + "Content-Length: 100001\r\n\r\n")) == 413);
  CHECK(status_of(site.raw(head + "Transfer-Encoding: chunked\r\n\r\n186a1\r\nxx")) == 413);

  const std::string more = R"({"note":{"text":"a","mood":"calm","x":[1]},"y":2})";
  expect(site.brief("PATCH", "/api/note", "", more), "400", "unknown field");
  routes.ignores_unknown_fields = true;
  CHECK(Site(routes).brief("PATCH", "/api/note", "", more) == R"(201 {"note":{"text":"a","mood":"calm","due":null}})");
}

TEST_CASE("routes: each kind of access admits only its clients") {
  web::Routes routes;
  const auto who = [](Request& request) {
    return web::Response{200, std::string(request.caller()) + '/' + request.user()};
  };
  routes.get("/api/0", web::anyone, who).get("/api/1", web::optional_sign_in("web"), who);
  routes.get("/api/2", web::signed_in("web"), who)
      .get("/api/3", web::any_token, who)
      .get("/api/4", web::administrators, who);
  Site site(routes, {.token = "root"});
  const auto statuses = [&](const std::string& header) {
    std::string all;
    for (int route = 0; route < 5; ++route)
      all += site.brief("GET", "/api/" + std::to_string(route), header).substr(0, 4);
    return all;
  };
  const std::string alice = site.sign_in("alice");
  CHECK(statuses("") == "200 200 401 401 401 ");
  CHECK(statuses("Authorization: Basic bWU6cm9vdA==\r\n") == "200 200 401 401 401 ");  // me:root
  CHECK(statuses(bearer("wrong")) == "200 401 401 401 401 ");
  CHECK(statuses(bearer(alice)) == "200 200 200 200 403 ");
  CHECK(statuses(bearer(site.sign_in("alice", "webs"))) == "200 403 403 200 403 ");
  CHECK(statuses(bearer(model::create_token(site.db(), "ops", {.administer = true}).value())) ==
        "200 403 403 200 200 ");
  CHECK(statuses(bearer("root")) == "200 403 403 200 200 ");
  CHECK(site.brief("GET", "/api/0", bearer(alice)) == "200 (visitor)/");
  CHECK(site.brief("GET", "/api/1", "Authorization: Token " + alice + "\r\n") == "200 web:alice/alice");
  CHECK(header_of(site.ask("GET", "/api/2"), "WWW-Authenticate") == "Bearer");
  expect(site.brief("GET", "/status", bearer("root")), "200");

  shop::Connection slow(site);
  slow.send("GET /api/2 HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 1\r\n" + bearer(alice) + "\r\n");
  CHECK(status_of(slow.head()) == 100);
  REQUIRE(model::end_sign_in(site.db(), alice));
  slow.send("x");
  CHECK(status_of(slow.head()) == 401);
  CHECK(statuses(bearer(alice)) == "200 401 401 401 401 ");
}

TEST_CASE("routes: calls have the rights of the client, and a public route opens nothing else") {
  web::Routes routes;
  const web::Access maybe = web::optional_sign_in("web");
  routes.allow_visitors(shop::whoami);
  routes.post("/api/who", maybe, [](Request& request) { return request.call(shop::whoami()); });
  routes.post("/api/add", maybe, [](Request& request) { return request.try_call(add(1, 2)); });
  routes.put("/api/count", web::anyone, [](Request& request) { return request.call(count_up()); });
  routes.get("/api/letters", maybe, [](Request& request) { return request.query(shop::letters(2)); });
  routes.get("/api/own", maybe, [](Request& request) {
    return request.as_application().query(shop::letters(request.as_application().call(add(1, 2))));
  });
  routes.get("/api/admin", web::administrators, hello);
  Site site(routes);
  const std::string alice = bearer(site.sign_in("alice"));
  expect(site.brief("POST", "/api/add"), "401", "allow_visitors");
  expect(site.brief("GET", "/api/letters"), "401", "allow_visitors");
  expect(site.brief("PUT", "/api/count", alice), "401", "ignores tokens");
  expect(site.brief("POST", "/api/add", alice), "403");
  expect(site.brief("GET", "/api/letters", alice), "403");
  CHECK(site.brief("GET", "/api/own", alice) == R"(200 "xxx")");
  expect(site.brief("GET", "/api/admin"), "401");
  expect(site.brief("GET", "/tables"), "401", "--http-token");
  expect(site.brief("GET", "/tables", alice), "200");
  expect(site.brief("GET", "/healthz"), "200");

  shop::Connection proxy(site, "POST", "/api/who", alice);
  proxy.until("\r\n\r\n\"web:alice\"");
  proxy.ask("POST", "/api/who");
  CHECK(header_of(proxy.until("\""), "Content-Length") == "11");
  proxy.until("(visitor)\"");
  proxy.ask("POST", "/commands/whoami");
  CHECK(status_of(proxy.head()) == 401);

  // The port still counts a visitor among the clients without a token, which may send no body elsewhere.
  shop::Connection visitor(site, "POST", "/api/who", "", "body");
  visitor.until("(visitor)\"");
  visitor.ask("GET", "/healthz", "", "body");
  CHECK(status_of(visitor.head()) == 413);
}

TEST_CASE("routes: an Idempotency-Key covers each command, and belongs to its client") {
  web::Routes routes;
  routes.allow_visitors(count_up).post("/api/count", web::optional_sign_in("web"), [](Request& request) {
    return std::vector{request.call(count_up()), request.call(count_up()), request.as_application().call(count_up())};
  });
  routes.put("/api/count", web::signed_in("web"), [](Request& request) { return request.call(count_up()); });
  Site site(routes);
  const std::string key = "Idempotency-Key: k\r\n";
  CHECK(site.db().call(count_up(), {.request_id = "k"}).value() == 1);
  for (int attempt = 0; attempt < 2; ++attempt) {
    CHECK(site.brief("POST", "/api/count", key + bearer(site.sign_in("alice"))) == "200 [2,3,4]");
    CHECK(site.brief("POST", "/api/count", key + bearer(site.sign_in("bob"))) == "200 [5,6,7]");
    CHECK(site.brief("POST", "/api/count", key, "one") == "200 [8,9,10]");
    CHECK(site.brief("POST", "/api/count", key, "two") == "200 [11,12,13]");
  }
  expect(site.brief("POST", "/api/count", key + key), "400", "Idempotency-Key");
  CHECK(site.brief("POST", "/api/count") == "200 [14,15,16]");
  CHECK(site.brief("PUT", "/api/count", key + bearer(site.sign_in("alice"))) == "200 17");
}

TEST_CASE("routes: a follower that lags answers with old data only if the client of a GET asks for that") {
  web::Routes routes;
  const auto wanted = shop::find({"t", "count"});
  const auto marks = [&](Request& request) { return request.query(wanted).value; };
  routes.allow_visitors(shop::find, count_up)
      .get("/api/marks", web::anyone, marks)
      .post("/api/marks", web::anyone, marks);
  routes.get("/api/own", web::anyone, [&](Request& request) { return request.as_application().query(wanted).value; });
  routes.post("/api/count", web::anyone, [](Request& request) { request.call(count_up()); });
  std::optional<Site> leader;
  std::optional<Site> second;  // it makes a majority with the leader, so that the follower can lag
  std::optional<Site> follower;
  shop::Gate gate;
  leader.emplace(routes);
  const auto never_campaigns = [](Options& options) { options.election_timeout = 60s; };
  second.emplace(routes, HttpOptions(), never_campaigns, counting(), leader->address());
  follower.emplace(routes, HttpOptions(), never_campaigns, counting(gate.waiter()), leader->address());
  const std::string index = header_of(leader->ask("POST", "/api/count"), "Flotilla-Index");
  REQUIRE(gate.holds(1));
  std::list<shop::Connection> current;
  for (int run = 0; run < 2; ++run) {
    current.emplace_back(*follower, "GET", "/api/marks");
    current.emplace_back(*follower, "GET", "/api/marks?consistency=at_least:" + index);
    current.emplace_back(*follower, "POST", "/api/marks?consistency=local");
    current.emplace_back(*follower, "GET", "/api/own?consistency=local");
    expect(follower->brief("GET", "/api/marks?consistency=local"), "404");
  }
  gate.open();
  for (shop::Connection& one : current) CHECK(status_of(one.head()) == 200);
  expect(follower->brief("GET", "/api/marks?consistency=at_least:999999"), "400", "no entry 999999");
  expect(follower->brief("GET", "/api/marks?consistency=soon"), "400", "consistency is");
}

TEST_CASE("routes: each way to fail has its status, and an exception reaches only the log") {
  web::Routes routes;
  const auto route = [&](const char* name, web::Handler handler) {
    routes.get(std::string("/api/") + name, web::anyone, std::move(handler));
  };
  route("tea", [](Request&) { web::refuse(418, "no coffee"); });
  route("missing", [](Request&) { model::raise(model::Missing{}); });
  route("twice", [](Request&) -> Result<void> { return model::reject(model::Duplicate{}); });
  route("early", [](Request&) { return Result<int>(model::reject(model::NotReady{})).value(); });
  route("half", [](Request& request) {
    request.as_application().call(count_up());
    web::refuse(Error(Errc::no_leader));
  });
  route("bug", [](Request&) { throw std::runtime_error("private"); });
  route("typo", [](Request& request) { return request.path("id"); });
  route("reply", [](Request& request) {
    return web::Response{request.parameter<unsigned>("status", 200), "x"}.with_header(request.parameter("name", "A"),
                                                                                      request.parameter("value", "1"));
  });
  routes.get("/api/admin", web::administrators, hello);
  std::atomic<bool> is_logged = false;
  Site site(routes, {}, [&](Options& options) {
    options.log_sink = [&](LogLevel, std::string_view line) {
      if (line.ends_with("the route GET /api/bug has failed: private")) is_logged = true;
    };
  });
  expect(site.brief("GET", "/api/tea"), "418", R"({"error":"no coffee"})");
  expect(site.brief("GET", "/api/missing"), "404", R"("name":"missing")");
  expect(site.brief("GET", "/api/twice"), "409");
  expect(site.brief("GET", "/api/early"), "503");
  expect(site.brief("GET", "/api/half"), "504", "may have taken effect");
  CHECK_FALSE(has(site.ask("GET", "/api/bug"), "private"));
  CHECK(eventually([&] { return is_logged.load(); }));
  CHECK(header_of(site.ask("GET", "/api/reply?name=Cache-Control&value=public"), "Cache-Control") == "public");
  for (const char* wrong : {"bug", "typo", "reply?value=a%0D%0AB:+c", "reply?name=a:b", "reply?name=content-length",
                            "reply?status=100", "reply?status=204"})
    expect(site.brief("GET", std::string("/api/") + wrong), "500");

  routes.on_error = [](const Error& error, const web::Response& usual) {
    if (usual.status == 409) throw std::runtime_error("a bug");
    return web::Response{usual.status + 1, "own: " + error.message()};
  };
  Site own(routes, {.body_bytes_max = 1});
  CHECK(own.brief("GET", "/api/tea") == "419 own: no coffee");
  expect(own.brief("GET", "/api/admin"), "402 own");
  expect(own.brief("GET", "/api/nothing"), "405 own");
  expect(own.brief("GET", "/api/tea", "", "xx"), "414 own");
  expect(own.brief("GET", "/api/twice"), "409 {");
}

TEST_CASE("routes: their origins may call them, and no built-in route") {
  web::Routes routes;
  routes.origins = {"HTTPS://Shop.example:443"};
  routes.get("/api/open", web::anyone, hello).patch("/api/closed", web::any_token, hello);
  const std::string listed = "Origin: https://shop.example\r\n";
  const std::string foreign = "Origin: https://other.example\r\n";
  const auto shared = [](const std::string& answer) {
    return answer.substr(9, 4) + header_of(answer, "Access-Control-Allow-Origin");
  };
  Site site(routes, {.origins = {"https://ops.example"}});
  const std::string preflight = site.ask("OPTIONS", "/api/closed", "", listed);
  CHECK(shared(preflight) == "204 https://shop.example");
  CHECK(has(header_of(preflight, "Access-Control-Allow-Methods"), "PATCH"));
  CHECK(has(header_of(preflight, "Access-Control-Allow-Headers"), "Authorization"));
  CHECK(shared(site.ask("PATCH", "/api/closed", "", listed)) == "401 https://shop.example");
  CHECK(shared(site.ask("GET", "/api/open", "", "Origin: https://ops.example\r\n")) == "200 https://ops.example");
  CHECK(shared(site.ask("GET", "/api/open", "", foreign)) == "403 ");
  CHECK(shared(site.ask("OPTIONS", "/api/open", "", foreign)) == "403 ");
  CHECK(header_of(site.ask("GET", "/api/open"), "Vary") == "Origin");
  routes.origins = {"*"};
  Site open(routes, {.token = "root"});
  CHECK(shared(open.ask("GET", "/api/open", "", foreign)) == "200 *");
  CHECK(shared(open.ask("GET", "/tables", "", foreign + bearer("root"))) == "403 ");
}

TEST_CASE("routes: a visitor is a caller of its own, and gets the results that were remembered without one") {
  static constexpr Command<std::string()> name_caller{"name_caller"};
  web::Routes routes;
  routes.allow_visitors(name_caller).post("/api/who", web::anyone, [](Request& request) {
    return web::Response{200, request.call(name_caller()) + std::string(request.caller())};
  });
  Site site(routes, {}, {}, counting().add(name_caller, [](WriteTxn& txn) { return std::string(txn.caller()); }));
  CHECK(site.brief("POST", "/api/who") == "200 (visitor)(visitor)");
  CHECK_FALSE(model::create_token(site.db(), model::visitor, {}));

  // Release 1.3 logged a visitor's call as one of the application.
  CHECK(site.db().call(count_up(), {.request_id = "#old"}) == 1U);
  CHECK(site.db().call(count_up(), {.request_id = "#old", .caller = detail::visitor_caller()}) == 1U);
}

TEST_CASE("routes: visitors whose handlers block delay nobody else, and their queue is bounded") {
  std::optional<Site> site;
  shop::Gate gate;
  web::Routes routes;
  routes.threads_max = 4;
  routes.waiting_max = 2;
  routes.get("/api/wait", web::anyone, [wait = gate.waiter()](Request&) { wait(); })
      .get("/api/hello", web::any_token, hello);
  site.emplace(routes, HttpOptions{.token = "root"},
               [](Options& options) { options.service_threads = options.query_threads = 1; });
  std::list<shop::Connection> running;
  for (unsigned count = 1; count <= 2; ++count) {
    running.emplace_back(*site, "GET", "/api/wait");
    REQUIRE(gate.holds(count));
  }
  const auto ask = [&] { return status_of(site->ask("GET", "/api/wait")); };
  std::future<int> one = std::async(std::launch::async, ask);
  std::future<int> other = std::async(std::launch::async, ask);
  CHECK(eventually([&] {
    return one.wait_for(0s) == std::future_status::ready || other.wait_for(0s) == std::future_status::ready;
  }));
  for (const char* path : {"/api/hello", "/healthz", "/queries/letters?args=[1]"})
    expect(site->brief("GET", path, bearer("root")), "200");
  gate.open();
  CHECK(std::set{one.get(), other.get()} == std::set{204, 503});
  for (shop::Connection& client : running) CHECK(status_of(client.head()) == 204);
}

TEST_CASE("routes: close() waits for a handler, whose calls fail meanwhile") {
  std::atomic<bool> has_ended = false;
  std::optional<Site> site;
  shop::Gate gate;
  web::Routes routes;
  routes.post("/api/close", web::anyone, [](Request& request) { return request.as_application().db().close(); });
  routes.post("/api/wait", web::anyone, [&has_ended, wait = gate.waiter()](Request& request) {
    wait();
    has_ended = !request.as_application().try_call(count_up()) &&
                !request.as_application().try_query(shop::letters(1)) && request.raw_body() == "body";
  });
  site.emplace(routes);
  CHECK(header_of(site->ask("POST", "/api/close"), "Flotilla-Error") == "would_deadlock");
  shop::Connection client(*site, "POST", "/api/wait", "", "body");
  REQUIRE(gate.holds(1));
  auto closed = std::async(std::launch::async, [&] { return site->db().close() && has_ended; });
  CHECK(eventually([&] { return !site->db().read(); }));
  CHECK(closed.wait_for(100ms) == std::future_status::timeout);
  gate.open();
  CHECK(closed.get());
}

TEST_CASE("routes: close() starts no handler for a request that still waits") {
  std::atomic<int> runs = 0;
  web::Routes routes;
  routes.threads_max = 1;
  routes.post("/api/work", web::anyone, [&runs](Request& request) {
    ++runs;
    while (request.as_application().try_call(nothing())) std::this_thread::sleep_for(5ms);
  });
  Site site(routes);
  const shop::Connection one(site, "POST", "/api/work");
  const shop::Connection other(site, "POST", "/api/work");
  REQUIRE(eventually([&] { return runs > 0; }));
  expect(site.brief("GET", "/healthz"), "200");
  CHECK(site.db().close());
  CHECK(runs == 1);
}

TEST_CASE("routes: malformed and conflicting ones are refused before a member starts") {
  const auto verdict = [](std::initializer_list<const char*> paths) {
    web::Routes routes;
    for (const char* path : paths) routes.get(path, web::anyone, hello);
    const Result<void> valid = routes.check();
    return valid ? "valid" : valid.error().message();
  };
  CHECK(verdict({"/api/tables/{a}", "/api/{b}/{a}", "/api", "/robots.txt"}) == "valid");
  for (const char* path : {"", "api", "/", "/{any}"}) expect(verdict({path}), "the route", "must begin");
  for (const char* path : {"/api/", "/api/:id", "/api/{}", "/api/{a}.json", "/api/..", "/api?a", "/api/*"})
    expect(verdict({path}), "the route", "has the part");
  for (const char* path : {"/readyz", "/tables/mine", "/status/a/b/c"})
    expect(verdict({path}), "the route", "built-in route GET");
  expect(verdict({"/api/{a}/{a}"}), "the route", "twice");
  expect(verdict({"/api/{a}", "/api/{b}"}), "the route GET /api/{b} conflicts with GET /api/{a}");
  expect(verdict({"/api/{a}/x", "/api/y/{b}"}), "the route", "conflicts");
  CHECK_FALSE(web::Routes().get("/api", web::signed_in(""), hello).check());

  const TempDir directory;
  std::array<std::string, 5> texts = {"site", "serve", directory / "data", "--listen", "127.0.0.1:0"};
  std::vector<char*> words;
  for (std::string& text : texts) words.push_back(text.data());
  CHECK(run_command_line(5, words.data(), {}, web::Routes().get("/metrics", web::anyone, hello)) == 1);
  CHECK_FALSE(std::filesystem::exists(texts[2]));
  // The overloads leave the calls of older programs unambiguous.
  static_assert(std::is_same_v<decltype(run_command_line(0, nullptr, {})), int>);
  static_assert(std::is_same_v<decltype(serve_http(std::declval<DB&>(), {})), Result<void>>);
}

TEST_CASE("a listed host is accepted also if it is written with a port or as a URL") {
  HttpServer server({.hosts = {"a.example:7481", "https://b.example/", " c.example"}});
  const auto status = [&](const std::string& host) {
    return status_of(server.raw("GET /tables HTTP/1.1\r\nHost: " + host + "\r\n\r\n"));
  };
  for (const char* host : {"a.example:7481", "a.example", "b.example", "c.example:1"}) CHECK(status(host) == 200);
  for (const char* host : {"d.example:7481", "https"}) CHECK(status(host) == 421);
}

}  // namespace
}  // namespace flotilla::test::routed
