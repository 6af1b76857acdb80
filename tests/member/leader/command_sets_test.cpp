// A command enters the log only when every voter is known to have it.
#include "member/leader/command_sets.hpp"

#include <doctest/doctest.h>

#include "flotilla/model/consumers.hpp"
#include "flotilla/model/tokens.hpp"
#include "flotilla/typed.hpp"
#include "support/db_fixture.hpp"

using namespace flotilla;
using namespace std::chrono_literals;
using flotilla::member::CommandSets;
using flotilla::member::lacks_commands;
using flotilla::test::eventually;

namespace {

using Nodes = std::map<NodeId, std::vector<std::string>>;

std::shared_ptr<const state::Nodes> nodes_of(Nodes commands) {
  return std::make_shared<const state::Nodes>(state::Nodes{.commands = std::move(commands)});
}

raft::Configuration voters(std::vector<std::uint64_t> ids) {
  raft::Configuration configuration;
  for (const std::uint64_t id : ids) configuration.members.push_back({NodeId{id}, "a", true});
  return configuration;
}

bool allows(const CommandSets& sets, std::string_view command) {
  return sets.version(command).has_value();
}

Commands only_put() {
  Commands commands;
  commands.add("put", *test::test_commands().find("put"));
  return commands;
}

/// Without `join`, the member forms a cluster of its own.
DB open_member(const std::filesystem::path& data_dir, const Address& join, const Commands& commands) {
  Options options = test::test_options(data_dir);
  options.listen = "127.0.0.1:0";
  options.bootstrap = join.empty();
  if (!join.empty()) options.join = {join};
  return DB::open(options, commands).value();
}

struct OldOrder {
  std::string item;
};
struct NewOrder {
  std::string item;
  std::optional<int> discount;
};
template <class Order>
constexpr Command<void(Order)> place{"place"};

template <class Order>
Commands shop() {
  return Commands().add(place<Order>, [](WriteTxn& txn, const Order& order) {
    txn.table("orders").put(order.item, encode_value(order));
  });
}

}  // namespace

TEST_SUITE_BEGIN("member.command_sets");

TEST_CASE("a command is allowed only if all voters have it, in both groups of a joint configuration (G12)") {
  CommandSets sets({});
  const auto nodes =
      nodes_of({{NodeId{1}, {"a", "b", "c"}}, {NodeId{2}, {"b", "c"}}, {NodeId{3}, {"c"}}, {NodeId{4}, {}}});
  raft::Configuration configuration = voters({1, 2});
  configuration.members.push_back({NodeId{4}, "d", false});
  sets.update(configuration, nodes);
  CHECK(sets.version("a").error().message().find("0000000000000002") != std::string::npos);
  CHECK(allows(sets, "b"));
  CHECK(allows(sets, "c"));
  CHECK_FALSE(allows(sets, "d"));
  configuration.outgoing.push_back({NodeId{3}, "c", true});
  sets.update(configuration, nodes);
  CHECK(sets.version("b").error() == Errc::unknown_command);
  CHECK(allows(sets, "c"));
}

TEST_CASE("a refused command is reported until all voters have it, even if another voter restarts") {
  CommandSets sets({});
  const Nodes differing{{NodeId{1}, {"a", "b"}}, {NodeId{2}, {"a"}}};
  sets.update(voters({1, 2}), nodes_of(differing));
  sets.refused("b");
  sets.update(voters({1, 2}), nodes_of(differing));
  CHECK(sets.without_version() == std::vector<std::string>{"b"});
  sets.update(voters({1, 2}), nodes_of({{NodeId{1}, {"a", "b"}}, {NodeId{2}, {"a", "b"}}}));
  CHECK(sets.without_version().empty());
}

TEST_CASE("a command gets the newest version that all voters have") {
  CommandSets sets({});
  const auto nodes = nodes_of({{NodeId{1}, {"a", "a@2", "a@3", "b@2"}}, {NodeId{2}, {"a", "a@2", "b"}}});
  sets.update(voters({1, 2}), nodes);
  CHECK(sets.version("a").value() == 2);
  CHECK(sets.version("b").error().message().find("no common version of the command 'b'") != std::string::npos);
  CHECK(sets.without_version() == std::vector<std::string>{"b"});
  // The third voter has not recorded its commands yet, so it counts as having those of the others.
  sets.update(voters({1, 2, 3}), nodes);
  CHECK(sets.version("a").value() == 2);
  sets.registers({NodeId{3}, 1, 1, {"a", "a@2"}});
  CHECK(sets.version("a").value() == 2);
  // A new run of the first voter is about to register. Until that is applied, both its lists count.
  sets.registers({NodeId{1}, 2, 1, {"a"}});
  CHECK(sets.version("a").value() == 1);
  sets.update(voters({1}), nodes);
  CHECK(sets.version("a").value() == 1);
  auto applied = std::make_shared<state::Nodes>(*nodes);
  applied->runs[NodeId{1}] = {2, 1};
  sets.update(voters({1}), applied);
  CHECK(sets.version("a").value() == 3);
  CHECK(sets.version("b").value() == 2);
}

