// The HTTP server, from outside: each request goes through a real socket.
#include "lib/http_server.hpp"

#include <chrono>
#include <fstream>
#include <string>
#include <thread>
#include <vector>

#include <nlohmann/json.hpp>

#include "flotilla/call_json.hpp"
#include "http/request/text.hpp"
#include "support/eventually.hpp"
#include "support/program.hpp"

using namespace flotilla;
using namespace flotilla::test;
using namespace std::chrono_literals;
using Server = HttpServer;

TEST_CASE("values are stored, read and removed over HTTP") {
  Server server;
  CHECK(status_of(server.ask("PUT", "/tables/t/a%2Fkey", "90")) == 204);
  const std::string read = server.ask("GET", "/tables/t/a/key");
  CHECK(status_of(read) == 200);
  CHECK(body_of(read) == "90");
  CHECK(header_of(read, "ETag") == http::etag("90"));
  CHECK(!header_of(read, "Flotilla-Index").empty());
  CHECK(server.db().get("t", "a/key").value() == "90");
  CHECK(body_of(server.ask("HEAD", "/tables/t/a/key")).empty());
  CHECK(has(server.ask("GET", "/tables"), R"([{"name":"t","rows":1}])"));
  CHECK(status_of(server.ask("DELETE", "/tables/t/a/key")) == 204);
  CHECK(status_of(server.ask("GET", "/tables/t/a/key")) == 404);
  CHECK(status_of(server.ask("DELETE", "/tables/t/a/key")) == 404);
  const std::string zeros("\0\xff\r\n", 4);
  CHECK(status_of(server.ask("PUT", "/tables/t/binary%00", zeros)) == 204);
  CHECK(body_of(server.ask("GET", "/tables/t/binary%00")) == zeros);
}

TEST_CASE("conditional writes take effect only if the condition holds") {
  Server server;
  CHECK(status_of(server.ask("PUT", "/tables/t/k", "1", "If-None-Match: *\r\n")) == 204);
  CHECK(status_of(server.ask("PUT", "/tables/t/k", "2", "If-None-Match: *\r\n")) == 412);
  CHECK(status_of(server.ask("PUT", "/tables/t/k", "2", "If-Match: \"other\"\r\n")) == 412);
  CHECK(status_of(server.ask("PUT", "/tables/t/k", "2", "If-Match: " + http::etag("1") + "\r\n")) == 204);
  CHECK(status_of(server.ask("DELETE", "/tables/t/k", "", "If-Match: " + http::etag("1") + "\r\n")) == 412);
  CHECK(status_of(server.ask("DELETE", "/tables/t/k", "", "If-Match: *\r\n")) == 204);
  CHECK(status_of(server.ask("PUT", "/tables/t/k", "3", "If-Match: *\r\n")) == 412);
  // A client that got no answer sends the same request again.
  CHECK(status_of(server.ask("PUT", "/tables/t/n", "1")) == 204);
  const std::string once = "If-Match: " + http::etag("1") + "\r\nIdempotency-Key: increment\r\n";
  CHECK(status_of(server.ask("PUT", "/tables/t/n", "2", once)) == 204);
  CHECK(status_of(server.ask("PUT", "/tables/t/n", "2", once)) == 204);
}

TEST_CASE("a partial write and an empty request id are refused") {
  Server server;
  CHECK(status_of(server.ask("PUT", "/tables/t/k", "1", "Content-Range: bytes 0-0/5\r\n")) == 400);
  CHECK(status_of(server.ask("PUT", "/tables/t/k", "1", "Idempotency-Key:\r\n")) == 400);
  CHECK(status_of(server.ask("PUT", "/tables/t/k", "1", "Idempotency-Key: a\r\nIdempotency-Key: b\r\n")) == 400);
  CHECK(status_of(server.ask("PUT", "/tables/t/k", "1", "Content-Encoding: GZIP\r\n")) == 400);
  CHECK(status_of(server.ask("GET", "/tables/t/k")) == 404);
}

TEST_CASE("different values have different ETags, also if somebody has searched for equal ones") {
  CHECK(http::etag("8yn0iYCKYHlIj4-BwPqk") != http::etag("GReLUrM4wMqfg9yzV3KQ"));  // equal by 64 bits of FNV-1a
}

