// Members that need entries which the leader's log no longer has. They receive a snapshot over real connections.
#include <doctest/doctest.h>

#include <atomic>
#include <map>
#include <mutex>
#include <set>
#include <thread>

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include "datadir/data_dir.hpp"
#include "datadir/start.hpp"
#include "log/log.hpp"
#include "state/checkpoints/directory.hpp"
#include "support/db_fixture.hpp"
#include "support/store_fixture.hpp"

using namespace flotilla;
using flotilla::test::Cluster;
using flotilla::test::eventually;
using flotilla::test::get;
using flotilla::test::short_log;

namespace {

/// Writes until the log of `db` begins after `index`.
void write_past(DB& db, Index index) {
  int count = 0;
  eventually([&] {
    REQUIRE(db.command("put", {"filler" + std::to_string(++count % 50), std::string(4000, 'x')}).get());
    return db.status().first_index > index;
  });
}

std::map<std::string, std::string> contents(DB& db) {
  std::map<std::string, std::string> rows;
  const auto txn = db.read();
  REQUIRE(txn);
  for (const auto& [key, value] : txn->table("t").all()) rows.emplace(key, value);
  return rows;
}

void same_everywhere(Cluster& cluster) {
  const Index reached = cluster[cluster.leader()].barrier().get().value();
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    if (!cluster.running(i)) continue;
    const auto txn = cluster[i].read(reached, {.timeout = std::chrono::seconds(20)});
    REQUIRE(txn);
    CHECK(contents(cluster[i]) == contents(cluster[cluster.leader()]));
  }
}

}  // namespace

TEST_SUITE_BEGIN("member.snapshot");

TEST_CASE("a member restarts from a log that was trimmed") {
  Cluster cluster(1, short_log);
  REQUIRE(cluster[0].command("put", {"k", "first"}).get());
  write_past(cluster[0], Index{20});
  const Index first = cluster[0].status().first_index;
  CHECK(cluster[0].status().applied_index - first < 200);
  cluster.stop(0);
  cluster.start(0);
  CHECK(cluster[0].status().first_index >= first);
  CHECK(get(cluster[0], "k") == "first");
  REQUIRE(cluster[0].command("put", {"k", "second"}).get());
}

TEST_CASE("a member that needs entries which the log has dropped receives a snapshot and takes part again") {
  Cluster cluster(3, short_log);
  const std::size_t away = cluster.follower();
  REQUIRE(cluster[away].command("put", {"k", "before"}).get());
  const Index had = cluster[away].status().last_index;
  cluster.stop(away);
  REQUIRE(cluster[cluster.leader()].command("put", {"k", "missed"}).get());
  write_past(cluster[cluster.leader()], had + 1);
  cluster.start(away);
  eventually([&] { return cluster[away].status().snapshots_installed == 1; });
  same_everywhere(cluster);
  CHECK(get(cluster[away], "k") == "missed");
  // Commands work on this member again, and it restarts without another snapshot.
  REQUIRE(cluster[away].command("put", {"k", "after"}).get());
  CHECK(get(cluster[away], "k") == "after");
  cluster.stop(away);
  REQUIRE(cluster[cluster.leader()].command("put", {"k", "last"}).get());
  cluster.start(away);
  same_everywhere(cluster);
  CHECK(cluster[away].status().snapshots_installed == 0);
}

TEST_CASE("a voter that has moved receives its snapshot although its new address cannot be committed without it") {
  Cluster cluster(3, short_log);
  const Index had = cluster[1].status().last_index;
  cluster.stop(1);
  write_past(cluster[0], had + 1);
  cluster.stop(2);
  eventually([&] { return !cluster[0].is_leader(); });  // a new leader changes no address before its first commit
  cluster.options(1).listen = "127.0.0.2:0";
  cluster.start(1);
  eventually([&] { return cluster[1].status().snapshots_installed == 1; });
  same_everywhere(cluster);
}

