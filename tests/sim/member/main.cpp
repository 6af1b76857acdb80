// Runs whole members in simulated time. The usage text is in main().
#include <unistd.h>

#include <atomic>
#include <mutex>
#include <sstream>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "report.hpp"
#include "shrink.hpp"
#include "world.hpp"

namespace {

using namespace flotilla::sim;

constexpr auto shrink_limit = std::chrono::seconds(60);
/// One seed in this many runs twice, and both runs must be the same.
constexpr std::uint64_t seeds_per_repetition = 50;

struct Arguments {
  std::uint64_t seeds = 50;
  std::uint64_t from = 1;
  std::size_t threads = std::thread::hardware_concurrency();
  std::optional<std::size_t> members;
  std::optional<FamilySet> families;
  std::optional<flotilla::Duration> until;
  std::optional<Family> planted;
  std::optional<bool> steps;
  bool shrink = true;
  bool verbose = false;

  Plan plan(std::uint64_t seed) const {
    Plan plan = draw_plan(seed);
    plan.members = members.value_or(plan.members);
    plan.families = families.value_or(plan.families);
    plan.until = until.value_or(plan.until);
    plan.planted = planted;
    plan.steps = steps.value_or(plan.steps);
    return plan;
  }
};

std::optional<FamilySet> families_of(const std::string& list) {
  FamilySet set;
  std::istringstream names(list == "none" ? "" : list);
  for (std::string name; std::getline(names, name, ',');) {
    const auto family = family_of(name);
    if (!family) return std::nullopt;
    set.set(position(*family));
  }
  return set;
}

bool take(const std::string& name, const std::string& value, Arguments& arguments) {
  if (name == "--seeds") {
    arguments.seeds = std::stoull(value);
  } else if (name == "--from") {
    arguments.from = std::stoull(value);
  } else if (name == "--threads") {
    arguments.threads = std::stoull(value);
  } else if (name == "--members") {
    arguments.members = std::stoull(value);
  } else if (name == "--until") {
    arguments.until = std::chrono::round<flotilla::Duration>(std::chrono::duration<double>(std::stod(value)));
  } else if (name == "--families") {
    arguments.families = families_of(value);
    return arguments.families.has_value();
  } else if (name == "--steps") {
    arguments.steps = value == "yes";
    return value == "yes" || value == "no";
  } else if (name == "--planted") {
    arguments.planted = family_of(value);
    return arguments.planted.has_value();
  } else {
    return false;
  }
  return true;
}

bool parse(int count, char** values, Arguments& arguments) {
  for (int i = 1; i < count; ++i) {
    const std::string name = values[i];
    if (name == "--verbose") {
      arguments.verbose = true;
    } else if (name == "--no-shrink") {
      arguments.shrink = false;
    } else if (i + 1 >= count || !take(name, values[++i], arguments)) {
      return false;
    }
  }
  return !arguments.members || *arguments.members > 0;
}

/// The directory for LMDB's files. It is in memory if possible, because that is faster. A run depends
/// on the length of its path, which must therefore be the same in every process.
std::filesystem::path scratch() {
  const std::filesystem::path memory = "/dev/shm";
  const auto base = std::filesystem::is_directory(memory) ? memory : std::filesystem::temp_directory_path();
  return base / fmt::format("flotilla-s{:07}", ::getpid());
}

/// World catches the exception and reports it with its seed.
[[noreturn]] void throw_broken(const char* expression, const char* file, int line) {
  throw std::logic_error(fmt::format("{}:{}: {}", file, line, expression));
}

struct Ran {
  Outcome outcome;
  Counts counts;
  std::uint64_t trace = 0;
};

Ran run(const Plan& plan, bool verbose) {
  const auto directory = scratch() / std::to_string(plan.seed);
  World world(plan, directory, verbose);
  const std::string failure = world.run();
  std::error_code code;
  std::filesystem::remove_all(directory, code);
  return {{failure, world.ended()}, world.counts(), world.trace()};
}

class Runs {
 public:
  explicit Runs(const Arguments& arguments) : arguments_(arguments), next_(arguments.from) {}

