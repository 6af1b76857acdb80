// Metrics::calls and Metrics::recent_failures.
#include <doctest/doctest.h>

#include "flotilla/json.hpp"
#include "flotilla/model.hpp"
#include "support/db_fixture.hpp"

namespace flotilla::call_metrics_test {

TEST_CASE("each command and query counts once, under a declared name and without its arguments") {
  using namespace std::chrono_literals;
  constexpr model::Query<int(std::string)> find{"find"};
  Commands commands = test::test_commands();
  commands.add(find, [](const ReadTxn&, const std::string& key) -> Result<int> {
    return key.empty() ? Result<int>(1) : fail(Errc::not_found, "there is no " + key);
  });
  commands.add("slow", [](WriteTxn&, const Args&) { return std::this_thread::sleep_for(20ms), Bytes(); });
  // It creates a table and fails, so its batch must run again.
  commands.add("refuse", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    txn.table("new").put("k", "v");
    return fail(Errc::command_failed, "refused: " + std::string(args[0]));
  });
  test::Cluster cluster(1, {}, commands);
  DB& db = cluster[0];
  std::vector<std::future<Result<Bytes>>> results;
  results.push_back(db.command("slow", {}));
  for (int count = 0; count < 60; ++count) {
    results.push_back(db.command("put", {"key", "secret"}));
    results.push_back(db.command("refuse", {"secret"}));
  }
  for (auto& result : results) result.wait();
  CHECK(db.query(find, ""));
  CHECK(!db.query(find, "secret"));
  CHECK(!db.query("secret", {}));
  CHECK(!db.command("secret", {}).get());

  const Metrics metrics = db.metrics();
  std::vector<std::string> counted;
  for (const Metrics::Calls& one : metrics.calls)
    counted.push_back(one.kind + " " + one.name + " " + std::to_string(one.failures) + "/" +
                      std::to_string(one.time.count));
  REQUIRE(counted ==
          std::vector<std::string>{"command put 0/60", "command refuse 60/60", "command slow 0/1", "query find 1/2"});
  CHECK(metrics.calls[2].time.longest >= 20ms);
  REQUIRE(metrics.recent_failures.size() == 50);
  CHECK(metrics.recent_failures[0].error == "not_found");
  CHECK(metrics.recent_failures[1].index == metrics.recent_failures[2].index + 2);
  CHECK(to_json(metrics).find("secret") == std::string::npos);
}

}  // namespace flotilla::call_metrics_test