TEST_CASE("an ETag that a client does not know does not make its write unconditional") {
  Server server;
  REQUIRE(status_of(server.ask("PUT", "/tables/t/k", "1")) == 204);
  CHECK(status_of(server.ask("PUT", "/tables/t/k", "2", "If-Match:\r\n")) == 400);
  CHECK(status_of(server.ask("PUT", "/tables/t/k", "2", "If-None-Match: *, \"x\"\r\n")) == 400);
  CHECK(status_of(server.ask("PUT", "/tables/t/k", "2", "If-None-Match: \"x\", *\r\n")) == 400);
  CHECK(status_of(server.ask("PUT", "/tables/t/k", "2", "If-None-Match: \"x\", *, \"y\"\r\n")) == 400);
  CHECK(status_of(server.ask("PUT", "/tables/t/k", "2", "If-None-Match: \"x, *\r\n")) == 400);
  const std::string put = R"({"op":"put","table":"t","key":"k","value":"2"}])";
  CHECK(status_of(server.ask("POST", "/batch", R"([{"op":"no_match","table":"t","key":"k","etag":"x"},)" + put)) ==
        400);
  CHECK(has(server.ask("POST", "/batch", R"([{"op":"absent",)" + put.substr(1)), "same field twice"));
  const std::string seen = "If-Match: " + header_of(server.ask("GET", "/members"), "ETag") + "\r\n";
  CHECK(has(server.ask("PUT", "/members", R"([{"id":"1","id":"2"}])", seen), "same field twice"));
  CHECK(status_of(server.ask("POST", "/batch", "[" + put, "If-Match: \"x\"\r\n")) == 400);
  CHECK(status_of(server.ask("POST", "/commands/put", R"(["t","k","2"])", "If-None-Match: *\r\n")) == 400);
  CHECK(server.db().get("t", "k").value() == "1");
}

TEST_CASE("a batch with many conditions on one large value succeeds, although it could not hash the value for each") {
  Server server;
  REQUIRE(status_of(server.ask("PUT", "/tables/t/k", std::string(8'000'000, 'x'))) == 204);
  std::string steps = "[";
  for (int i = 0; i < 10'000; ++i) steps += R"({"op":"no_match","table":"t","key":"k","etag":"\"x\""},)";
  steps.back() = ']';
  CHECK(status_of(server.ask("POST", "/batch", steps)) == 204);
}

TEST_CASE("a request for the head of a table gets no body, so the connection can be used again") {
  Server server;
  REQUIRE(status_of(server.ask("PUT", "/tables/t/k", "1")) == 204);
  CHECK(body_of(server.ask("HEAD", "/tables/t")).empty());
  CHECK(status_of(server.ask("HEAD", "/tables/t?watch")) == 405);
}

TEST_CASE("the place of a watcher that has gone is free at once") {
  Server server;
  REQUIRE(status_of(server.ask("PUT", "/tables/t/k", "1")) == 204);
  const unsigned before = server.db().status().connections.open;
  for (int i = 0; i < 20; ++i) {
    CHECK(has(server.listen("/tables/t?watch", "", [](const std::string& heard) { return has(heard, "complete"); }),
              "reset"));
  }
  // A heartbeat, with which the member would notice it otherwise, comes after ten seconds.
  CHECK(eventually([&] { return server.db().status().connections.open <= before; }, 5s));
}

TEST_CASE("a condition may have several ETags, which are compared as RFC 9110 says") {
  Server server;
  const std::string tag = http::etag("1");
  REQUIRE(status_of(server.ask("PUT", "/tables/t/k", "1")) == 204);
  const auto ask = [&](const char* method, const std::string& headers) {
    return status_of(server.ask(method, "/tables/t/k", "1", headers));
  };
  CHECK(ask("GET", "If-None-Match: \"x\", W/" + tag + "\r\n") == 304);
  CHECK(ask("GET", "If-None-Match: \"x\"\r\nIf-None-Match: " + tag + "\r\n") == 304);
  CHECK(header_of(server.ask("GET", "/tables/t/k", "", "If-None-Match: *\r\n"), "Content-Length").empty());
  CHECK(ask("GET", "If-None-Match: \"x\"\r\n") == 200);
  CHECK(ask("GET", "If-Match: \"x\"\r\n") == 412);
  CHECK(ask("PUT", "If-Match: \"x\", " + tag + "\r\n") == 204);
  CHECK(ask("PUT", "If-Match: W/" + tag + "\r\n") == 412);  // a weak name does not stand for exactly this value
  CHECK(ask("PUT", "If-None-Match: \"x\", W/" + tag + "\r\n") == 412);
  CHECK(ask("PUT", "If-None-Match: \"x\"\r\n") == 204);
  CHECK(ask("PUT", "If-Match: unquoted\r\n") == 400);
  CHECK(ask("DELETE", "If-None-Match: *\r\n") == 412);
  CHECK(ask("DELETE", "If-Match: " + tag + "\r\nIf-None-Match: \"x\"\r\n") == 204);
}

TEST_CASE("a batch changes several tables with one log entry, or nothing") {
  Server server;
  REQUIRE(server.db().command("put", {"t", "alice", "90"}).get().has_value());
  const std::string transfer = R"([{"op":"equals","table":"t","key":"alice","value":"90"},
                                   {"op":"absent","table":"u","key":"bob"},
                                   {"op":"put","table":"t","key":"alice","value":"70"},
                                   {"op":"put","table":"u","key":"bob","value":{"base64":"/w=="}}])";
  const Index before = server.db().barrier().get().value();
  const std::string done = server.ask("POST", "/batch", transfer, "Idempotency-Key: transfer 1\r\n");
  CHECK(status_of(done) == 204);
  CHECK(header_of(done, "Flotilla-Index") == std::to_string(before.next().value));
  CHECK(server.db().get("u", "bob").value() == "\xff");
  CHECK(status_of(server.ask("POST", "/batch", transfer, "Idempotency-Key: transfer 1\r\n")) == 204);
  const std::string refused = server.ask("POST", "/batch", transfer);
  CHECK(status_of(refused) == 412);
  CHECK(has(refused, R"("step":0})"));
  CHECK(server.db().get("t", "alice").value() == "70");
  const std::string match =
      R"({"op":"match","table":"t","key":"alice","etag":"\")" + http::etag("70").substr(1, 32) + R"(\""})";
  CHECK(status_of(server.ask("POST", "/batch", "[" + match + R"(,{"op":"remove","table":"t","key":"alice"}])")) == 204);
  CHECK(server.db().get("t", "alice").value() == std::nullopt);
  for (const char* const wrong :
       {"{}", "[1]", R"([{"op":"swap","table":"t","key":"k"}])", R"([{"op":"put","table":"t","key":"k"}])",
        R"([{"op":"put","table":"t","key":"k","value":1}])", R"([{"op":"remove","table":"t","key":"k","value":"1"}])",
        R"([{"op":"put","table":"t","key":"x","value":"1"},{"op":"put","table":"t","key":"","value":"1"}])"}) {
    CAPTURE(wrong);
    CHECK(status_of(server.ask("POST", "/batch", wrong)) == 400);
  }
  CHECK(server.db().get("t", "x").value() == std::nullopt);
}

