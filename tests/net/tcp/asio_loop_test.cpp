#include "net/tcp/asio_loop.hpp"

#include <future>
#include <memory>

#include <doctest/doctest.h>

using namespace flotilla;
using namespace flotilla::net;
using namespace std::chrono_literals;

TEST_SUITE_BEGIN("net.loop");

TEST_CASE("tasks that are posted while wakes are held run in order afterwards, even if nothing else wakes the loop") {
  const auto loop = std::make_shared<AsioLoop>([](const Error& error) { FAIL(error.message()); });
  loop->start_thread();
  for (int round = 0; round < 2000; ++round) {
    std::vector<int> order;
    std::promise<void> ran;
    auto last = ran.get_future();
    {
      const HoldWakes hold(*loop);
      for (int i = 0; i < 3; ++i) {
        loop->post([&order, &ran, i] {
          order.push_back(i);
          if (i == 2) ran.set_value();
        });
      }
      if (round % 3 == 0) std::this_thread::sleep_for(100us);  // gives the loop time to fall asleep
    }
    REQUIRE(last.wait_for(10s) == std::future_status::ready);
    REQUIRE(order == std::vector{0, 1, 2});
  }
  loop->stop();
}

TEST_CASE("holding the wakes of one loop does not delay the tasks of another") {
  const auto failed = [](const Error& error) { FAIL(error.message()); };
  const auto held = std::make_shared<AsioLoop>(failed);
  const auto other = std::make_shared<AsioLoop>(failed);
  held->start_thread();
  other->start_thread();
  {
    const HoldWakes hold(*held);
    std::promise<void> ran;
    other->post([&ran] { ran.set_value(); });
    CHECK(ran.get_future().wait_for(10s) == std::future_status::ready);
  }
  other->stop();
  held->stop();
}

TEST_CASE("a loop that stops holds no lock while it destroys the tasks that never ran") {
  const auto loop = std::make_shared<AsioLoop>([](const Error& error) { FAIL(error.message()); });
  std::future<void> second_stop;
  std::shared_ptr<void> owned(nullptr, [&](void*) {
    second_stop = std::async(std::launch::async, [&] { loop->stop(); });
    CHECK(second_stop.wait_for(10s) == std::future_status::ready);
  });
  loop->post([owned = std::move(owned)] {});
  loop->stop();
  CHECK(second_stop.valid());
}

TEST_SUITE_END();
