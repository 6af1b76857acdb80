// The leader chooses the version of a command by its own database, which may lag behind those of other members.
#include "model/shop.hpp"
#include "schema/migration/steps.hpp"
#include "testing/machine.hpp"
#include "testing/temp_dir.hpp"

namespace flotilla::model_test::lagging_leader {
namespace {

using namespace shop;
using namespace std::chrono_literals;
using testing::Machine;

/// Three members of which only the last step is left.
struct BeforeLastStep {
  BeforeLastStep() {
    for (const char* host : {"10.0.0.1", "10.0.0.2", "10.0.0.3"}) {
      testing::MachineOptions options;
      options.host = host;
      options.auto_migrate = false;
      options.data_dir = directory / host;
      options.listen = options.host + ":7000";
      options.cluster = {"10.0.0.1:7000", "10.0.0.2:7000", "10.0.0.3:7000"};
      options.plain_text = true;
      options.log_sink = [](LogLevel, std::string_view) {};
      REQUIRE_OK(all.emplace_back(std::make_unique<Machine>(scheduler, network, options))->start(program_2()));
    }
    scheduler.run_for(10s);
    std::partition(all.begin(), all.end(), [](const auto& machine) { return machine->member().is_leader(); });
    while (all[0]->status().steps.size() > 1) begin_step(*all[0], all[0]->status().steps.front());
    REQUIRE_OK(call(*all[0], fill.name(), fill.arguments(0, 1)));
  }
  Result<Bytes> call(Machine& at, std::string_view name, std::span<const std::string_view> args) {
    std::optional<Result<Bytes>> result;
    const Completion done = [&](Result<Bytes> outcome) { result = std::move(outcome); };
    at.member().command(name, args, member::Done(done), {.timeout = 1min});
    scheduler.run_until([&] { return result.has_value(); }, 2min);
    return result.value();
  }
  void begin_step(Machine& at, const Status::Step& step) {
    const state::StepCall begin = state::step_call(step, 1000);
    const std::string_view argument = begin.args.at(0);
    REQUIRE_OK(call(at, begin.command, {&argument, 1}));
    scheduler.run_for(100ms);
  }
  Result<int> version_at(Machine& at) { return promote.result(call(at, promote.name(), promote.arguments(0))); }

  testing::TempDir directory;
  testing::SimScheduler scheduler{1};
  testing::SimNetwork network{scheduler};
  std::vector<std::unique_ptr<Machine>> all;  ///< the leader comes first
};

TEST_CASE_FIXTURE(BeforeLastStep, "no member reports a step as done before the leader has applied its work") {
  const Status::Step last = all[1]->status().steps.at(0);
  all[0]->pause_apply(scheduler.now() + 1s);
  begin_step(*all[1], last);
  begin_step(*all[2], last);
  REQUIRE(scheduler.run_until([&] { return all[1]->status().steps.empty(); }));
  CHECK(version_at(*all[1]) == 2);
}

TEST_CASE_FIXTURE(BeforeLastStep, "a new leader that has not applied a finished step chooses no older version") {
  all[1]->pause_apply(scheduler.now() + 8s);
  begin_step(*all[0], all[0]->status().steps.at(0));
  REQUIRE(all[0]->status().steps.empty());
  all[0]->member().change(services::Change::transfer(all[1]->status().node_id), [](const Result<void>&) {}, {});
  REQUIRE(scheduler.run_until([&] { return all[1]->member().is_leader(); }, 2s));
  CHECK(version_at(*all[1]) == 2);
}

}  // namespace
}  // namespace flotilla::model_test::lagging_leader
