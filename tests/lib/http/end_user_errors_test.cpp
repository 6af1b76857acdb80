// Alice and Bob have private values with random marks. Each makes every kind of failing call on the other's rows, through every
// interface, and must never receive the other's mark.
#include <future>
#include <stdexcept>

#include <fmt/format.h>

#include "base/random.hpp"
#include "flotilla/client.hpp"
#include "flotilla/model/decimal.hpp"
#include "lib/http/live_socket.hpp"
#include "lib/http/web_site.hpp"
#ifdef WITH_SQL
#include "flotilla/sql.hpp"
#endif

namespace flotilla::test::end_user_errors {
namespace {

using shop::bearer;

struct Profile {
  std::string nick;
  std::string team;
  std::string secret;
  std::string motto;
  std::int64_t credit = 0;
};
struct Outbid {
  model::Decimal<2> price;
  static constexpr std::string_view error_name = "outbid";
};

constexpr auto teams = model::table<std::string, int>("teams");
constexpr auto by_nick = model::unique("by_nick", &Profile::nick);
constexpr auto profiles = model::table<std::string, Profile>(
    "profiles", by_nick, model::reference("by_team", teams, &Profile::team), model::index("by_motto", &Profile::motto),
    model::check("is_solvent", [](const Profile& profile) { return profile.credit >= 0; }),
    model::total("per_secret", &Profile::secret).sum(&Profile::credit));

constexpr Command<void(std::string, std::string)> join{"join", "nick", "mark"};
/// These two fail in the way that their first argument names, on the profile with the nickname in their second.
constexpr Command<void(std::string, std::string)> botch{"botch", "nick", "mark"};
constexpr model::Query<int(std::string, std::string)> peek{"peek", "nick", "mark"};

const model::Issuer users{"users", model::Rights{.commands = {"join", "botch"}, .queries = {"peek"}}};

/// A way to fail, and what the end user must still learn.
struct Failure {
  std::string kind;
  std::string visible;
  bool is_query = false;
  bool is_own = false;  ///< the application has made the error
};

constexpr std::string_view before_id = "under the id ";

std::vector<Failure> all_failures() {
  const std::string hidden = "the call has failed";
  return {
      {"duplicate", "of profiles have the same key in the unique index by_nick"},
      {"caught", "unique index by_nick"},
      {"dangling", "because of the reference by_team"},
      {"violated", "does not pass the check is_solvent"},
      {"missing", "the table teams has no such row"},
      {"long key", hidden},
      {"long group", hidden},
      {"stale copy", hidden},
      {"misuse", hidden},
      {"exception", ""},  // a repeated request has only the code
      {"typed", "outbid", false, true},
      {"plain", "not yours", false, true},
      {"missing", "the table teams has no such row", true},
      {"exception", hidden, true},
#ifdef WITH_SQL
      {"sql", hidden, true},
      {"sql value", hidden, true},
#endif
      {"typed", "outbid", true, true},
      {"plain", "not yours", true, true},
  };
}

Result<void> fail_to_read(model::Reader txn, const std::string& kind, const Profile& other) {
  if (kind == "missing") static_cast<void>(teams(txn).at(other.secret));
  if (kind == "exception") throw std::runtime_error("cannot parse " + other.secret);
  if (kind == "typed") model::raise(Outbid{model::Decimal<2>::from_units(1250)});
  return fail(Errc::invalid_argument, "not yours");
}

Result<void> fail_to_write(WriteTxn& txn, const std::string& kind, const std::string& nick) {
  const std::string key = profiles(txn).by(by_nick, nick).keys().first().value();
  const Profile other = profiles(txn).at(key);
  const auto change = [&](const std::function<void(Profile&)>& edit) { profiles(txn).update(key, edit); };
  if (kind == "duplicate" || kind == "caught") {
    try {
      profiles(txn).put("newcomer", {nick, other.team, "s", "m"});
    } catch (const model::Rejected& rejected) {
      if (kind == "caught") return fail(rejected.error());
      throw;
    }
  } else if (kind == "dangling") {
    teams(txn).remove(other.team);
  } else if (kind == "violated") {
    change([](Profile& row) { row.credit = -1; });
  } else if (kind == "long key") {
    change([](Profile& row) { row.motto.assign(3000, 'm'); });
  } else if (kind == "long group") {
    change([](Profile& row) { row.secret.assign(3000, 's'); });
  } else if (kind == "stale copy") {
    profiles(txn).update_many(std::vector{key}, [&](auto& rows) {
      rows.at(key).credit = 1;
      profiles(txn).remove(key);
    });
  } else if (kind == "misuse") {
    txn.table(other.secret).put("", "a key must not be empty");
  } else {
    return fail_to_read(txn, kind, other);
  }
  return {};
}

Result<int> fail_to_query(const ReadTxn& txn, const std::string& kind, const std::string& nick) {
#ifdef WITH_SQL
  if (kind.starts_with("sql")) {
    const auto wrong = sql::select<int>(txn, "SELECT secret FROM profiles WHERE nick = ?", nick);
    return kind == "sql" ? fail(wrong.error()) : Result<int>(wrong.value().at(0));
  }
#endif
  const std::string key = profiles(txn).by(by_nick, nick).keys().first().value();
  return fail_to_read(txn, kind, profiles(txn).at(key)).map([] { return 0; });
}

Commands program() {
  Commands all;
  all.add(teams, profiles, users).add(botch, fail_to_write).add(peek, fail_to_query);
  return all.add(join, [](WriteTxn& txn, const std::string& nick, const std::string& mark) {
    teams(txn).put("team " + mark, 1);
    profiles(txn).put(model::user_of(txn, "users").value(), {nick, "team " + mark, "secret " + mark, "motto " + mark});
  });
}

web::Routes routes_of(bool has_usual_errors) {
  const auto run = [](web::Request& request, const web::Calls& calls) {
    const std::string kind = request.parameter("kind");
    const std::string nick = request.parameter("nick");
    return request.parameter<bool>("query") ? calls.try_query(peek(kind, nick)).map([](int) {})
                                            : calls.try_call(botch(kind, nick));
  };
  const web::Access maybe = web::optional_sign_in("users");
  web::Routes routes;
  routes.allow_visitors(botch, peek);
  routes.post("/api/client", maybe, [run](web::Request& request) { return run(request, request); });
  routes.post("/api/application", maybe,
              [run](web::Request& request) { return run(request, request.as_application()); });
  routes.post("/api/db", maybe, [](web::Request& request) {
    DB& db = request.as_application().db();
    const std::string kind = request.parameter("kind");
    const std::string nick = request.parameter("nick");
    return request.parameter<bool>("query") ? db.query(peek(kind, nick)).map([](int) {}) : db.call(botch(kind, nick));
  });
  // A program may pass the message on.
  if (!has_usual_errors) {
    routes.on_error = [](const Error& error, const web::Response& usual) {
      return web::Response{usual.status, usual.body + error.message()};
    };
  }
  return routes;
}

/// One failing call.
struct Attempt {
  const Failure& failure;
  std::string token;
  std::string nick;
  std::string request_id;  ///< may be empty

