// DB::call_waiting(), and the forms of call_until_known() that do not block.
#include <flotilla/asio.hpp>

#include <atomic>
#include <future>
#include <map>
#include <mutex>
#include <set>

#include <doctest/doctest.h>

#include "base/random.hpp"
#include "flotilla/model.hpp"
#include "support/db_fixture.hpp"

namespace flotilla::waiting_calls_test {
namespace {

using namespace std::chrono_literals;
using test::eventually;

struct Job {
  std::string queue;
  int worker = 0;
};
constexpr auto in_queue = model::index("in_queue", &Job::queue, &Job::worker);
constexpr auto jobs = model::table<std::uint64_t, Job>("jobs", in_queue);
constexpr Command<std::uint64_t(std::string)> submit{"submit"};
constexpr Command<std::uint64_t(std::string, int)> take{"take"};

Commands queue_commands() {
  Commands commands = test::test_commands();
  commands.add(jobs).add(submit, [](WriteTxn& txn, const std::string& queue) { return jobs(txn).append({queue}); });
  commands.add(take, [](WriteTxn& txn, const std::string& queue, int worker) {
    const std::uint64_t id = jobs(txn).by(in_queue, queue, 0).first().value().first;
    jobs(txn).put(id, {queue, worker});
    return id;
  });
  return commands;
}

/// Collects the results of waiting calls. It must outlive their databases.
class Results {
 public:
  void wait(DB& db, const std::string& queue, int worker, const DB::WaitOptions& options = {}) {
    const auto done = [this, worker](const Result<Bytes>& bytes) {
      const std::lock_guard lock(mutex_);
      all_.emplace(worker, take.result(bytes));
    };
    db.command_waiting(take.name(), take(queue, worker).args, done, options);
  }
  std::multimap<int, Result<std::uint64_t>> all() const {
    const std::lock_guard lock(mutex_);
    return all_;
  }

