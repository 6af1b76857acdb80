// The permissions of end users, and the end of their sign-ins.
#include <atomic>
#include <list>
#include <optional>

#include "flotilla/client.hpp"
#include "lib/http/web_site.hpp"

namespace flotilla::test::end_user_rights {
namespace {

using namespace std::chrono_literals;
using shop::bearer;

constexpr Command<void()> buy{"buy"};
constexpr Command<void()> refund{"refund"};
constexpr Command<void()> hold{"hold"};
constexpr Command<void()> new_password{"new_password"};
constexpr model::Query<std::uint64_t()> refunds{"refunds"};

const model::Issuer customers{"customers", model::Rights{.commands = {"buy", "new_password"}}};
const model::Rights wide{.commands = {"buy", "refund"}};

Commands store(const std::function<void()>& pause = [] {}) {
  Commands all;
  all.add(model::tokens).add(buy, [](WriteTxn&) {}).add(hold, [pause](WriteTxn&) { pause(); });
  all.add(refund, [](WriteTxn& txn) { txn.table("refunds").put(std::to_string(txn.index().value), ""); });
  all.add(refunds, [](const ReadTxn& txn) { return txn.table("refunds").size(); });
  return all.add(new_password, [](WriteTxn& txn) {
    model::end_sign_ins(txn, customers.name, model::user_of(txn, customers.name).value());
  });
}

int status_of_call(WebSite& site, const std::string& token, const std::string& command) {
  return status_of(site.ask("POST", "/commands/" + command, "[]", bearer(token)));
}

template <class T>
bool blames_issuer(const Result<T>& result) {
  return !result && result.error() == Errc::invalid_argument && has(result.error().message(), "an issuer of its own");
}

TEST_CASE("a login cannot change the permissions of an issuer that the program has registered") {
  const model::Issuer staff{"staff", wide};
  WebSite site({}, Commands().add(customers, staff).add(store()));
  CHECK(blames_issuer(model::issue_sign_in(site.db(), {customers.name, wide}, "sam", 1h)));
  CHECK(blames_issuer(model::declare_issuer(site.db(), {customers.name, wide})));
  const std::string ann = site.sign_in({customers.name}, "ann");
  CHECK(status_of_call(site, site.sign_in(staff, "sam"), "refund") == 200);
  CHECK(status_of_call(site, ann, "buy") == 200);
  CHECK(status_of_call(site, ann, "refund") == 403);
  CHECK(blames_issuer(Commands().add(customers).add(Commands().add(model::Issuer{customers.name, wide})).check()));
}

TEST_CASE("a DB or a Client refuses a second set of permissions for an issuer, until it is declared") {
  WebSite site({}, store());
  Client client = Client::open({.addresses = {site.address()}}).value();
  const std::string ann = site.sign_in(customers, "ann");
  REQUIRE(model::issue_sign_in(client, customers, "bob", 1h));
  CHECK(blames_issuer(model::issue_sign_in(site.db(), {customers.name, wide}, "sam", 1h)));
  CHECK(blames_issuer(model::issue_sign_in(client, {customers.name, wide}, "sam", 1h)));
  CHECK(status_of_call(site, ann, "refund") == 403);
  REQUIRE(model::declare_issuer(site.db(), {customers.name, wide}));
  CHECK(model::issue_sign_in(site.db(), {customers.name, wide}, "sam", 1h));
  CHECK(status_of_call(site, ann, "refund") == 200);
}

TEST_CASE("short sign-ins do not push out a long one") {
  WebSite site({}, store());
  const std::string phone = model::issue_sign_in(site.db(), customers, "ann", 90 * 24h).value().token;
  const std::string first = site.sign_in(customers, "ann");
  std::string last;
  for (int count = 0; count < 100; ++count) last = site.sign_in(customers, "ann");
  CHECK(status_of_call(site, phone, "buy") == 200);
  CHECK(status_of_call(site, last, "buy") == 200);
  CHECK(status_of_call(site, first, "buy") == 401);
}

/// Each route uses the application's permissions in another way, after it has called `before`.
web::Routes privileged_routes(const std::function<void(web::Request&)>& before) {
  const web::Access access = web::signed_in(customers.name);
  web::Routes routes;
  const auto add = [&](const std::string& path, auto use) {
    routes.get(path, access, [before, use](web::Request& request) {
      before(request);
      return use(request.as_application());
    });
  };
  add("/api/call", [](const web::ApplicationCalls& calls) { calls.call(refund()); });
  add("/api/query", [](const web::ApplicationCalls& calls) { return calls.query(refunds()); });
  add("/api/db", [](const web::ApplicationCalls& calls) { return calls.db().call(refund()); });
  return routes;
}
constexpr std::array privileged_paths{"/api/call", "/api/query", "/api/db"};

TEST_CASE("a member that lags runs nothing as the application for a user who has signed out") {
  std::atomic<std::size_t> admitted = 0;
  const web::Routes routes = privileged_routes([&admitted](web::Request&) { ++admitted; });
  std::optional<WebSite> leader;
  std::optional<WebSite> second;  // it makes a majority with the leader, so that the follower can lag
  std::optional<WebSite> follower;
  shop::Gate gate;
  leader.emplace(routes, store());
  const WebSite::Settings joining{.change = [](Options& all) { all.election_timeout = 60s; },
                                  .join = leader->address()};
  second.emplace(routes, store(), joining);
  follower.emplace(routes, store(gate.waiter()), joining);
  const std::string ann = follower->sign_in(customers, "ann");
  REQUIRE(leader->db().call(hold()));
  REQUIRE(gate.holds(1));
  REQUIRE(model::end_sign_in(leader->db(), ann));
  std::list<shop::Connection> late;
  for (const char* path : privileged_paths) late.emplace_back(*follower, "GET", path, bearer(ann));
  REQUIRE(eventually([&] { return admitted == late.size(); }));
  gate.open();
  for (shop::Connection& one : late) CHECK(status_of(one.head()) == 401);
  CHECK(leader->db().query(refunds(), {.consistency = Consistency::linearizable}).value() == 0);
}

TEST_CASE("a sign-out ends the calls of a handler that is running") {
  std::optional<WebSite> site;
  shop::Gate gate;
  site.emplace(privileged_routes([wait = gate.waiter()](web::Request& request) {
                 request.call(buy());
                 wait();
               }),
               store());
  const std::string ann = site->sign_in(customers, "ann");
  std::list<shop::Connection> running;
  for (const char* path : privileged_paths) running.emplace_back(*site, "GET", path, bearer(ann));
  REQUIRE(gate.holds(privileged_paths.size()));
  REQUIRE(model::end_sign_in(site->db(), ann));
  gate.open();
  for (shop::Connection& one : running) CHECK(status_of(one.head()) == 401);
  CHECK(site->db().query(refunds()).value() == 0);
}

TEST_CASE("a handler that signs its own user out goes on") {
  WebSite site(privileged_routes([](web::Request& request) {
                 if (request.parameter<bool>("in_command")) return request.call(new_password());
                 REQUIRE(model::end_sign_in(request.as_application().db(), request.token()));
               }),
               store());
  for (const std::string path : privileged_paths) {
    for (const char* way : {"?in_command=0", "?in_command=1"}) {
      const std::string ann = site.sign_in(customers, "ann");
      expect_answer(site.brief("GET", path + way, "", bearer(ann)), "20");
      CHECK(status_of_call(site, ann, "buy") == 401);
    }
  }
}

}  // namespace
}  // namespace flotilla::test::end_user_rights
