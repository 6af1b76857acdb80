// How much faster than real time flotilla::testing::Cluster lets an idle hour of three members pass.
#include <chrono>

#include <benchmark/benchmark.h>

#include "flotilla/standard.hpp"
#include "flotilla/testing.hpp"

namespace {

void simulated_hour(benchmark::State& state) {
  flotilla::testing::Cluster cluster(flotilla::standard_commands());
  for ([[maybe_unused]] auto round : state) cluster.run_for(std::chrono::hours(1));
  state.counters["simulated_seconds"] = benchmark::Counter(3600, benchmark::Counter::kIsIterationInvariantRate);
}
BENCHMARK(simulated_hour)->Unit(benchmark::kMillisecond)->UseRealTime();

}  // namespace
