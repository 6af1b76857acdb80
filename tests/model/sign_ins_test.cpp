// Sign-ins with real members and clients, and in a Scratch where time must pass.
#include "flotilla/model/sign_ins.hpp"

#include <atomic>
#include <thread>

#include "client/token_text.hpp"
#include "model/token_holders.hpp"
#include "state/access/sign_in_rows.hpp"

namespace flotilla::model_test::remote::tokens {
namespace {

const model::Issuer web{"web", model::Rights{.commands = {"*"}, .queries = {"*"}, .read = {"*"}, .write = {"*"}}};

std::string token_for(DB& db, std::string_view user, const model::Issuer& issuer = web) {
  return model::issue_sign_in(db, issuer, user, 1h).value().token;
}

model::Caller user_on(DB& db, std::string_view user, const model::Issuer& issuer = web) {
  return caller_of(db, token_for(db, user, issuer));
}

template <class T>
bool is_over(const Result<T>& result, std::string_view words = "the sign-in is unknown or revoked") {
  return fails_with(result, Errc::invalid_argument, words) && model::is_unknown_token(result.error());
}

Result<void> validity(DB& db, const model::Caller& caller) {
  return caller.check(db.read().value(), {model::Permission::Kind::nothing});
}

Result<Bytes> change(testing::Scratch& scratch, const std::vector<std::string>& args) {
  return scratch.command("__tokens_1.2", std::vector<std::string_view>(args.begin(), args.end()));
}

TEST_CASE("sign-ins: three members issue them at once, and they outlast the leader") {
  test::Cluster cluster(3, patient, with_tokens());
  std::vector<std::future<std::string>> issued;
  for (std::size_t at = 0; at < 3; ++at)
    issued.push_back(std::async(std::launch::async, [&cluster, at] { return token_for(cluster[at], "1042"); }));
  for (const auto& one : issued) one.wait();
  const model::SignIn brief = model::issue_sign_in(cluster[0], web, "7", 200ms).value();
  cluster.stop(cluster.leader());
  DB& db = cluster[cluster.follower()];
  for (auto& one : issued) {
    Client client = client_with(cluster.addresses(), one.get());
    CHECK(client.call_until_known(sign("k")).value() == "web:1042");
    CHECK(client.query(who_asks).value() == "web:1042");
  }
  CHECK(model::list_tokens(db).value().size() == 1);
  test::eventually([&] { return db.read()->table("flotilla:tokens").size() == 2 + 3 * 2; });
  CHECK(is_over(holder_of(db, brief.token), "the sign-in has expired"));
}

TEST_CASE("sign-ins: one expires on a member that is cut off") {
  test::Cluster cluster(2, patient, with_tokens());
  const model::SignIn brief = model::issue_sign_in(cluster[1], web, "7", 500ms).value();
  const auto caller = holder_of(cluster[1], brief.token);
  cluster.stop(0);
  std::this_thread::sleep_until(brief.expires);
  CHECK(is_over(caller.and_then([&](const model::Caller& one) { return validity(cluster[1], one); }), "expired"));
  CHECK(is_over(holder_of(cluster[1], brief.token), "expired"));
}

TEST_CASE("sign-ins: only the issuer and administrators issue them, and a user gains neither right") {
  test::Cluster cluster(1, patient, with_tokens());
  DB& db = cluster[0];
  Client parent = client_of(cluster, "shop", {.commands = {model::sign_in_right}});
  Client wild = client_of(cluster, "wild", {.commands = {"*", "flotilla:*", "__*"}});
  Client admin = client_of(cluster, "admin", {{"*", model::sign_in_right}, {"*"}, {"*"}, {"*"}, true});
  REQUIRE_OK(model::issue_sign_in(parent, {"shop"}, "ann", 1h));
  REQUIRE_OK(model::issue_sign_in(admin, {"shop"}, "ann", 1h));
  REQUIRE_OK(model::declare_issuer(admin, web));
  Client user = client_with(cluster.addresses(), model::issue_sign_in(admin, {"admin"}, "ann", 1h).value().token);
  const Index before = db.read()->index();
  CHECK(lacks(model::issue_sign_in(wild, {"wild"}, "ann", 1h), "flotilla:sign_in"));
  CHECK(lacks(model::issue_sign_in(parent, {"admin"}, "ann", 1h), "may not issue"));
  CHECK(lacks(model::issue_sign_in(parent, {"shop", web.rights}, "ann", 1h), "administer"));
  CHECK(lacks(model::rotate_token(parent, "shop"), "administer"));
  CHECK(lacks(model::end_all_sign_ins(parent, "admin"), "may not end"));
  CHECK(lacks(model::issue_sign_in(user, {"admin"}, "ann", 1h), "may not issue"));
  CHECK(lacks(model::end_sign_ins(user, "admin", "bob"), "may not end"));
  CHECK(lacks(model::end_sign_ins(user, "shop", "ann"), "may not end"));
  CHECK(lacks(model::end_all_sign_ins(user, "admin"), "may not end"));
  CHECK(lacks(model::list_tokens(user), "administer"));
  CHECK(lacks(user.get("flotilla:tokens", "~sweep"), "administer"));
  CHECK(db.read()->index() == before);
  CHECK(lacks(user.command("put", {"flotilla:tokens", "~sweep", "v"}).get(), "flotilla:tokens"));
  REQUIRE_OK(model::end_sign_ins(user, "admin", "ann"));
  CHECK(is_over(user.query(who_asks)));
  REQUIRE_OK(model::end_all_sign_ins(parent, "shop"));
  REQUIRE_OK(model::issue_sign_in(parent, {"shop"}, "ann", 1h));
}

TEST_CASE("sign-ins: no part of the token can be changed, and its secret is not stored") {
  test::Cluster cluster(1, patient, with_tokens());
  DB& db = cluster[0];
  token_for(db, "bob");
  const auto real = client::SignInText::parse(token_for(db, "ann")).value();
  std::vector<client::SignInText> changed(3, real);
  changed[0].user = "bob";
  changed[1].end += 1h;
  changed[2].digits = std::string(64, '0');
  for (const auto& one : changed) CHECK(is_over(holder_of(db, one.text())));
  for (const char* const start : {"flt_web_", "flt_web~~_", "flt_web~6~1_", "flt_~61~1_", "flt_web:ann_"})
    CHECK(is_over(holder_of(db, start + real.digits), "unknown"));
  const ReadTxn txn = db.read().value();
  for (const auto [key, row] : txn.table("flotilla:tokens").all()) {
    CHECK((std::string(key) + std::string(row)).find(real.digits.substr(0, 16)) == std::string::npos);
    if (!key.starts_with("~user web:ann")) continue;
    auto stored = state::decode_sign_in(row).value();
    ++stored.hash.back();  // the log shows the start of the hash, so that must not suffice
    put(db, "flotilla:tokens", std::string(key), encode_value(stored));
  }
  CHECK(is_over(holder_of(db, real.text())));
}

TEST_CASE("sign-ins: users with odd names stay apart, and keep their request ids") {
  test::Cluster cluster(1, patient, with_tokens());
  DB& db = cluster[0];
  const std::vector<std::pair<std::string, std::string>> requests{
      {"a", "b/c"},          {"a/b", "c"}, {"a:b", "c"}, {"auth0|é ~_*", "c"}, {std::string(255, 'a'), "c"},
      {"b", Bytes(255, 'c')}};
  for (const bool is_renewed : {false, true}) {
    put(db, "signed", "k", "before");
    for (const auto& [user, id] : requests) {
      Client client = client_with(cluster.addresses(), token_for(db, user));
      const bool is_same = model::user_of(client.call(sign("k"), {.request_id = id}).value(), "web") == user;
      CHECK(is_same);
    }
    CHECK((db.get("signed", "k").value() == "before") == is_renewed);
  }
  for (const std::string& user : {Bytes(), Bytes(256, 'a'), Bytes("a\tb"), Bytes(1, '\0'), Bytes("\xff")}) {
    CHECK(fails_with(model::issue_sign_in(db, web, user, 1h), Errc::invalid_argument, "name of a user"));
    CHECK(fails_with(model::end_sign_ins(db, "web", user), Errc::invalid_argument, "name of a user"));
  }
  for (const auto lifetime : {0ms, 366 * 24h + 1ms, std::chrono::milliseconds::max()})
    CHECK(fails_with(model::issue_sign_in(db, web, "a", lifetime), Errc::invalid_argument, "lifetime"));
  CHECK(fails_with(model::issue_sign_in(db, {"absent"}, "a", 1h), Errc::not_found));
  CHECK(
      fails_with(model::issue_sign_in(db, {"web:a", web.rights}, "b", 1h), Errc::invalid_argument, "name of a token"));
  for (const char* const caller : {"", "web", "web2:a", "other:web:a"}) CHECK_FALSE(model::user_of(caller, "web"));
}

TEST_CASE("sign-ins: a call that reaches the log too late runs after a renewal") {
  std::promise<void> sent;
  test::Cluster cluster(1, patient, holding(sent.get_future().share()));
  DB& db = cluster[0];
  const model::Caller ann = user_on(db, "ann");
  auto held = db.command("hold", {});
  auto ended = db.command("__tokens_1.2", state::sign_out_args({"web", "ann"}));
  auto late = db.command(sign("k"), {.request_id = "once", .caller = ann});
  sent.set_value();
  CHECK(is_over(late.get()));
  CHECK(db.call(sign("k"), {.request_id = "once", .caller = user_on(db, "ann")}));
}

TEST_CASE("sign-ins: each way to end them closes their streams, and only theirs") {
  std::atomic<int> runs = 0;
  static constexpr model::Query<std::string()> counted{"counted"};
  Commands commands = with_tokens();
  commands.add(counted,
               [&runs](model::Reader txn) { return ++runs, std::string(txn.table("t").get("k").value_or("")); });
  commands.add("new_password", [](WriteTxn& txn, const Args&) {
    model::end_sign_ins(txn, "web", model::user_of(txn, "web").value());
    return Bytes();
  });
  test::Cluster cluster(1, patient, commands);
  DB& db = cluster[0];
  const auto check_end = [&](const std::function<Result<void>(const std::string&)>& end) {
    const std::string token = token_for(db, "ann");
    Client client = client_with(cluster.addresses(), token);
    const ClientSubscription idle = client.subscribe({.table = "idle"}, [](const ClientNews&) {}).value();
    Heard<std::string> heard;
    const model::LiveQuery live = client.live_query(who_asks(), heard.handler()).value();
    heard.until("web:ann");
    test::eventually([&] { return idle.connected().has_value(); });
    REQUIRE_OK(end(token));
    CHECK(model::is_unknown_token(heard.until_error()));
    test::eventually([&] { return !idle.connected(); });
    REQUIRE_OK(model::declare_issuer(db, web));
    CHECK(is_over(holder_of(db, token)));
  };
  Heard<std::string> anna;
  const model::LiveQuery other = db.live_query(counted(), anna.handler(), {.caller = user_on(db, "anna")}).value();
  const model::Caller second = user_on(db, "ann");
  Heard<std::string> same;
  const model::LiveQuery twin = db.live_query(who_asks(), same.handler(), {.caller = second}).value();
  check_end([&](const std::string& token) { return model::end_sign_in(db, token); });
  CHECK(same.until("web:ann").size() == 1);
  check_end([&](const std::string&) { return model::end_sign_ins(db, "web", "ann"); });
  CHECK(is_over(validity(db, second)));
  check_end([&](const std::string& token) {
    return db.command("new_password", {}, {.caller = caller_of(db, token)}).get().map([](const Bytes&) {});
  });
  put(db, "t", "k", "v");
  anna.until("v");
  CHECK(runs <= 4);  // the first run may be repeated for the first view of the feed, and for a change during it
  check_end([&](const std::string&) { return model::revoke_token(db, "web"); });
  check_end([&](const std::string&) { return model::end_all_sign_ins(db, "web"); });
}

TEST_CASE("sign-ins: expiry ends an idle live query") {
  test::Cluster cluster(1, patient, with_tokens());
  DB& db = cluster[0];
  token_for(db, "ann");  // so the timer must move
  Heard<std::string> heard;
  const auto live =
      holder_of(db, model::issue_sign_in(db, web, "ann", 300ms).value().token).and_then([&](const model::Caller& ann) {
        return db.live_query(who_asks(), heard.handler(), {.caller = ann});
      });
  CHECK((live ? heard.until_error() : live.error()).message() == "the sign-in has expired");
}

TEST_CASE("sign-ins: they outlast a rotation of the issuer, except one after a leak") {
  test::Cluster cluster(1, patient, with_tokens());
  DB& db = cluster[0];
  REQUIRE_OK(model::create_token(db, "web", {.commands = {"sign"}}));
  CHECK(fails_with(model::declare_issuer(db, web), Errc::invalid_argument, "Revoke it, or leave out Issuer::rights"));
  const model::Caller ann = user_on(db, "ann", {"web"});
  REQUIRE_OK(db.call(sign("k"), {.caller = ann}));
  REQUIRE_OK(model::rotate_token(db, "web", {1ms}));
  test::eventually([&] { return !model::list_tokens(db).value().at(0).overlap_ends; });
  REQUIRE_OK(db.call(sign("k"), {.caller = ann}));
  REQUIRE_OK(model::rotate_token(db, "web", {0s}));
  CHECK(is_over(validity(db, ann)));
  REQUIRE_OK(model::revoke_token(db, "web"));
  REQUIRE_OK(model::declare_issuer(db, web));
  CHECK(is_over(validity(db, ann)));
  CHECK(fails_with(model::rotate_token(db, "web"), Errc::invalid_argument, "flotilla token sign-out web"));
}

TEST_CASE("sign-ins: new rights of the issuer apply to open subscriptions") {
  test::Cluster cluster(1, patient, with_tokens());
  DB& db = cluster[0];
  put(db, "t", "k", "before");
  Client client = client_with(cluster.addresses(), token_for(db, "ann", {"web", model::Rights{.read = {"t"}}}));
  std::atomic<std::size_t> events = 0;
  const auto watch = client.subscribe({.table = "t"}, [&](const ClientNews& news) { events += news.events.size(); });
  test::eventually([&] { return events > 0; });
  REQUIRE_OK(model::declare_issuer(db, {"web", model::Rights{.commands = {"sign"}}}));
  const std::size_t before = events;
  put(db, "t", "k", "after");
  test::eventually([&] { return events > before || !watch->connected(); });
  CHECK(events == before);
  REQUIRE_OK(client.call(sign, "k"));
}

TEST_CASE("sign-ins: a full database ends them, but issues none") {
  test::Cluster cluster(
      1, [](Options& options) { patient(options), options.state_bytes_max = 1U << 20; }, with_tokens());
  DB& db = cluster[0];
  const std::string token = token_for(db, "ann");
  int rows = 0;
  test::eventually([&] { return !db.command("put", {"t", std::to_string(++rows), Bytes(100'000, 'v')}).get(); });
  test::eventually([&] { return !db.command("put", {"t", std::to_string(++rows), Bytes(100, 'v')}).get(); }, 120s);
  CHECK(fails_with(model::issue_sign_in(db, web, std::string(255, 'b'), 1h), Errc::map_full));
  REQUIRE_OK(model::end_sign_in(db, token));
}

/// Its caller is the application, and its command `cancel` cancels the first timer.
struct SignInScratch {
  static Commands all() {
    Commands commands = with_tokens();
    commands.add("cancel", [](WriteTxn& txn, const Args&) { return txn.cancel(txn.timers().at(0).id), Bytes(); });
    return commands.add("later", [](WriteTxn& txn, const Args&) { return txn.schedule_after(1h, sign("later")); });
  }
  /// Returns the key of its row.
  std::string issue(const std::string& user, std::chrono::milliseconds lifetime) {
    const auto call = detail::SignInCall::issue(web, user, lifetime);
    REQUIRE_OK(change(scratch, call.args));
    return state::sign_in_key("web:" + user, state::TokenSecret{call.args[3]}.id());
  }
  std::uint64_t rows() const { return scratch.read().table("flotilla:tokens").size(); }

  testing::Scratch scratch{all()};
};

TEST_CASE_FIXTURE(SignInScratch, "sign-ins: the log checks the time and the rights, and a timer has no user") {
  scratch.set_caller("shop:ann");
  CHECK(scratch.call(sign, "k").value() == "shop:ann");
  CHECK(lacks(change(scratch, state::revocation_args("shop")), "administer"));
  REQUIRE_OK(scratch.command("cancel", {}));
  REQUIRE_OK(scratch.command("later", {}));
  REQUIRE_OK(scratch.pass_time(367 * 24h));
  CHECK(scratch.get("signed", "later") == "by ");
  CHECK(is_over(scratch.call(sign, "k"), "expired"));
}

TEST_CASE_FIXTURE(SignInScratch, "sign-ins: one works neither before its issue nor after its issuer's end") {
  const auto own = state::decode_sign_in(scratch.get("flotilla:tokens", issue("ann", 2h))).value();
  auto issuer = state::decode_token(scratch.get("flotilla:tokens", "web")).value();
  issuer.secrets.back().end = own.issued + 1h;
  CHECK(own.is_valid_at(own.issued, issuer));
  CHECK_FALSE(own.is_valid_at(own.issued - 1us, issuer));
  CHECK_FALSE(own.is_valid_at(own.issued + 1h, issuer));
}

TEST_CASE_FIXTURE(SignInScratch, "sign-ins: one timer removes them in pieces, even after it was cancelled") {
  const std::string oldest = issue("ann", 2h);
  const std::string shortest = issue("ann", 30min);
  for (int count = 0; count < 99; ++count) issue("ann", 1h);
  CHECK(scratch.get("flotilla:tokens", oldest));
  CHECK_FALSE(scratch.get("flotilla:tokens", shortest));
  for (int user = 0; user < 200; ++user) issue(std::to_string(user), 1h);
  CHECK(scratch.writes().size() == 2);
  CHECK(rows() == 2 + 2 * 300);
  CHECK(scratch.read().timers().size() == 1);
  REQUIRE_OK(scratch.command("cancel", {}));
  REQUIRE_OK(scratch.pass_time(3h));
  issue("bob", 1h);
  CHECK(rows() == 2 + 2 * (301 - 256));
  REQUIRE_OK(scratch.pass_time(1ms));
  CHECK(rows() == 2 + 2);
  REQUIRE_OK(scratch.pass_time(2h));
  CHECK(rows() == 1);
  CHECK(scratch.read().timers().empty());
}

}  // namespace
}  // namespace flotilla::model_test::remote::tokens
