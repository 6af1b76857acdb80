// Named tokens with real members and clients.
#include <atomic>
#include <fstream>
#include <functional>
#include <future>
#include <map>
#include <set>
#include <thread>

#include "client/frame_stream.hpp"
#include "client/protocol.hpp"
#include "client/record.hpp"
#include "flotilla/model/consumers.hpp"
#include "flotilla/model/functions.hpp"
#include "flotilla/model/recorded.hpp"
#include "model/shop.hpp"
#include "model/token_holders.hpp"
#include "net/authority.hpp"
#include "net/links/mux.hpp"
#include "services/change.hpp"
#include "state/access/token_rows.hpp"
#include "state/values/payload.hpp"
#include "support/copy_killed.hpp"

namespace flotilla::model_test::remote::tokens {
namespace {

using client::Ask;

/// A connection that sends what a test wants, even if a Client would not.
class Wire {
 public:
  Wire(StreamMux& mux, const Address& address, Tag tag) : stream_(mux.dial(address, tag).value()) {}

  /// Returns the first answer; `closed` if the member ends the connection instead.
  Result<Bytes> ask(Ask ask, std::string_view body) {
    const client::RequestHead head{1, ask == Ask::hello ? client::protocol_version : client::RequestHead::no_timeout};
    const std::string request = client::encode(head) + std::string(body);
    for (const SharedBytes& part : net::to_wire(net::to_frame(static_cast<std::uint8_t>(ask), request)))
      static_cast<void>(stream_.write(part.view()));
    while (true) {
      const auto bytes = stream_.read(1, patience);
      if (!bytes || bytes->empty()) return fail(Error(Errc::closed));
      std::string_view rest = *bytes;
      const auto frame = reader_.next(rest);
      if (!frame) continue;
      Decoder in(frame->body.view());
      return client::decode_result(in);
    }
  }