TEST_CASE("a voter that has not listed its commands yet is assumed to have those of the other voters") {
  CommandSets sets({"c"});
  sets.update(voters({1, 2}), nodes_of({{NodeId{1}, {"a"}}}));
  CHECK(allows(sets, "a"));
  CHECK_FALSE(allows(sets, "b"));
  sets.update(voters({1, 2}), nodes_of({{NodeId{1}, {"a"}}, {NodeId{2}, {"a"}}}));
  CHECK(allows(sets, "a"));
  // Until the first voter has recorded its commands, those of this member count.
  sets.update(voters({1, 2}), nodes_of({}));
  CHECK(allows(sets, "c"));
  CHECK_FALSE(allows(sets, "a"));
}

TEST_CASE("a learner can become a voter only if it has every command that all voters have") {
  const auto nodes =
      nodes_of({{NodeId{1}, {"a", "b"}}, {NodeId{2}, {"b", "c"}}, {NodeId{3}, {"c"}}, {NodeId{4}, {"b"}}});
  CHECK(lacks_commands(NodeId{3}, voters({1, 2}), *nodes)->find("'b'") != std::string::npos);
  CHECK_FALSE(lacks_commands(NodeId{4}, voters({1, 2}), *nodes));
  CHECK(lacks_commands(NodeId{5}, voters({1, 2}), *nodes));
  const auto versions = nodes_of({{NodeId{1}, {"a", "a@2"}}, {NodeId{2}, {"a"}}, {NodeId{3}, {"a@2"}}});
  CHECK_FALSE(lacks_commands(NodeId{2}, voters({1}), *versions));
  CHECK_FALSE(lacks_commands(NodeId{3}, voters({1}), *versions));
  CHECK(lacks_commands(NodeId{3}, voters({1, 2}), *versions));
}

TEST_CASE("a call that sets a new field is refused until every voter knows the field") {
  test::TempDir dir;
  DB upgraded = open_member(dir / "upgraded", "", shop<NewOrder>());
  const Address at = upgraded.status().listen;
  std::optional<DB> other(open_member(dir / "other", at, shop<OldOrder>()));
  eventually([&] {
    const auto members = upgraded.status().members;
    return members.size() == 2 && members[0].voter && members[1].voter;
  });

  const Result<void> early = upgraded.call(place<NewOrder>(NewOrder{"bolt", 10}), {.request_id = "same"});
  REQUIRE_FALSE(early);
  CHECK(early.error() == Errc::unknown_command);
  CHECK(early.error().message().find("the field discount in parameter 1") != std::string::npos);
  const auto reported = [&] {
    return upgraded.status().commands_without_version.size() + other->status().commands_without_version.size();
  };
  eventually([&] { return !upgraded.call(place<NewOrder>(NewOrder{"bolt", 10})) && reported() > 0; });
  CHECK(upgraded.call(place<NewOrder>, {"nut", std::nullopt}));
  CHECK(other->call(place<OldOrder>, {"screw"}));
  // No voter can decode this, so they all agree on the result.
  CHECK(upgraded.command("place", {"nonsense"}).get().error() == Errc::invalid_argument);

  REQUIRE(other->close());
  other.emplace(open_member(dir / "other", at, shop<NewOrder>()));
  CHECK(other->call(place<NewOrder>(NewOrder{"bolt", 10}), {.request_id = "same"}));
  eventually([&] { return reported() == 0; });
}