TEST_CASE("parameters that make no sense are refused with the reason") {
  Server server;
  for (const char* const target :
       {"/tables/t?limit=0", "/tables/t?limit=-1", "/tables/t?limit=99999999999999999999",
        "/tables/t?limit=", "/tables/t?limt=5", "/tables/t/k?limit=5", "/tables?prefix=a", "/tables//k",
        "/tables/t/k?consistency=at_least:", "/tables/t/k?consistency=at_least:99999999999999999999", "/status?verbose",
        "/tables?watch", "/tables/t?watch&to=b", "/members?id=1"}) {
    CAPTURE(target);
    const std::string answer = server.ask("GET", target);
    CHECK(status_of(answer) == 400);
    CHECK(has(answer, "{\"error\":\""));
  }
  CHECK(has(server.ask("GET", "/tables/t?limt=5"), "`limt`"));
  CHECK(status_of(server.ask("PUT", "/tables//k", "1")) == 400);
  CHECK(status_of(server.ask("PUT", "/tables/t/k?ttl=5", "1")) == 400);
  CHECK(status_of(server.ask("PUT", "/tables/t/" + std::string(600, 'k'), "1")) == 400);
  CHECK(status_of(server.ask("PUT", "/tables/t", "1")) == 405);
  CHECK(status_of(server.ask("GET", "/tables/t?limit=18446744073709551615&reverse=false")) == 200);
  CHECK(status_of(server.ask("GET", "/tables/t?reverse=False")) == 400);
}

TEST_CASE("ranges of a table come as JSON or line by line") {
  Server server;
  for (const char* key : {"a1", "a2", "b1"}) REQUIRE(server.db().command("put", {"t", key, "v"}).get().has_value());
  const std::string all = server.ask("GET", "/tables/t");
  CHECK(
      has(all, R"("rows":[{"key":"a1","value":"v"},{"key":"a2","value":"v"},{"key":"b1","value":"v"}],"more":false})"));
  CHECK(has(server.ask("GET", "/tables/t?limit=1&from=a2"), R"([{"key":"a2","value":"v"}],"more":true})"));
  CHECK(has(server.ask("GET", "/tables/t?limit=1&reverse"), R"([{"key":"b1","value":"v"}],"more":true})"));
  CHECK(has(server.ask("GET", "/tables/t?prefix=b"), R"([{"key":"b1","value":"v"}],"more":false})"));
  CHECK(has(server.ask("GET", "/tables/t", "", "Accept: application/x-ndjson\r\n"),
            "{\"key\":\"a1\",\"value\":\"v\"}\n{"));
  CHECK(status_of(server.ask("GET", "/tables/t?limit=x")) == 400);
  CHECK(has(server.ask("GET", "/tables/t?prefix=a&reverse&limit=1"), R"([{"key":"a2","value":"v"}],"more":true})"));
  CHECK(has(server.ask("GET", "/tables/t?prefix=a&from=a1%00"), R"([{"key":"a2","value":"v"}],"more":false})"));
  REQUIRE(server.db().command("put", {"t", "with space", "v"}).get().has_value());
  CHECK(has(server.ask("GET", "/tables/t?prefix=with+s"), R"("key":"with space")"));
}

