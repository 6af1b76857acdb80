// Leases, watches and the status of jobs, with real members and clients.
#include <atomic>
#include <mutex>

#include "commands/lease_calls.hpp"
#include "flotilla/health.hpp"
#include "model/remote.hpp"

namespace flotilla::model_test::remote::holders {
namespace {

struct Alarm {
  std::string place;
};
struct LaterAlarm {
  std::string place;
  int level = 0;
};
constexpr model::Topic<Alarm> alarms{"alarms"};
constexpr model::Topic<LaterAlarm> later_alarms{"alarms"};
constexpr auto ended = model::table<model::LeaseId, bool>("ended");
constexpr auto rooms = model::table<int, std::string>("rooms");
constexpr Command<model::LeaseId(std::chrono::milliseconds)> grant{"grant"};
constexpr Command<void(model::LeaseId)> expire{"expire"};
constexpr Command<bool(model::LeaseId)> revoke{"revoke"};
constexpr Command<void(int)> ring{"ring"};
constexpr model::Job<bool> stall{"stall"};

Commands holding() {
  Commands all = program();
  all.add(ended, rooms, later_alarms, model::leases, model::tokens).add(revoke, model::end_lease);
  all.add(grant,
          [](WriteTxn& txn, std::chrono::milliseconds lifetime) { return model::grant_lease(txn, lifetime, expire); });
  all.add(expire, [](WriteTxn& txn, model::LeaseId lease) { ended(txn).put(lease, true); });
  all.add(stall, [](WriteTxn&, std::size_t, const bool& fails) -> model::Progress {
    if (fails) throw std::runtime_error("it cannot go on");
    return {};
  });
  return all.add(ring, [](WriteTxn& txn, int room) {
    rooms(txn).put(room, "alarmed");
    txn.notify(later_alarms, {std::to_string(room), 5});
  });
}

Client client_of(test::Cluster& cluster, std::string token = {}) {
  return Client::open({.addresses = cluster.addresses(), .timeout = patience, .token = std::move(token)}).value();
}

TEST_CASE("a holder learns when its lease may be lost, when it is held again, and when it has ended") {
  test::Cluster cluster(1, patient, holding());
  Client client = client_of(cluster);
  std::atomic<model::LeaseState> told = model::LeaseState::ended;
  const model::LeaseId lease = client.call(grant, 3s).value();
  const model::KeptLease kept = client.keep_alive(lease, [&](model::LeaseState state) { told = state; }).value();
  CHECK(told != model::LeaseState::ended);
  cluster.stop(0);
  test::eventually([&] { return told == model::LeaseState::uncertain; });
  CHECK(!kept.is_held());
  cluster.start(0, holding());
  test::eventually([&] { return told == model::LeaseState::held; });

  CHECK(client.call(revoke, lease).value());
  test::eventually([&] { return told == model::LeaseState::ended; });
  CHECK(kept.state() == model::LeaseState::ended);
  CHECK(fails_with(client.keep_alive(lease), Errc::not_found, "has ended"));

  model::KeptLease local = cluster[0].keep_alive(client.call(grant, 1h).value()).value();
  CHECK(local.is_held());
  REQUIRE_OK(local.release());
  CHECK(!local.is_held());
  test::eventually([&] { return client.get(ended, local.id()).value().has_value(); });
  const model::KeptLease outliving = client_of(cluster).keep_alive(client.call(grant, 1h).value()).value();
  CHECK(outliving.state() == model::LeaseState::uncertain);
}

TEST_CASE("renewals share entries, and a token keeps only its own leases") {
  test::Cluster cluster(1, patient, holding());
  Client alice = client_of(cluster, model::create_token(cluster[0], "alice", {.commands = {"grant"}}).value());
  Client bob = client_of(cluster, model::create_token(cluster[0], "bob", {.commands = {"grant"}}).value());
  Client admin = client_of(cluster, model::create_token(cluster[0], "admin", {.commands = {"*"}}).value());
  const model::LeaseId lease = alice.call(grant, 1h).value();
  CHECK(fails_with(bob.keep_alive(lease), Errc::not_found, "belongs to another caller"));
  CHECK(!bob.call(end_lease_call, lease).value());
  CHECK(admin.keep_alive(lease));
  CHECK(alice.keep_alive(lease));

  // A completion runs before the next entry is answered, so all of these wait for the first.
  std::vector<FutureOf<std::vector<std::int64_t>>> renewals;
  std::promise<void> sent;
  const Index before = cluster[0].status().last_index;
  cluster[0].command(ring(0), [&](const Result<void>&) {
    for (int call = 0; call < 500; ++call) {
      const auto promise = std::make_shared<std::promise<Result<Bytes>>>();
      renewals.emplace_back(promise->get_future());
      const auto renewal = renew_leases_call({call % 2 == 0 ? lease : 1});
      cluster[0].command(renewal.name, renewal.views(),
                         [promise](Result<Bytes> result) { promise->set_value(std::move(result)); });
    }
    sent.set_value();
  });
  sent.get_future().wait();
  for (std::size_t call = 0; call < renewals.size(); ++call)
    CHECK(renewals[call].get().value() == std::vector<std::int64_t>{call % 2 == 0 ? 3'600'000 : 0});
  CHECK(cluster[0].read()->index() - before < 400);
}

TEST_CASE("the status shows the progress and the failure of jobs") {
  test::Cluster cluster(1, patient, holding());
  Client client = client_of(cluster);
  REQUIRE_OK(client.call(stall, false));
  REQUIRE_OK(client.call(stall, true));
  REQUIRE_OK(client.call(grant, 1h));
  Status status;
  test::eventually([&] { return (status = client.status().value()).lease_count == 1 && status.jobs.at(1).failure; });
  CHECK(status.job_count == 2);
  const Health health = assess(std::vector<MemberAnswer>{{cluster.addresses().at(0), status}});
  CHECK(std::ranges::contains(health.notes, "The job 1 (stall) has done 0 rows.", &Problem::what));
  CHECK(std::ranges::any_of(health.notes, [](const Problem& note) { return note.what.ends_with("it cannot go on."); }));
}

TEST_CASE("a Client of an earlier release hears each message once, while members stop") {
  test::Cluster cluster(3, patient, holding());
  Client client = client_of(cluster);
  REQUIRE_OK(client.call(ring, -1));
  std::mutex mutex;
  std::optional<std::string> heard;
  const auto hear = [&](const model::Messages<Alarm>& news) {
    const std::lock_guard lock(mutex);
    heard = heard.value_or("") + (news.has_missed ? "missed" : "");
    for (const Alarm& alarm : news.messages) *heard += alarm.place;
  };
  const auto has_heard = [&](const std::string& all) {
    const std::lock_guard lock(mutex);
    return heard == all;
  };
  const ClientSubscription subscription = model::subscribe(client, alarms, hear).value();
  test::eventually([&] { return has_heard(""); });
  for (int round = 0; round < 6; ++round) {
    cluster.stop(round % 3);
    REQUIRE_OK(client.call_until_known(ring(round)));
    cluster.start(round % 3, holding());
    REQUIRE_OK(cluster[round % 3].wait_ready(1, {.timeout = patience}));
  }
  test::eventually([&] { return has_heard("012345"); });
  for (std::size_t member = 0; member < 3; ++member) {
    const model::QueryOptions own_writes{.at_least = client.index()};
    CHECK(cluster[member].query(value_of("rooms", encode_key(5)), own_writes).value() == "alarmed");
  }
  CHECK(client.index() > Index{6});
  const auto misread = model::subscribe(client, model::Topic<int>("alarms"), [](const auto&) {}).value();
  test::eventually([&] { return problem_of(misread.connected()).contains("the topic 'alarms' has changed"); });
  const auto misspelled = model::subscribe(client, model::Topic<Alarm>("alarm"), [](const auto&) {}).value();
  test::eventually([&] { return problem_of(misspelled.connected()).contains("the topic 'alarm' is not registered"); });
  CHECK_SAYS(model::subscribe(cluster[0], model::Topic<int>("alarms"), [](const auto&) {}), "has changed");
}

TEST_CASE("a Client gets the keys of several ranges once, and learns if no member has its changes") {
  test::Cluster cluster(1, patient, holding());
  Client client = client_of(cluster, model::create_token(cluster[0], "reader", {.read = {"rooms"}}).value());
  for (int room = 0; room < 9; ++room) REQUIRE_OK(cluster[0].call(ring, room));
  const auto first_news = [&](Subscribe wanted) {
    std::promise<std::string> promise;
    bool is_first = true;
    const auto subscription = client.subscribe(std::move(wanted), [&](const ClientNews& news) {
      std::string text = news.reset ? "reset" : "";
      for (const Event& event : news.events)
        text += std::to_string(model::key_of(rooms, event).value_or(-1)) + Bytes(event.value);
      if (std::exchange(is_first, false)) promise.set_value(text);
    });
    return promise.get_future().get();
  };
  CHECK(first_news({.ranges = {model::keys_of(rooms, 7, 20), model::keys_of(rooms, 2, 5), model::keys_of(rooms, 1, 3)},
                    .keys_only = true}) == "reset123478");
  CHECK(first_news({.table = "rooms", .from_now = true}).empty());
  CHECK(first_news({.table = "rooms", .from = FeedPosition{{1, 1}, Index{3}, 3}, .from_now = true}) == "reset");
  const auto denied =
      client.subscribe({.ranges = {model::keys_of(rooms), model::keys_of(ended)}}, [](const auto&) {}).value();
  test::eventually([&] { return problem_of(denied.connected()).contains("may not read \"ended\""); });
  CHECK(fails_with(client.subscribe({.ranges = {{}}}, [](const auto&) {}), Errc::invalid_argument, "needs a table"));
}

}  // namespace
}  // namespace flotilla::model_test::remote::holders