TEST_CASE("a voter that is being replaced receives a snapshot, because the change needs its vote") {
  Cluster cluster(3, short_log);
  const std::size_t successor = cluster.add_learner();
  const NodeId old = cluster.id(1);
  const Index had = cluster[1].status().last_index;
  cluster.stop(1);
  for (const std::size_t member : {std::size_t{0}, successor}) write_past(cluster[member], had + 1);
  const std::size_t leader = cluster.leader();
  const MemberInfo replacement{cluster.id(successor), cluster.options(successor).listen, true};
  cluster.stop(leader == 0 ? 2 : 0);
  const Index before = cluster[leader].status().last_index;
  auto replaced = cluster[leader].replace(old, replacement, {.timeout = std::chrono::seconds(30)});
  eventually([&] { return cluster[leader].status().last_index > before || !cluster[leader].is_leader(); });
  cluster.start(1);
  CHECK(replaced.get());
}

TEST_CASE("a member that has no room for the snapshot that it needs says so in its status") {
  Cluster cluster(3, short_log);
  const Index had = cluster[1].status().last_index;
  cluster.stop(1);
  write_past(cluster[0], had + 1);
  cluster.options(1).disk_reserve_bytes = std::uint64_t{1} << 50;
  const auto kept = cluster.options(1).data_dir / "state.77";
  std::filesystem::create_directories(kept / "checkpoint");
  cluster.start(1);
  eventually([&] {
    const auto why = cluster[1].status().refusing;
    return why && why->message().find("snapshot that this member needs cannot be written") != std::string::npos;
  });
  CHECK(cluster[1].status().unwritten == Unwritten::snapshot);
  CHECK(cluster[1].status().refusing.value().message().find(kept.string()) != std::string::npos);
}

TEST_CASE("a new member receives a snapshot and becomes a voter") {
  Cluster cluster(1, short_log);
  REQUIRE(cluster[0].command("append", {"k", "a"}).get());
  write_past(cluster[0], Index{20});
  test::TempDir dir;
  Options options = test::test_options(dir / "joiner");
  short_log(options);
  options.listen = "127.0.0.1:0";
  options.join = {cluster[0].status().listen};
  auto joiner = DB::open(options, test::test_commands());
  REQUIRE(joiner);
  eventually([&] {
    const auto members = cluster[0].status().members;
    return members.size() == 2 && members[0].voter && members[1].voter;
  });
  CHECK(joiner->status().snapshots_installed == 1);
  CHECK(joiner->command("append", {"k", "b"}).get().value() == "ab");
  REQUIRE(cluster[0].barrier().get());
  CHECK(contents(*joiner) == contents(cluster[0]));
}

namespace {

/// Dials for a member, and passes the bytes on. The first time that a connection has carried `limit` bytes, it cuts all
/// of them.
class Cutter {
 public:
  explicit Cutter(std::size_t limit) : limit_(limit) {}
  ~Cutter() {
    cut();
    for (std::thread& thread : threads_) thread.join();
    for (const int descriptor : descriptors_) ::close(descriptor);
  }
  bool has_cut() const { return has_cut_; }
  Dial dial() {
    return [this](const Address& address) -> Result<int> {
      const int port = std::stoi(address.substr(address.rfind(':') + 1));
      sockaddr_in to{};
      to.sin_family = AF_INET;
      to.sin_port = htons(static_cast<std::uint16_t>(port));
      to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
      const int descriptor = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
      if (::connect(descriptor, reinterpret_cast<const sockaddr*>(&to), sizeof to) != 0) {
        ::close(descriptor);
        return fail(Errc::io_error, "refused");
      }
      int pair[2];
      if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0) std::abort();
      const std::lock_guard lock(mutex_);
      descriptors_.insert(descriptors_.end(), {descriptor, pair[1]});
      threads_.emplace_back(&Cutter::pass_on, this, pair[1], descriptor);
      threads_.emplace_back(&Cutter::pass_on, this, descriptor, pair[1]);
      return pair[0];
    };
  }

 private:
  void pass_on(int from, int to) {
    std::vector<char> bytes(64 << 10);
    for (std::size_t passed = 0;;) {
      const ssize_t size = ::read(from, bytes.data(), bytes.size());
      if (size <= 0 || ::send(to, bytes.data(), size, MSG_NOSIGNAL) != size) break;
      passed += size;
      if (passed >= limit_ && !has_cut_.exchange(true)) cut();
    }
    ::shutdown(from, SHUT_RDWR);
    ::shutdown(to, SHUT_RDWR);
  }
  void cut() {
    const std::lock_guard lock(mutex_);
    for (const int descriptor : descriptors_) ::shutdown(descriptor, SHUT_RDWR);
  }