 private:
  Stream stream_;
  net::FrameReader reader_{1U << 20};
};

struct Request {
  Ask ask;
  std::string body;
  std::set<std::string> allowed;  ///< the names of the tokens that may send it
};

std::vector<Request> all_requests(const Address& address) {
  const auto body = [](const auto&... texts) {
    std::string bytes;
    (Encoder(bytes).bytes(texts), ...);
    return bytes;
  };
  const auto command = [&](const std::string& name, const std::vector<std::string>& args) {
    std::string bytes;
    Encoder(bytes).bytes("").u64(0).bytes(name).u32(static_cast<std::uint32_t>(args.size()));
    for (const std::string& arg : args) bytes += body(arg);
    return bytes;
  };
  const std::string local(1, '\0');
  const std::set<std::string> all{"nobody", "caller", "asker",   "reader",  "writer",
                                  "admin",  "wild",   "monitor", "consumer"};
  const std::set<std::string> readers{"reader", "writer", "wild"};
  const std::set<std::string> admin{"admin"};
  const std::set<std::string> monitors{"admin", "monitor"};
  return {
      {Ask::hello, "", all},
      {Ask::command, command("sign", sign("k").args), {"caller", "wild"}},
      {Ask::command, command("put", {"t", "k", "v"}), {"writer", "wild"}},
      {Ask::command, command("put", {"u", "k", "v"}), {"wild"}},
      {Ask::command, command("put", {"flotilla:tokens", "k", "v"}), {}},
      {Ask::command, command("__tokens_1.2", state::revocation_args("missing")), admin},
      {Ask::command, command("put", {"consumer:c", "k", "v"}), {"wild"}},
      {Ask::command, command("__schema", {"x"}), admin},
      {Ask::get, local + body("t", "k"), readers},
      {Ask::get, local + body("u", "k"), {"wild"}},
      {Ask::get, local + body("redis:users", "k"), {}},
      {Ask::command, command("redis_set_user", {}), {}},
      {Ask::get, local + body("flotilla:tokens", "admin"), admin},
      {Ask::read, client::encode("t", Rows()), readers},
      {Ask::read, client::encode("users.by_email", Rows()), {"reader", "wild"}},
      {Ask::tables, "", all},
      {Ask::schema, local + body(""), all},
      {Ask::schema, local + body("users"), {"reader", "wild"}},
      {Ask::functions, "", all},
      {Ask::arguments, client::encode_record(client::Words{.name = "sign", .words = {"k"}}), {"caller", "wild"}},
      {Ask::with_signature,
       client::with_signature(sign("k").signature, Ask::command, command("sign", sign("k").args)).second,
       {"caller", "wild"}},
      {Ask::duplicates, "", all},
      {Ask::events, encode_value(detail::ConsumerRequest()), monitors},
      {Ask::events, encode_value(detail::ConsumerRequest{detail::ConsumerRequest::Action::remove, "c"}), admin},
      {Ask::events, encode_value(detail::ConsumerRequest{detail::ConsumerRequest::Action::read, "c"}), {"consumer"}},
      {Ask::events,
       encode_value(detail::ConsumerRequest{detail::ConsumerRequest::Action::acknowledge, "c"}),
       {"consumer"}},
      {Ask::command, command("put", {"flotilla:consumers", "k", "v"}), {}},
      {Ask::query, client::encode("who_asks", {}, {}), {"asker", "wild"}},
      {Ask::query, client::encode("__tokens", {""}, {}), admin},
      {Ask::query_in_parts, client::encode("who_asks", {}, {}), {"asker", "wild"}},
      {Ask::live_query, client::encode("who_asks", {}, {}), {"asker", "wild"}},
      {Ask::subscribe, client::encode(Subscribe{.table = "t"}), readers},
      {Ask::subscribe, client::encode(Subscribe{.table = "t", .topic = "u"}), {"wild"}},
      {Ask::subscribe, client::encode(Subscribe{}), {}},
      {Ask::status, "", monitors},
      {Ask::metrics, "", monitors},
      {Ask::change, body(services::encode(services::Change::remove(NodeId{7}))), admin},
      {Ask::compact, "", admin},
      {Ask::checkpoint, "", admin},
      {Ask::announce_stop, std::string(1, '\0'), admin},
      {Ask::backup, "", admin},
      {Ask::content, std::string(8, '\0'), admin},
      {Ask::relay, body(address), {}},
  };
}

TEST_CASE("each request of a client is refused for each token that lacks its right") {
  test::Cluster cluster(1, patient,
                        with_tokens().add(shop::program_1()).add("redis_set_user", *program().find("noop")));
  DB& db = cluster[0];
  REQUIRE_OK(db.migrate());
  const Address address = cluster.options(0).listen;
  std::map<std::string, std::string> tokens;
  for (const auto& [name, rights] : std::map<std::string, model::Rights>{{"nobody", {}},
                                                                         {"caller", {.commands = {"sign", "put"}}},
                                                                         {"asker", {.queries = {"who_*"}}},
                                                                         {"reader", {.read = {"t", "users"}}},
                                                                         {"writer", {.write = {"t"}}},
                                                                         {"admin", {.administer = true}},
                                                                         {"monitor", {.monitor = true}},
                                                                         {"consumer", {.consume = {"*"}}},
                                                                         {"wild", {{"*"}, {"*"}, {"*"}, {"*"}}}}) {
    tokens[name] = model::create_token(db, name, rights).value();
  }
  StreamMux mux = StreamMux::open({}).value();
  const auto signed_in = [&](const std::string& token) {
    Wire wire(mux, address, net::token_clients_tag);
    REQUIRE_OK(wire.ask(Ask::hello, token));
    return wire;
  };
  std::set<Ask> tested;
  for (const Request& request : all_requests(address)) {
    INFO(static_cast<int>(request.ask), " ", request.body);
    tested.insert(request.ask);
    const auto is_refused = [](const Result<Bytes>& answer) {
      REQUIRE((answer || answer.error() != Errc::closed));
      return !answer &&
             (model::is_denied(answer.error()) || answer.error().message().find("not relay") != std::string::npos);
    };
    for (const auto& token : tokens) {
      INFO(token.first);
      CHECK(is_refused(signed_in(token.second).ask(request.ask, request.body)) !=
            request.allowed.contains(token.first));
    }
    CHECK_FALSE(is_refused(Wire(mux, address, net::clients_tag).ask(request.ask, request.body)));

    CHECK_FALSE(Wire(mux, address, net::token_clients_tag).ask(request.ask, request.body));
    Wire guessing(mux, address, net::token_clients_tag);
    CHECK(model::is_unknown_token(guessing.ask(Ask::hello, "flt_wild_" + std::string(64, '0')).error()));
    CHECK(fails_with(guessing.ask(request.ask, request.body), Errc::closed));

    const model::Rights everything{{"*"}, {"*"}, {"*"}, {"*"}, true};
    Wire revoked = signed_in(model::create_token(db, "old", everything).value());
    REQUIRE_OK(model::revoke_token(db, "old"));
    REQUIRE_OK(model::create_token(db, "old", everything));
    CHECK(fails_with(revoked.ask(request.ask, request.body), Errc::invalid_argument, "unknown or revoked"));
    REQUIRE_OK(model::revoke_token(db, "old"));
  }
  Wire wire(mux, address, net::clients_tag);
  for (unsigned type = 0; type < 256; ++type) {
    INFO("the list above lacks the request ", type);
    if (!tested.contains(static_cast<Ask>(type)))
      CHECK(fails_with(wire.ask(static_cast<Ask>(type), ""), Errc::version_unsupported));
  }

  Client reader = client_with({address}, tokens["reader"]);
  CHECK(reader.tables().value() == std::vector<std::string>{"t", "users", "users.by_email"});
  Client caller = client_with({address}, tokens["caller"]);
  CHECK(detail::SchemaRows::of(caller, {}, Consistency::local).value().empty());
  const model::Functions functions = model::functions_of(caller).value();
  CHECK((functions.commands.size() == 1 && functions.commands[0].name == "sign" && functions.queries.empty()));
  CHECK(fails_with(caller.command("misspelt", {}).get(), Errc::unknown_command));
  CHECK(lacks(caller.query(who_asks), R"(caller may not run the query "who_asks". That needs the right `query`)"));
}

TEST_CASE("all members and replays see the same caller, and a client cannot choose it") {
  test::Cluster cluster(3, patient, with_tokens());
  const std::string token = model::create_token(cluster[1], "alice", {.commands = {"*"}, .queries = {"*"}}).value();
  for (std::size_t member = 0; member < 3; ++member) {
    Client alice = client_with({cluster.options(member).listen}, token);
    CHECK(alice.call(sign, std::to_string(member)).value() == "alice");
    CHECK(alice.query(who_asks).value() == "alice");
  }
  CHECK(cluster[0].call_until_known(sign("own")).value().empty());
  CHECK(cluster[0].query(who_asks).value().empty());
  const model::Caller alice = caller_of(cluster[0], token);
  Client full = client_with(cluster.addresses(), "");
  CHECK(fails_with(full.call(sign("x"), {.caller = alice}), Errc::invalid_argument, "another caller"));
  CHECK(fails_with(full.query(who_asks(), {.caller = alice}), Errc::invalid_argument, "another caller"));
  CHECK(fails_with(
      full.command(state::envelope_name, {std::string(9, '\0') + "bob", "sign", encode_value(std::string("x"))}).get(),
      Errc::unknown_command));
  for (std::size_t member = 0; member < 3; ++member) {
    for (const char* key : {"0", "1", "2"})
      CHECK(cluster[member].get("signed", key, Consistency::linearizable).value() == "by alice");
  }

  test::Cluster alone(1, patient, with_tokens());
  REQUIRE(test::take_first_checkpoint(alone[0]));
  REQUIRE_OK(client_of(alone, "bob", {.commands = {"sign"}}).call(sign, "k"));
  REQUIRE_OK(model::revoke_token(alone[0], "bob"));
  test::copy_killed(alone.options(0).data_dir, alone.path() / "killed");
  alone.stop(0);
  alone.options(0).data_dir = alone.path() / "killed";
  alone.start(0);
  CHECK(alone[0].get("signed", "k", Consistency::linearizable).value() == "by bob");

  testing::Scratch scratch(with_tokens());
  scratch.set_caller("carol");
  CHECK(scratch.call(sign, "k").value() == "carol");
}

TEST_CASE("tokens are listed without their secrets, and wrong ones are not made") {
  test::Cluster cluster(1, patient, with_tokens());
  DB& db = cluster[0];
  Client admin = client_of(cluster, "admin", {.administer = true});
  const model::Rights rights{.commands = {"a*"}, .read = {"t"}};
  const std::string token = model::create_token(admin, "b_o@b", rights).value();
  const auto listed = model::list_tokens(admin).value();
  CHECK((listed.size() == 2 && listed.at(1).name == "b_o@b" && listed.at(1).rights == rights));
  CHECK(db.get("flotilla:tokens", "b_o@b").value()->find(token.substr(token.size() - 16)) == std::string::npos);
  CHECK(caller_of(db, token).name() == "b_o@b");
  CHECK(fails_with(model::create_token(db, "admin", {}), Errc::invalid_argument, "already"));
  CHECK(fails_with(model::create_token(db, "a/b", {}), Errc::invalid_argument, "letters"));
  CHECK(fails_with(model::create_token(db, "c", {.read = {"*x"}}), Errc::invalid_argument, "only at its end"));
  CHECK(fails_with(model::revoke_token(db, "c"), Errc::not_found));
  CHECK(fails_with(Client::open({.addresses = {"127.0.0.1:1"}, .token = "word"}), Errc::invalid_argument,
                   "not one that"));
  CHECK(with_tokens().size() == program().size());
  CHECK(db.commands().size() == program().size());
}

TEST_CASE("standard commands change only the token's tables, and no command changes the tokens") {
  Commands commands = with_tokens();
  commands.add("anywhere", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    return txn.table(args[0]).put("k", "v"), Bytes();
  });
  commands.add("remove", 2, [](WriteTxn&, const Args&) -> Result<Bytes> { return "mine"; });
  test::Cluster cluster(1, patient, commands);
  put(cluster[0], "seen", "k", "v");
  put(cluster[0], "hidden", "k", "secret");
  Client client = client_of(cluster, "bob", {.commands = {"anywhere"}, .read = {"seen"}, .write = {"own*"}});
  const auto batch = [&](const std::vector<std::string>& steps) { return client.command("batch", steps).get(); };
  REQUIRE_OK(batch({"equals", "seen", "k", "v", "put", "own1", "k", "v"}));
  CHECK(lacks(batch({"put", "own2", "k", "v", "put", "seen", "k", "w"}), R"(bob may not write to "seen")"));
  CHECK(lacks(batch({"equals", "hidden", "k", "secret", "put", "own2", "k", "v"}), "hidden"));
  CHECK(lacks(client.command("cas", {"hidden", "k", "guess", "new"}).get(), "hidden"));
  CHECK(lacks(client.command("compare_and_remove", {"seen", "k", "v"}).get(), "seen"));
  CHECK_FALSE(cluster[0].get("own2", "k").value());
  CHECK(lacks(client.command("remove", {"own1", "k"}).get(), "call the command"));
  REQUIRE_OK(client.command("anywhere", {"hidden"}).get());
  CHECK(lacks(client.command("anywhere", {"flotilla:tokens"}).get(), "flotilla:tokens"));

