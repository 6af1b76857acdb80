// Month two of examples/tpcc comes to three processes, each of which runs the workload and migrates by itself.
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "flotilla/client.hpp"
#include "member_process.hpp"
#include "support/eventually.hpp"
#include "support/temp_dir.hpp"
#include "tpcc_checks.hpp"

namespace tpcc::test {
namespace {

using flotilla::test::eventually;

class Processes {
 public:
  std::filesystem::path directory_of(std::size_t member) const { return directory_.path() / std::to_string(member); }
  flotilla::Options options_of(std::size_t member) const {
    return {.data_dir = directory_of(member) / "data", .listen = addresses_.at(member), .cluster = addresses_};
  }

  /// Ends the old process with SIGKILL.
  flotilla::Result<void> start(std::size_t member, int month) {
    const char* const program = std::getenv("TPCC_PROGRAM");
    REQUIRE(program != nullptr);
    // Without pauses, the others keep a slow machine so busy that a restarted member hardly catches up.
    const std::vector<std::string> flags{"--pause",           "50",
                                         "--month",           std::to_string(month),
                                         "--warehouses",      std::to_string(small.warehouses),
                                         "--items",           std::to_string(small.items),
                                         "--customers",       std::to_string(small.customers),
                                         "--seconds",         "100000",
                                         "--in-flight",       "1",
                                         "--rows-per-second", "150"};
    return members_.at(member)
        .emplace(catalog::MemberOptions{program, directory_of(member), addresses_.at(member), addresses_, flags})
        .start(std::chrono::minutes(1));
  }
  /// Also waits until the member has applied new payments.
  void restart(std::size_t member, int month) {
    const auto started = start(member, month);
    REQUIRE_MESSAGE(started.has_value(), error_of(started));
    wait_for_payments(member);
  }
  void wait_for_payments(std::size_t member) const {
    flotilla::Client client = client_of(member);
    std::optional<Cents> first;
    REQUIRE(eventually([&] {
      const auto warehouse = client.get(Tables::warehouses, small.warehouses).value_or(std::nullopt);
      if (warehouse && !first) first = warehouse->ytd;
      return warehouse && warehouse->ytd > first;
    }));
  }
  /// The program checks its data before it ends.
  void stop(std::size_t member) {
    std::optional<catalog::MemberProcess>& process = members_.at(member);
    if (process) CHECK_MESSAGE(process->stop().value_or(-1) == 0, process->last_words());
  }
  flotilla::Status status_of(std::size_t member) const { return client_of(member).status().value(); }

 private:
  flotilla::Client client_of(std::size_t member) const {
    return flotilla::Client::open({.addresses = {addresses_.at(member)}, .only_these = true}).value();
  }

  flotilla::test::TempDir directory_;
  std::vector<flotilla::Address> addresses_ = catalog::free_loopback_addresses(3).value();
  std::array<std::optional<catalog::MemberProcess>, 3> members_;
};

/// Returns whether the steps are done on all members. Kills the leader once in each step that it sees running.
bool attend_steps(Processes& processes, std::set<std::string>& interrupted) {
  bool is_done = true;
  for (std::size_t member = 0; member < 3; ++member) {
    const flotilla::Status status = processes.status_of(member);
    if (status.steps.empty()) continue;
    is_done = false;
    const flotilla::Status::Step& step = status.steps.front();
    if (status.role == flotilla::Role::leader && step.rows_done > 0 && interrupted.insert(step.name).second) {
      MESSAGE("killing the leader at row " << step.rows_done << " of " << step.description());
      processes.restart(member, 2);
    }
  }
  return is_done;
}

TEST_CASE("tpcc: month two survives a rollback and kill -9 of real leaders" * doctest::test_suite("tpcc.processes")) {
  Processes processes;
  for (std::size_t member = 0; member < 3; ++member) REQUIRE(processes.start(member, 1));
  for (std::size_t member = 0; member < 3; ++member) processes.wait_for_payments(member);
  processes.restart(0, 2);
  processes.restart(1, 2);
  processes.restart(1, 1);
  processes.restart(1, 2);
  CHECK(processes.status_of(0).steps.size() == 3);  // the new name, the layout and the index
  REQUIRE(processes.start(2, 2));

  std::set<std::string> interrupted;
  REQUIRE(eventually([&] { return attend_steps(processes, interrupted); }, std::chrono::minutes(5)));

  const auto too_late = processes.start(1, 1);
  CHECK_MESSAGE(error_of(too_late).find("does not fit the stored schema") != std::string::npos, error_of(too_late));
  processes.restart(1, 2);

  for (std::size_t member = 0; member < 3; ++member) processes.stop(member);
  for (std::size_t member = 0; member < 3; ++member) {
    flotilla::Options options = processes.options_of(member);
    options.map_size = 1U << 30;
    auto db = flotilla::DB::open(options, month_two_program().commands).value();
    check_month_two(db.read().value());
  }
}

}  // namespace
}  // namespace tpcc::test