TEST_CASE("members that join after a command was changed get the data that it first wrote") {
  test::TempDir dir;
  const auto writes = [](std::string fee) {
    return Commands().add("pay", [fee](WriteTxn& txn, const Args& args) -> Result<Bytes> {
      if (args.size() > 0) return fail(Errc::invalid_argument, "it takes no arguments");
      txn.table("t").put("fee", fee);
      return Bytes();
    });
  };
  DB first = open_member(dir / "first", "", writes("1"));
  std::optional<DB> earlier;
  SUBCASE("the leader was restarted with the changed command") {
    REQUIRE(first.command("pay", {}).get());
    REQUIRE(first.close());
    first = open_member(dir / "first", "", writes("50"));
  }
  SUBCASE("the leader still has a snapshot from before the command ran") {
    REQUIRE_FALSE(first.command("pay", {"refused"}).get());  // once a command is in the log, new members get snapshots
    earlier.emplace(open_member(dir / "earlier", first.status().listen, writes("1")));
    REQUIRE(earlier->barrier().get());
    REQUIRE(first.command("pay", {}).get());
  }
  DB second = open_member(dir / "second", first.status().listen, writes("50"));
  CHECK(second.get("t", "fee", Consistency::linearizable).value() == "1");
  // The status shows the snapshot a moment after its data can be read.
  eventually([&] { return second.status().snapshots_installed == 1 && second.status().first_index > Index{1}; });
}

TEST_CASE("a sole voter that closes applies all batches that it has committed") {
  test::TempDir dir;
  std::atomic<int> runs = 0;
  const auto count = [&runs](WriteTxn&, const Args&) -> Result<Bytes> {
    if (++runs == 2) std::this_thread::sleep_for(300ms);  // so that close() is waiting
    return Bytes();
  };
  Options options = test::test_options(dir / "alone");
  options.batch_bytes_max = 4096;  // each command is a batch
  DB db = DB::open(options, Commands().add("count", count)).value();
  REQUIRE(db.command("count", {}).get());
  const Index last = db.status().last_index + 9;
  for (int i = 0; i < 9; ++i) db.command("count", {std::string(4096, 'x')}, [](const Result<Bytes>&) {});
  eventually([&] { return db.status().commit_index >= last; });
  REQUIRE(db.close());
  CHECK(runs == 10);
}

TEST_CASE("a timer waits if this member, a voter or a voter's next run cannot decode it") {
  const Bytes with_field = encode_value(NewOrder{"bolt", 10});
  const Bytes without = encode_value(NewOrder{"bolt", std::nullopt});
  const auto waits = [](const CommandSets& sets, std::string_view arg) {
    state::CommandPayload timer;
    timer.name = "place";
    timer.args = {arg};
    return sets.refuse_timer(timer).has_value();
  };
  const state::Shapes old_shapes = state::shapes_of(shop<OldOrder>());
  const state::Shapes new_shapes = state::shapes_of(shop<NewOrder>());
  const auto nodes =
      std::make_shared<const state::Nodes>(state::Nodes{.commands = {{NodeId{1}, {"place"}}, {NodeId{2}, {"place"}}},
                                                        .shapes = {{NodeId{1}, new_shapes}, {NodeId{2}, old_shapes}}});
  CommandSets sets({}, new_shapes);
  sets.update(voters({1, 2}), nodes);
  CHECK(waits(sets, with_field));
  CHECK_FALSE(waits(sets, without));
  sets.update(voters({1}), nodes);
  CHECK_FALSE(waits(sets, with_field));
  sets.registers({NodeId{1}, 2, 1, {"place"}, old_shapes});
  CHECK(waits(sets, with_field));
  CommandSets rolled_back({}, old_shapes);
  rolled_back.update(voters({1}), nodes);
  CHECK(waits(rolled_back, with_field));
}

TEST_CASE("a timer that sets a new field survives a rollback, and does not hold up the others") {
  test::TempDir dir;
  const auto with_later = [](Commands commands) {
    return commands.add("later", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
      static_cast<void>(txn.schedule(txn.time(), place<NewOrder>(NewOrder{"bolt", 10})));
      static_cast<void>(txn.schedule(txn.time() + 1ms, place<NewOrder>(NewOrder{"nut", std::nullopt})));
      return Bytes();
    });
  };
  {
    DB old = open_member(dir / "data", "", with_later(shop<OldOrder>()));
    REQUIRE(old.command("later", {}).get());
    eventually([&] { return old.get("orders", "nut").value().has_value(); });
    CHECK_FALSE(old.get("orders", "bolt").value());
  }
  DB upgraded = open_member(dir / "data", "", with_later(shop<NewOrder>()));
  eventually([&] { return upgraded.get("orders", "bolt").value().has_value(); });
}

