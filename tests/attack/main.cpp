// Attacks three members that serve clients, and checks that they go on as before.
//
//   attack CATALOGD [--short | NAME]
//
// Each line of the result is one attack. --short lets all attacks happen at the same time. With a NAME, only attacks with
// this text in their names happen. SECURITY.md says what the members promise.
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include "attacks.hpp"
#include "cluster.hpp"
#include "flood.hpp"
#include "support/eventually.hpp"

using namespace std::chrono_literals;
using attack::Attack;
using attack::Clock;
using attack::Cluster;

namespace {

constexpr unsigned descriptors_max = 1024;
constexpr double writes_min = 0.7;  ///< of the undisturbed rate
#ifdef FLOTILLA_SANITIZED           // sanitizers keep freed memory for a while
constexpr std::uint64_t memory_kb_max = 2048u << 10;
#else
constexpr std::uint64_t memory_kb_max = 64u << 10;  ///< more than before the attacks
#endif
constexpr std::uint64_t log_bytes_max = 16u << 10;  ///< more after each attack
/// A member leaves a connection without the secret open for Options::classify_timeout, which is 2 s.
constexpr auto open_max = 3s;

class Trial {
 public:
  Trial(const std::string& program, bool has_secret, bool is_short)
      : has_secret_(has_secret),
        time_(is_short ? 1500ms : 4000ms),
        judges_speed_(!is_short),
        cluster_(program, has_secret, descriptors_max) {
    const auto state = cluster_.state();
    if (!state) attack::die("a member does not answer");
    state_ = *state;
    measure_undisturbed();
    undisturbed_before_ = undisturbed_;
    usage_ = cluster_.usage();
    fmt::print("\n{} a secret: {:.0f} writes/s, {} MB, {} open files\n", has_secret ? "With" : "Without", undisturbed_,
               usage_.memory_kb >> 10, usage_.descriptors);
    fmt::print("  {:<28} {:>9} {:>7} {:>8} {:>8} {:>7} {:>8} {:>7} {:>6}\n", "attack", "addresses", "opened",
               "admitted", "open for", "writes", "slowest", "memory", "files");
  }

  Cluster& cluster() { return cluster_; }
  unsigned problems() const { return problems_; }

  void run(const std::string& name, const std::vector<Attack>& attacks, unsigned addresses) {
    Observed seen = observe(attacks, addresses);
    // The machine may be busy, so a member is slow only if it is slow three times in a row.
    for (int again = 0; judges_speed_ && again < 2 && !is_in_time(seen); ++again) {
      measure_undisturbed();
      if (!is_in_time(seen)) seen = observe(attacks, addresses);
    }
    std::string wrong;
    const auto expect = [&](bool holds, const char* otherwise) {
      if (!holds) wrong += std::string(wrong.empty() ? "" : ", ") + otherwise;
    };
    expect(seen.state.has_value(), "a member does not answer");
    expect(!seen.state || *seen.state == state_, "an election, or other members");
    expect(cluster_.failed() == 0, "writes failed");
    if (judges_speed_) {
      expect(seen.writes_per_second >= writes_min * undisturbed_, "few writes");
      expect(undisturbed_ >= undisturbed_before_ / 4, "slow since then");
    }
    expect(seen.most.memory_kb <= usage_.memory_kb + memory_kb_max, "much memory");
    expect(seen.most.descriptors < descriptors_max - 32, "no files left");
    expect(seen.log_bytes <= log_bytes_max, "a long log");
    if (has_secret_) {
      expect(seen.flood.admitted == 0, "strangers were admitted");
      expect(!judges_speed_ || seen.flood.oldest <= open_max, "strangers stay");
    }
    problems_ += wrong.empty() ? 0 : 1;
    fmt::print("  {:<28} {:>9} {:>7} {:>8} {:>6.1f} s {:>6.0f}% {:>5} ms {:>4} MB {:>6}  {}\n", name, addresses,
               seen.flood.opened, seen.flood.admitted, std::chrono::duration<double>(seen.flood.oldest).count(),
               100 * seen.writes_per_second / undisturbed_, seen.slowest.count(), seen.most.memory_kb >> 10,
               seen.most.descriptors, wrong.empty() ? "ok" : "FAILED: " + wrong);
    std::fflush(stdout);
  }

  /// Shows that the forged messages are correct: without a secret, they do what SECURITY.md warns of.
  void expect_effect(const std::vector<Attack>& forgeries) {
    attack::Flood flood({.targets = cluster_.addresses(), .connections_max = 10, .connections_per_second = 100},
                        forgeries);
    flood.run(Clock::now() + time_);
    const auto state = cluster_.state();
    const bool has_effect = !state || *state != state_;
    const std::string effect = state ? fmt::format("terms from {} to {}, members from {} to {}", state_.terms,
                                                   state->terms, state_.members, state->members)
                                     : "a member has stopped";
    problems_ += has_effect ? 0 : 1;
    fmt::print("  {:<28} {}\n", "forged messages",
               has_effect ? "change the cluster, as SECURITY.md says: " + effect : "FAILED: they are not correct");
  }

