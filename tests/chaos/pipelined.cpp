#include "pipelined.hpp"

#include <chrono>
#include <deque>
#include <future>
#include <string>
#include <thread>

#include <fmt/format.h>

#include "flotilla/client.hpp"

namespace chaos {

void run_pipelined_client(World& world, std::uint64_t seed) {
  using namespace std::chrono_literals;
  constexpr std::size_t in_flight_max = 200;
  const flotilla::ClientOptions options{.addresses = world.members, .timeout = 5s, .log_sink = [](auto, auto) {}};
  flotilla::Client client = flotilla::Client::open(options).value();
  const std::string key = fmt::format("pipelined-{}", seed);
  std::deque<std::future<flotilla::Result<flotilla::Bytes>>> calls;
  std::int64_t last_sum = 0;
  std::int64_t successes = 0;
  std::int64_t doubts = 0;
  while (!world.is_ending || !calls.empty()) {
    for (int left = 10; left > 0 && calls.size() < in_flight_max && !world.is_ending; --left)
      calls.push_back(client.command("add", {key}));
    for (; !calls.empty() && calls.front().wait_for(0s) == std::future_status::ready; calls.pop_front()) {
      const auto result = calls.front().get();
      if (!result) {
        doubts += result.error().outcome() == flotilla::Outcome::unknown ? 1 : 0;
        continue;
      }
      const std::int64_t sum = std::stoll(result->substr(result->find(' ') + 1));
      if (sum <= last_sum || sum > ++successes + doubts) {
        world.problems.add(fmt::format("pipelined success {} has the sum {} after {}, with {} unknown outcomes",
                                       successes, sum, last_sum, doubts));
      }
      last_sum = sum;
    }
    std::this_thread::sleep_for(20ms);
  }
  if (successes == 0) world.problems.add("no pipelined call has succeeded");
}

}  // namespace chaos
