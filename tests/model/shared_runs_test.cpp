// Many live queries at once: which of them share a run, and that none holds up another.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <ctime>
#include <deque>
#include <future>
#include <string>
#include <vector>

#include "db/queries/run_pacing.hpp"
#include "db/queries/watched_reads.hpp"
#include "model/remote.hpp"

namespace flotilla::model_test::remote::shared_runs {
namespace {

constexpr model::Query<std::string(int)> shown{"shown"};

/// Its query passes the value that it has read to `on_run`, and returns it with its caller and argument.
Commands showing(const std::function<void(std::string_view)>& on_run = [](std::string_view) {}) {
  return program().add(model::tokens).add(shown, [on_run](model::Reader txn, int argument) {
    const std::string value(txn.table("t").get("k").value_or("none"));
    on_run(value);
    return value + std::string(txn.caller()) + std::to_string(argument);
  });
}

struct Screen {
  Screen(DB& db, int argument, const model::QueryOptions& options = {})
      : live(db.live_query(shown(argument), heard.handler(), options).value()) {}
  Heard<std::string> heard;
  model::LiveQuery live;
};

TEST_CASE("equal live queries share their runs, and go on when the first of them ends") {
  std::atomic<int> runs = 0;
  test::Cluster cluster(1, patient, showing([&](std::string_view value) { runs += value == "new" ? 1 : 0; }));
  std::deque<Screen> screens;
  for (int i = 0; i < 200; ++i) screens.emplace_back(cluster[0], 0);
  for (Screen& screen : screens) screen.heard.until("none0");
  screens.pop_front();
  put(cluster[0], "t", "k", "new");
  for (Screen& screen : screens) CHECK(screen.heard.until("new0").size() == 2);
  CHECK(runs < 10);  // the runs that the start causes may come late
}

TEST_CASE("live queries with other arguments or tokens get their own results") {
  test::Cluster cluster(1, patient, showing());
  DB& db = cluster[0];
  const auto as = [&](const char* name) {
    std::promise<Result<model::Caller>> found;
    model::authenticate_token(db, model::create_token(db, name, {.queries = {"shown"}}).value(),
                              [&](Result<model::Caller> caller) { found.set_value(std::move(caller)); });
    return model::QueryOptions{.caller = found.get_future().get().value()};
  };
  const auto first_of = [](Screen& screen) { return screen.heard.first().value().value; };
  const model::QueryOptions alice = as("alice");
  std::array screens{Screen(db, 0, alice), Screen(db, 0, alice), Screen(db, 0, as("bob")), Screen(db, 0),
                     Screen(db, 1)};
  const std::array expected{"nonealice0", "nonealice0", "nonebob0", "none0", "none1"};
  REQUIRE(std::ranges::equal(screens, expected, {}, first_of));
  REQUIRE_OK(model::revoke_token(db, "alice"));
  put(db, "t", "k", "new");
  for (const std::size_t at : {0, 1}) {
    CHECK(model::is_denied(screens.at(at).heard.until_error()));
    test::eventually([&] { return !screens.at(at).live.connected(); });
  }
  screens[2].heard.until("newbob0");
}

TEST_CASE("a new live query gets no result of a run that began before it") {
  std::atomic<bool> is_held = false;
  std::promise<void> release;
  const std::shared_future<void> released = release.get_future();
  const auto hold = [&](std::string_view value) {
    if (value == "none" && !is_held.exchange(true)) released.wait();
  };
  test::Cluster cluster(
      1, [](Options& options) { patient(options), options.query_threads = 2; }, showing(hold));
  Screen early(cluster[0], 0);
  test::eventually([&] { return is_held.load(); });
  put(cluster[0], "t", "k", "new");
  Screen late(cluster[0], 0);
  Screen(cluster[0], 1).heard.until("new1");  // so the only free thread has let `late` join
  release.set_value();
  CHECK(late.heard.first().value().value == "new0");
  early.heard.until("new0");
}

TEST_CASE("a slow handler holds up no equal live query, and skips to the newest result") {
  test::Cluster cluster(
      1, [](Options& options) { patient(options), options.query_threads = 2; }, showing());
  std::promise<void> release;
  const std::shared_future<void> released = release.get_future();
  Heard<std::string> heard;
  const auto slowly = [&](const auto& answer) { heard.handler()(answer), released.wait(); };
  const model::LiveQuery slow = cluster[0].live_query(shown(0), slowly).value();
  heard.until("none0");
  Screen fast(cluster[0], 0);
  for (const std::string value : {"a", "b", "c"}) {
    put(cluster[0], "t", "k", value);
    fast.heard.until(value + "0");
  }
  release.set_value();
  CHECK(heard.until("c0").size() == 2);
}

TEST_CASE("more live queries than the pool can queue all get their results") {
  test::Cluster cluster(
      1, [](Options& options) { patient(options), options.pending_calls_max = 16; }, showing());
  std::deque<Screen> screens;
  for (int i = 0; i < 40; ++i) screens.emplace_back(cluster[0], i);
  put(cluster[0], "t", "k", "new");
  for (int i = 0; Screen & screen : screens) screen.heard.until("new" + std::to_string(i++));
}

TEST_CASE("a live query pauses for nine times the processor time of its last run") {
  using Clock = std::chrono::steady_clock;
  constexpr std::chrono::milliseconds cost{30};
  const auto processor_time = [] {
    timespec time{};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
  };
  std::atomic<Clock::time_point> slow_run_ended;
  std::atomic<Clock::time_point> next_run_began;
  const auto run = [&](std::string_view value) {
    if (value == "next" && next_run_began.load() == Clock::time_point()) next_run_began = Clock::now();
    if (value != "slow") return;
    for (const auto end = processor_time() + cost; processor_time() < end;) continue;
    slow_run_ended = Clock::now();
  };
  test::Cluster cluster(1, patient, showing(run));
  Screen screen(cluster[0], 0);
  screen.heard.until("none0");
  for (const std::string value : {"slow", "next"}) {
    put(cluster[0], "t", "k", value);
    screen.heard.until(value + "0");
  }
  CHECK((next_run_began.load() - slow_run_ended.load()) / cost >= 9);
}

TEST_CASE("the pause of a live query grows with its cost and the load, but a new subscriber waits only for the load") {
  using std::chrono::milliseconds;
  const db::RunPacing::Clock::time_point now{std::chrono::hours(1)};
  db::RunPacing pacing;
  const auto pause_after = [&](const db::RunPacing::Run& run) {
    pacing.begin_run();
    pacing.end_run(now, run);
    return (pacing.earliest_run() - now) / milliseconds(1);
  };
  CHECK(pause_after({.processor_time = milliseconds(1)}) == 10);
  CHECK(pause_after({.must_be_retried = true}) == 500);
  CHECK(pause_after({.processor_time = milliseconds(100), .must_be_retried = true}) == 900);
  CHECK(pause_after({.waiting_queries = 1000, .subscribers = 2000}) == 50);
  CHECK(pause_after({.processor_time = milliseconds(200), .waiting_queries = 1000}) == 1800);
  pacing.add_subscriber();
  CHECK((pacing.earliest_run() == now + milliseconds(40)));
  CHECK(pause_after({.processor_time = milliseconds(200)}) == 1800);

  pacing.begin_run();
  pacing.add_subscriber();  // too late for the result of this run
  pacing.end_run(now, {.processor_time = milliseconds(200)});
  CHECK((pacing.earliest_run() == now + milliseconds(10)));
}

TEST_CASE("a result is outdated once, and only by a change that it lacks") {
  db::WatchedReads watched;
  db::WatchedReads::Reads reads;
  const std::vector<state::KeySpan> spans{{"t", "a", "c"}, {"t", "x", "z"}};
  const auto outdates = [&](std::uint64_t index, std::string_view key) {
    int calls = 0;
    const auto operation = key.empty() ? Write::Operation::clear : Write::Operation::put;
    watched.on_change({Index{index}, {}, operation, "t", key, {}}, [&](const auto&) { ++calls; });
    return calls;
  };
  watched.begin_run(reads);
  REQUIRE(watched.end_run(reads, Index{5}, spans));
  CHECK(outdates(4, "b") == 0);
  CHECK(outdates(5, "b") == 0);
  CHECK(outdates(6, "") == 1);
  CHECK(outdates(7, "b") == 0);
  watched.begin_run(reads);
  CHECK(outdates(8, "y") == 0);
  CHECK_FALSE(watched.end_run(reads, Index{7}, spans));
  watched.begin_run(reads);
  CHECK(outdates(9, "c") == 0);
  CHECK(watched.end_run(reads, Index{8}, spans));
  CHECK(outdates(10, "a") == 1);
}

}  // namespace
}  // namespace flotilla::model_test::remote::shared_runs