 private:
  mutable std::mutex mutex_;
  std::multimap<int, Result<std::uint64_t>> all_;
};

Metrics::Calls runs_of(const DB& db, std::string_view command) {
  const auto calls = db.metrics().calls;
  const auto found = std::ranges::find(calls, command, &Metrics::Calls::name);
  return found == calls.end() ? Metrics::Calls() : *found;
}

/// Returns once the member has dealt with all waiters that were woken before, because they take their turns in order.
void let_waiters_settle(DB& db) {
  Results last;
  const std::uint64_t failures = runs_of(db, "take").failures;
  last.wait(db, "last", 1);
  eventually([&] { return runs_of(db, "take").failures > failures; });
  REQUIRE(db.call(submit, "last"));
  eventually([&] { return last.all().size() == 1; });
}

}  // namespace

TEST_SUITE_BEGIN("db.waiting_calls");

TEST_CASE("a thousand waiters for one job write only a few entries") {
  for (const bool are_equal : {true, false}) {
    CAPTURE(are_equal);
    Results results;
    test::Cluster cluster(1, {}, queue_commands());
    DB& db = cluster[0];
    REQUIRE(db.migrate());
    for (int worker = 1; worker <= 1000; ++worker) results.wait(db, "mail", are_equal ? 1 : worker);
    eventually([&] { return runs_of(db, "take").failures >= (are_equal ? 1 : 1000); });
    let_waiters_settle(db);
    const std::uint64_t before = are_equal ? 0 : runs_of(db, "take").time.count;
    REQUIRE(db.call(submit, "print"));
    REQUIRE(db.call(submit, "mail"));
    eventually([&] { return results.all().size() == 1; });
    let_waiters_settle(db);
    CHECK(runs_of(db, "take").time.count - before < 20);
    CHECK(db.metrics().recent_failures.empty());

    for (int job = 1; job < 1000; ++job) db.command(submit("mail"), [](const Result<std::uint64_t>&) {});
    eventually([&] { return results.all().size() == 1000; });
    std::set<std::uint64_t> taken;
    for (const auto& [worker, job] : results.all()) taken.insert(job.value());
    CHECK(taken.size() == 1000);
  }
}

TEST_CASE("each way of reading wakes the waiter") {
  using Condition = bool (*)(WriteTxn&);
  // Each holds once the key "k" is in the table "t", and "z" is not.
  const std::map<std::string, Condition> conditions{
      {"get", [](WriteTxn& txn) { return txn.table("t").get("k").has_value(); }},
      {"contains", [](WriteTxn& txn) { return txn.table("t").contains("k"); }},
      {"insert", [](WriteTxn& txn) { return txn.table("t").insert("z", ""); }},
      {"remove", [](WriteTxn& txn) { return txn.table("t").remove("k"); }},
      {"remove a pair", [](WriteTxn& txn) { return txn.table("t").remove("k", "v"); }},
      {"size", [](WriteTxn& txn) { return txn.table("t").size() == 3; }},
      {"a new table", [](WriteTxn& txn) { return !txn.duplicates_table("values").empty(); }},
      {"a cursor that a write has closed",
       [](WriteTxn& txn) {
         Cursor cursor = txn.table("t").cursor();
         cursor.first();
         txn.table("t").put("a", "changed");
         return cursor.next() && cursor.key() == "k";
       }},
  };
  for (const auto& [way, holds] : conditions) {
    const std::string name = way;
    CAPTURE(name);
    Commands commands = test::test_commands();
    commands.add("await", [holds = holds](WriteTxn& txn, const Args&) -> Result<Bytes> {
      return holds(txn) ? Result<Bytes>() : fail(Errc::command_failed, "not yet");
    });
    test::Cluster cluster(1, {}, commands);
    DB& db = cluster[0];
    for (const char* key : {"a", "z"}) REQUIRE(db.command("put", {key, ""}).get());
    auto result = std::async(std::launch::async, [&] { return db.command_waiting("await", {}, {.timeout = 20s}); });
    eventually([&] { return runs_of(db, "await").failures > 0; });
    if (name == "insert") REQUIRE(db.command("remove", {"z"}).get());
    REQUIRE(db.command(name == "a new table" ? "insert" : "put", {"k", "v"}).get());
    CHECK(result.get());
  }
}

TEST_CASE("a command that waits for the time runs again without a change") {
  Commands commands = test::test_commands();
  commands.add("after", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    return txn.time().time_since_epoch().count() > std::stoll(std::string(args[0]))
               ? Result<Bytes>()
               : fail(Errc::command_failed, "early");
  });
  test::Cluster cluster(1, {}, commands);
  const auto now = std::stoll(cluster[0].command("time", {}).get().value());
  CHECK(cluster[0].command_waiting("after", {std::to_string(now + 700'000)}, {.timeout = 20s}));
}

TEST_CASE("a waiting call ends with the reason for which it cannot succeed") {
  Results results;
  Commands commands = queue_commands();
  commands.add("never", [](WriteTxn&, const Args&) -> Result<Bytes> { return fail(Errc::command_failed, "never"); });
  test::Cluster cluster(
      1, [](Options& options) { options.pending_calls_max = 64; }, commands);
  DB& db = cluster[0];
  REQUIRE(db.migrate());
  const Error late = db.call_waiting(take("mail", 1), {.timeout = 0ms}).error();
  CHECK(late == Errc::timeout);
  CHECK(late.message().find("jobs") != std::string::npos);
  CHECK(db.command_waiting("never", {}).error().message() == "never");
  CHECK(db.command_waiting("throw", {"key"}).error() == Errc::command_failed);
  CHECK(db.command_waiting("take", {}).error() == Errc::invalid_argument);
  CHECK(db.command_waiting("absent", {}).error() == Errc::unknown_command);

  const DB::Canceller canceller;
  results.wait(db, "mail", 1, {.canceller = canceller});
  results.wait(db, "mail", 2);
  let_waiters_settle(db);
  canceller.cancel();
  eventually([&] { return results.all().size() == 1; });
  CHECK(results.all().find(1)->second.error() == Errc::closed);
  REQUIRE(db.call(submit, "print"));
  CHECK(db.call_waiting(take("print", 3), {.canceller = canceller}).error() == Errc::closed);

  for (int worker = 3; worker < 70; ++worker) results.wait(db, "mail", 3);
  REQUIRE(results.all().contains(3));
  CHECK(results.all().find(3)->second.error() == Errc::overloaded);
  REQUIRE(db.close());
  CHECK(results.all().size() == 69);
  CHECK(results.all().find(2)->second.error() == Errc::shutting_down);
  CHECK(db.call_waiting(take("print", 3)).error() == Errc::shutting_down);
}

TEST_CASE("the Asio forms outlast a lost majority, and end when the database closes") {
  test::Cluster cluster(2, {}, queue_commands());
  DB& db = cluster[0];
  REQUIRE(db.migrate());
  auto taken = db.async_call_waiting(take("mail", 1), boost::asio::use_future);
  cluster.stop(1);
  auto submitted = db.async_call_until_known(submit("mail"), boost::asio::use_future, {.timeout = 50ms});
  eventually([&] { return !db.metrics().failed_calls.empty(); });
  cluster.start(1);
  CHECK(submitted.get().value() == taken.get().value());
  const ReadTxn txn = db.read().value();
  CHECK(jobs(txn).size() == 1);

  cluster.stop(1);
  submitted = db.async_call_until_known(submit("mail"), boost::asio::use_future, {.timeout = 50ms});
  REQUIRE(db.close());
  CHECK(!submitted.get());
}

TEST_CASE("without a majority, the timeout and the canceller still end a waiting call") {
  Results results;
  // No call of this test may last until one of these ordinary timeouts.
  test::Cluster cluster(
      2, [](Options& options) { options.command_timeout = 1h; }, queue_commands());
  const std::size_t leader = cluster.leader();
  DB& db = cluster[leader];
  REQUIRE(db.migrate());
  const DB::Canceller canceller;
  results.wait(db, "asleep", 1, {.canceller = canceller});
  let_waiters_settle(db);
  cluster.stop(1 - leader);
  results.wait(db, "mail", 2, {.timeout = 100ms});
  results.wait(db, "mail", 3, {.canceller = canceller});
  eventually([&] { return results.all().contains(2) && db.status().role != Role::leader; });
  canceller.cancel();
  results.wait(db, "mail", 4, {.timeout = 100ms});
  eventually([&] { return results.all().size() == 4; });
  const auto all = results.all();
  CHECK(all.find(1)->second.error() == Errc::closed);
  // The leader has logged the command, unless it had stepped down by then.
  const Error sent = all.find(2)->second.error();
  CHECK((sent == Errc::outcome_unknown || sent == Errc::timeout));
  CHECK(all.find(3)->second.error() == Errc::outcome_unknown);
  CHECK(all.find(4)->second.error() == Errc::timeout);
}

TEST_CASE("no waiter misses its job or takes two, while leaders are lost") {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    Results results;
    // The waiters use a learner, which is never stopped. Its attempts time out early, so that outcomes are unknown.
    test::Cluster cluster(
        3, [](Options& options) { options.command_timeout = 100ms; }, queue_commands());
    DB& db = cluster[cluster.add_learner()];
    REQUIRE(db.migrate());
    constexpr int workers = 150;
    std::vector<std::string> owed;
    std::vector<std::future<Result<std::uint64_t>>> submitted;
    const auto submit_one = [&] {
      std::swap(owed.at(random.next() % owed.size()), owed.back());
      submitted.push_back(db.async_call_until_known(submit(owed.back()), boost::asio::use_future));
      owed.pop_back();
    };
    for (int worker = 1; worker <= workers; ++worker) {
      owed.push_back(std::to_string(random.next() % 3));
      results.wait(db, owed.back(), 1 + worker % 40);
      while (!owed.empty() && random.next() % 5 < 2) submit_one();
      if (random.next() % 4 == 0 && !submitted.empty()) submitted.back().wait();
      if (worker % 40 != 0) continue;
      const std::size_t leader = cluster.leader();
      const bool loses_majority = random.next() % 2 == 0;
      if (loses_majority) cluster.stop((leader + 1) % 3);
      if (loses_majority) cluster.stop((leader + 2) % 3);
      while (owed.size() > 5) submit_one();
      cluster.stop(leader);
      for (std::size_t member = 0; member < 3; ++member) {
        if (!cluster.running(member)) cluster.start(member);
      }
    }
    while (!owed.empty()) submit_one();
    for (auto& job : submitted) REQUIRE(job.get());
    eventually([&] { return results.all().size() == workers; });
    const ReadTxn txn = db.read().value();
    std::set<std::uint64_t> taken;
    for (const auto& [worker, job] : results.all()) {
      REQUIRE(job);
      CHECK(jobs(txn).at(*job).worker == worker);
      taken.insert(*job);
    }
    CHECK(taken.size() == workers);
    CHECK(jobs(txn).size() == workers);
  }
}

TEST_SUITE_END();

}  // namespace flotilla::waiting_calls_test
