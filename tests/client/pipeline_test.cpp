// Commands that a client sends without waiting for answers take effect at most once, and in their order.
#include "client/pipeline.hpp"

#include <deque>
#include <future>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/random.hpp"
#include "flotilla/client.hpp"
#include "state/support.hpp"
#include "support/db_fixture.hpp"

namespace pipeline_test {

using namespace flotilla;
using namespace std::chrono_literals;

/// Notes the order in which the calls take effect. A result is the position of its call.
Commands noting_commands() {
  return test::test_commands().add("note", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    WriteTable notes = txn.table("notes");
    const std::string position = fmt::format("{:08}", notes.size());
    notes.put(position, args[0]);
    return position;
  });
}

/// `successes` has the result of each call that has succeeded, and `doubts` the calls whose outcome is unknown.
void check_notes(const ReadTxn& txn, const std::map<std::uint64_t, Bytes>& successes,
                 const std::set<std::uint64_t>& doubts) {
  std::set<std::uint64_t> seen;
  std::uint64_t last_success = 0;
  for (const auto [position, text] : txn.table("notes").all()) {
    const std::uint64_t call = std::stoull(std::string(text));
    REQUIRE(seen.insert(call).second);
    if (doubts.contains(call)) continue;
    REQUIRE(successes.contains(call));
    REQUIRE(successes.at(call) == position);
    REQUIRE(call > std::exchange(last_success, call));
  }
  for (const auto& [call, result] : successes) REQUIRE(seen.contains(call));
}

/// A pipeline and a database, with a network and members between them that do what they may.
class Story {
 public:
  explicit Story(std::uint64_t seed) : random_(seed) {}

  void step() {
    if (calls_.size() < 50 && random_.one_in(2)) {
      pipeline_.add(++last_id_, 70'000'000);
      calls_[last_id_] = 0;
    }
    while (const auto next = pipeline_.take(time_ + clock_error_)) send(*next);
    for (std::uint64_t left = random_.below(3); left > 0 && !to_member_.empty(); --left, to_member_.pop_front())
      answers_.emplace_back(to_member_.front().id, run(to_member_.front()));
    for (std::uint64_t left = random_.below(3); left > 0 && !answers_.empty(); --left, answers_.pop_front())
      take_answer(answers_.front().first, answers_.front().second);
    disturb();
  }
  void check() {
    for (const auto& [id, copies] : calls_) doubts_.insert(id);
    for (const client::Pipeline::Next& copy : late_) static_cast<void>(run(copy));
    check_notes(rig_.read(), successes_, doubts_);
    CHECK(successes_.size() > last_id_ / 2);
  }

  std::map<std::string, int> seen;

 private:
  void send(const client::Pipeline::Next& next) {
    ++calls_.at(next.id);
    random_.one_in(60) ? void(answers_.emplace_back(next.id, fail(Error(Errc::overloaded))))
                       : to_member_.push_back(next);
  }
  Result<Bytes> run(const client::Pipeline::Next& copy) {
    const std::string id = std::to_string(copy.id);
    raft::Entry entry =
        state_test::command_entry(rig_.next_index(), "note", {id}, {}, 0, {.memory = 1, .turn = copy.turn});
    entry.time = time_ += 1000;
    return state_test::Rig::only(rig_.apply({entry}));
  }
  void take_answer(std::uint64_t id, const Result<Bytes>& result) {
    if (!calls_.contains(id)) return;
    if (result) {
      successes_[id] = *result;
      return end(id, 0);
    }
    const unsigned others = --calls_[id];
    const auto expires = state::expiry_after_session_ended(result.error());
    ++seen[expires                                 ? "ended"
           : state::is_out_of_turn(result.error()) ? "wait"
                                                   : std::string(to_string(result.error().errc()))];
    if (expires && others == 0) return pipeline_.move_to_new_session(id, *expires);
    if (state::is_out_of_turn(result.error()) || (!expires && others > 0)) return pipeline_.repeat(id);
    end(id, others);
  }
  void end(std::uint64_t id, unsigned copies) {
    if (copies > 0) doubts_.insert(id);
    calls_.erase(id);
    pipeline_.remove(id);
  }
  void disturb() {
    if (random_.one_in(70)) {  // a failover: answers are lost, and a paused member may pass on its copies at any time
      late_.insert(late_.end(), to_member_.begin(), to_member_.end());
      to_member_.clear();
      answers_.clear();
      pipeline_.restart();
    }
    if (!late_.empty() && random_.one_in(10)) static_cast<void>(run(late_[random_.below(late_.size())]));
    if (!calls_.empty() && random_.one_in(100)) {  // a caller stops waiting
      const auto [id, copies] = *std::next(calls_.begin(), static_cast<std::ptrdiff_t>(random_.below(calls_.size())));
      end(id, copies);
    }
    if (random_.one_in(300)) {
      const std::uint64_t leap = random_.below(30) * 3'600'000'000;
      time_ += leap;
      clock_error_ = random_.one_in(2) ? 0 : 0 - leap;
    }
  }