  std::string arguments() const { return fmt::format(R"(["{}","{}"])", failure.kind, nick); }
  std::string key_header() const { return request_id.empty() ? "" : "Idempotency-Key: " + request_id + "\r\n"; }
};

template <class T>
std::string message_of(const Result<T>& result) {
  REQUIRE_FALSE(result.has_value());
  return result.error().message();
}

std::string through_route(WebSite& site, const Attempt& attempt, std::string_view path, bool is_visitor) {
  std::string kind = attempt.failure.kind;
  std::ranges::replace(kind, ' ', '+');
  return site.ask("POST",
                  fmt::format("/api/{}?kind={}&nick={}&query={}", path, kind, attempt.nick, attempt.failure.is_query),
                  "", attempt.key_header() + (is_visitor ? "" : bearer(attempt.token)));
}

std::string through_http(WebSite& site, const Attempt& attempt) {
  return site.ask("POST", attempt.failure.is_query ? "/queries/peek" : "/commands/botch", attempt.arguments(),
                  attempt.key_header() + bearer(attempt.token));
}

std::string through_events(WebSite& site, const Attempt& attempt) {
  shop::Connection stream(site, "POST", "/queries/peek?watch", bearer(attempt.token), attempt.arguments());
  const std::string head = stream.head();
  return head + stream.event();
}

std::string through_socket(WebSite& site, const Attempt& attempt, bool is_live) {
  shop::LiveSocket socket(site);
  socket.sign_in(attempt.token);
  const std::string id = attempt.request_id.empty() ? "" : fmt::format(R"(,"request_id":"{}")", attempt.request_id);
  const std::string call = !attempt.failure.is_query ? R"("command":"botch")" + id
                           : is_live                 ? R"("query":"peek")"
                                                     : R"("query":"peek","once":true)";
  return socket.ask(fmt::format(R"({{"id":1,{},"args":{}}})", call, attempt.arguments()));
}

template <class Database>
std::string first_live_error(Database& database, const Attempt& attempt, const model::QueryOptions& options) {
  std::promise<std::string> first;
  std::once_flag once;
  const auto hear = [&](const Result<model::Answer<int>>& answer) {
    std::call_once(once, [&] { first.set_value(answer ? "a result" : answer.error().message()); });
  };
  const model::LiveQuery live = database.live_query(peek(attempt.failure.kind, attempt.nick), hear, options).value();
  return first.get_future().get();
}

template <class Database>
std::string through_cpp(Database& database, const Attempt& attempt, const model::Caller& caller, bool is_live) {
  const std::string& kind = attempt.failure.kind;
  if (is_live) return first_live_error(database, attempt, {.caller = caller});
  if (attempt.failure.is_query) return message_of(database.query(peek(kind, attempt.nick), {.caller = caller}));
  return message_of(database.call(botch(kind, attempt.nick), {.request_id = attempt.request_id, .caller = caller}));
}

std::string through_client(WebSite& site, const Attempt& attempt, bool is_live) {
  Client client = Client::open({.addresses = {site.address()}, .token = attempt.token}).value();
  return through_cpp(client, attempt, {}, is_live);
}

/// Acts as a service of the application does.
std::string through_service(WebSite& site, const Attempt& attempt, bool is_live) {
  std::promise<model::Caller> holder;
  model::authenticate_token(site.db(), attempt.token,
                            [&holder](const Result<model::Caller>& found) { holder.set_value(found.value()); });
  return through_cpp(site.db(), attempt, holder.get_future().get(), is_live);
}

struct Interface {
  std::string name;
  std::function<std::string(WebSite&, const Attempt&)> received;
  bool is_live = false;
};

std::vector<Interface> all_interfaces() {
  std::vector<Interface> all{{"HTTP", through_http}, {"events", through_events, true}};
  for (const bool flag : {false, true}) {
    const auto with_flag = [flag](auto way) {
      return [flag, way](WebSite& site, const Attempt& attempt) { return way(site, attempt, flag); };
    };
    all.push_back({"socket", with_flag(through_socket), flag});
    all.push_back({"Client", with_flag(through_client), flag});
    all.push_back({"service", with_flag(through_service), flag});
    for (const char* path : {"client", "application", "db"}) {
      all.push_back({path, [path, flag](WebSite& site, const Attempt& attempt) {
                       return through_route(site, attempt, path, flag);
                     }});
    }
  }
  return all;
}

struct User {
  std::string nick;
  std::string mark;
  std::string token = {};
};

void check_attempt(WebSite& site, const Interface& interface, const Attempt& attempt, const User& victim) {
  const std::string received = interface.received(site, attempt);
  INFO(attempt.failure.kind, " through ", interface.name, " with the id '", attempt.request_id, "': ", received);
  CHECK_FALSE(has(received, victim.mark));
  CHECK(has(received, attempt.failure.visible));
  const std::size_t id = received.find(before_id);
  if (attempt.failure.is_own) CHECK(id == std::string::npos);
  if (attempt.failure.is_own || attempt.failure.visible.empty()) return;
  // This also shows that the call has had the mark in its error.
  REQUIRE(id != std::string::npos);
  const std::string line = "error " + received.substr(id + before_id.size(), 12);
  CHECK(eventually([&] { return !site.logged(line).empty(); }));
  CHECK(has(site.logged(line), victim.mark));
}

TEST_CASE("no error shows an end user the values of another one") {
  const std::vector<Failure> failures = all_failures();
  const std::vector<Interface> interfaces = all_interfaces();
  for (std::uint64_t seed = 1; seed <= 2; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    WebSite site(routes_of(seed % 2 == 0), program());
    REQUIRE(site.db().migrate());
    std::array<User, 2> both{User{"alice", fmt::format("{:016x}", random.next())},
                             User{"bob", fmt::format("{:016x}", random.next())}};
    for (User& user : both) {
      user.token = site.sign_in(users, user.mark + "@example.com");
      const std::string arguments = fmt::format(R"(["{}","{}"])", user.nick, user.mark);
      expect_answer(site.brief("POST", "/commands/join", arguments, bearer(user.token)), "200");
    }
    for (const Failure& failure : failures) {
      for (const Interface& interface : interfaces) {
        if (interface.is_live && !failure.is_query) continue;
        const std::size_t caller = random.below(2);
        const User& victim = both.at(1 - caller);
        Attempt attempt{failure, both.at(caller).token, victim.nick, ""};
        check_attempt(site, interface, attempt, victim);
        if (failure.is_query) continue;
        // The second call with an id gets the stored error, which has lost its causes.
        attempt.request_id = fmt::format("request-{}", random.next());
        for (int count = 0; count < 2; ++count) check_attempt(site, interface, attempt, victim);
      }
    }
  }
}

TEST_CASE("named tokens and handlers get complete errors") {
  web::Routes routes = routes_of(true);
  routes.get("/api/owner", web::signed_in("users"), [](web::Request& request) {
    return model::error_as<model::Duplicate>(request.try_call(botch("duplicate", "alice")).error()).value().other;
  });
  WebSite site(routes, program());
  REQUIRE(site.db().migrate());
  const std::string alice = bearer(site.sign_in(users, "a@example.com"));
  expect_answer(site.brief("POST", "/commands/join", R"(["alice","m"])", alice), "200");
  const std::string staff = bearer(model::create_token(site.db(), "staff", {.commands = {"botch"}}).value());
  const std::string_view taken = R"(["duplicate","alice"])";
  expect_answer(site.brief("POST", "/commands/botch", taken, staff), "422", "a@example.com");
  expect_answer(site.brief("GET", "/api/owner", "", alice), "200", "a@example.com");
  expect_answer(site.brief("POST", "/commands/botch", taken, alice), "422",
                R"("fields":{"table":"profiles","index":"by_nick","key":"","other":""})");
  expect_answer(site.brief("POST", "/commands/botch", R"(["typed","alice"])", alice), "422",
                R"("data":[1250],"fields":{"price":"12.50"})");
  CHECK(site.brief("POST", "/api/client?kind=typed&nick=alice&query=0") ==
        R"(422 {"error":"outbid","name":"outbid","fields":{"price":"12.50"}})");
  expect_answer(site.brief("POST", "/api/client?kind=duplicate&nick=alice&query=0"), "409", R"({"error":"two rows of)");
}

TEST_CASE("a program of 1.2 still reads the keys of an error that is filtered for an end user") {
  const auto owner_in = [](const Error& error) { return model::error_as<model::Duplicate>(error).value().other; };
  web::Routes routes = routes_of(false);
  routes.on_error = [owner_in](const Error& error, const web::Response& usual) {
    return web::Response{usual.status, owner_in(error)};
  };
  WebSite site(routes, program());
  REQUIRE(site.db().migrate());
  const std::string token = site.sign_in(users, "a@example.com");
  expect_answer(site.brief("POST", "/commands/join", R"(["alice","m"])", bearer(token)), "200");
  expect_answer(site.brief("POST", "/api/client?kind=duplicate&nick=alice&query=0"), "409", "a@example.com");

  std::promise<model::Caller> holder;
  model::authenticate_token(site.db(), token,
                            [&holder](const Result<model::Caller>& found) { holder.set_value(found.value()); });
  const Error in_service = site.db().call(botch("duplicate", "alice"), {.caller = holder.get_future().get()}).error();
  CHECK(has(owner_in(in_service), "a@example.com"));
  CHECK_FALSE(has(in_service.message(), "a@example.com"));

  Client client = Client::open({.addresses = {site.address()}, .token = token}).value();
  CHECK(owner_in(client.call(botch("duplicate", "alice")).error()).empty());
}

}  // namespace
}  // namespace flotilla::test::end_user_errors
