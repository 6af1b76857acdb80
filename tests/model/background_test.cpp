// Jobs, leases and watches in simulated clusters.
#include <map>

#include "client/lease_keeper.hpp"
#include "commands/lease_calls.hpp"
#include "model/life.hpp"
#include "state/apply/timer_admin.hpp"
#include "state/values/pacer.hpp"

namespace flotilla::model_test::background {
namespace {

using namespace std::chrono_literals;

constexpr auto visits = model::table<std::pair<int, int>, int>("visits");
constexpr auto blocked = model::table<int, bool>("blocked");
/// Adds one to the rows of a group, from `next` up to `end`.
constexpr model::Job<int, int, int> visit{"visit", "group", "next", "end"};
constexpr model::Job<int> purge{"purge"};
constexpr Command<void(int, bool)> block{"block"};
constexpr Command<bool(model::JobId)> cancel{"cancel"};

constexpr auto ended = model::table<model::LeaseId, bool>("ended");
constexpr Command<model::LeaseId(std::chrono::milliseconds)> grant{"grant"};
constexpr Command<void(model::LeaseId)> expire{"expire"};
constexpr Command<bool(model::LeaseId)> revoke{"revoke"};

Commands program() {
  Commands all;
  all.add(visits, blocked, ended, model::leases);
  all.add(visit,
          [](WriteTxn& txn, std::size_t rows_max, const int& group, int& next, const int& end) -> model::Progress {
            std::size_t rows = 0;
            for (; rows < std::min<std::size_t>(rows_max, 20) && next < end; ++rows, ++next) {
              if (blocked(txn).contains(next)) throw std::runtime_error("this row is blocked");
              visits(txn).put({group, next}, visits(txn).get({group, next}).value_or(0) + 1);
            }
            return {rows, next == end};
          });
  all.add_removing(purge, model::removal([](WriteTxn& txn, int group) { return visits(txn).prefix(group); }));
  all.add(block, [](WriteTxn& txn, int row, bool is_blocked) {
    is_blocked ? blocked(txn).put(row, true) : void(blocked(txn).remove(row));
  });
  all.add(cancel, model::cancel_job).add(revoke, model::cancel_lease);
  all.add(grant,
          [](WriteTxn& txn, std::chrono::milliseconds lifetime) { return model::grant_lease(txn, lifetime, expire); });
  return all.add(expire, [](WriteTxn& txn, model::LeaseId lease) {
    if (model::has_lease(txn, lease) || !ended(txn).insert(lease, true))
      throw std::logic_error("it has not ended once");
  });
}

bool has_visited_once(const ReadTxn& txn, int group, std::size_t rows) {
  const auto all = visits(txn).prefix(group).page(rows + 1).rows;
  return all.size() == rows && std::ranges::all_of(all, [](const auto& row) { return row.second == 1; });
}

TEST_CASE("no step of a job runs twice or is lost, whatever happens to the members") {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    testing::Cluster db(program(), {.seed = seed});
    std::vector<model::JobId> jobs;
    for (int group = 0; group < 3; ++group) jobs.push_back(db.call(0, visit, group, 0, 8000).value());
    db.run_with_faults(15s);
    REQUIRE_OK(db.settle());
    for (int group = 0; group < 3; ++group) {
      CHECK(db.run_until([&] {
        const ReadTxn txn = db.read(0).value();
        return !model::find_job(txn, jobs[group]);
      }));
      CHECK(has_visited_once(db.read(0).value(), group, 8000));
    }
    REQUIRE_OK(db.call(0, purge, 1));
    db.run_for(5s);
    const ReadTxn txn = db.read(0).value();
    CHECK(visits(txn).size() == 16'000);
    CHECK(txn.timers().empty());
  }
}

TEST_CASE("a job that has failed is kept until it is retried, dropped or cancelled") {
  Life db(program());
  REQUIRE_OK(db.call(0, block, 100, true));
  std::vector<model::JobId> jobs;
  for (int group = 0; group < 3; ++group) jobs.push_back(db.call(0, visit, group, 0, 200).value());
  db.run_for(5s);
  for (const model::JobId job : jobs) {
    const model::JobState state = model::find_job(db.txn(), job).value_or(model::JobState());
    CHECK((state.has_failed && state.rows_done > 80 && state.rows_done <= 100));
  }
  REQUIRE_OK(db.call(0, block, 100, false));
  const auto failed = [&](int group) {
    const auto page = state::failed_timer_page(db.txn(), "visit", "");
    return *std::ranges::find(page.timers, encode_value(group), [](const auto& one) { return one.timer.args.at(0); });
  };
  REQUIRE_OK(db.command(0, state::failed_timers_command, {"retry", "0", encode_value(failed(0))}));
  REQUIRE_OK(db.command(0, state::failed_timers_command, {"drop", failed(1).timer.id}));
  CHECK(db.call(0, cancel, jobs[2]).value());
  db.run_for(5s);
  CHECK(has_visited_once(db.txn(), 0, 200));
  for (const model::JobId job : jobs) CHECK(!model::find_job(db.txn(), job));
  CHECK(db.status(0).failed_timers.empty());

  const model::JobId endless = db.call(0, visit, 9, 0, 1 << 30).value();
  const Bytes first_timer = db.txn().timers().at(0).id;
  db.run_for(50ms);
  REQUIRE_OK(db.command(0, state::cancel_timers_command, {"ids", first_timer}));
  CHECK(!db.call(0, cancel, endless).value());
  CHECK(db.txn().timers().empty());
}

TEST_CASE("a timer that waits for its command does not slow jobs") {
  const auto rows_after_a_second = [](bool has_waiting_timer) {
    Life db(program().add("wait", [](WriteTxn& txn, const Args&) { return txn.schedule(txn.time(), "unknown", {}); }));
    if (has_waiting_timer) REQUIRE_OK(db.command(0, "wait", {}));
    for (int group = 0; group < 2; ++group) REQUIRE_OK(db.call(0, visit, group, 0, 1 << 30));
    db.run_for(1s);
    return visits(db.txn()).size();
  };
  CHECK(2 * rows_after_a_second(true) > rows_after_a_second(false));
}

TEST_CASE("jobs, leases, timers with keys and typed topics need their registration") {
  Workbench db(model::leases, model::Topic<int>("numbers"));
  CHECK_SAYS(db.run([](WriteTxn& txn) { txn.reschedule_after("key", 1s, expire(1)); }),
             "the command 'expire' is not registered");
  CHECK_SAYS(db.run([](WriteTxn& txn) { txn.notify(model::Topic<int>("other"), 1); }),
             "the topic other is not registered");
  CHECK_SAYS(db.run([](WriteTxn& txn) { txn.notify(model::Topic<bool>("numbers"), true); }), "another type of message");
  CHECK_SAYS(db.run([](WriteTxn& txn) { txn.notify("numbers", "1"); }), "the topic numbers is typed");
  CHECK_SAYS(db.run([](WriteTxn& txn) { model::start_job(txn, purge(1)); }), "the job 'purge' is not registered");
  CHECK_SAYS(db.run([](WriteTxn& txn) { model::grant_lease(txn, 1s, expire); }),
             "the command 'expire' is not registered");
  CHECK_SAYS(db.run([](WriteTxn& txn) { model::grant_lease(txn, 10ms, expire); }), "from 1 s to a year, not 10 ms");
  CHECK_SAYS(Workbench().run([](WriteTxn& txn) { model::grant_lease(txn, 1s, expire); }),
             "model::leases is not registered");
}

/// Returns the share of the time that batches take, and the longest of the last ones. An entry takes 300 us, and a row 2 us.
std::pair<double, std::int64_t> pace_beside(std::int64_t calls_per_second) {
  state::Pacer pacer;
  std::int64_t now = 0;
  std::int64_t working = 0;
  std::int64_t longest = 0;
  for (std::uint64_t entry = 1; now < 20'000'000;) {
    const auto cost = static_cast<std::int64_t>(pacer.advance(entry, now, 1 << 20) ? 2 * pacer.rows : 0);
    working += cost;
    if (now > 10'000'000) longest = std::max(longest, cost);
    const std::int64_t next = now + std::max(300 + cost, pacer.pause);
    entry += 1 + next * calls_per_second / 1'000'000 - now * calls_per_second / 1'000'000;
    now = next;
  }
  return {static_cast<double>(working) / static_cast<double>(now), longest};
}

TEST_CASE("the pace follows the load") {
  CHECK(pace_beside(0).first > 0.9);
  CHECK(pace_beside(50).first > 0.7);
  CHECK(pace_beside(50).second < 10'000);
  CHECK(pace_beside(3000).first < 0.2);
  CHECK(pace_beside(3000).first > 0.1);
  CHECK(pace_beside(3000).second < 1000);
}

TEST_CASE("a lease ends once, after its lifetime, and an outage does not count") {
  Life db(program(), 3);
  const model::LeaseId first = db.call(0, grant, 10s).value();
  const model::LeaseId second = db.call(1, grant, 10s).value();
  const model::LeaseId third = db.call(2, grant, 10s).value();
  CHECK((first < second && second < third));
  CHECK(db.call(0, revoke, third).value());
  db.run_for(6s);
  CHECK(db.call(0, renew_leases_call, {third, second}).value() == std::vector<std::int64_t>{0, 10'000});
  db.run_for(3900ms);
  CHECK(model::has_lease(db.txn(), first));
  db.run_for(1s);
  CHECK(keys_of(ended(db.txn()).all()) == std::vector{first});

  for (std::size_t member = 0; member < 3; ++member) db.pause(member, 1min);
  db.run_for(61s);
  for (std::size_t member = 0; member < 3; ++member) db.close(member);
  db.run_for(1h);
  for (std::size_t member = 0; member < 3; ++member) REQUIRE_OK(db.start(member));
  REQUIRE_OK(db.call(0, block, 0, false));
  db.run_for(1s);
  CHECK(model::has_lease(db.txn(), second));
  db.run_for(7s);
  CHECK(keys_of(ended(db.txn()).all()) == std::vector{first, second});
  const Index last = db.status(0).last_index;
  db.run_for(20s);
  CHECK(db.status(0).last_index == last);  // the clock has stopped
  CHECK(db.txn().timers().empty());
  CHECK(db.status(0).failed_timers.empty());
}

TEST_CASE("a pause of a sole member does not count against a lease") {
  Life db(program());
  const model::LeaseId lease = db.call(0, grant, 3s).value();
  db.pause(0, 1min);
  db.run_for(62s);
  CHECK(model::has_lease(db.txn(), lease));
}

TEST_CASE("a holder that believes in its lease always has it") {
  std::size_t expired = 0;
  std::size_t beliefs = 0;
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    testing::Cluster db(program(), {.seed = seed});
    std::map<model::LeaseId, std::chrono::nanoseconds> held_until;
    const std::function<void()> step = [&] {
      const std::size_t member = db.random() % db.size();
      if (db.random() % 20 == 0) {
        db.command(member, grant(1s), [&](const Result<model::LeaseId>& lease) {
          if (lease) held_until[*lease];
        });
      }
      for (const auto& [lease, until] : held_until) {
        const ReadResult txn = db.is_running(member) ? db.read(member) : ReadResult(fail(Errc::closed, ""));
        if (txn && db.now() < until) {
          REQUIRE(!ended(*txn).contains(lease));
          ++beliefs;
        }
        if (db.random() % 25 != 0 || (txn && ended(*txn).contains(lease))) continue;
        db.command(member, renew_leases_call({lease}), [&, lease = lease, sent = db.now()](const auto& lifetimes) {
          if (!lifetimes || lifetimes->at(0) == 0) return;
          held_until[lease] = std::max(held_until[lease], sent + client::trusted_part(1s));
        });
      }
      if (db.now() < 20s) db.after(20ms, step);
    };
    step();
    db.run_with_faults(25s);
    REQUIRE_OK(db.settle());
    db.run_for(3s);
    const ReadTxn txn = db.read(0).value();
    for (const auto& [lease, until] : held_until) CHECK(ended(txn).contains(lease));
    CHECK(db.status(0).failed_timers.empty());
    expired += held_until.size();
  }
  CHECK(expired > 50);
  CHECK(beliefs > 1000);
}

constexpr model::Topic<int> numbers{"numbers"};
constexpr Command<void(int)> count{"count"};

Commands counting() {
  return Commands().add(visits, blocked, numbers).add(count, [](WriteTxn& txn, int number) {
    visits(txn).put({number % 3, number}, number);
    blocked(txn).put(number, true);
    txn.notify(numbers, number);
  });
}

TEST_CASE("a watch continues on a member that has had no subscriber, or has restarted") {
  Life db(counting(), 3);
  std::vector<int> heard;
  Subscribe wanted{.topic = "numbers", .from_now = true};
  const auto hear = [&](const News& news) {
    CHECK(news.view == nullptr);
    for (const Event& event : news.events) CHECK(decode_value(event.value, heard.emplace_back()));
    wanted.from = news.position;
  };
  REQUIRE_OK(db.call(0, count, -1));
  std::vector<int> sent;
  for (std::size_t round = 0; round < 12; ++round) {
    const std::size_t member = round % 3;
    const auto send = [&] { REQUIRE_OK(db.call((member + 1) % 3, count, sent.emplace_back(sent.size()))); };
    const Subscription subscription = db.subscribe(member, wanted, hear);
    send();
    db.run_for(100ms);
    round % 2 == 0 ? db.kill(member) : db.close(member);
    db.run_for(3s);
    send();
    REQUIRE_OK(db.start(member));
    db.run_for(1s);
  }
  const Subscription last = db.subscribe(0, wanted, hear);
  db.run_for(1s);
  CHECK(heard == sent);

  ++wanted.from->digest;
  wanted.from->index = wanted.from->index.previous();
  bool has_view = false;
  const Subscription foreign = db.subscribe(2, wanted, [&](const News& news) { has_view = news.view != nullptr; });
  db.run_for(1s);
  CHECK(has_view);
}

TEST_CASE("a watch begins after an index, covers several ranges once, and can leave out the values") {
  Life db(counting());
  for (int number = 0; number < 3; ++number) REQUIRE_OK(db.call(0, count, number));
  const Index index = db.txn().index();
  for (int number = 3; number < 9; ++number) REQUIRE_OK(db.call(0, count, number));
  std::string heard;
  const Subscription subscription = db.subscribe(
      0,
      {.after = index,
       .ranges = {model::keys_of(visits.prefix(1)), model::keys_of(blocked, 5, 11), model::keys_of(blocked, 8, 10)},
       .topics = {"other"},
       .keys_only = true},
      [&](const News& news) {
        CHECK(news.view == nullptr);
        for (const Event& event : news.events) {
          CHECK(event.value.empty());
          if (const auto key = model::key_of(visits, event)) heard += " v" + std::to_string(key->second);
          if (const auto key = model::key_of(blocked, event)) heard += " b" + std::to_string(*key);
        }
      });
  for (int number = 9; number < 14; ++number) REQUIRE_OK(db.call(0, count, number));
  db.run_for(1s);
  CHECK(heard == " v4 b5 b6 v7 b7 b8 b9 v10 b10 v13");
}

}  // namespace
}  // namespace flotilla::model_test::background