  void end() {
    const bool equal = cluster_.become_equal();
    const auto is_given_back = [&] {
      const Cluster::Usage now = cluster_.usage();
      return now.descriptors <= usage_.descriptors + 5 && now.memory_kb <= usage_.memory_kb + memory_kb_max / 2;
    };
    const bool given_back = flotilla::test::eventually(is_given_back, 15s);
    const Cluster::Usage now = cluster_.usage();
    problems_ += (equal ? 0 : 1) + (given_back ? 0 : 1);
    fmt::print("  afterwards: {} data, {} MB, {} open files  {}\n", equal ? "equal" : "DIFFERENT", now.memory_kb >> 10,
               now.descriptors, equal && given_back ? "ok" : "FAILED");
  }

 private:
  struct Observed {
    attack::Flood::Result flood;
    std::optional<Cluster::State> state;
    double writes_per_second = 0;
    std::chrono::milliseconds slowest{};
    Cluster::Usage most;
    std::uint64_t log_bytes = 0;
  };

  bool is_in_time(const Observed& seen) const {
    return seen.writes_per_second >= writes_min * undisturbed_ && seen.flood.oldest <= open_max;
  }

  /// Returns the writes per second while `during` runs.
  template <class During>
  double count_writes(During&& during) {
    const Clock::time_point begin = Clock::now();
    const std::uint64_t before = cluster_.written();
    during();
    return static_cast<double>(cluster_.written() - before) /
           std::chrono::duration<double>(Clock::now() - begin).count();
  }

  void measure_undisturbed() {
    undisturbed_ = count_writes([&] { std::this_thread::sleep_for(time_); });
    cluster_.take_slowest();
  }

  Observed observe(const std::vector<Attack>& attacks, unsigned addresses) {
    Observed seen;
    const std::uint64_t log_bytes = cluster_.usage().log_bytes;
    const Clock::time_point end = Clock::now() + time_;
    std::thread attacker([&] {
      attack::Flood flood({.targets = cluster_.addresses(),
                           .addresses = addresses,
                           .connections_max = descriptors_max,
                           .connections_per_second = 600},
                          attacks);
      seen.flood = flood.run(end);
    });
    seen.writes_per_second = count_writes([&] {
      while (Clock::now() < end - 200ms) {
        const Cluster::Usage now = cluster_.usage();
        seen.most.memory_kb = std::max(seen.most.memory_kb, now.memory_kb);
        seen.most.descriptors = std::max(seen.most.descriptors, now.descriptors);
        std::this_thread::sleep_for(100ms);
      }
      seen.state = cluster_.state();  // new clients get through
    });
    attacker.join();
    seen.slowest = cluster_.take_slowest();
    seen.log_bytes = cluster_.usage().log_bytes - log_bytes;
    return seen;
  }

  const bool has_secret_;
  const std::chrono::milliseconds time_;
  const bool judges_speed_;  ///< the short version is a test, and runs beside others
  Cluster cluster_;
  Cluster::State state_;
  double undisturbed_ = 0;         ///< writes per second
  double undisturbed_before_ = 0;  ///< the same, before the first attack
  Cluster::Usage usage_;
  unsigned problems_ = 0;
};

unsigned attack_all(const std::string& program, bool has_secret, bool is_short, const std::string& name) {
  Trial trial(program, has_secret, is_short);
  std::vector<Attack> attacks = attack::blind_attacks(trial.cluster().recorded());
  const std::vector<Attack> forgeries = attack::forgeries(trial.cluster().id(), trial.cluster().members());
  if (has_secret) attacks.insert(attacks.end(), forgeries.begin(), forgeries.end());
  for (const unsigned addresses : {1u, 400u}) {
    if (is_short) {
      trial.run("all at the same time", attacks, addresses);
      continue;
    }
    for (const Attack& one : attacks) {
      if (one.name.find(name) != std::string::npos) trial.run(one.name, {one}, addresses);
    }
  }
  trial.end();
  if (!has_secret) trial.expect_effect(forgeries);
  return trial.problems();
}

}  // namespace

int main(int count, char** words) {
  if (count < 2) attack::die("usage: attack CATALOGD [--short | NAME]");
  const std::string name = count > 2 ? words[2] : "";
  const bool is_short = name == "--short";
  unsigned problems = 0;
  for (const bool has_secret : {true, false}) problems += attack_all(words[1], has_secret, is_short, name);
  fmt::print("\nattack: {}\n", problems == 0 ? "ok" : fmt::format("{} problems", problems));
  return problems == 0 ? 0 : 1;
}
