// The cost of posting tasks to a member's threads and waiting for them. The first task wakes the thread, and the last
// one wakes the poster. The argument is the number of tasks.
#include <atomic>
#include <memory>

#include <benchmark/benchmark.h>

#include "db/threads/thread_executor.hpp"
#include "net/port/port.hpp"

namespace {

using namespace flotilla;

void ignore(const Error&) {}

void post_and_wait(benchmark::State& state, Executor& executor) {
  static std::atomic<std::int64_t> left =
      0;  // static, because the last notification may come after this function returns
  for (auto _ : state) {
    left = state.range(0);
    for (std::int64_t i = 0; i < state.range(0); ++i) {
      executor.post([] {
        if (--left == 0) left.notify_one();
      });
    }
    for (std::int64_t now = left; now != 0; now = left) left.wait(now);
  }
  state.SetItemsProcessed(state.iterations() * state.range(0));
}

/// Posts to an executor as the log and apply threads use it.
void executor_post(benchmark::State& state) {
  db::ThreadPool pool({.name = "bench", .failed = ignore});
  db::ThreadExecutor executor(pool);
  post_and_wait(state, executor);
}
BENCHMARK(executor_post)->Arg(1)->Arg(64)->UseRealTime();

void loop_post(benchmark::State& state) {
  const std::shared_ptr<net::Port> port = net::Port::start({}, ignore);
  post_and_wait(state, port->loop());
  port->stop();
}
BENCHMARK(loop_post)->Arg(1)->Arg(64)->UseRealTime();

/// Posts from the loop thread to itself, as a completion may do. No thread sleeps.
void loop_post_to_itself(benchmark::State& state) {
  const std::shared_ptr<net::Port> port = net::Port::start({}, ignore);
  std::atomic<bool> done = false;
  std::function<void()> next = [&] {
    if (state.KeepRunning()) return port->loop().post([&] { next(); });
    done = true;
    done.notify_one();
  };
  port->loop().post([&] { next(); });
  done.wait(false);
  port->stop();
}
BENCHMARK(loop_post_to_itself)->UseRealTime();

}  // namespace