  Random random_;
  state_test::Rig rig_{noting_commands()};
  client::Pipeline pipeline_;
  std::uint64_t time_ = 1'700'000'000'000'000;
  std::uint64_t clock_error_ = 0;
  std::uint64_t last_id_ = 0;
  std::map<std::uint64_t, unsigned> calls_;  ///< that have no answer, with the number of their copies that may have run
  std::deque<client::Pipeline::Next> to_member_;
  std::vector<client::Pipeline::Next> late_;
  std::deque<std::pair<std::uint64_t, Result<Bytes>>> answers_;
  std::map<std::uint64_t, Bytes> successes_;
  std::set<std::uint64_t> doubts_;
};

TEST_CASE("pipelined calls run once and in order through failovers, overload, lost answers and expired sessions") {
  std::set<std::string> seen;
  for (std::uint64_t seed = state_test::first_seed(); seed < state_test::first_seed() + 20; ++seed) {
    CAPTURE(seed);
    Story story(seed);
    for (int step = 0; step < 1500; ++step) story.step();
    story.check();
    for (const auto& [what, count] : story.seen) seen.insert(what);
  }
  CHECK(seen == std::set<std::string>{"ended", "overloaded", "wait"});
}

TEST_CASE("the commands of a client keep their order while members close, and a refused one holds up no other") {
  test::Cluster cluster(3, {}, noting_commands());
  Client client = Client::open({.addresses = cluster.addresses(), .timeout = 120s}).value();
  constexpr std::uint64_t calls_per_round = 1500;  // more than a session takes at a time
  std::map<std::uint64_t, Bytes> successes;
  for (std::size_t member = 0; member < cluster.size(); ++member) {
    std::map<std::uint64_t, std::future<Result<Bytes>>> calls;
    for (std::uint64_t call = member * calls_per_round + 1; calls.size() < calls_per_round; ++call) {
      const CallOptions options{.request_id = call % 7 == 0 ? std::to_string(call) : ""};
      calls[call] = client.command(call % 100 == 0 ? "unknown" : "note", {std::to_string(call)}, options);
    }
    std::next(calls.begin(), 50)->second.wait();
    cluster.stop(member);
    for (auto& [call, future] : calls) {
      const Result<Bytes> result = future.get();
      REQUIRE_MESSAGE(result.has_value() == (call % 100 != 0), (result ? "" : result.error().message()));
      if (result) successes[call] = *result;
    }
    cluster.start(member);
  }
  check_notes(cluster[cluster.leader()].read(Consistency::linearizable).value(), successes, {});
}

TEST_CASE("a client's call with an unknown outcome can be repeated anywhere") {
  test::Cluster cluster(1, {}, noting_commands());
  DB& db = cluster[0];
  const auto now = std::chrono::system_clock::now().time_since_epoch() + 1h;
  const std::string turn = state::request_id_of({{state::ClientSessionId::random(now / 1us), 1}, 1, 0});
  const CallOptions repeated{.request_id = turn.substr(0, turn.size() - std::string_view(".1.0").size())};
  CHECK(db.command("note", {"1"}, {.request_id = turn}).get().value() == "00000000");
  Client client = Client::open({.addresses = cluster.addresses()}).value();
  CHECK(client.command("note", {"1"}, repeated).get().value() == "00000000");
  CHECK(db.command("note", {"1"}, repeated).get().value() == "00000000");
}

}  // namespace pipeline_test
