// Jobs run, leases are renewed or run out, and a watch moves from member to member, while all else happens to the cluster.
#include <map>
#include <ranges>

#include "client/lease_keeper.hpp"
#include "commands/lease_calls.hpp"
#include "flotilla/model.hpp"
#include "lifecycle/world.hpp"

namespace flotilla::lifecycle::background {

using namespace std::chrono_literals;

struct Undone {
  static constexpr std::string_view error_name = "undone";
  int number = 0;
};

constexpr model::Job<int, int> count_down{"count_down", "name", "left"};
constexpr Command<model::LeaseId()> grant{"grant_lease"};
constexpr Command<void(model::LeaseId)> expire{"expire_lease"};
constexpr Command<void(int)> announce{"announce"};
constexpr model::Topic<int> announcements{"announcements"};
constexpr int job_steps = 12;
constexpr std::chrono::seconds lifetime{2};

class Background final : public Feature {
 public:
  Background() {
    verbs = {{"job", 1, [this](World& world) { start_job(world); }},
             {"lease", 2, [this](World& world) { grant_or_renew(world); }},
             {"announce", 2, [this](World& world) { send(world); }},
             {"watch", 2, [this](World& world) { watch(world); }}};
    expected = {"jobs", "leases that were held", "leases that have run out", "watches that have continued"};
  }

  void add_to(Commands& commands, std::size_t /*version*/) const override {
    commands.add(model::leases, announcements);
    commands.add(count_down,
                 [](WriteTxn& txn, std::size_t /*rows_max*/, const int& name, int& left) -> model::Progress {
                   if (!txn.table("job steps").insert(fmt::format("{}/{}", name, left), ""))
                     txn.table("done twice").put("step", "");
                   return {1, --left == 0};
                 });
    commands.add(grant, [](WriteTxn& txn) { return model::grant_lease(txn, lifetime, expire); });
    commands.add(expire, [](WriteTxn& txn, model::LeaseId lease) {
      if (!txn.table("expired leases").insert(std::to_string(lease), "")) txn.table("done twice").put("lease", "");
    });
    commands.add(announce, [](WriteTxn& txn, int number) {
      static_cast<void>(txn.savepoint([&] {
        txn.notify(announcements, -1);
        txn.table("job steps").clear();
        model::start_job(txn, count_down(-1, 1));
        model::raise(Undone{number});
      }));
      txn.notify(announcements, number);
    });
  }

  void check(World& world, std::size_t member) override {
    const ReadTxn txn = world.read(member);
    if (!txn.table("done twice").empty())
      throw Violation("background work runs twice", fmt::format("on member {}", member));
    std::uint64_t steps = 0;
    for (const model::JobId job : jobs_)
      steps += model::find_job(txn, job).value_or(model::JobState{job_steps}).rows_done;
    if (txn.table("job steps").size() != steps)
      throw Violation("a step of a job is lost", fmt::format("on member {}", member));
    for (const auto& [lease, until] : held_until_) {
      const bool has_expired = txn.table("expired leases").contains(std::to_string(lease));
      if (has_expired == model::has_lease(txn, lease) || (has_expired && world.cluster().now() < until))
        throw Violation("a lease ends at the wrong time", fmt::format("lease {} on member {}", lease, member));
      world.count(has_expired ? "leases that have run out" : "leases that were held");
    }
  }

  void finish(World& world) override {
    world.wait_until("all jobs and leases have ended", [&] {
      const ReadTxn txn = world.read(world.any_running());
      return txn.table("job steps").size() == jobs_.size() * job_steps &&
             txn.table("expired leases").size() == held_until_.size();
    });
  }

 private:
  template <class R>
  static R call(World& world, const CallOf<R>& call) {
    Result<R> result = call.result(world.call(world.any_running(), call.name, call.args));
    if (!result) throw Violation("a call about background work is refused", result.error().message());
    if constexpr (!std::is_void_v<R>) return std::move(*result);
  }

  void start_job(World& world) {
    world.say("a job starts");
    jobs_.push_back(call<model::JobId>(world, count_down(static_cast<int>(jobs_.size()), job_steps)));
    world.count("jobs");
  }

  void grant_or_renew(World& world) {
    const std::chrono::nanoseconds until = world.cluster().now() + client::trusted_part(lifetime);
    if (held_until_.empty() || world.draw(3) == 0) {
      world.say("a lease is granted");
      const model::LeaseId lease = call(world, grant());
      if (!held_until_.empty() && lease <= held_until_.rbegin()->first)
        throw Violation("a fencing number does not rise", std::to_string(lease));
      held_until_[lease] = until;
    } else if (auto& [lease, held] = *held_until_.rbegin(); call(world, renew_leases_call({lease})).at(0) > 0) {
      world.say("the newest lease is renewed");
      held = until;
    }
  }

  void send(World& world) {
    world.say(fmt::format("the number {} is announced", announced_));
    call(world, announce(announced_++));
  }

  void watch(World& world) {
    if (!position_) follow(world);
    send(world);
    follow(world);
  }

  /// Continues for a moment on any member. That may lack the changes, for example after a snapshot, but must then say so.
  void follow(World& world) {
    const std::size_t member = world.any_running();
    world.say(fmt::format("the watch continues on member {}", member));
    const Index newest = world.read(member).index();
    std::vector<int> heard;
    bool has_view = false;
    const Subscription subscription =
        world.cluster().subscribe(member, {.topic = "announcements", .from = position_}, [&](const News& news) {
          has_view = has_view || news.view != nullptr;
          for (const Event& event : news.events) static_cast<void>(decode_value(event.value, heard.emplace_back()));
          position_ = news.position;
        });
    const auto expected_count = static_cast<std::size_t>(announced_ - heard_);
    world.wait_until("the watch has caught up", [&] { return has_view || heard.size() >= expected_count; });
    world.cluster().run_for(10ms);
    if (has_view && position_->index < newest)
      throw Violation("a watch gets an old view", fmt::format("on member {}", member));
    if (!has_view && !std::ranges::equal(heard, std::views::iota(heard_, announced_)))
      throw Violation("a watch misses or repeats a message", fmt::format("on member {}", member));
    if (!has_view && !heard.empty()) world.count("watches that have continued");
    heard_ = announced_;
  }

  std::vector<model::JobId> jobs_;
  std::map<model::LeaseId, std::chrono::nanoseconds> held_until_;
  int announced_ = 0;
  int heard_ = 0;
  std::optional<FeedPosition> position_;
};

const Registered<Background> registered("background");

}  // namespace flotilla::lifecycle::background