  int run_all() {
    std::vector<std::thread> threads;
    for (std::size_t i = 1; i < arguments_.threads; ++i) threads.emplace_back([this] { work(); });
    work();
    for (std::thread& thread : threads) thread.join();
    std::error_code code;
    std::filesystem::remove_all(scratch(), code);
    report();
    return failed_ == 0 ? 0 : 1;
  }

 private:
  void work() {
    for (std::uint64_t seed = next_++; seed < arguments_.from + arguments_.seeds; seed = next_++) one(seed);
  }
  void one(std::uint64_t seed) {
    const Plan plan = arguments_.plan(seed);
    Ran ran = run(plan, arguments_.verbose);
    if (ran.outcome.failure.empty() && seed % seeds_per_repetition == 0 && run(plan, false).trace != ran.trace) {
      ran.outcome.failure = "a second run of the same seed took a different course";
    }
    {
      const std::lock_guard lock(mutex_);
      report_.add(ran.counts);
      traces_ += ran.trace;
      if (arguments_.verbose) fmt::print("seed {}: trace {:016x}\n", seed, ran.trace);
      if (ran.outcome.failure.empty()) return;
      ++failed_;
      fmt::print("seed {} FAILED: {}\n  repeat it with: {}\n", seed, ran.outcome.failure, command_of(plan));
      std::fflush(stdout);
      // Shrinks only the first failure. The others may have the same cause.
      if (!arguments_.shrink || std::exchange(shrunk_, true)) return;
    }
    make_small(plan, ran.outcome);
  }
  void make_small(const Plan& plan, const Outcome& outcome) {
    const auto end = std::chrono::steady_clock::now() + shrink_limit;
    unsigned runs = 0;
    const Plan small = shrink(
        plan, outcome,
        [&runs](const Plan& smaller) {
          ++runs;
          return run(smaller, false).outcome;
        },
        [end] { return std::chrono::steady_clock::now() >= end; });
    const std::lock_guard lock(mutex_);
    fmt::print("seed {} was shrunk in {} runs:\n  {}\n", plan.seed, runs, command_of(small));
    std::fflush(stdout);
  }
  void report() {
    const std::string missing = arguments_.families ? "" : report_.missing();
    if (!missing.empty()) ++failed_;
    fmt::print("member simulation: {} seeds, {} failed, trace {:016x}\n{}", arguments_.seeds, failed_, traces_,
               report_.text());
    if (!missing.empty()) fmt::print("FAILED: these fault families never struck:{}\n", missing);
  }

  const Arguments arguments_;
  std::atomic<std::uint64_t> next_;
  std::uint64_t traces_ = 0;  ///< their sum; guarded by mutex_
  std::mutex mutex_;
  Report report_;
  std::uint64_t failed_ = 0;
  bool shrunk_ = false;
};

}  // namespace

int main(int count, char** values) {
  flotilla::set_assert_handler(throw_broken);
  Arguments arguments;
  if (!parse(count, values, arguments)) {
    fmt::print(
        stderr,
        "usage: member_sim [--seeds N] [--from SEED] [--members N] [--families a,b,c|none] [--until 12.5s]\n"
        "                  [--steps yes|no] [--threads N] [--no-shrink] [--verbose]\n"
        "  --seeds N       number of seeds to run (50)\n"
        "  --from SEED     first seed (1)\n"
        "  --members N     members at the start; each seed chooses from 2 to 5 if this is not given\n"
        "  --families ...  kinds of faults; each seed chooses if this is not given\n"
        "  --until TIME    simulated time after which clients and faults end (60s)\n"
        "  --steps yes|no  declared tables, with upgrades and migrations; even seeds have them if this is not given\n"
        "  --threads N     seeds that run at once (one for each processor)\n"
        "  --no-shrink     does not look for a smaller run that fails in the same way\n"
        "  --verbose       prints the log lines of all members\n");
    return 2;
  }
  return Runs(arguments).run_all();
}