TEST_CASE("a learner with other parameters gets the results of the voters") {
  test::TempDir dir;
  const auto open_learner = [&](const Address& join, const Commands& commands) {
    Options options = test::test_options(dir / "learner");
    options.listen = "127.0.0.1:0";
    options.bootstrap = false;
    options.join = {join};
    options.join_as_learner = true;
    return DB::open(options, commands).value();
  };
  SUBCASE("it does not acknowledge a call that they cannot decode") {
    DB voter = open_member(dir / "voter", "", shop<OldOrder>());
    DB learner = open_learner(voter.status().listen, shop<NewOrder>());
    const Result<void> there = voter.call(place<NewOrder>, {"bolt", 10});
    const Result<void> here = learner.call(place<NewOrder>, {"bolt", 10});
    REQUIRE_FALSE(here);
    CHECK(here.error() == Errc::unknown_command);
    for (const Error& error : {here.error(), there.error()})
      CHECK(error.message().find("the field discount in parameter 1") != std::string::npos);
  }
  SUBCASE("it does not fail a call that their untyped command has accepted") {
    const auto untyped = [](WriteTxn& txn, const Args&) -> Result<Bytes> {
      txn.table("orders").put("bolt", "");
      return Bytes();
    };
    DB voter = open_member(dir / "voter", "", Commands().add("place", untyped));
    DB learner = open_learner(voter.status().listen, shop<OldOrder>());
    REQUIRE(learner.barrier().get());
    CHECK(learner.command("place", {"no", "order"}).get());
    Result<std::optional<Bytes>> read;
    eventually([&] { return (read = learner.get("orders", "bolt", Consistency::linearizable)).has_value(); });
    CHECK(read->has_value());
  }
  SUBCASE("it does not fail a call that they have applied") {
    DB voter = open_member(dir / "voter", "", shop<NewOrder>());
    DB learner = open_learner(voter.status().listen, shop<OldOrder>());
    REQUIRE(learner.call(place<OldOrder>, {"nut"}));
    REQUIRE(voter.call(place<NewOrder>, {"bolt", 10}));
    Result<std::optional<Bytes>> read;
    eventually([&] { return (read = learner.get("orders", "bolt", Consistency::linearizable)).has_value(); });
    CHECK(read->has_value());
  }
}

TEST_CASE("a caller that could not decode the result is refused before the command runs") {
  test::TempDir dir;
  DB db = open_member(dir / "data", "", shop<OldOrder>());
  const Result<int> called = db.call(Command<int(OldOrder)>("place"), {"nut"});
  CHECK(called.error() == Errc::invalid_argument);
  CHECK(db.read()->table("orders").size() == 0);
}

TEST_CASE("a learner that lacks commands is not promoted, and a command that a voter lacks is refused") {
  test::TempDir dir;
  DB first = open_member(dir / "first", "", test::test_commands());
  const Address at = first.status().listen;
  REQUIRE(first.command("put", {"k", "a"}).get());

  // The second member lacks `append`, which all voters have, so it stays a learner.
  std::optional<DB> second(open_member(dir / "second", at, only_put()));
  eventually([&] { return first.status().members.size() == 2; });
  const NodeId id = second->status().node_id;
  const auto refused = [&] {
    const auto promoted = first.promote(id, {.timeout = 500ms}).get();
    REQUIRE_FALSE(promoted);
    return promoted.error().message();
  };
  eventually([&] { return refused().find("'append'") != std::string::npos; });
  eventually([&] { return first.status().progress.at(0).lacks.find("'append'") != std::string::npos; });
  REQUIRE(second->close());

  // After a restart with all commands, it catches up and becomes a voter.
  second.emplace(open_member(dir / "second", at, test::test_commands()));
  eventually([&] {
    const auto members = first.status().members;
    return members[0].voter && members[1].voter;
  });
  eventually([&] { return first.command("append", {"k", "b"}).get().has_value(); });
  REQUIRE(second->barrier().get());
  REQUIRE(second->close());

  // If a voter restarts with fewer commands, all members refuse the missing ones, so the voter need not stop.
  second.emplace(open_member(dir / "second", at, only_put()));
  REQUIRE(second->command("put", {"k2", "v"}).get());  // also registers its new session
  REQUIRE(first.barrier().get());
  const auto reported = [&] { return (first.is_leader() ? first : *second).status().commands_without_version; };
  CHECK(reported().empty());
  CHECK(first.command("typo", {}).get().error() == Errc::unknown_command);
  eventually([&] {
    CHECK(first.command("append", {"k", "c"}).get().error() == Errc::unknown_command);
    return reported() == std::vector<std::string>{"append"};
  });
  CHECK(first.command("put", {"k3", "v"}).get());
  CHECK_FALSE(second->status().fault);
  CHECK(second->command("append", {"k", "c"}).get().error() == Errc::unknown_command);
  REQUIRE(second->close());
  second.emplace(open_member(dir / "second", at, test::test_commands()));
  eventually([&] { return first.command("append", {"k", "d"}).get().has_value(); });
  eventually([&] { return reported().empty(); });
}

TEST_SUITE_END();