  Client reader = client_of(cluster, "reader", {.read = {"*"}});
  const Index before = cluster[0].read()->index();
  CHECK(lacks(reader.command("put", {"own1", "k", "v"}).get(), R"(write to "own1")"));
  CHECK(lacks(reader.call(sign, "k"), "sign"));
  CHECK(cluster[0].read()->index() == before);  // such a token cannot fill the log
}

TEST_CASE("each token has request ids of its own") {
  test::Cluster cluster(1, patient, with_tokens());
  Client alice = client_of(cluster, "alice", {.commands = {"sign"}});
  Client bob = client_of(cluster, "bob", {.commands = {"sign"}});
  for (const std::string& id : {std::string("order"), std::string(255, 'x')}) {
    CHECK(alice.call(sign("k"), {.request_id = id}).value() == "alice");
    CHECK(bob.call(sign("k"), {.request_id = id}).value() == "bob");
    CHECK(alice.call(sign("k"), {.request_id = id}).value() == "alice");
    CHECK(cluster[0].get("signed", "k").value() == "by bob");
  }
  CHECK(fails_with(bob.call(sign("k"), {.request_id = std::string(256, 'x')}), Errc::invalid_argument, "256 bytes"));
}

TEST_CASE("a command that follows the revocation in the log does not run") {
  std::promise<void> sent;
  const Commands commands = with_tokens().add(
      "hold", [go = sent.get_future().share()](WriteTxn&, const Args&) -> Result<Bytes> { return go.wait(), Bytes(); });
  test::Cluster cluster(1, patient, commands);
  DB& db = cluster[0];
  const model::Caller alice = caller_of(db, model::create_token(db, "alice", {.commands = {"sign"}}).value());
  auto held = db.command("hold", {});
  auto revoked = db.command(tokens_command, state::revocation_args("alice"));
  auto late = db.command(sign("k"), {.caller = alice});
  sent.set_value();
  CHECK(fails_with(late.get(), Errc::invalid_argument, "revoked"));
  CHECK_FALSE(db.get("signed", "k").value());
}

TEST_CASE("a revocation ends the token's subscriptions and live queries, also on other members") {
  test::Cluster cluster(3, patient, with_tokens());
  put(cluster[0], "t", "k", "before");
  Client client = client_of(cluster, "alice", {.queries = {"value_of"}, .read = {"t", "idle"}});
  std::atomic<int> before = 0;
  std::atomic<int> after = 0;
  const auto count = [&](const ClientNews& news) {
    for (const Event& event : news.events) ++(event.value == "before" ? before : after);
  };
  const ClientSubscription watch = client.subscribe({.table = "t"}, count).value();
  const ClientSubscription idle = client.subscribe({.table = "idle"}, count).value();
  const ClientSubscription other = client.subscribe({.table = "u"}, count).value();
  Heard<std::optional<std::string>> heard;
  const model::LiveQuery live = client.live_query(value_of("t", "k"), heard.handler()).value();
  heard.until("before");
  const auto is_denied = [](const ClientSubscription& one) {
    const Result<void> state = one.connected();
    return !state && model::is_denied(state.error());
  };
  test::eventually([&] { return before > 0 && idle.connected() && is_denied(other); });
  auto revoked = cluster[1].command(tokens_command, state::revocation_args("alice"));
  REQUIRE_OK(revoked.get());
  put(cluster[1], "t", "k", "after");
  CHECK(model::is_unknown_token(heard.until_error()));
  test::eventually([&] { return is_denied(watch) && is_denied(idle) && !live.connected(); });
  CHECK(after == 0);
  CHECK(fails_with(client.get("t", "k"), Errc::invalid_argument, "unknown or revoked"));
}

TEST_CASE("an application's error is no denial, whatever it quotes") {
  static constexpr model::Query<std::string()> complaint{"complaint"};
  const std::string words = state::unknown_token().message();
  Commands commands = with_tokens();
  commands.add("quote", [](WriteTxn&, const Args& args) -> Result<Bytes> {
    return fail(Errc::invalid_argument, Bytes(args[0]));
  });
  commands.add(complaint, [words](model::Reader txn) -> Result<std::string> {
    if (txn.table("t").get("k")) return "solved";
    return fail(Errc::invalid_argument, words);
  });
  test::Cluster cluster(2, patient, commands);
  const std::vector<Address> addresses = cluster.addresses();
  Client named = client_of(cluster, "alice", {.commands = {"quote"}, .queries = {"complaint"}});
  Client relayed = Client::open({.addresses = {addresses[1]}, .timeout = patience, .through = addresses[0]}).value();
  const auto is_own = [&](const Result<Bytes>& result) {
    return fails_with(result, Errc::invalid_argument, words) && !model::is_denied(result.error());
  };
  CHECK(is_own(named.command("quote", {words}).get()));
  CHECK(is_own(relayed.command("quote", {words}).get()));
  for (int attempt = 0; attempt < 2; ++attempt) {
    CHECK(is_own(cluster[0].command("quote", {words}, {.request_id = "a"}).get()));
    CHECK(is_own(named.command("quote", {"too long: " + words}, {.request_id = "b"}).get()));
  }
  Heard<std::string> heard;
  const model::LiveQuery live = named.live_query(complaint(), heard.handler()).value();
  REQUIRE_FALSE(model::is_denied(heard.until_error()));
  put(cluster[0], "t", "k", "v");
  heard.until("solved");
}

TEST_CASE("a repeated request remembers that a right was missing") {
  test::Cluster cluster(1, patient, with_tokens());
  Client client = client_of(cluster, "alice", {.read = {"u"}, .write = {"t"}});
  for (int attempt = 0; attempt < 2; ++attempt)
    CHECK(lacks(client.command("put", {"u", "k", "v"}, {.request_id = "a"}).get(), "may not write"));
}

TEST_CASE("a token replaces the secret, with TLS if the client has the authority") {
  const test::TempDir directory;
  const test::Authority authority(directory.path(), "authority");
  const net::CredentialFiles files = authority.sign("member", true);
  const auto secured = [&](Options& options) {
    patient(options);
    options.certificate_file = files.certificate;
    options.key_file = files.key;
    options.authority_file = files.authority;
  };
  test::Cluster cluster(1, secured, with_tokens());
  ClientOptions options{.addresses = cluster.addresses(), .timeout = patience};
  CHECK_FALSE(Client::open(options).value().query(who_asks(), {.timeout = 200ms}));
  options.token = model::create_token(cluster[0], "alice", {.queries = {"*"}}).value();
  CHECK(Client::open(options).value().query(who_asks).value() == "alice");
  options.authority_file = files.authority;
  const auto require_refusal = [&](std::string_view why) {
    Client suspicious = Client::open(options).value();
    test::eventually([&] {
      const auto answer = suspicious.query(who_asks(), {.timeout = 200ms});
      REQUIRE_FALSE(answer);
      return answer.error().message().find(why) != std::string::npos;
    });
  };
  require_refusal("not valid for 127.0.0.1");
  options.server_names = {"db.example", "127.0.0.1"};
  require_refusal("not valid for db.example or 127.0.0.1");
  options.server_names = {"member"};
  CHECK(Client::open(options).value().query(who_asks).value() == "alice");
  options.authority_file.clear();
  CHECK(fails_with(Client::open(options), Errc::invalid_argument, "only with the authority"));
  options.authority_file = test::Authority(directory.path(), "other").sign("member", true).authority;
  CHECK_FALSE(Client::open(options).value().query(who_asks(), {.timeout = 200ms}));
}

TEST_CASE("a voter whose program lacks tokens checks their calls like the others, but none can be created") {
  test::Cluster cluster(3, patient, with_tokens());
  const model::Caller alice =
      caller_of(cluster[0], model::create_token(cluster[0], "alice", {.commands = {"sign"}}).value());
  REQUIRE_OK(cluster[2].barrier().get());
  cluster.stop(2);
  cluster.start(2, program());
  put(cluster[2], "t", "k", "v");  // so its commands are recorded
  REQUIRE_OK(cluster[0].transfer_leadership(cluster.id(0), {.timeout = patience}).get());
  CHECK(fails_with(model::create_token(cluster[0], "bob", {}), Errc::unknown_command, "every voter has model::tokens"));
  REQUIRE_OK(cluster[0].call(sign("signed"), {.caller = alice}));
  CHECK(model::is_denied(cluster[0].command("put", {"t", "k", "denied"}, {.caller = alice}).get().error()));
  REQUIRE_OK(cluster[2].barrier().get());
  CHECK(cluster[2].get("signed", "signed").value() == cluster[0].get("signed", "signed").value().value());
  CHECK(cluster[2].get("t", "k").value() == "v");
  Client client = client_with({cluster.options(2).listen}, "flt_alice_" + std::string(64, '0'));
  CHECK(fails_with(client.query(who_asks(), {.timeout = 200ms}), Errc::no_leader, "Only members with model::tokens"));
  cluster.stop(2);
  cluster.start(2);
  put(cluster[2], "t", "k", "v");
  REQUIRE_OK(cluster[0].barrier().get());  // the leader counts new commands once it has applied their record
  CHECK(cluster[0].call_until_known(sign("k"), {.caller = alice}).value() == "alice");
}

std::future<Result<Bytes>> begin_rotation(DB& db, std::chrono::milliseconds overlap) {
  return db.command("__tokens_1.2", state::rotation_args("alice", std::string(32, 'x'), {overlap}));
}

model::Caller new_alice(DB& db) {
  return caller_of(db, model::create_token(db, "alice", {.commands = {"sign"}}).value());
}

TEST_CASE("a rotated token is the same caller, and its old text works until the overlap ends") {
  test::Cluster cluster(1, patient, with_tokens());
  DB& db = cluster[0];
  Client old = client_of(cluster, "alice", {.commands = {"sign"}});
  REQUIRE_OK(old.call(sign("k"), {.request_id = "once"}));
  put(db, "signed", "k", "changed");
  Client next = client_with(cluster.addresses(), model::rotate_token(db, "alice", {1h, 48h}).value());
  for (Client* const client : {&old, &next}) {
    CHECK(client->call(sign("k"), {.request_id = "once"}).value() == "alice");
    CHECK(client->call(sign, "other").value() == "alice");
  }
  CHECK(db.get("signed", "k").value() == "changed");
  const model::TokenInfo listed = model::list_tokens(db).value().at(0);
  CHECK(listed.expires.value() - listed.overlap_ends.value() == 47h);
  for (int texts = 2; texts < 8; ++texts) REQUIRE_OK(model::rotate_token(db, "alice", {2h}));
  CHECK(state::decode_token(db.get("flotilla:tokens", "alice").value())->secrets.at(0).end == listed.overlap_ends);
  CHECK(fails_with(model::rotate_token(db, "alice"), Errc::invalid_argument, "without an overlap"));
  Client last = client_with(cluster.addresses(), model::rotate_token(db, "alice", {0s}).value());
  for (Client* const client : {&old, &next})
    CHECK(fails_with(client->call(sign, "k"), Errc::invalid_argument, "revoked"));
  REQUIRE_OK(last.call(sign, "k"));
  CHECK(model::list_tokens(db).value().at(0).expires >= listed.expires);
  REQUIRE_OK(model::revoke_token(db, "alice"));
  test::eventually([&] { return db.read().value().timers().empty(); });
  CHECK(fails_with(model::rotate_token(db, "alice"), Errc::not_found));
  for (const auto lifetime : {0ms, std::chrono::milliseconds::max()})
    CHECK(fails_with(model::create_token(db, "bob", {}, lifetime), Errc::invalid_argument, "lifetime"));
}

TEST_CASE("log time decides whether a command's token has expired") {
  for (const std::chrono::milliseconds overlap : {1ms, 3'600'000ms}) {
    std::promise<void> sent;
    test::Cluster cluster(1, patient, holding(sent.get_future().share()));
    DB& db = cluster[0];
    const model::Caller alice = new_alice(db);
    const Index before = db.read()->index();
    auto held = db.command("hold", {});
    auto rotated = begin_rotation(db, overlap);
    test::eventually([&] { return db.status().last_index >= before + 2; });
    std::this_thread::sleep_for(5ms);
    auto call = db.command(sign("k"), {.caller = alice});
    test::eventually([&] { return db.status().last_index >= before + 3; });  // so it precedes the timer
    sent.set_value();
    CHECK(call.get().has_value() == (overlap > 1ms));
  }
}

TEST_CASE("a rotation refuses no call through a member that has not yet applied it") {
  std::promise<void> sent;
  test::Cluster cluster(3, patient, holding({}));
  cluster.stop(2);
  cluster.start(2, holding(sent.get_future().share()));
  const model::Caller alice = new_alice(cluster[2]);
  REQUIRE_OK(cluster[0].transfer_leadership(cluster.id(0), {.timeout = patience}).get());
  REQUIRE_OK(cluster[2].call_until_known(sign("k"), {.caller = alice}));
  CHECK(cluster[0].command_until_known("hold", {}));
  CHECK(model::rotate_token(cluster[0], "alice"));
  auto call = cluster[2].command(sign("k"), {.caller = alice});
  sent.set_value();
  CHECK(call.get());
}

TEST_CASE("an expired token reads nothing, even while log time stands still") {
  Commands commands = with_tokens();
  commands.add("rotate_without_timer", [](WriteTxn& txn, const Args& args) {
    auto rotated = state::change_tokens(txn, args, {});
    txn.cancel(txn.timers().at(0).id);
    return rotated;
  });
  test::Cluster cluster(1, patient, commands);
  DB& db = cluster[0];
  const model::Caller alice = new_alice(db);
  REQUIRE_OK(db.command("rotate_without_timer", state::rotation_args("alice", std::string(32, 'x'), {20ms})).get());
  std::this_thread::sleep_until(model::list_tokens(db).value().at(0).overlap_ends.value());
  CHECK(fails_with(alice.check(db.read().value(), {model::Permission::Kind::nothing}), Errc::invalid_argument,
                   "the named token has expired"));
}

TEST_CASE("an expired token is called so after its removal") {
  test::Cluster cluster(1, patient, with_tokens());
  const std::string token = model::create_token(cluster[0], "alice", {}, 1ms).value();
  test::eventually([&] { return model::list_tokens(cluster[0]).value().empty(); });
  CHECK(fails_with(client_with(cluster.addresses(), token).query(who_asks), Errc::invalid_argument, "has expired"));
}

TEST_CASE("expiry ends an idle subscription, and frees the name") {
  test::Cluster cluster(1, patient, with_tokens());
  Client client = client_of(cluster, "alice", {.read = {"t"}});
  const ClientSubscription idle = client.subscribe({.table = "t"}, [](const ClientNews&) {}).value();
  test::eventually([&] { return idle.connected().has_value(); });
  REQUIRE_OK(model::rotate_token(cluster[0], "alice", {1h, 50ms}));
  test::eventually([&] { return !idle.connected() && model::list_tokens(cluster[0]).value().empty(); });
  REQUIRE_OK(model::create_token(cluster[0], "alice", {}));
}

}  // namespace
}  // namespace flotilla::model_test::remote::tokens
