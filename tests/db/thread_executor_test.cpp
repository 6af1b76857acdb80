#include "db/threads/thread_executor.hpp"

#include <csignal>
#include <future>
#include <memory>
#include <set>

#include <doctest/doctest.h>

#include "net/port/port.hpp"

using namespace flotilla;
using namespace std::chrono_literals;

namespace {

/// A loop, and two executors that share their threads.
struct SharedThreads {
  static void failed(const Error& error) { FAIL_CHECK(error.message()); }
  ~SharedThreads() { port->stop(); }

  /// Runs `task` on the loop, as the next step after a task of `first`.
  void by_way_of_first(std::function<void()> task) {
    first.post([this, task] {
      first.continue_with(loop);
      loop.post(task);
    });
  }

  std::shared_ptr<net::Port> port = net::Port::start({}, failed);
  Loop& loop = port->loop();
  db::ThreadPool pool{{.name = "test", .failed = failed}};
  db::ThreadExecutor first{pool}, second{pool};
};

/// Something that happens once. Copies share it.
struct Signal {
  void operator()() const { promise->set_value(); }
  bool arrives() const { return future.wait_for(20s) == std::future_status::ready; }
  std::shared_ptr<std::promise<void>> promise = std::make_shared<std::promise<void>>();
  std::shared_future<void> future = promise->get_future();
};

}  // namespace

TEST_SUITE_BEGIN("db.threads");

TEST_CASE("if all threads sleep, one of them takes all steps of a command") {
  SharedThreads threads;
  std::set<std::thread::id> used;
  // A round may begin before the loop has fallen asleep.
  for (int round = 0; round < 10'000 && used.size() != 1; ++round) {
    used.clear();
    const Signal ended;
    threads.by_way_of_first([&, ended] {
      CHECK((threads.loop.is_current() && !threads.first.is_current()));
      used.insert(std::this_thread::get_id());
      threads.second.post([&, ended] {
        CHECK((threads.second.is_current() && !threads.loop.is_current()));
        used.insert(std::this_thread::get_id());
        ended();
      });
    });
    REQUIRE(ended.arrives());
  }
  CHECK(used.size() == 1);
}

TEST_CASE("a task that hangs holds up neither the loop nor the other executor") {
  SharedThreads threads;
  for (int round = 0; round < 200; ++round) {
    const Signal other_ran, timer_ran, ended;
    threads.by_way_of_first([=, &threads] {
      threads.second.post([=] {
        CHECK(other_ran.arrives());
        CHECK(timer_ran.arrives());
        ended();
      });
      threads.first.post(other_ran);
      threads.loop.after(10us, timer_ran);
    });
    REQUIRE(ended.arrives());
  }
}

TEST_CASE("the loop does not wait for the later tasks of an executor that wanted to take its turn") {
  SharedThreads threads;
  for (int round = 0; round < 200; ++round) {
    const Signal loop_ran, ended;
    const auto later = [=] {
      if (loop_ran.arrives()) ended();
    };
    const bool in_one_batch = round % 2 == 0;
    threads.first.post([=, &threads] {
      if (in_one_batch) {
        threads.by_way_of_first(loop_ran);
      } else {
        threads.first.continue_with(threads.loop);
        threads.loop.post(loop_ran);
      }
      threads.first.post(later);
    });
    REQUIRE(ended.arrives());
  }
}

TEST_CASE("the loop continues with the tasks that another thread's turn has left") {
  std::function<void(int, Signal)> chain;
  SharedThreads threads;
  chain = [&](int left, Signal ended) {
    left == 0 ? ended() : threads.loop.post([&, left, ended] { chain(left - 1, ended); });
  };
  for (int round = 0; round < 200; ++round) {
    const Signal ended;
    threads.by_way_of_first([&, ended] { chain(20, ended); });
    REQUIRE(ended.arrives());
  }
}

TEST_CASE("a timer does not run while another thread takes a turn of the loop") {
  SharedThreads threads;
  std::atomic<bool> in_task = false;
  for (int round = 0; round < 50; ++round) {
    const Signal timer_ran, task_ran;
    threads.port->run_and_wait([&] {
      threads.loop.after(1ms, [&, timer_ran] {
        CHECK_FALSE(in_task);
        timer_ran();
      });
    });
    threads.by_way_of_first([&, timer_ran, task_ran] {
      in_task = true;
      timer_ran.future.wait_for(3ms);
      in_task = false;
      task_ran();
    });
    REQUIRE((timer_ran.arrives() && task_ran.arrives()));
  }
}

TEST_CASE("a task that meets a broken pipe does not end the process") {
  SharedThreads threads;
  threads.first.post([] { CHECK(std::raise(SIGPIPE) == 0); });
}

TEST_CASE("a stopped executor has run its earlier tasks and drops later ones, while the other one goes on") {
  SharedThreads threads;
  int ran = 0;
  for (int i = 0; i < 100; ++i) threads.first.post([&] { ++ran; });
  threads.first.stop();
  CHECK(ran == 100);
  threads.first.post([&] { ran = -1; });
  threads.second.post([&] { ++ran; });
  threads.second.stop();
  CHECK(ran == 101);
}

TEST_SUITE_END();
