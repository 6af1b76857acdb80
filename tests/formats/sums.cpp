// The program `flotilla` with jobs, leases and a feature, for the golden files of background.py. With WITHOUT_FEATURE in the
// environment, it is the application's earlier program.
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <stdexcept>
#include <string>

#include "flotilla/flotilla.hpp"
#include "flotilla/model.hpp"
#include "flotilla/redis.hpp"
#include "flotilla/replay.hpp"

using namespace flotilla;

namespace {

constexpr auto sums = model::table<std::string, int>("sums");
constexpr model::Job<std::string, int> add_up{"add_up"};
constexpr Command<void(std::string)> count_one{"count_one"};
constexpr model::Feature doubled{"doubled"};

void add_to_sum(WriteTxn& txn, const std::string& name, int amount) {
  sums(txn).put(name, sums(txn).get(name).value_or(0) + amount);
}

/// Adds the numbers below 20, so the sum shows a step that was lost or repeated. It passes 10 only once the row "go" exists.
model::Progress run_add_up(WriteTxn& txn, std::size_t /*rows_max*/, const std::string& name, int& next) {
  if (next == 10 && !sums(txn).contains("go")) {
    if (name == "failing") throw std::runtime_error("it is too early");
    return {};
  }
  add_to_sum(txn, name, next++);
  return {.rows = 1, .is_done = next == 20};
}

}  // namespace

int main(int count, char** arguments) {
  Commands commands;
  commands.add(sums, model::leases);
  commands.add(add_up, run_add_up);
  commands.add(count_one, [](WriteTxn& txn, const std::string& name) { add_to_sum(txn, name, 1); });
  commands.add(Command<model::LeaseId(std::string, int)>{"grant"},
               [](WriteTxn& txn, const std::string& name, int seconds) {
                 return model::grant_lease(txn, std::chrono::seconds(seconds), count_one(name));
               });
  const bool has_feature = std::getenv("WITHOUT_FEATURE") == nullptr;
  if (has_feature) commands.add(doubled);
  commands.add(Command<void()>{"earn"},
               [has_feature](WriteTxn& txn) { add_to_sum(txn, "earned", has_feature && txn.has(doubled) ? 2 : 1); });
  return run_command_line(count, arguments, commands.add(redis::data_types().for_database()));
}
