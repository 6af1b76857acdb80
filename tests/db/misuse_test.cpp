// Common mistakes and unusual uses that must cause no harm: temporary and moved objects, a changed working directory,
// forked processes, and extreme options.
#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>
#include <map>

#include <array>
#include <future>
#include <limits>
#include <type_traits>

#include "db/open/option_checks.hpp"
#include "files/file.hpp"
#include "support/db_fixture.hpp"

using namespace flotilla;
using namespace flotilla::test;
using namespace std::chrono_literals;

namespace {

template <class Database>
concept reads_table_of_temporary = requires(Database& db) {
  db.read()->table("t");
};
template <class Database>
concept reads_table_of_value = requires(Database& db) {
  db.read().value().table("t");
};
template <class Database>
concept reads_table_by_star = requires(Database& db) {
  (*db.read()).table("t");
};
template <class Txn>
concept gives_table = requires(Txn&& txn) {
  std::forward<Txn>(txn).table("t");
};
template <class Walk>
concept gives_iterator = requires(Walk&& walk) {
  std::forward<Walk>(walk).begin();
};

// Temporaries are kept alive, but a const range cannot move its cursor.
static_assert(reads_table_of_temporary<DB> && reads_table_of_value<DB> && reads_table_by_star<DB>);
static_assert(gives_table<ReadTxn> && gives_table<const ReadTxn>);
static_assert(gives_iterator<Range> && !gives_iterator<const Range>);
static_assert(gives_table<ReadTxn&> && gives_table<const ReadTxn&>);
static_assert(gives_iterator<Range&>);
static_assert(requires(ReadResult & txn) { txn->table("t"); });

/// Changes the current directory while this object exists.
class CurrentDirectory {
 public:
  explicit CurrentDirectory(const std::filesystem::path& path) : before_(std::filesystem::current_path()) {
    std::filesystem::current_path(path);
  }
  ~CurrentDirectory() { std::filesystem::current_path(before_); }

 private:
  const std::filesystem::path before_;
};

}  // namespace

TEST_SUITE_BEGIN("member.misuse");

TEST_CASE("get() returns a copy that outlives later writes and the database") {
  TempDir dir;
  std::optional<Bytes> value;
  {
    auto db = DB::open(test_options(dir / "data"), test_commands());
    REQUIRE(db);
    CHECK(db->get("t", "k").value() == std::nullopt);
    REQUIRE(db->command("put", {"k", "v"}).get());
    value = db->get("t", "k", Consistency::linearizable).value();
    CHECK(db->get("t", "other").value() == std::nullopt);
    REQUIRE(db->command("put", {"k", "w"}).get());
  }
  CHECK(value == "v");
}

