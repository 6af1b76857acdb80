// The code of docs/background.md, and that of the savepoints and the watches in other guides.
#include <atomic>
#include <future>

#include <doctest/doctest.h>

#include <flotilla/flotilla.hpp>
#include <flotilla/model.hpp>
#include <flotilla/testing.hpp>

#include "testing/temp_dir.hpp"

namespace background_guide {

using namespace flotilla;
using namespace std::chrono_literals;

using UserId = int;
struct Visit {
  std::string page;
  int seconds = 0;
};
struct Alarm {
  std::string place;
  int degrees = 0;
};

namespace {

constexpr auto visits = model::table<std::pair<UserId, int>, Visit>("visits");
constexpr auto by_page = model::unique("by_page", &Visit::page);
constexpr auto first_visits = model::table<int, Visit>("first_visits", by_page);
constexpr auto online = model::table<model::LeaseId, UserId>("online");
constexpr Command<model::JobId(UserId)> close_account{"close_account"};
constexpr Command<std::vector<bool>(std::vector<Visit>)> record{"record"};
constexpr Command<model::LeaseId(UserId)> log_in{"log_in"};
constexpr Command<void(model::LeaseId)> log_out{"log_out"};
constexpr Command<void()> overheat{"overheat"};
constexpr model::Topic<Alarm> alarms{"alarms"};

constexpr model::Job<UserId> forget{"forget"};
constexpr model::Job<int, Bytes> add_seconds{"add_seconds"};

model::Progress run_add_seconds(WriteTxn& txn, std::size_t rows_max, const int& seconds, Bytes& next) {
  const auto page = visits(txn).all().page(rows_max, next);
  for (const auto& [key, visit] : page.rows) visits(txn).put(key, {visit.page, visit.seconds + seconds});
  next = page.next;
  return {.rows = page.rows.size(), .is_done = next.empty()};
}

std::vector<bool> run_record(WriteTxn& txn, const std::vector<Visit>& batch) {
  std::vector<bool> are_new;
  for (const Visit& visit : batch) {
    const Result<void> stored = txn.savepoint([&] {
      visits(txn).put({visit.seconds % 2, visit.seconds}, visit);
      first_visits(txn).append(visit);  // throws model::Duplicate, which also undoes the line above
    });
    are_new.push_back(stored.has_value());
  }
  return are_new;
}

TEST_CASE("the jobs and the savepoint of the guides") {
  Commands commands;
  commands.add(visits, first_visits).add(record, run_record);
  commands.add(add_seconds, run_add_seconds);
  commands.add_removing(forget, model::removal([](WriteTxn& txn, UserId user) { return visits(txn).prefix(user); }));
  commands.add(close_account, [](WriteTxn& txn, UserId user) { return model::start_job(txn, forget(user)); });
  testing::Scratch db(commands);
  std::vector<Visit> batch(200);
  for (int at = 0; at < 200; ++at) batch[at] = {std::to_string(at % 100), at};
  CHECK(std::ranges::count(db.call(record, batch).value(), true) == 100);
  REQUIRE(db.call(close_account, 0));
  REQUIRE(db.call(add_seconds, 5, ""));
  REQUIRE(db.pass_time(1min));
  const ReadTxn txn = db.read();
  CHECK(visits(txn).size() == 50);
  for (const auto& [key, visit] : visits(txn).all()) CHECK(visit.seconds == key.second + 5);
}

TEST_CASE("the lease and the watches of the guides") {
  Commands commands;
  commands.add(online, model::leases);
  commands.add(log_in, [](WriteTxn& txn, UserId user) {
    const model::LeaseId lease = model::grant_lease(txn, 10s, log_out);
    online(txn).put(lease, user);
    return lease;
  });
  commands.add_removing(log_out, [](WriteTxn& txn, model::LeaseId lease) { online(txn).remove(lease); });
  commands.add(alarms).add(overheat, [](WriteTxn& txn) { txn.notify(alarms, {"boiler", 97}); });
  const testing::TempDir directory;
  DB db = DB::open({.data_dir = directory / "data"}, commands).value();
  constexpr UserId alice = 7;
  std::atomic<bool> may_work = false;

  const model::LeaseId lease = db.call(log_in, alice).value();
  model::KeptLease kept =
      db.keep_alive(lease, [&](model::LeaseState state) { may_work = state == model::LeaseState::held; }).value();

  std::promise<model::LeaseId> forgotten;
  const auto forget_user = [&](model::LeaseId id) { forgotten.set_value(id); };
  const auto forget_all = [] { FAIL_CHECK("changes were missed"); };
  const auto invalidate = [&](const News& news) {
    if (news.view != nullptr) forget_all();  // changes were missed
    for (const Event& event : news.events) {
      if (const auto id = model::key_of(online, event)) forget_user(*id);
    }
  };
  const Subscribe keys{
      .from_now = true, .ranges = {model::keys_of(online), model::keys_of(visits.prefix(alice))}, .keys_only = true};
  const Subscription invalidations = db.subscribe(keys, invalidate).value();
  REQUIRE(kept.release());
  CHECK(forgotten.get_future().get() == lease);

  std::promise<int> shown;
  const auto show = [&](const Alarm& alarm) { shown.set_value(alarm.degrees); };
  const auto on_alarms = [&](const model::Messages<Alarm>& news) {
    for (const Alarm& alarm : news.messages) show(alarm);
  };
  const Subscription subscription = model::subscribe(db, alarms, on_alarms).value();
  REQUIRE(db.call(overheat));
  CHECK(shown.get_future().get() == 97);
}

}  // namespace
}  // namespace background_guide
