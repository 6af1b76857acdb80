// How many things a member or a cluster can have at once.
#include <atomic>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "flotilla/model/consumers.hpp"
#include "flotilla/model/query.hpp"
#include "limits/subject.hpp"
#include "support/db_fixture.hpp"

namespace flotilla::limits {
namespace {

/// Holds up commands and queries. Declare it after the Subject, so that a failed test opens it before the database closes.
class Gate {
 public:
  /// Returns a command or query that waits until the gate is open, and then returns `result`.
  auto function(const Bytes& result) const {
    return [result, opened = opened_, arrived = arrived_](const auto&, const Args&) {
      ++*arrived;
      opened.wait();
      return result;
    };
  }
  int arrived() const { return *arrived_; }
  void open() { opening_.set_value(); }

 private:
  std::promise<void> opening_;
  std::shared_future<void> opened_ = opening_.get_future();
  std::shared_ptr<std::atomic<int>> arrived_ = std::make_shared<std::atomic<int>>();
};

/// Has `count` commands in flight, and checks that one more fails with `beyond`.
void check_in_flight(Subject& subject, std::size_t count, const Bytes& result, Errc beyond) {
  Gate gate;
  subject.commands.add("wait", gate.function(result));
  DB& db = subject.open();
  std::vector<std::future<Result<Bytes>>> calls(count);
  for (auto& call : calls) call = db.command("wait", {});
  auto one_more = db.command("wait", {});
  gate.open();
  for (auto& call : calls) REQUIRE((must(call.get()) == result));
  subject.refuses(one_more.get(), beyond);
}

/// Returns different addresses at which nothing listens.
std::vector<Address> free_addresses(std::size_t count) {
  const test::TempDir directory;
  std::vector<DB> holders;
  std::vector<Address> addresses;
  while (addresses.size() < count) {
    Options options = test::test_options(directory / std::to_string(addresses.size()));
    options.listen = "127.0.0.1:0";
    options.bootstrap = true;
    addresses.push_back(holders.emplace_back(must(DB::open(options, {}))).status().listen);
  }
  return addresses;
}

TEST_SUITE_BEGIN("limits.capacity");

TEST_CASE("Queries on one member") {
  std::atomic<int> answered = 0;
  std::atomic<int> overloaded = 0;
  Subject subject;
  Gate gate;
  subject.commands.add_query("wait", gate.function("answer"));
  DB& db = subject.open();
  const auto ask = [&](int count) {
    for (int query = 0; query < count; ++query) {
      db.query("wait", {}, [&](const Result<model::Answer<Bytes>>& answer) {
        if (answer && answer->value == "answer") ++answered;
        if (!answer && answer.error() == Errc::overloaded) ++overloaded;
      });
    }
  };
  ask(4);
  test::eventually([&] { return gate.arrived() == 4; });
  ask(16'384 + 1);
  test::eventually([&] { return overloaded == 1; });
  subject.check_works();
  CHECK(gate.arrived() == 4);
  gate.open();
  test::eventually([&] { return answered == 4 + 16'384; });
}

TEST_CASE("Durable consumers") {
  Subject subject;
  subject.commands.add(model::consumers);
  subject.options.journal_dir = subject.directory / "archive";
  // The threads start before the cap, because their stacks would count.
  std::vector<std::future<Result<model::EventPage>>> reads(1024 + 1);
  std::promise<model::Consumer> start;
  const auto started = start.get_future().share();
  for (auto& read : reads)
    read = std::async(std::launch::async, [started] { return started.get().read({.wait = std::chrono::minutes(2)}); });
  DB& db = subject.open();
  const auto create = [&](const std::string& name) { return model::Consumer(db, name).create({.tables = {"t"}}); };
  subject.refuses(create(filler(65)), Errc::invalid_argument);
  must(create(filler(64)));
  for (int count = 1; count < 1000; ++count) must(create(std::to_string(count)));
  subject.refuses(create("more"), Errc::invalid_argument);
  CHECK(must(model::list_consumers(db)).size() == 1000);

  start.set_value(model::Consumer(db, filler(64)));
  const auto has_ended = [](const auto& read) {
    return read.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  };
  test::eventually([&] { return std::ranges::any_of(reads, has_ended); });
  const auto refused = std::ranges::find_if(reads, has_ended);
  subject.refuses(refused->get(), Errc::overloaded);
  reads.erase(refused);
  must(db.command("put", {"t", "key", "value"}).get());
  for (auto& read : reads) REQUIRE(must(read.get()).events.at(0).value == "value");
}

TEST_CASE("Commands, counting every version") {
  Subject subject;
  const auto add = [&](unsigned version) {
    subject.commands.add(filler(128), version, [version](WriteTxn&, const Args&) { return std::to_string(version); });
  };
  const auto versions = static_cast<unsigned>(4096 - subject.open().commands().size());
  for (unsigned version = 1; version <= versions; ++version) add(version);
  CHECK(must(subject.open().command(filler(128), {}).get()) == std::to_string(versions));
  add(versions + 1);
  subject.refuses(DB::open(subject.options, subject.commands), Errc::invalid_argument);
}

TEST_CASE("Commands in flight on one member") {
  for (const std::size_t option : {Options().pending_calls_max, std::size_t{100}, std::size_t{20'000}}) {
    Subject subject;
    subject.options.pending_calls_max = option;
    check_in_flight(subject, option == 100 ? 100 : 16'384, "result", Errc::overloaded);
  }
}

TEST_CASE("Remembered results of commands in flight") {
  Subject subject;
  check_in_flight(subject, 4 * mib / (64 * kib), filler(64 * kib), Errc::session_full);
}

TEST_CASE("Open read transactions") {
  Subject subject;
  DB& db = subject.open();
  std::vector<ReadTxn> open;
  while (open.size() < 1024) {
    must(db.command("put", {"t", "key", std::to_string(open.size())}).get());
    open.push_back(must(db.read()));
  }
  check_error(db.read(), Errc::too_many_readers);
  must(db.command("put", {"t", "key", "last"}).get());
  must(db.checkpoint().get());
  for (std::size_t at = 0; at < open.size(); ++at) REQUIRE(open[at].table("t").get("key") == std::to_string(at));
  open.pop_back();
  subject.check_works();
}

TEST_CASE("Database") {
  Subject subject;
  CHECK(subject.options.map_size == 256 * gib);
  subject.options.map_size = 64 * mib;
  DB& db = subject.open();
  std::size_t rows = 0;
  const auto put = [&] { return db.command("put", {"t", std::to_string(rows), filler(mib)}).get(); };
  while (rows <= 64 && put()) ++rows;
  CHECK(rows >= 61);  // a command needs room for twice its size
  subject.refuses(put(), Errc::map_full);

  subject.options.map_size = 32 * kib * gib;
  subject.open();
  must(put());
  must(db.compact().get());  // which needs a second map
  for (std::size_t row = 0; row <= rows; ++row) REQUIRE((must(db.get("t", std::to_string(row))) == filler(mib)));
  ++subject.options.map_size;
  subject.refuses(DB::open(subject.options, subject.commands), Errc::invalid_argument);
  not_reached("Database", "a map of 64 MiB was filled, and one of 32 TiB was used but not filled. The disk has " +
                              std::to_string(db.status().free_disk_bytes / gib) + " GiB free");
}

TEST_CASE("Members") {
  rlimit files{};
  REQUIRE(::getrlimit(RLIMIT_NOFILE, &files) == 0);
  files.rlim_cur = files.rlim_max;
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &files) == 0);
  if (files.rlim_max < 16'384) return not_reached("Members", "64 members in one process need 16,384 file descriptors");
  const test::TempDir directory;
  const CallOptions patiently{.timeout = std::chrono::minutes(2)};
  const std::vector<Address> founders = free_addresses(16);
  std::vector<DB> members;
  const auto start = [&] {
    Options options = test::test_options(directory / std::to_string(members.size()));
    options.heartbeat_interval = std::chrono::milliseconds(500);  // all share the processors of one machine
    options.election_timeout = std::chrono::seconds(5);
    const bool founds = members.size() < founders.size();
    options.listen = founds ? founders[members.size()] : "127.0.0.1:0";
    (founds ? options.cluster : options.join) = founders;
    members.push_back(must(DB::open(options, standard_commands())));
  };
  for (const unsigned voters : {16U, 64U}) {
    while (members.size() < voters) start();
    must(members.front().wait_ready(voters, patiently));
  }
  start();
  const MemoryCap cap(768 * mib);
  const Status extra = members.back().status();
  check_error(members.front().add_learner(extra.node_id, extra.listen, patiently).get(), Errc::invalid_argument);
  members.pop_back();
  must(members.back().command("put", {"t", "key", "value"}, patiently).get());
  for (DB& member : members) {
    CHECK(must(member.get("t", "key", Consistency::linearizable, patiently)) == "value");
    CHECK(member.status().members.size() == 64);
  }
  std::erase_if(members, [](const DB& member) { return !member.is_leader(); });  // avoids an election for each one
}

TEST_SUITE_END();

}  // namespace
}  // namespace flotilla::limits