  const std::size_t limit_;
  std::atomic<bool> has_cut_ = false;
  std::mutex mutex_;
  std::vector<int> descriptors_;
  std::vector<std::thread> threads_;
};

}  // namespace

TEST_CASE("a snapshot goes on where its connection was lost") {
  Cutter cutter(5'000'000);
  Cluster cluster(1, [&](Options& options) {
    short_log(options);
    options.map_size = 512u << 20;
    options.dial = cutter.dial();
  });
  for (int i = 0; i < 100; ++i) {
    REQUIRE(cluster[0].command("put", {"large" + std::to_string(i), std::string(1'000'000, 'x')}).get());
  }
  write_past(cluster[0], Index{110});
  test::TempDir dir;
  Options options = test::test_options(dir / "joiner");
  short_log(options);
  options.map_size = 512u << 20;
  options.listen = "127.0.0.1:0";
  options.join = {cluster[0].status().listen};
  std::mutex mutex;
  std::vector<std::string> lines;
  options.log_sink = [&](LogLevel, std::string_view line) {
    const std::lock_guard lock(mutex);
    lines.emplace_back(line);
  };
  const auto heard = [&](std::string_view part) {
    const std::lock_guard lock(mutex);
    return std::any_of(lines.begin(), lines.end(),
                       [&](const std::string& line) { return line.find(part) != std::string::npos; });
  };
  auto joiner = DB::open(options, test::test_commands());
  REQUIRE(joiner);
  eventually([&] { return joiner->status().snapshots_installed == 1; });
  CHECK(cutter.has_cut());
  CHECK(heard(" goes on after "));
  const Index reached = cluster[0].barrier().get().value();
  REQUIRE(joiner->read(reached));
  CHECK(contents(*joiner) == contents(cluster[0]));
}

TEST_CASE("a member catches up by a snapshot under continuous load") {
  Cluster cluster(3, short_log);
  const std::size_t away = cluster.follower();
  const std::size_t leads = cluster.leader();
  const Index had = cluster[leads].status().last_index;
  cluster.stop(away);
  write_past(cluster[leads], had + 1);
  std::atomic<bool> caught_up = false;
  std::thread writer([&] {
    for (int i = 0; !caught_up; ++i) {
      static_cast<void>(cluster[leads].command("put", {"w" + std::to_string(i % 10), std::string(2000, 'y')}).get());
    }
  });
  cluster.start(away);
  // It is only a few entries behind, so it has also received entries that follow the snapshot.
  eventually([&] {
    const Status status = cluster[away].status();
    return status.snapshots_installed > 0 && status.applied_index + 3 > cluster[leads].status().applied_index;
  });
  caught_up = true;
  writer.join();
  CHECK(cluster[away].status().snapshots_installed <= 3);
  same_everywhere(cluster);
}

TEST_CASE("an open read transaction keeps its contents when a snapshot is installed and after the member is closed") {
  Cluster cluster(3, short_log);
  const std::size_t away = cluster.follower();
  REQUIRE(cluster[away].command("put", {"k", "old"}).get());
  auto port = cluster.options(away).listen;
  const Index had = cluster[away].status().last_index;
  cluster.stop(away);
  REQUIRE(cluster[cluster.leader()].command("put", {"k", "new"}).get());
  write_past(cluster[cluster.leader()], had + 1);
  cluster.start(away);
  std::optional<ReadTxn> before(cluster[away].read().value());
  eventually([&] { return cluster[away].status().snapshots_installed == 1; });
  if (before->index() <= had) CHECK(before->table("t").get("k") == "old");
  eventually([&] { return get(cluster[away], "k") == "new"; });
  CHECK(cluster[away].status().readers == 1);
  CHECK(cluster[away].status().oldest_reader_age.count() >= 0);
  cluster.stop(away);
  if (before->index() <= had) CHECK(before->table("t").get("k") == "old");
  before.reset();
}