TEST_CASE("a page has all values of its last key, because the next page begins at a key") {
  Server server;
  for (const std::string pair : {"a1", "a2", "b3"})
    REQUIRE(server.db().command("tag", {pair.substr(0, 1), pair.substr(1)}).get());
  CHECK(has(server.ask("GET", "/tables/tags?limit=1"),
            R"([{"key":"a","value":"1"},{"key":"a","value":"2"}],"more":true})"));
}

TEST_CASE("reads are as current as the request asks for") {
  Server server;
  const std::string index = header_of(server.ask("PUT", "/tables/t/k", "1"), "Flotilla-Index");
  CHECK(body_of(server.ask("GET", "/tables/t/k?consistency=local")) == "1");
  CHECK(body_of(server.ask("GET", "/tables/t/k?consistency=at_least:" + index)) == "1");
  CHECK(status_of(server.ask("GET", "/tables/t/k?consistency=newest")) == 400);
}

TEST_CASE("a read that waits for an index holds no transaction") {
  Server server;
  const int waiting = server.connect();
  const std::string_view request = "GET /tables/t/k?consistency=at_least:999999 HTTP/1.1\r\nHost: localhost\r\n\r\n";
  REQUIRE(::send(waiting, request.data(), request.size(), MSG_NOSIGNAL) > 0);
  const std::uint64_t before = server.db().metrics().reads;
  REQUIRE(test::eventually([&] { return server.db().metrics().reads > before + 50; }));
  CHECK(test::eventually([&] { return server.db().status().readers == 0; }, std::chrono::seconds(5)));
  ::close(waiting);
}

TEST_CASE("any command can be called") {
  Server server;
  CHECK(has(server.ask("POST", "/commands/put", R"(["t", "k", "v"])"), R"({"result":""})"));
  CHECK(server.db().get("t", "k").value() == "v");
  CHECK(status_of(server.ask("POST", "/commands/put", R"(["t"])")) == 400);
  CHECK(status_of(server.ask("POST", "/commands/put", "no json")) == 400);
  CHECK(status_of(server.ask("POST", "/commands/missing", "[]")) == 404);
  const std::string once = "Idempotency-Key: order 7\r\n";
  CHECK(has(server.ask("POST", "/commands/put_if_absent", R"(["t", "once", "1"])", once), R"({"result":true})"));
  CHECK(has(server.ask("POST", "/commands/put_if_absent", R"(["t", "once", "1"])", once), R"({"result":true})"));
}

