// Timers fail, and the operator retries or drops them. Every member must list exactly those that are left.
#include <map>
#include <set>

#include "flotilla/encoding.hpp"
#include "lifecycle/world.hpp"
#include "state/apply/timer_admin.hpp"

namespace flotilla::lifecycle::failed_timers {

class FailedTimers final : public Feature {
 public:
  FailedTimers() {
    verbs = {{"fail", 2, [this](World& world) { start(world); }},
             {"settle", 1, [this](World& world) { retry_or_drop(world); }}};
    expected = {"failed timers", "retried timers", "dropped timers"};
  }

  void add_to(Commands& commands, std::size_t /*version*/) const override {
    commands.add("send_later",
                 [](WriteTxn& txn, const Args& args) { return txn.schedule(txn.time(), "send", {args[0]}); });
    commands.add("address", [](WriteTxn& txn, const Args& args) {
      txn.table("addressed").put(args[0], "");
      return Bytes();
    });
    commands.add("send", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
      if (!txn.table("sent").insert(args[0], "")) txn.table("sent twice").put(args[0], "");
      if (!txn.table("addressed").contains(args[0])) throw std::runtime_error("no address for " + std::string(args[0]));
      return Bytes();
    });
  }

  void check(World& world, std::size_t member) override {
    const ReadTxn txn = world.read(member);
    std::set<std::string> listed;
    for (const detail::FailedTimer& failed : state::failed_timer_page(txn, "send", "").timers) {
      const std::string& letter = failed.timer.args.at(0);
      if (!failed.message.ends_with("no address for " + letter))
        throw Violation("a failed timer has another error", failed.message);
      listed.insert(letter);
    }
    const auto counts = world.cluster().status(member).failed_timers;
    const auto counted = std::ranges::find(counts, "send", &Status::FailedTimers::command);
    if (listed != failed_ || (counted == counts.end() ? 0 : counted->count) != failed_.size())
      throw Violation("the failed timers are wrong",
                      fmt::format("member {} lists {} of {}", member, listed.size(), failed_.size()));
    if (txn.table("sent").size() != sent_ || !txn.table("sent twice").empty())
      throw Violation("a retried timer does not run once", fmt::format("on member {}", member));
  }

 private:
  static void await_timers(World& world, std::size_t member) {
    world.wait_until("the timers of letters have run", [&] {
      return std::ranges::count(world.read(member).timers(), "send", &ReadTxn::Timer::command) == 0;
    });
  }

  static void require(const Result<Bytes>& result) {
    if (!result) throw Violation("a call about failed timers is refused", result.error().message());
  }

  void start(World& world) {
    const std::string letter = std::to_string(++letters_);
    world.say("the timer of letter " + letter + " fails");
    require(world.call(world.any_running(), "send_later", {letter}));
    await_timers(world, world.any_running());
    failed_.insert(letter);
    world.count("failed timers");
  }

  void retry_or_drop(World& world) {
    const auto page = state::failed_timer_page(world.read(world.any_running()), "send", "");
    if (page.timers.empty()) return;
    const detail::FailedTimer& failed = page.timers.at(world.draw(page.timers.size()));
    const std::string& letter = failed.timer.args.at(0);
    const bool drops = world.draw(3) == 0;
    const bool is_corrected = !drops && world.draw(2) == 0;
    world.say(fmt::format("the operator {} the timer of letter {}", drops ? "drops" : "retries", letter));
    if (is_corrected) require(world.call(world.any_running(), "address", {letter}));
    const std::vector<Bytes> retry{"retry", std::to_string(page.revision), encode_value(failed)};
    require(world.call(world.any_running(), state::failed_timers_command,
                       drops ? std::vector<Bytes>{"drop", failed.timer.id} : retry));
    if (world.call(world.any_running(), state::failed_timers_command, retry))
      throw Violation("an outdated retry is accepted", "for letter " + letter);
    await_timers(world, world.any_running());
    if (drops || is_corrected) failed_.erase(letter);
    if (is_corrected) ++sent_;
    world.count(drops ? "dropped timers" : "retried timers");
  }

  std::set<std::string> failed_;
  std::uint64_t letters_ = 0;
  std::uint64_t sent_ = 0;
};

const Registered<FailedTimers> registered("failed timers");

}  // namespace flotilla::lifecycle::failed_timers
