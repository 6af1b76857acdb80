// Month two of examples/tpcc comes to three simulated members under load.
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include <doctest/doctest.h>

#include "tpcc/terminals.hpp"
#include "tpcc_checks.hpp"

namespace tpcc::test {
namespace {

using namespace std::chrono_literals;
using Step = flotilla::Status::Step;

/// Begins a transaction on a random member every 20 ms.
struct LoadedCluster {
  explicit LoadedCluster(std::uint64_t seed)
      : random(seed), cluster(one.commands, {.seed = seed, .options = {.auto_migrate = false}}) {
    REQUIRE(cluster.migrate(0));
    REQUIRE(cluster.call(0, choose_scale, small));
    for (const auto& call : loading_calls(small)) REQUIRE(cluster.command(0, call.name, call.views()));
    cluster.run_for(1s);
    begin_next();
  }

  void begin_next() {
    if (!is_loaded) return;
    const std::size_t member = cluster.random() % cluster.size();
    if (cluster.is_running(member))
      std::visit([&](const auto& in) { this->run(member, in); }, next_input(random, small));
    cluster.after(20ms, [this] { begin_next(); });
  }
  void run(std::size_t member, const NewOrderIn& in) { send(member, new_order(in), orders); }
  void run(std::size_t member, const PaymentIn& in) { send(member, payment(in), payments); }
  void run(std::size_t member, const DeliveryIn& in) { send(member, delivery(in), deliveries); }
  void run(std::size_t member, const Who& in) {
    const flotilla::ReadTxn txn = cluster.read(member).value();
    CHECK(programs.at(member)->order_status(txn, in).lines.size() >= 5);
  }
  void run(std::size_t member, const StockLevelIn& in) {
    const flotilla::ReadTxn txn = cluster.read(member).value();
    CHECK(programs.at(member)->stock_level(txn, in) < small.items);
  }
  void pay(std::size_t member) {
    auto input = next_input(random, small);
    while (!std::holds_alternative<PaymentIn>(input)) input = next_input(random, small);
    run(member, std::get<PaymentIn>(input));
  }

  struct Calls {
    std::size_t succeeded = 0;
    std::size_t not_failed = 0;  ///< also those without a known outcome
  };
  template <class Out>
  void send(std::size_t member, const flotilla::CallOf<Out>& call, Calls& calls) {
    ++calls.not_failed;
    cluster.command(member, call.name, call.views(), [&calls](const flotilla::Result<flotilla::Bytes>& result) {
      if (result) ++calls.succeeded;
      if (result || result.error() == flotilla::Errc::outcome_unknown) return;
      --calls.not_failed;
      const bool is_expected = is_outage(result.error()) || result.error() == flotilla::Errc::shutting_down ||
                               model::error_as<BadItem>(result.error());
      CHECK_MESSAGE(is_expected, result.error().message());
    });
  }

  flotilla::Result<void> restart(std::size_t member, const Program& program) {
    if (cluster.is_running(member)) cluster.kill(member);
    cluster.run_for(300ms);
    cluster.set_program(member, program.commands);
    programs.at(member) = &program;
    flotilla::Result<void> started = cluster.start(member);
    cluster.run_for(1500ms);
    return started;
  }

  /// Kills the leader after a third and after two thirds of each step that visits rows. Returns how often.
  std::map<Step::Kind, std::uint64_t> migrate_and_kill_leaders() {
    std::map<Step::Kind, std::uint64_t> kills;
    for (const auto end = cluster.now() + 2min; cluster.now() < end; cluster.run_for(50ms)) {
      const auto leader = cluster.leader();
      if (!leader) continue;
      const std::vector<Step> steps = cluster.status(*leader).steps;
      if (steps.empty()) break;
      const Step& step = steps.front();
      REQUIRE(step.failure.empty());
      if (step.state == Step::State::pending) {
        cluster.begin_step(
            *leader, [](const flotilla::Result<flotilla::Bytes>&) {}, 40);
        pay(*leader);  // until a step meets another command, it runs at full speed, and may end unseen
      } else if (kills[step.kind] < 2 && 3 * step.rows_done > (kills[step.kind] + 1) * step.rows_total) {
        ++kills[step.kind];
        REQUIRE(restart(*leader, two));
      }
    }
    return kills;
  }

  const Program one = month_one_program();
  const Program two = month_two_program();
  std::array<const Program*, 3> programs{&one, &one, &one};
  Random random;
  bool is_loaded = true;
  Calls orders, payments, deliveries;
  flotilla::testing::Cluster cluster;
};

void upgrade_under_load(std::uint64_t seed) {
  LoadedCluster loaded(seed);
  flotilla::testing::Cluster& cluster = loaded.cluster;
  for (std::size_t member = 0; member < 3; ++member) REQUIRE(loaded.restart(member, loaded.two));

  REQUIRE(loaded.restart(1, loaded.one));
  const auto too_early = cluster.migrate(0);
  REQUIRE(!too_early);
  CHECK(too_early.error() == flotilla::Errc::unknown_command);
  REQUIRE(loaded.restart(1, loaded.two));

  const std::size_t payments_before = loaded.payments.succeeded;
  auto kills = loaded.migrate_and_kill_leaders();
  CHECK(kills[Step::Kind::layout] == 2);
  CHECK(kills[Step::Kind::index] == 2);
  CHECK(loaded.payments.succeeded > payments_before + 100);
  cluster.run_for(1s);

  const auto too_late = loaded.restart(2, loaded.one);
  REQUIRE(!too_late);
  CHECK(too_late.error() == flotilla::Errc::version_unsupported);
  CHECK_MESSAGE(too_late.error().message().find("with_tier") != std::string::npos, too_late.error().message());
  REQUIRE(loaded.restart(2, loaded.two));

  loaded.is_loaded = false;
  const auto settled = cluster.settle();
  REQUIRE_MESSAGE(settled.has_value(), error_of(settled));
  CHECK(loaded.deliveries.succeeded > 0);
  for (std::size_t member = 0; member < 3; ++member) {
    CHECK(cluster.status(member).steps.empty());
    const flotilla::ReadTxn txn = cluster.read(member).value();
    check_month_two(txn);
    const std::size_t paid = Tables::history(txn).size() - customer_count;
    const std::size_t ordered = Tables::orders(txn).size() - customer_count;
    CHECK(paid >= loaded.payments.succeeded);
    CHECK(paid <= loaded.payments.not_failed);
    CHECK(ordered >= loaded.orders.succeeded);
    CHECK(ordered <= loaded.orders.not_failed);
  }
}

TEST_CASE("tpcc: month two survives a rollback and killed leaders under load, and then refuses month one") {
  for (std::uint64_t seed = 1; seed <= 2; ++seed) {
    CAPTURE(seed);
    upgrade_under_load(seed);
  }
}

}  // namespace
}  // namespace tpcc::test
