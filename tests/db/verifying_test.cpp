// A member whose new build verifies many rows already takes part in Raft, but neither applies entries nor serves.
#include <atomic>
#include <future>

#include "flotilla/client.hpp"
#include "flotilla/model.hpp"
#include "support/db_fixture.hpp"

namespace flotilla::test::verifying {
namespace {

using namespace std::chrono_literals;

constexpr int row_count = 50'000;
constexpr int held_row = 20'000;
std::atomic<bool> is_held = false;
std::atomic<bool> is_edited = false;

int old_code(const int& id, const int&) {
  return id;
}
int new_code(const int& id, const int&) {
  while (id == held_row && is_held) std::this_thread::sleep_for(1ms);
  return id == row_count - 1 && is_edited ? -1 : id;
}
constexpr Command<void(int, int)> fill{"fill", "first", "end"};
constexpr model::Query<int()> count{"count"};

Commands program(int (*code)(const int&, const int&)) {
  const auto numbers = model::table<int, int>("numbers", model::index("by_code", code));
  Commands commands;
  commands.add(numbers).add(count, [=](model::Reader txn) { return static_cast<int>(numbers(txn).size()); });
  commands.add(fill, [=](WriteTxn& txn, int first, int end) {
    for (int id = first; id < end; ++id) numbers(txn).put(id, id);
  });
  // Another declaration makes it another build.
  return code == old_code ? commands : commands.add(model::dropped("unused"));
}

void patient(Options& options) {
  options.auto_migrate = true;
  options.command_timeout = 120s;
}

/// Three members with many rows, of which the last is held in the first start of the new build.
struct Upgrade {
  Upgrade() {
    REQUIRE(cluster[0].call_until_known(fill(0, row_count)));
    REQUIRE(cluster[2].read(Consistency::linearizable));
    cluster.stop(2);
    is_held = true;
    cluster.options(2).cancel_open = [this] { return is_cancelled.load(); };
    opened = std::async(std::launch::async, [this] { return DB::open(cluster.options(2), program(new_code)); });
    eventually([&] { return status().not_ready.find("has verified 20000 of 50000 rows") != std::string::npos; });
  }
  Upgrade(const Upgrade&) = delete;
  Upgrade& operator=(const Upgrade&) = delete;
  ~Upgrade() { is_held = is_edited = false; }

  Result<Client> connect() {
    return Client::open({.addresses = {cluster.options(2).listen}, .only_these = true, .timeout = 1s});
  }
  Status status() {
    return connect().and_then([](Client client) { return client.status(); }).value_or(Status());
  }

  Cluster cluster{3, patient, program(old_code)};
  std::atomic<bool> is_cancelled = false;
  std::future<Result<DB>> opened;
};

TEST_CASE_FIXTURE(Upgrade, "a member that verifies its rows votes and stores entries, but does not serve") {
  const Index applied = status().applied_index;
  cluster.stop(1);
  auto filled = cluster[0].command(fill(row_count, row_count + 1));
  eventually([&] { return cluster[0].is_leader() && status().commit_index > applied; });
  CHECK(status().applied_index == applied);
  const auto counted = connect().value().query(count(), {.consistency = Consistency::local});
  REQUIRE(!counted);
  CHECK(counted.error().message().find("has verified") != std::string::npos);
  is_held = false;
  DB db = opened.get().value();
  REQUIRE(filled.get());
  REQUIRE(db.call(fill, row_count + 1, row_count + 2));
  CHECK(db.query(count).value() == row_count + 2);
}

TEST_CASE_FIXTURE(Upgrade, "a build that its rows refuse has applied nothing, and the former one starts again") {
  const Index applied = status().applied_index;
  REQUIRE(cluster[0].call_until_known(fill(row_count - 1, row_count + 1)));
  eventually([&] { return status().commit_index > applied; });
  is_edited = true;
  is_held = false;
  const auto refused = opened.get();
  REQUIRE(!refused);
  CHECK(refused.error() == Errc::version_unsupported);
  CHECK(refused.error().message().find("for the row 49999") != std::string::npos);
  // A supervisor repeats the start, and that must not use up the runs which the identity remembers.
  std::atomic<bool> has_joined = false;
  Options options = cluster.options(2);
  options.log_sink = [&](LogLevel, std::string_view line) {
    if (line.find("already votes") != std::string_view::npos) has_joined = true;
  };
  CHECK(DB::open(options, program(new_code)).error() == Errc::version_unsupported);
  CHECK(!has_joined);
  cluster.start(2);
  REQUIRE(cluster[2].call(fill, 0, 1));
  CHECK(cluster[2].query(count).value() == row_count + 1);
  CHECK(cluster[2].status().snapshots_installed == 0);
}

TEST_CASE_FIXTURE(Upgrade, "a start that is cancelled while it verifies leaves the rows unverified") {
  is_cancelled = true;
  eventually([&] { return status().not_ready.find("has verified") == std::string::npos; });
  is_held = false;
  CHECK(opened.get().error() == Errc::shutting_down);
  is_cancelled = false;
  is_edited = true;
  CHECK(DB::open(cluster.options(2), program(new_code)).error() == Errc::version_unsupported);
}

}  // namespace
}  // namespace flotilla::test::verifying