TEST_CASE("a relative data_dir keeps its meaning when the process changes its current directory") {
  TempDir dir;
  TempDir elsewhere;
  const CurrentDirectory begun(dir.path());
  Options options = test_options("data");
  options.segment_bytes = 64u << 10;
  {
    auto db = DB::open(options, test_commands());
    REQUIRE(db);
    const CurrentDirectory changed(elsewhere.path());
    for (int i = 0; i < 20; ++i) REQUIRE(db->command("put", {std::to_string(i), std::string(20'000, 'v')}).get());
    REQUIRE(db->compact().get());
    REQUIRE(db->close());
  }
  CHECK(std::filesystem::is_empty(elsewhere.path()));
  auto db = DB::open(options, test_commands());
  REQUIRE(db);
  CHECK(get(*db, "19") == std::string(20'000, 'v'));
}

TEST_CASE("a forked process that outlives the member holds neither its directory nor its port") {
  TempDir dir;
  Options options = test_options(dir / "data");
  options.listen = "127.0.0.1:0";
  options.bootstrap = true;
  std::array<int, 2> pipe{};
  REQUIRE(::pipe(pipe.data()) == 0);
  struct Report {
    pid_t worker = 0;
    char address[64] = {};
  } report;
  const pid_t host = ::fork();
  if (host == 0) {
    auto db = DB::open(options, test_commands());
    if (!db || !db->command("put", {"k", "v"}).get()) ::_exit(1);
    db->status().listen.copy(report.address, sizeof report.address - 1);
    if (::fork() == 0) {  // the worker reports itself, because it runs a little later than its parent
      report.worker = ::getpid();
      static_cast<void>(!::write(pipe[1], &report, sizeof report));
    }
    for (;;) ::pause();
  }
  ::close(pipe[1]);
  const bool reported = ::read(pipe[0], &report, sizeof report) == sizeof report;
  ::close(pipe[0]);
  options.listen = report.address;
  const auto second = DB::open(options, test_commands());
  ::kill(host, SIGKILL);
  ::waitpid(host, nullptr, 0);
  auto restarted = DB::open(options, test_commands());
  const bool worker_lives = reported && ::kill(report.worker, 0) == 0;
  if (reported) ::kill(report.worker, SIGKILL);

  REQUIRE(reported);
  REQUIRE_FALSE(second);
  CHECK(second.error() == Errc::in_use);
  CHECK(worker_lives);
  if (!restarted) FAIL(restarted.error().message());
  CHECK(get(*restarted, "k") == "v");
}

TEST_CASE("an option at the end of its range either works or is refused by name") {
  using Set = void (*)(Options&);
  static constexpr auto longest = std::chrono::milliseconds::max();
  static constexpr auto shortest = std::chrono::milliseconds::min();
  static constexpr auto largest = std::numeric_limits<std::uint64_t>::max();
  const std::pair<const char*, Set> working[] = {
      {"command_timeout", [](Options& options) { options.command_timeout = longest; }},
      {"apply_interval", [](Options& options) { options.apply_interval = longest; }},
      {"apply_interval", [](Options& options) { options.apply_interval = 0ms; }},
      {"checkpoint_interval", [](Options& options) { options.checkpoint_interval = longest; }},
      {"checkpoint_interval", [](Options& options) { options.checkpoint_interval = 0ms; }},
      {"sync_interval",
       [](Options& options) {
         options.durability = Durability::interval;
         options.sync_interval = longest;
       }},
      {"classify_timeout", [](Options& options) { options.classify_timeout = longest; }},
      {"pending_bytes_max", [](Options& options) { options.pending_bytes_max = largest; }},
      {"pending_calls_max", [](Options& options) { options.pending_calls_max = largest; }},
      {"batch_entries_max", [](Options& options) { options.batch_entries_max = largest; }},
      {"batch_bytes_max", [](Options& options) { options.batch_bytes_max = largest; }},
      {"batch_bytes_max", [](Options& options) { options.batch_bytes_max = 1; }},
      {"checkpoint_log_bytes", [](Options& options) { options.checkpoint_log_bytes = largest; }},
      {"checkpoint_log_bytes", [](Options& options) { options.checkpoint_log_bytes = 0; }},
      {"checkpoint_growth_bytes", [](Options& options) { options.checkpoint_growth_bytes = largest; }},
      {"checkpoint_growth_bytes", [](Options& options) { options.checkpoint_growth_bytes = 0; }},
      {"trailing_entries", [](Options& options) { options.trailing_entries = largest; }},
      {"trailing_entries", [](Options& options) { options.trailing_entries = 0; }},
      {"log_bytes_max", [](Options& options) { options.log_bytes_max = largest; }},
      {"log_bytes_max", [](Options& options) { options.log_bytes_max = 0; }},
      {"disk_reserve_bytes", [](Options& options) { options.disk_reserve_bytes = 0; }},
      {"state_bytes_max", [](Options& options) { options.state_bytes_max = largest; }},
      {"feed_bytes_max", [](Options& options) { options.feed_bytes_max = largest; }},
      {"feed_bytes_max", [](Options& options) { options.feed_bytes_max = 0; }},
      {"log_cache_bytes", [](Options& options) { options.log_cache_bytes = largest; }},
      {"log_cache_bytes", [](Options& options) { options.log_cache_bytes = 0; }},
  };
  for (const auto& each : working) {
    const auto set = each.second;
    CAPTURE(each.first);
    TempDir dir;
    Options options = test_options(dir / "data");
    set(options);
    auto db = DB::open(options, test_commands());
    if (!db) FAIL(db.error().message());
    for (int i = 0; i < 3; ++i) REQUIRE(db->command("append", {"k", "x"}).get());
    REQUIRE(db->close());
    db = DB::open(options, test_commands());
    REQUIRE(db);
    CHECK(get(*db, "k") == "xxx");
  }

  const std::pair<const char*, Set> refused[] = {
      {"command_timeout", [](Options& options) { options.command_timeout = -1ms; }},
      {"heartbeat_interval", [](Options& options) { options.heartbeat_interval = 0ms; }},
      {"heartbeat_interval", [](Options& options) { options.heartbeat_interval = longest; }},
      {"election_timeout", [](Options& options) { options.election_timeout = longest; }},
      {"election_timeout", [](Options& options) { options.election_timeout = shortest; }},
      {"apply_interval", [](Options& options) { options.apply_interval = shortest; }},
      {"checkpoint_interval", [](Options& options) { options.checkpoint_interval = -1ms; }},
      {"sync_interval", [](Options& options) { options.sync_interval = 0ms; }},
      {"classify_timeout", [](Options& options) { options.classify_timeout = 0ms; }},
      {"unclassified_max", [](Options& options) { options.unclassified_max = 0; }},
      {"connections_per_address_max", [](Options& options) { options.connections_per_address_max = 0; }},
      {"entry_bytes_max", [](Options& options) { options.entry_bytes_max = largest; }},
      {"pending_bytes_max", [](Options& options) { options.pending_bytes_max = 0; }},
      {"pending_calls_max", [](Options& options) { options.pending_calls_max = 0; }},
      {"batch_entries_max", [](Options& options) { options.batch_entries_max = 0; }},
      {"segment_bytes", [](Options& options) { options.segment_bytes = 0; }},
      {"segment_bytes", [](Options& options) { options.segment_bytes = largest; }},
      {"map_size", [](Options& options) { options.map_size = 0; }},
      {"map_size", [](Options& options) { options.map_size = largest; }},
      {"readers_max", [](Options& options) { options.readers_max = 0; }},
      {"readers_max", [](Options& options) { options.readers_max = std::numeric_limits<unsigned>::max(); }},
  };
  for (const auto& each : refused) {
    const auto set = each.second;
    CAPTURE(each.first);
    TempDir dir;
    Options options = test_options(dir / "data");
    set(options);
    const auto db = DB::open(options, test_commands());
    REQUIRE_FALSE(db);
    CHECK(db.error() == Errc::invalid_argument);
    CHECK(db.error().message().find(std::string("Options::") + each.first) != std::string::npos);
    CHECK_FALSE(std::filesystem::exists(options.data_dir));
  }
}

TEST_CASE("an option that means \"never\" or \"no limit\" is lowered, so that no calculation overflows") {
  Options options;
  options.data_dir = "data";
  options.checkpoint_interval = std::chrono::milliseconds::max();
  options.log_bytes_max = std::numeric_limits<std::uint64_t>::max();
  REQUIRE(db::check_options(options));
  CHECK(options.checkpoint_interval < std::chrono::hours(24 * 365 * 50));  // also fits into nanoseconds
  CHECK(options.log_bytes_max < std::numeric_limits<std::uint64_t>::max() / 4);
}

TEST_CASE("a member that listens on all interfaces must set Options::advertise") {
  TempDir dir;
  for (const char* address : {"[::]:0", "0.0.0.0:0", ":0", "0:0", "[::0]:0", "[::ffff:0.0.0.0]:0"}) {
    CAPTURE(address);
    Options options = test_options(dir / "data");
    options.listen = address;
    options.bootstrap = true;
    options.plain_text = true;
    const auto refused = DB::open(options, test_commands());
    REQUIRE_FALSE(refused);
    CHECK(refused.error() == Errc::invalid_argument);
    CHECK(refused.error().message().find("Options::advertise") != std::string::npos);
  }
  Options options = test_options(dir / "data");
  options.listen = "0.0.0.0:0";
  options.advertise = "127.0.0.1:0";
  options.bootstrap = true;
  options.plain_text = true;
  const auto db = DB::open(options, test_commands());
  if (!db) FAIL(db.error().message());
  eventually([&] { return db->leader() && db->leader()->address.starts_with("127.0.0.1:"); });
}

TEST_CASE("Options::cluster is refused if it names an address twice") {
  TempDir dir;
  Options options = test_options(dir / "data");
  options.listen = "127.0.0.1:7481";
  options.cluster = {"127.0.0.1:7481", "127.0.0.1:7482", "127.0.0.1:7481"};
  const auto refused = DB::open(options, test_commands());
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::invalid_argument);
  CHECK(refused.error().message().find("127.0.0.1:7481 twice") != std::string::npos);
}

TEST_CASE("a DB object that was moved from refuses every call") {
  TempDir dir;
  auto opened = DB::open(test_options(dir / "data"), test_commands());
  REQUIRE(opened);
  DB moved = std::move(*opened);
  DB& db = *opened;  // NOLINT(bugprone-use-after-move): that is the point
  CHECK(db.command("put", {"k", "v"}).get().error() == Errc::closed);
  std::optional<Result<Bytes>> answer;
  db.command("put", {"k", "v"}, [&](Result<Bytes> result) { answer = std::move(result); });
  REQUIRE(answer);
  CHECK(answer->error() == Errc::closed);
  CHECK(db.read().error() == Errc::closed);
  CHECK(db.read(Consistency::linearizable).error() == Errc::closed);
  CHECK(db.read(Index{1}).error() == Errc::closed);
  CHECK(db.get("t", "k").error() == Errc::closed);
  CHECK(db.barrier().get().error() == Errc::closed);
  CHECK(db.remove(NodeId{1}).get().error() == Errc::closed);
  CHECK(db.transfer_leadership().get().error() == Errc::closed);
  CHECK(db.compact().get().error() == Errc::closed);
  CHECK(db.service(Tag{1}, [](Stream) {}).error() == Errc::closed);
  CHECK(db.close().error() == Errc::closed);
  CHECK_FALSE(db.is_leader());
  CHECK_FALSE(db.leader());
  CHECK(db.status().members.empty());
  static_cast<void>(db.metrics());
  REQUIRE(moved.command("put", {"k", "v"}).get());
  db = std::move(moved);
  CHECK(get(db, "k") == "v");
}

TEST_CASE("a table or transaction that is used after its command has ended throws") {
  TempDir dir;
  std::optional<WriteTable> table;
  WriteTxn* txn = nullptr;
  Commands commands = test_commands();
  commands.add("keep", [&](WriteTxn& own, const Args&) -> Result<Bytes> {
    txn = &own;
    table = own.table("t");
    return Bytes();
  });
  commands.add("use", [&](WriteTxn&, const Args&) -> Result<Bytes> {
    static_cast<void>(table->put("k", "from another command"));
    return Bytes();
  });
  auto db = DB::open(test_options(dir / "data"), commands);
  REQUIRE(db);
  REQUIRE(db->command("keep", {}).get());
  CHECK_THROWS_AS(table->put("k", "from outside"), std::logic_error);
  CHECK_THROWS_AS(static_cast<void>(table->get("k")), std::logic_error);
  CHECK_THROWS_AS(static_cast<void>(txn->time()), std::logic_error);
  const auto used = db->command("use", {}).get();
  REQUIRE_FALSE(used);
  CHECK(used.error() == Errc::command_failed);
  CHECK(used.error().message().starts_with("command use: a table was used after its command had ended"));
  REQUIRE(db->command("put", {"k", "v"}).get());
  CHECK(get(*db, "k") == "v");
  REQUIRE(db->close());
  CHECK_THROWS_AS(table->put("k", "after the end"), std::logic_error);
  CHECK_THROWS_AS(static_cast<void>(txn->table("t")), std::logic_error);
}

TEST_CASE("a member whose directory is renamed or emptied stops and gives the reason") {
  TempDir dir;
  Options options = test_options(dir / "data");
  options.checkpoint_interval = std::chrono::hours(1);  // a checkpoint would notice it too
  auto db = DB::open(options, test_commands());
  REQUIRE(db);
  REQUIRE(db->command("put", {"k", "v"}).get());
  SUBCASE("renamed") {
    std::filesystem::rename(dir / "data", dir / "elsewhere");
  }
  SUBCASE("emptied") {  // the member may still make files there, so not all of them can be removed
    std::filesystem::remove(dir / "data" / "node");
  }
  eventually([&] { return db->status().fault.has_value(); });
  CHECK(db->status().fault->message().find("was removed, renamed or emptied") != std::string::npos);
  const auto refused = db->command("put", {"k", "w"}).get();
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::stopped);
  CHECK(get(*db, "k") == "v");
  REQUIRE(db->close());
}

TEST_CASE("a member whose files are replaced by copies stops and gives the reason") {
  TempDir dir;
  Options options = test_options(dir / "data");
  options.checkpoint_interval = std::chrono::hours(1);  // a checkpoint would notice it too
  auto db = DB::open(options, test_commands());
  REQUIRE(db);
  REQUIRE(db->command("put", {"k", "v"}).get());
  REQUIRE(db->checkpoint().get());
  std::filesystem::copy(dir / "data" / "state.1", dir / "copy");
  REQUIRE(::renameat2(AT_FDCWD, (dir / "copy").c_str(), AT_FDCWD, (dir / "data" / "state.1").c_str(),
                      RENAME_EXCHANGE) == 0);
  eventually([&] { return db->status().fault.has_value(); });
  CHECK(db->status().fault->message().find("replaced by a copy") != std::string::npos);
}

TEST_CASE("a member changes nothing in a directory that takes the place of its own, as after a late mount") {
  TempDir dir;
  const auto open = [&](const char* name) {
    Options options = test_options(dir / name);
    options.segment_bytes = 64u << 10;
    return DB::open(options, test_commands()).value();
  };
  const auto fill = [](DB& db) {
    for (int i = 0; i < 100 && db.command("put", {"k", std::string(8000, 'v')}).get(); ++i) continue;
  };
  const auto files_in = [&](const char* name) {
    std::map<std::string, std::filesystem::file_time_type> files;
    for (const auto& file : std::filesystem::recursive_directory_iterator(dir / name))
      files[file.path().lexically_relative(dir / name)] = file.last_write_time();
    return files;
  };
  DB real = open("disk");
  fill(real);
  REQUIRE(real.compact().get());
  REQUIRE(real.close());
  const auto before = files_in("disk");
  DB db = open("data");
  REQUIRE(db.checkpoint().get());
  REQUIRE(::renameat2(AT_FDCWD, (dir / "disk").c_str(), AT_FDCWD, (dir / "data").c_str(), RENAME_EXCHANGE) == 0);
  fill(db);
  eventually([&] { return db.status().fault.has_value(); });
  CHECK(db.status().fault->message().find("A disk was not mounted") != std::string::npos);
  CHECK(db.close());
  CHECK((files_in("data") == before));
}

TEST_CASE("a directory cannot be opened while a ReadTxn of a closed DB still reads it") {
  TempDir dir;
  const Options options = test_options(dir / "data");
  auto db = DB::open(options, test_commands());
  REQUIRE(db);
  std::optional<ReadTxn> txn(db->read().value());
  REQUIRE(db->close());
  const auto refused = DB::open(options, test_commands());
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::in_use);
  CHECK(refused.error().message().find("ReadTxn") != std::string::npos);
  txn.reset();
  CHECK(DB::open(options, test_commands()));
}

TEST_CASE("an address without a port is refused") {
  TempDir dir;
  using Set = void (*)(Options&);
  for (const Set set : {Set([](Options& options) { options.listen = "127.0.0.1"; }),
                        Set([](Options& options) { options.advertise = "localhost"; }),
                        Set([](Options& options) { options.join = {"127.0.0.1"}; })}) {
    Options options = test_options(dir / "data");
    options.listen = "127.0.0.1:0";
    set(options);
    const auto refused = DB::open(options, test_commands());
    REQUIRE_FALSE(refused);
    CHECK(refused.error() == Errc::invalid_argument);
    CHECK(refused.error().message().find("does not have the form host:port") != std::string::npos);
  }
}

TEST_CASE("the error of a command that threw an exception names the command") {
  TempDir dir;
  Commands commands;
  commands.add("transfer", [](WriteTxn&, const Args& args) -> Result<Bytes> {
    return std::to_string(std::stol(std::string(args[0])));
  });
  auto db = DB::open(test_options(dir / "data"), commands);
  REQUIRE(db);
  const auto thrown = db->command("transfer", {"much"}).get();
  REQUIRE_FALSE(thrown);
  CHECK(thrown.error() == Errc::command_failed);
  CHECK(thrown.error().message() == "the command transfer threw an exception: stol");
}

TEST_CASE("a member warns if Options::cluster lists none of the members that its directory knows") {
  Cluster cluster(2);
  cluster.stop(1);
  std::atomic<int> warnings = 0;
  cluster.options(1).log_sink = [&](LogLevel, std::string_view line) {
    warnings += line.find("Options::cluster lists none of them") != line.npos;
  };
  cluster.options(1).join.clear();
  cluster.options(1).cluster = {cluster.options(1).listen, cluster.options(0).listen};
  cluster.start(1);
  cluster.stop(1);
  CHECK(warnings == 0);
  cluster.options(1).cluster = {cluster.options(1).listen, "127.0.0.1:9"};
  cluster.start(1);
  CHECK(warnings == 1);
  cluster.stop(1);
}

TEST_CASE("an option from a line of text is never set to something that only looks right") {
  Options options;
  CHECK(set_option(options, "data_dir", "data\r").error() == Errc::invalid_argument);
  CHECK(options.data_dir.empty());
  REQUIRE(set_option(options, "cluster", "a:1, b:2"));
  CHECK(options.cluster == std::vector<Address>{"a:1", "b:2"});
}

TEST_CASE("a port without a database has the same defaults as that of a member") {
  const StreamMuxOptions port;
  const Options member;
  CHECK(port.unclassified_max == member.unclassified_max);
  CHECK(port.classify_timeout == member.classify_timeout);
  CHECK(port.connections_max == member.connections_max);
  CHECK(port.connections_per_address_max == member.connections_per_address_max);
  CHECK(port.service_threads == member.service_threads);
}

TEST_CASE("an address that other hosts may reach needs a secret or an authority") {
  for (const char* address : {"192.0.2.1:7000", "127.example.org:7000"}) {
    CAPTURE(address);
    Options options = test_options("data");
    options.listen = address;
    CHECK_FALSE(db::check_options(options));
    // A certificate alone does not check the other side.
    options.certificate_file = "member.crt";
    options.key_file = "member.key";
    CHECK_FALSE(db::check_options(options));
    options.authority_file = "authority.crt";
    CHECK(db::check_options(options));
  }
}

TEST_CASE("a member of a cluster needs a port, and has no backup before it has data") {
  const TempDir dir;
  Options options = test_options(dir / "data");
  options.advertise = "127.0.0.1:1";
  options.cluster = {"127.0.0.1:1", "127.0.0.1:2"};
  CHECK_FALSE(db::check_options(options));
  options.listen = "127.0.0.1:0";
  DB db = DB::open(options, test_commands()).value();
  CHECK_FALSE(db.backup(dir / "backup").get());
}

TEST_CASE("an unusable secret file is reported without a new connection") {
  const TempDir dir;
  Options options = test_options(dir / "data");
  options.listen = "127.0.0.1:0";
  options.bootstrap = true;
  options.secret_file = dir / "secret";
  REQUIRE(files::write_file_durably(files::posix_file_system(), options.secret_file, std::string(64, 'a')));
  DB db = DB::open(options, test_commands()).value();
  std::filesystem::remove(options.secret_file);
  eventually([&] { return db.status().bad_credentials.has_value(); });
}

TEST_CASE("the handler of a service is destroyed by the thread that ends the service") {
  const TempDir dir;
  Options options = test_options(dir / "data");
  options.listen = "127.0.0.1:0";
  options.bootstrap = true;
  DB db = DB::open(options, test_commands()).value();
  std::vector<std::thread::id> destroyers;
  const auto handler = [&] {
    std::shared_ptr<void> state(nullptr, [&](void*) { destroyers.push_back(std::this_thread::get_id()); });
    return [state](Stream) {};
  };
  REQUIRE(db.service(0x80, handler()));
  REQUIRE_FALSE(db.service(0x80, handler()));
  REQUIRE(db.streams().peeked_service("G", handler()));
  REQUIRE(db.streams().default_service(handler()));
  db.streams().remove_service(0x80);
  REQUIRE(db.close());
  CHECK(destroyers == std::vector(4, std::this_thread::get_id()));
}

TEST_SUITE_END();