TEST_CASE("calls on a member that installs a snapshot take effect once and return their own results (C15)") {
  Cluster cluster(3, short_log);
  const std::size_t away = cluster.follower();
  REQUIRE(cluster[away].command("append", {"list", "."}).get());
  const Index had = cluster[away].status().last_index;
  cluster.stop(away);
  write_past(cluster[cluster.leader()], had + 1);
  cluster.start(away);
  std::vector<std::future<Result<Bytes>>> calls;
  for (int i = 0; i < 200; ++i) {
    calls.push_back(cluster[away].command("append", {"list", "x"}, {.timeout = std::chrono::seconds(30)}));
  }
  std::set<std::size_t> lengths;
  for (auto& call : calls) {
    const auto result = call.get();
    REQUIRE(result);
    CHECK(lengths.insert(result->size()).second);  // every call has its own result
  }
  CHECK(*lengths.begin() == 2);
  CHECK(*lengths.rbegin() == 201);
  CHECK(cluster[away].status().snapshots_installed == 1);
  same_everywhere(cluster);
}

TEST_CASE("a leader sends snapshots to several members at the same time") {
  Cluster cluster(5, short_log);
  const std::size_t leads = cluster.leader();
  std::vector<std::size_t> away;
  for (std::size_t i = 0; i < 5 && away.size() < 2; ++i) {
    if (i != leads) away.push_back(i);
  }
  const Index had = cluster[leads].status().last_index;
  for (const std::size_t i : away) cluster.stop(i);
  write_past(cluster[leads], had + 1);
  for (const std::size_t i : away) cluster.start(i);
  for (const std::size_t i : away) {
    eventually([&] { return cluster[i].status().snapshots_installed >= 1; });
  }
  same_everywhere(cluster);
  // No temporary files remain.
  for (std::size_t i = 0; i < 5; ++i) {
    eventually([&] {
      for (const auto& entry : std::filesystem::directory_iterator(cluster.options(i).data_dir)) {
        if (entry.path().native().ends_with(".tmp")) return false;
      }
      return true;
    });
  }
}

namespace {

/// The data directory of a member that was interrupted while it installed a snapshot. The test writes the log.
struct Interrupted {
  test::TempDir dir;
  Options options = test::test_options(dir / "data");
  datadir::Surroundings surroundings{.files = files::posix_file_system(), .random = 1};

  Interrupted() {
    options.listen = "127.0.0.1:1";
    options.join = {"127.0.0.1:2"};
    const auto made = datadir::start(surroundings, options, test::test_commands());
    REQUIRE(made);
  }

  void install(std::uint64_t index, std::uint64_t term) {
    test::TempDir other;
    state::StoreOptions from;
    from.directory = other / "state";
    from.map_size = options.map_size;
    auto store = state::Store::open(from, test::test_commands()).value();
    raft::Configuration configuration;
    configuration.members.push_back({NodeId{1}, "127.0.0.1:2", true});
    std::vector<raft::Entry> entries;
    for (std::uint64_t i = 1; i <= index; ++i) {
      raft::Entry entry{.term = Term{term}, .index = Index{i}, .type = raft::EntryType::noop};
      if (i == 1) {
        entry.type = raft::EntryType::configuration;
        entry.payload = SharedBytes(raft::encode(configuration));
      }
      entries.push_back(entry);
    }
    REQUIRE(store->apply(entries));
    const auto copy = store->disk().copy(other / "copy").value();
    auto directory = state::Directory::open(options.data_dir, true).value();
    auto writer = state::SnapshotWriter::create({directory.incoming(), copy.bytes(), copy.hash(), true}).value();
    REQUIRE(writer.write(copy.read(0, copy.bytes()).value()));
    REQUIRE(writer.finish());
    REQUIRE(directory.publish(directory.stage(directory.incoming()).value()));
  }

  std::unique_ptr<log::Log> open_log() {
    return log::Log::open(surroundings.files, {.directory = options.data_dir / "log", .segment_bytes = 64u << 10})
        .value();
  }

  void write_log(std::uint64_t first, std::uint64_t last, std::uint64_t term, std::uint64_t commit = 0) {
    const auto log = open_log();
    std::vector<raft::Entry> entries;
    for (std::uint64_t i = first; i <= last; ++i) {
      entries.push_back({.term = Term{term}, .index = Index{i}, .type = raft::EntryType::noop});
      if (i == 1) entries.back() = test::first_entry();  // as in the snapshot
      raft::seal(entries.back());
    }
    const log::Log::Write write{raft::HardState{Term{9}, NodeId{5}}, entries, Index{commit}};
    REQUIRE(log->append({&write, 1}));
  }

  Result<datadir::DataDir> start() { return datadir::start(surroundings, options, test::test_commands()); }
};

}  // namespace

