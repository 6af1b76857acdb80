#include "flotilla/model/consumers.hpp"

#include <future>

#include "flotilla/client.hpp"
#include "flotilla/replay.hpp"
#include "repair/archive_restore.hpp"
#include "state/access/consumer_rows.hpp"
#include "support/copy_killed.hpp"
#include "support/db_fixture.hpp"

namespace flotilla::test {
namespace {

using namespace std::chrono_literals;
using Texts = std::vector<std::string>;

Commands mailing_commands() {
  return test_commands().add(model::consumers).add("order", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    txn.table("t").put("last", args[0]);
    txn.notify("mail", args[0]);
    if (args[0] == "refused") return fail(Errc::not_found, "on purpose");
    return Bytes();
  });
}

void with_archive(Options& options) {
  options.journal_dir = options.data_dir.string() + ".archive";
}

Options journaled_options(const TempDir& directory) {
  Options options = test_options(directory / "data");
  with_archive(options);
  return options;
}

Result<Texts> drain(const model::Consumer& consumer) {
  Texts values;
  const auto take = [&](const model::EventPage& page) -> Result<void> {
    for (const model::DurableEvent& event : page.events) values.emplace_back(event.value);
    return {};
  };
  return consumer.follow(take, {.events_max = 70, .until_last = true}).map([&] { return values; });
}

template <class T>
Errc code_of(const Result<T>& result) {
  return result ? Errc() : result.error().errc();
}

TEST_CASE("a message reaches its consumer exactly if its command has succeeded, also after a restart") {
  const TempDir directory;
  DB db = DB::open(journaled_options(directory), mailing_commands()).value();
  db.command("order", {"too early"}).get().value();
  const model::Consumer mailer(db, "mailer");  // or with a Client
  const Result<void> created = mailer.create({.topics = {"mail"}});
  REQUIRE(created);
  for (const std::string_view order : {"first", "refused", "second"})
    static_cast<void>(db.command("order", {order}).get());
  const std::string first_id = mailer.read().value().events.at(0).id();
  REQUIRE(db.close());
  db = DB::open(journaled_options(directory), mailing_commands()).value();
  REQUIRE(mailer.create({.topics = {"mail"}}));
  CHECK(code_of(mailer.follow([](const auto&) -> Result<void> { return fail(Errc::disk_full, "not sent"); })) ==
        Errc::disk_full);
  Texts ids;
  Texts sent;
  const auto send = [&](const std::string& id, std::string_view text) {
    ids.push_back(id);
    sent.emplace_back(text);
  };
  const auto deliver = [&](const model::EventPage& page) -> Result<void> {
    for (const model::DurableEvent& event : page.events) send(event.id(), event.value);
    return {};  // this acknowledges the page
  };
  const Result<void> followed = mailer.follow(deliver, {.until_last = true});
  REQUIRE(followed);
  CHECK(sent == Texts{"first", "second"});
  CHECK(ids.at(0) == first_id);
  CHECK(drain(mailer).value().empty());
}

TEST_CASE("a position never goes back, beyond the log, or to another cluster") {
  const TempDir directory;
  DB db = DB::open(journaled_options(directory), mailing_commands()).value();
  const model::Consumer all(db, "all");
  REQUIRE(all.create());
  for (const std::string_view order : {"1", "2", "3"}) db.command("order", {order}).get().value();
  const model::EventPage first = all.read({.events_max = 1}).value();
  CHECK(first.events.size() == 2);
  const model::EventPage second = all.read({.events_max = 1, .after = first.position}).value();
  REQUIRE(all.acknowledge(second.position));
  REQUIRE(all.acknowledge(first.position));
  CHECK(code_of(all.acknowledge(second.position + "000")) == Errc::invalid_argument);
  const Texts beyond = state::acknowledgement_args("all", Index{1'000'000});  // the command checks this again
  CHECK(code_of(db.command(consumers_command, {beyond[0], beyond[1], beyond[2]}).get()) == Errc::invalid_argument);
  CHECK(code_of(all.acknowledge("f" + second.position.substr(1))) == Errc::wrong_cluster);
  CHECK(model::list_consumers(db).value().at(0).index == second.index.value);
  CHECK(drain(all).value() == Texts{"3", "3"});
}

TEST_CASE("a waiting read ends with the next event, or with its database") {
  const TempDir directory;
  DB db = DB::open(journaled_options(directory), mailing_commands()).value();
  const model::Consumer all(db, "all");
  REQUIRE(all.create());
  const auto begin_read = [&] {
    const std::uint64_t reads = db.metrics().reads;
    auto page = std::async([&] { return all.read({.wait = 5min}); });
    eventually([&] { return db.metrics().reads > reads; });
    return page;
  };
  auto page = begin_read();
  db.command("order", {"1"}).get().value();
  CHECK(page.get().value().events.size() == 2);
  drain(all).value();
  page = begin_read();
  REQUIRE(db.close());
  CHECK(code_of(page.get()) == Errc::shutting_down);
}

TEST_CASE("without a sync for each commit, a consumer gets only what the log has made durable") {
  const TempDir directory;
  Options options = journaled_options(directory);
  options.durability = Durability::os;
  options.journal_interval = 1h;
  DB db = DB::open(options, mailing_commands()).value();
  const model::Consumer all(db, "all");
  REQUIRE(all.create());
  eventually([&] { return db.checkpoint().get() && db.status().journal.value_or(Status::Journal()).backup_index; });
  REQUIRE(db.checkpoint().get());  // the volume that completes the backup would be synced at once
  db.command("order", {"1"}).get().value();
  CHECK(all.read().value().events.empty());
  REQUIRE(db.checkpoint().get());
  CHECK(drain(all).value().size() == 2);
}

TEST_CASE("the checkpoints of a replay do not overtake the journal") {
  const TempDir directory;
  Options options = journaled_options(directory);
  options.journal_interval = 1h;
  {
    DB db = DB::open(options, mailing_commands()).value();
    REQUIRE(model::Consumer(db, "all").create());
  }
  REQUIRE(std::filesystem::remove(options.data_dir / "journaled"));
  DB without = DB::open(test_options(options.data_dir), mailing_commands()).value();
  for (unsigned count = 0; count < 200; ++count) without.command("order", {std::to_string(count)}).get().value();
  options.data_dir = directory / "killed";
  copy_killed(directory / "data", options.data_dir);
  options.checkpoint_growth_bytes = 4096;
  options.batch_entries_max = 1;
  SUBCASE("when it runs the commands") {
    lose_redo_log(options.data_dir);
    Commands failing = mailing_commands();
    failing.replace(Commands().add("order", [sound = *failing.find("order", 1)](WriteTxn& txn, const Args& args) {
      if (args[0] == "190") throw StopMember("on purpose");
      return sound(txn, args);
    }));
    REQUIRE_FALSE(DB::open(options, failing));
  }
  SUBCASE("when it redoes their effects") {}
  DB db = DB::open(options, mailing_commands()).value();
  CHECK(drain(model::Consumer(db, "all")).value().size() == 400);
}

TEST_CASE("after a return to an old copy, only the positions of the shared history count") {
  const TempDir directory;
  Options options = journaled_options(directory);
  DB db = DB::open(options, mailing_commands()).value();
  const model::Consumer mailer(db, "mailer");
  REQUIRE(mailer.create({.topics = {"mail"}}));
  const std::string shared = mailer.read().value().position;
  REQUIRE(db.close());
  copy_killed(options.data_dir, directory / "copy");
  db = DB::open(options, mailing_commands()).value();
  db.command("order", {"abandoned"}).get().value();
  const std::string abandoned = mailer.read().value().position;
  REQUIRE(db.close());
  options.data_dir = directory / "copy";
  db = DB::open(options, mailing_commands()).value();
  for (const std::string_view order : {"1", "2", "3"}) {
    CHECK(code_of(mailer.read({.after = abandoned})) == Errc::wrong_cluster);
    CHECK(code_of(mailer.acknowledge(abandoned)) == Errc::wrong_cluster);
    db.command("order", {order}).get().value();
  }
  CHECK(mailer.acknowledge(shared));
  CHECK(mailer.acknowledge(shared.substr(0, shared.rfind('-'))));  // as release 1.1 made them
  CHECK(drain(mailer).value() == Texts{"1", "2", "3"});
}

TEST_CASE("a changed replay stops the consumers that have had the old effects, on each member that gets its data") {
  std::vector<std::size_t> members{0, 1};
  SUBCASE("two members") {}
  SUBCASE("the members that have lost their results are a majority") {
    members.push_back(2);
  }
  Cluster cluster(members.size(), with_archive, mailing_commands());
  for (const char* const name : {"early", "late"})
    REQUIRE(model::Consumer(cluster[0], name).create({.topics = {"mail"}}));
  for (const std::size_t member : members)
    REQUIRE((cluster[member].barrier().get() && take_first_checkpoint(cluster[member])));
  cluster[0].command_until_known("order", {"old"}).value();
  drain(model::Consumer(cluster[1], "early")).value();
  // Each log records the old effects with the entry after them.
  for (const std::size_t member : members) REQUIRE(cluster[member].barrier().get());
  cluster[0].command_until_known("put", {"k", "v"}).value();
  for (const std::size_t member : members) {
    REQUIRE(cluster[member].barrier().get());
    std::filesystem::path& data_dir = cluster.options(member).data_dir;
    const std::filesystem::path running = std::exchange(data_dir, data_dir.string() + ".killed");
    copy_killed(running, data_dir);
    lose_redo_log(data_dir);
  }
  for (const std::size_t member : members) cluster.stop(member);
  Commands changed = mailing_commands();
  changed.replace(Commands().add("order", [](WriteTxn& txn, const Args&) {
    txn.notify("mail", "new");
    return Bytes();
  }));
  cluster.options(0).accept_changed_replay = true;
  for (const std::size_t member : members) cluster.start(member, changed);
  for (const std::size_t member : {1, 0})
    CHECK(code_of(drain(model::Consumer(cluster[member], "early"))) == Errc::wrong_cluster);
  CHECK(drain(model::Consumer(cluster[1], "late")).value() == Texts{"new"});
  eventually([&] {
    const std::vector<Status::Consumer> known = cluster[1].status().consumers;
    return !known.empty() && known[0].failure;
  });
  const model::Consumer early(cluster[1], "early");
  CHECK((early.remove() && early.create() && drain(early)));
}

TEST_CASE("a short run ends restorable, and a look at the restored data costs its consumers nothing") {
  const TempDir directory;
  Options options = journaled_options(directory);
  DB db = DB::open(options, mailing_commands()).value();
  const model::Consumer mailer(db, "mailer");
  REQUIRE(mailer.create({.topics = {"mail"}}));
  db.command("order", {"1"}).get().value();
  const ClusterId cluster = db.status().cluster_id;
  REQUIRE(db.close());
  options.data_dir = directory / "restored";
  REQUIRE(repair::restore_moment({files::posix_file_system()},
                                 {.archive = options.journal_dir, .cluster = cluster, .map_bytes = options.map_size},
                                 options.data_dir));
  DB::open(test_options(options.data_dir), mailing_commands()).value().command("order", {"2"}).get().value();
  db = DB::open(options, mailing_commands()).value();
  CHECK(drain(mailer).error() == Errc::wrong_cluster);
  REQUIRE(mailer.reset());
  CHECK(drain(mailer).value() == Texts{"1", "2"});
}

TEST_CASE("a replay keeps the events that the archive lacks") {
  const TempDir directory;
  Options options = journaled_options(directory);
  options.journal_dir = "/dev/null/archive";
  options.journal_interval = 1h;
  DB db = DB::open(options, mailing_commands()).value();
  const model::Consumer mailer(db, "mailer");
  REQUIRE(mailer.create({.topics = {"mail"}}));
  db.command("order", {"spooled"}).get().value();
  REQUIRE(db.checkpoint().get());
  db.command("order", {"logged"}).get().value();
  copy_killed(options.data_dir, directory / "killed");
  options.data_dir = directory / "new";
  with_archive(options);
  REQUIRE(replay({.member_dir = directory / "killed", .new_dir = options.data_dir, .map_size = options.map_size},
                 mailing_commands()));
  db = DB::open(options, mailing_commands()).value();
  REQUIRE(mailer.reset());
  CHECK(drain(mailer).value() == Texts{"spooled", "logged"});
}

TEST_CASE("a member with a gap, or without a journal, gets the events from another one") {
  Cluster cluster(
      3,
      [](Options& options) {
        short_log(options);
        if (options.data_dir.filename() != "2") with_archive(options);
      },
      mailing_commands());
  for (const char* const name : {"one", "two", "three", "late"})
    REQUIRE(model::Consumer(cluster[0], name).create({.topics = {"mail"}}));
  CHECK(code_of(model::Consumer(cluster[2], "none").create()) == Errc::invalid_argument);
  cluster.stop(1);
  const Index left = cluster[0].status().last_index;
  Texts expected;
  while (cluster[0].status().first_index < left + 20 || cluster[2].status().first_index < left + 20) {
    expected.push_back(std::to_string(expected.size()) + std::string(1000, '.'));
    cluster[2].command_until_known("order", {expected.back()}).value();
    cluster[0].barrier().get().value();  // the only journal that runs must need no snapshot
  }
  cluster.start(1);
  eventually([&] { return cluster[1].status().journal.value_or(Status::Journal()).gaps > 0; });
  CHECK(drain(model::Consumer(cluster[1], "one")).value() == expected);
  Client client = Client::open({.addresses = {cluster.options(2).listen}, .only_these = true}).value();
  CHECK(drain(model::Consumer(client, "two")).value() == expected);

  // Once the gap is filled, the member that had the only copy can go.
  const Index unread{model::list_consumers(cluster[1]).value().at(0).index};
  eventually([&] { return cluster[1].status().journal.value_or(Status::Journal()).events_after <= unread; });
  cluster.stop(0);
  CHECK(drain(model::Consumer(cluster[1], "three")).value() == expected);

  // Events are lost only once every member has said that it lacks them.
  const auto start_without_history = [&](std::size_t member) {
    std::filesystem::remove_all(cluster.options(member).journal_dir);
    std::filesystem::remove_all(cluster.options(member).data_dir / "journal_spool");
    cluster.start(member);
  };
  cluster.stop(1);
  start_without_history(1);
  CHECK(code_of(model::Consumer(cluster[1], "late").read()) == Errc::io_error);
  eventually([&] { return !cluster[1].status().consumers.empty(); });
  CHECK_FALSE(cluster[1].status().consumers.at(0).failure);
  start_without_history(0);
  eventually([&] { return cluster[1].status().consumers.at(0).failure.has_value(); });
  CHECK(code_of(drain(model::Consumer(cluster[1], "late"))) == Errc::damaged);
}

}  // namespace
}  // namespace flotilla::test