TEST_CASE("a command whose result is lost does not get a status that asks for a retry") {
  Server server;
  REQUIRE(status_of(server.ask("PUT", "/tables/t/k", std::string(70'000, 'x'))) == 204);
  for (const int expected : {200, 410}) {
    CHECK(status_of(server.ask("POST", "/commands/compare_and_swap", R"(["t", "k", "a", "b"])",
                               "Idempotency-Key: 1\r\n")) == expected);
  }
}

TEST_CASE("a watcher hears the content of a table and then its changes, also after a new connection") {
  Server server;
  REQUIRE(server.db().command("put", {"t", "a", "1"}).get().has_value());
  const auto watch = [&](const std::string& headers, std::string_view until) {
    const int descriptor = server.connect();
    const std::string request = "GET /tables/t?watch HTTP/1.1\r\nHost: localhost\r\n" + headers + "\r\n";
    REQUIRE(::send(descriptor, request.data(), request.size(), MSG_NOSIGNAL) > 0);
    std::string heard;
    char part[4096];
    bool changed = false;
    for (ssize_t got = 0; !has(heard, until) && (got = ::recv(descriptor, part, sizeof part, 0)) > 0;) {
      heard.append(part, got);
      if (!changed && has(heard, "event: complete")) {
        changed = true;
        REQUIRE(server.db().command("put", {"t", "b", "2"}).get().has_value());
      }
    }
    ::close(descriptor);
    return heard;
  };
  const std::string first = watch("", R"({"key":"b","value":"2"})");
  CHECK(has(first, "event: reset\n"));
  CHECK(has(first, R"({"key":"a","value":"1"})"));
  const std::size_t id = first.rfind("id: ") + 4;
  const std::string last = first.substr(id, first.find('\n', id) - id);
  REQUIRE(server.db().command("put", {"t", "c", "3"}).get().has_value());
  const std::string second = watch("Last-Event-ID: " + last + "\r\n", R"({"key":"c","value":"3"})");
  CHECK(!has(second, "event: reset"));
  CHECK(!has(second, R"("key":"b")"));
}

TEST_CASE("a watcher that was cut off within a command hears all of it again") {
  Server server;
  const int descriptor = server.connect();
  const std::string_view request = "GET /tables/pairs?watch HTTP/1.1\r\nHost: localhost\r\n\r\n";
  REQUIRE(::send(descriptor, request.data(), request.size(), MSG_NOSIGNAL) > 0);
  std::string heard;
  char part[4096];
  bool asked = false;
  for (ssize_t got = 0; !has(heard, R"({"key":"b")") && (got = ::recv(descriptor, part, sizeof part, 0)) > 0;) {
    heard.append(part, got);
    if (!asked && has(heard, "event: complete")) {
      asked = true;
      REQUIRE(server.db().command("two", {}).get().has_value());
    }
  }
  ::close(descriptor);
  CHECK(has(heard, "event: reset\nid: reset\n"));
  CHECK(has(heard, "event: put\ndata: {\"key\":\"a\""));  // no id
  CHECK(has(heard, "event: put\nid: "));
}

TEST_CASE("a watcher that hears of no change for long can continue, because heartbeats move its position") {
  HttpOptions options;
  options.heartbeat = 10ms;
  Server server(options, 10'000);
  REQUIRE(server.db().command("put", {"t", "k", "1"}).get().has_value());
  const std::string first = server.listen("/tables/t?watch", {}, [&](const std::string& heard) {
    const std::size_t complete = heard.find("event: complete");
    if (complete == std::string::npos) return false;
    if (server.db().get("other", "k").value()) {
      const Index newest = server.db().read().value().index();
      return has(heard.substr(heard.rfind("id: ")), "-" + std::to_string(newest.value) + "-");
    }
    // Other tables change more than the member remembers.
    for (int i = 0; i < 50; ++i) {
      REQUIRE(server.db().command("put", {"other", "k", std::string(1000, 'x')}).get().has_value());
    }
    return false;
  });
  const std::size_t id = first.rfind("id: ") + 4;
  const std::string last = "Last-Event-ID: " + first.substr(id, first.find('\n', id) - id) + "\r\n";
  REQUIRE(server.db().command("put", {"t", "k", "2"}).get().has_value());
  const std::string second = server.listen("/tables/t?watch", last, [](const std::string& heard) {
    return has(heard, "event: reset") || has(heard, R"({"key":"k","value":"2"})");
  });
  CHECK(!has(second, "event: reset"));
}

TEST_CASE("a backup that was downloaded can be restored") {
  Server server;
  REQUIRE(server.db().command("put", {"t", "k", std::string(300'000, 'v')}).get().has_value());
  std::ofstream(server.path("backup"), std::ios::binary) << joined_body_of(server.ask("GET", "/backup"));
  CHECK(flotilla_program("verify " + server.path("backup")).status == 0);
  const Ran restored = flotilla_program("restore " + server.path("backup") + " " + server.path("restored"));
  CAPTURE(restored.output);
  CHECK(restored.status == 0);
  // A backup that the application keeps holds up no other.
  const auto backup = server.db().backup().get();
  REQUIRE(backup.has_value());
  CHECK(status_of(server.ask("GET", "/backup")) == 200);
}

TEST_CASE("members are added, promoted and removed with the refusals of the database") {
  Server server;
  const std::string other = R"({"id":"00000000000000ab","address":"127.0.0.1:1"})";
  CHECK(status_of(server.ask("POST", "/members", other)) == 204);
  CHECK(has(server.ask("GET", "/members"), R"("id":"00000000000000ab")"));
  CHECK(status_of(server.ask("DELETE", "/members/ab")) == 204);
  CHECK(!has(server.ask("GET", "/members"), R"("id":"00000000000000ab")"));
  CHECK(has(server.ask("POST", "/members", other), "removed"));  // its id is never used again
  const std::string own = nlohmann::json::parse(body_of(server.ask("GET", "/members")))[0]["id"];
  CHECK(status_of(server.ask("DELETE", "/members/" + own)) == 400);  // the last voter
  CHECK(status_of(server.ask("POST", "/members/" + own + "/promote")) == 204);
  CHECK(status_of(server.ask("POST", "/transfer")) == 400);
  for (const char* const wrong : {"/members/xyz", "/members/0", "/members/123456789012345678"})
    CHECK(status_of(server.ask("DELETE", wrong)) == 400);
  CHECK(status_of(server.ask("POST", "/members", "{}")) == 400);
  CHECK(status_of(server.ask("POST", "/members/ab/demote")) == 404);
  CHECK(status_of(server.ask("GET", "/members/ab")) == 405);
}

TEST_CASE("a change of members needs an id in its path, and the whole name of its method") {
  Server server;
  CHECK(status_of(server.ask("POST", "/members//promote")) == 404);
  CHECK(status_of(server.ask("GE", "/members", R"({"id":"ab","address":"127.0.0.1:1"})")) == 405);
}

TEST_CASE("operators and monitoring get what they need") {
  Server server;
  CHECK(body_of(server.ask("GET", "/healthz")) == "ok\n");
  CHECK(body_of(server.ask("GET", "/readyz")) == "ok\n");
  CHECK(has(server.ask("GET", "/status"), R"("role":"leader")"));
  CHECK(has(server.ask("GET", "/members"), R"("voter":true)"));
  CHECK(has(server.ask("GET", "/metrics"), "flotilla_is_leader 1\n"));
  CHECK(status_of(server.ask("GET", "/nothing")) == 404);
}

TEST_CASE("the status page shows what the member says") {
  Server server;
  REQUIRE(server.db().command("put", {"t", "a", "1"}).get().has_value());
  const std::string page = server.ask("GET", "/");
  CHECK(status_of(page) == 200);
  CHECK(has(page, "default-src 'none'"));
  CHECK(page.size() < 60'000);
  CHECK(has(server.ask("GET", "/status/files/console.js"), "Content-Type: text/javascript"));
  CHECK(status_of(server.ask("GET", "/status/files/absent.js")) == 404);
  CHECK(has(server.ask("GET", "/status/timers?jobs=7"), R"("jobs":{"items":[],"total":0,)"));
  CHECK(status_of(server.ask("GET", "/status/timers?jobs=seven")) == 400);
  const int descriptor = server.connect();
  const std::string_view request = "GET /status/events HTTP/1.1\r\nHost: localhost\r\n\r\n";
  REQUIRE(::send(descriptor, request.data(), request.size(), MSG_NOSIGNAL) > 0);
  std::string heard;
  char part[4096];
  for (ssize_t got = 0; !has(heard, "\"events\":[") && (got = ::recv(descriptor, part, sizeof part, 0)) > 0;) {
    heard.append(part, got);
  }
  ::close(descriptor);
  CHECK(has(heard, "event: history\ndata: ["));
  CHECK(has(heard, R"("verdict":{"state":"healthy")"));
  CHECK(has(heard, R"("role":"leader")"));
}

TEST_CASE("brackets do not turn a host name into an IP address") {
  Server server;
  const auto status_for = [&](const std::string& host) {
    return status_of(server.raw("GET /tables HTTP/1.1\r\nConnection: close\r\nHost: " + host + "\r\n\r\n"));
  };
  for (const char* const host : {"[::1]", "[::1]:80", "[fe80::1%25eth0]:80", "[::ffff:10.0.0.1]", "10.0.0.1:80"})
    CHECK_MESSAGE(status_for(host) == 200, std::string(host));
  for (const char* const host :
       {"[evil.example]", "[::1].evil.example", "[::1]:80.evil.example", "localhost:evil", "["})
    CHECK_MESSAGE(status_for(host) == 421, std::string(host));
}

TEST_CASE("only those who may use the server do") {
  Server open;
  CHECK(status_of(open.ask("PUT", "/tables/t/k", "1", "Origin: http://evil.example\r\n")) == 403);
  CHECK(status_of(open.ask("PUT", "/tables/t/k", "1", "Origin: http://localhost\r\n")) == 204);
  // A form or an image of another page needs no body and no permission of the browser.
  for (const char* const header : {"Origin: http://evil.example", "Origin: null", "Origin: http://localhost:3000",
                                   "Sec-Fetch-Site: cross-site", "Sec-Fetch-Site: same-site\r\nSec-Fetch-Mode: no-cors",
                                   "Sec-Fetch-Site: cross-site\r\nSec-Fetch-Dest: document"}) {
    CHECK(status_of(open.ask("POST", "/transfer", "", std::string(header) + "\r\n")) == 403);
    CHECK(status_of(open.ask("POST", "/commands/noop", "", std::string(header) + "\r\n")) == 403);
  }
  CHECK(status_of(open.ask("GET", "/backup", "", "Sec-Fetch-Site: cross-site\r\nSec-Fetch-Mode: no-cors\r\n")) == 403);
  CHECK(status_of(open.ask("GET", "/", "", "Sec-Fetch-Site: cross-site\r\nSec-Fetch-Dest: document\r\n")) == 200);
  CHECK(status_of(open.raw("GET /status HTTP/1.1\r\nHost: evil.example\r\nConnection: close\r\n\r\n")) == 421);
  CHECK(status_of(open.raw("GET /healthz HTTP/1.1\r\nHost: pod.example\r\nConnection: close\r\n\r\n")) == 200);
  Server closed({.token = "open sesame", .hosts = {"db.example.com"}});
  CHECK(status_of(closed.ask("GET", "/tables")) == 401);
  CHECK(status_of(closed.ask("GET", "/tables", "", "Authorization: Bearer wrong\r\n")) == 401);
  CHECK(status_of(closed.ask("GET", "/tables", "", "Authorization: Bearer open sesame\r\n")) == 200);
  CHECK(status_of(closed.ask("GET", "/tables", "",
                             "Authorization: Basic " + encoding::base64("me:open sesame") + "\r\n")) == 200);
  CHECK(status_of(closed.ask("GET", "/healthz")) == 200);
  CHECK(status_of(closed.ask("GET", "/healthz?verbose")) == 200);
  CHECK(status_of(closed.ask("GET", "/status?/healthz")) == 401);
}

TEST_CASE("requests that two servers could understand differently are refused") {
  Server server;
  const std::string host = "Host: localhost\r\n";
  const std::string smuggled = "GET /tables/t/smuggled HTTP/1.1\r\n" + host + "\r\n";
  for (const std::string& request : std::vector<std::string>{
           "POST /commands/noop HTTP/1.1\r\n" + host + "Content-Length: 2\r\nContent-Length: 3\r\n\r\n[]" + smuggled,
           "POST /commands/noop HTTP/1.1\r\n" + host + "Content-Length: -2\r\n\r\n[]",
           "POST /commands/noop HTTP/1.1\r\n" + host +
               "Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n" + smuggled,
           "GET /tables HTTP/1.1\r\n" + host + "Broken header\r\n\r\n",
           "GET /tables HTTP/1.1\r\n" + host + " folded: header\r\n\r\n",
           "GET /tables HTTP/1.1\r\n" + host + "Name : value\r\n\r\n",
           "GET /tables HTTP/9.9\r\n" + host + "\r\n",
           "PUT /tables/t/k HTTP/1.1\r\n" + host + "Transfer-Encoding: gzip\r\n\r\n" + smuggled,
           "PUT /tables/t/k HTTP/1.1\r\n" + host + "Transfer-Encoding: chunked, identity\r\n\r\n0\r\n\r\n" + smuggled,
           "GET /tables HTTP/1.1\r\n\r\n",
           "GET /tables HTTP/1.1\r\n" + host + host + "\r\n",
           "GET  /tables HTTP/1.1\r\n" + host + "\r\n",
           "GET /tables%zz HTTP/1.1\r\n" + host + "Connection: close\r\n\r\n",
           "POST /commands/noop HTTP/1.1\r\n" + host + "Transfer-Encoding: chunked\r\n\r\nzz\r\n[]\r\n0\r\n\r\n",
           "GET /" + std::string(20'000, 'x') + " HTTP/1.1\r\n" + host + "\r\n",
       }) {
    CAPTURE(request.substr(0, 120));
    const std::string answer = server.raw(request);
    const int status = status_of(answer);
    CHECK(((status >= 400 && status <= 501) || answer.empty()));
    CHECK(answer.find("HTTP/1.1", 8) == std::string::npos);  // no second answer
  }
  CHECK(status_of(server.ask("PUT", "/tables/t/k", std::string(9u << 20, 'x'))) == 413);
  CHECK(server.db().status().fault == std::nullopt);
}

TEST_CASE("a body may come in chunks, but the line before a chunk has a limit") {
  Server server;
  const std::string head =
      "PUT /tables/t/k HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n";
  const std::string text(0x10000, 'x');
  CHECK(status_of(server.raw(head + "10000\r\n" + text + "\r\n1\r\ny\r\n0\r\n\r\n")) == 204);
  CHECK(server.db().get("t", "k").value() == text + 'y');
  CHECK(status_of(server.raw(head + "1\r\ny\r\n0\r\nIf-None-Match: *\r\n\r\n")) == 204);  // a trailer is no header
  // Newer versions of Beast have a limit of their own, beyond which they call the line malformed.
  const int status = status_of(server.raw(head + "1;" + text + "\r\ny\r\n0\r\n\r\n"));
  CHECK((status == 413 || status == 400));
}

TEST_CASE("an empty key or a second prefix does not reveal other rows") {
  Server server;
  CHECK(status_of(server.ask("GET", "/tables/t/")) == 400);
  CHECK(status_of(server.ask("GET", "/tables/t/a?watch&prefix=z")) == 400);
  CHECK(status_of(server.ask("GET", "/tables/t?watch&from=m")) == 400);
}

TEST_CASE("a database without a port serves no HTTP") {
  test::TempDir directory;
  Options options;
  options.data_dir = directory / "data";
  options.map_size = 64u << 20;
  DB db = DB::open(options, {}).value();
  CHECK(serve_http(db).error() == Errc::invalid_argument);
}

TEST_CASE("a list for a command without types may contain bytes that are no text") {
  CHECK(json_arguments(R"([[{"base64":"/w=="}]])", false).value().at(0) == R"([{"base64":"/w=="}])");
}

TEST_CASE("the keys of a typed result become text") {
  const std::vector<std::map<int, std::string>> seats{{{-1, "al"}, {2, "bob"}}};
  CHECK(json_result(encode_value(seats), true) == R"([{"-1":"al","2":"bob"}])");
  CHECK(json_result(encode_value(std::map<std::pair<int, bool>, double>{{{1, true}, 0.5}}), true) ==
        R"({"[1,true]":0.5})");
}

TEST_CASE("a typed result with a million levels does not overflow the stack") {
  CHECK(json_result("\x91\x91\x01", true) == "[[1]]");
  CHECK(json_result(std::string(1'000'000, '\x91') + '\1', true).starts_with(R"({"base64":)"));
}

TEST_CASE("text is decoded and encoded") {
  CHECK(http::percent_decode("a%20b%2f") == "a b/");
  CHECK(!http::percent_decode("%2"));
  CHECK(encoding::base64_decode(encoding::base64("any bytes \xff")) == "any bytes \xff");
  CHECK(http::json("na\xc3\xafve\n\"") == "\"na\xc3\xafve\\u000a\\\"\"");
  CHECK(http::json("\xff") == R"({"base64":"/w=="})");
  const auto target = http::parse_target("/tables/a%2Fb/c/d?x=1&y");
  REQUIRE(target.has_value());
  CHECK(target->second == "a/b");
  CHECK(target->rest == "c/d");
  CHECK(target->value("x") == "1");
  CHECK(target->has("y"));
}

TEST_CASE("clients that do not read their rows cannot use up the read transactions") {
  HttpOptions options;
  options.listings_max = 2;
  HttpServer server(options);
  const std::string value(4u << 20, '\1');  // 24 MiB as JSON, which is more than the sockets hold
  REQUIRE(server.db().command("put", {"t", "k", value}).get().has_value());
  const auto stall = [&server](const std::string& target) {
    const int descriptor = server.connect();
    const std::string request = "GET " + target + " HTTP/1.1\r\nHost: localhost\r\n\r\n";
    REQUIRE(::send(descriptor, request.data(), request.size(), MSG_NOSIGNAL) > 0);
    char begin[1024];
    REQUIRE(::recv(descriptor, begin, sizeof begin, MSG_WAITALL) == sizeof begin);
    return descriptor;
  };
  const int listing = stall("/tables/t");
  const int watcher = stall("/tables/t?watch");
  const std::string refused = server.ask("GET", "/tables/t?prefix=none");
  CHECK(status_of(refused) == 503);
  CHECK(has(refused, "listings_max"));
  CHECK(status_of(server.ask("GET", "/tables/t/none")) == 404);
  ::close(listing);
  CHECK(eventually([&] { return status_of(server.ask("GET", "/tables/t?prefix=none")) == 200; }));
  ::close(watcher);
}

TEST_CASE("a header is limited, however it is cut into pieces") {
  HttpServer server;
  for (const auto& [value, count] : {std::pair(std::string(), 150), std::pair(std::string(1000, 'v'), 50)}) {
    const int descriptor = server.connect();
    const auto send = [descriptor](const std::string& piece) {
      ::send(descriptor, piece.data(), piece.size(), MSG_NOSIGNAL);
      std::this_thread::sleep_for(1ms);  // so that most pieces are read alone
    };
    send("GET /healthz HTTP/1.1\r\nHost: localhost\r\na");
    for (int i = 0; i < count; ++i) send("b:" + value + "\r\na");
    send("b:\r\n\r\n");
    std::string answer(20, '\0');
    CHECK(::recv(descriptor, answer.data(), answer.size(), MSG_WAITALL) == 20);
    CHECK(status_of(answer) == 431);
    ::close(descriptor);
  }
}

TEST_CASE("the server keeps working after its DB was moved") {
  HttpServer server;
  const DB moved = std::move(server.db());
  CHECK(server.ask("PUT", "/tables/t/k", "v").starts_with("HTTP/1.1 204"));
}