TEST_CASE("a start after an interrupted installation resets the log to the snapshot and keeps term and vote") {
  Interrupted member;
  member.write_log(1, 10, 2);
  member.install(50, 3);
  for (int again = 0; again < 2; ++again) {
    const auto started = member.start();
    REQUIRE(started);
    CHECK(started->restored().base_index == Index{50});
    CHECK(started->restored().base_term == Term{3});
    CHECK(started->restored().first_index == Index{51});
    CHECK(started->restored().entries.empty());
    CHECK(started->restored().commit_index == Index{50});
    CHECK(started->restored().hard_state == raft::HardState{Term{9}, NodeId{5}});
  }
}

TEST_CASE("a start after an interrupted installation adopts a higher term from the snapshot, without a vote") {
  Interrupted member;
  member.write_log(1, 10, 2);
  member.install(50, 12);
  const auto started = member.start();
  REQUIRE(started);
  CHECK(started->restored().base_index == Index{50});
  CHECK(started->restored().hard_state == raft::HardState{Term{12}, NodeId{}});
}

TEST_CASE("a start after an interrupted installation removes log entries that differ from the snapshot") {
  Interrupted member;
  member.write_log(1, 60, 2);
  member.install(50, 3);
  const auto started = member.start();
  REQUIRE(started);
  CHECK(started->restored().first_index == Index{51});
  CHECK(started->restored().entries.empty());
}

TEST_CASE("a start after an interrupted installation keeps a log that contains the snapshot's last entry") {
  Interrupted member;
  member.write_log(1, 60, 3);
  member.install(50, 3);
  const auto started = member.start();
  REQUIRE(started);
  CHECK(started->restored().first_index == Index{1});
  CHECK(started->restored().entries.size() == 10);
}

TEST_CASE("a snapshot that contradicts a committed entry of the log does not replace that log") {
  Interrupted member;
  {
    raft::Entry first{.term = Term{1}, .index = Index{1}, .type = raft::EntryType::noop};
    raft::seal(first);
    const log::Log::Write write{raft::HardState{Term{9}, NodeId{5}}, {&first, 1}, Index{1}};
    REQUIRE(member.open_log()->append({&write, 1}));
  }
  member.install(50, 3);
  const auto started = member.start();
  REQUIRE_FALSE(started);
  CHECK(started.error() == Errc::damaged);
  CHECK(member.open_log()->last_index() == Index{1});
}

TEST_CASE("a log behind the snapshot is damage unless the checkpoint is marked installed") {
  Interrupted member;
  member.write_log(1, 10, 2);
  member.install(50, 3);
  auto checkpoint = state::read_checkpoint(member.options.data_dir / "state").value();
  checkpoint.installed = false;
  REQUIRE(state::write_checkpoint(member.options.data_dir / "state", checkpoint, false));

  const auto started = member.start();
  REQUIRE_FALSE(started);
  CHECK(started.error() == Errc::damaged);
}

TEST_CASE("a log that begins after the snapshot but has a lower term is damage (A2)") {
  Interrupted member;
  member.write_log(1, 10, 2);
  member.install(50, 12);
  REQUIRE(member.open_log()->reset(Index{50}, Term{3}));
  const auto started = member.start();
  REQUIRE_FALSE(started);
  CHECK(started.error() == Errc::damaged);
}

TEST_CASE("a log whose committed entries differ from the snapshot is damage") {
  Interrupted member;
  member.write_log(1, 60, 2, 55);
  member.install(50, 3);
  const auto started = member.start();
  REQUIRE_FALSE(started);
  CHECK(started.error() == Errc::damaged);
}

TEST_CASE("after an interrupted installation, the log accepts entries of any term from the snapshot's on (E8)") {
  Interrupted member;
  member.write_log(1, 10, 2);
  member.install(50, 3);
  {
    const auto started = member.start();
    REQUIRE(started);
    raft::Entry entry{.term = Term{4}, .index = Index{51}, .type = raft::EntryType::noop};
    raft::seal(entry);
    const log::Log::Write write{std::nullopt, {&entry, 1}, Index{}};
    REQUIRE(started->log().append({&write, 1}));
  }
  const auto again = member.start();
  REQUIRE(again);
  CHECK(again->restored().entries.size() == 1);
}

TEST_SUITE_END();
