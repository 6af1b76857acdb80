// The guides in docs/ quote this file. pages.py checks that their copies are exact.
#include <map>
#include <mutex>

#include <doctest/doctest.h>

#include "bank.hpp"
#include "flotilla/client.hpp"
#include "flotilla/standard.hpp"
#include "flotilla/testing.hpp"
#include "support/eventually.hpp"
#include "support/temp_dir.hpp"

using namespace bank;
using namespace std::chrono_literals;

namespace {

constexpr auto visits = model::table<std::string, long>("visits");
constexpr Command<long(std::string)> greet{"greet"};

long run_greet(WriteTxn& txn, const std::string& name) {
  visits(txn).put(name, visits(txn).get(name).value_or(0) + 1);
  return visits(txn).at(name);
}

Result<Bytes> append(WriteTxn& txn, const Args& args) {
  if (auto ok = args.expect(2); !ok) return fail(ok.error());
  WriteTable notes = txn.table("notes");
  const Bytes text = Bytes(notes.get(args[0]).value_or("")) + Bytes(args[1]);
  notes.put(args[0], text);
  return text;
}

Result<Cents> run_transfer_with_fee(WriteTxn& txn, const std::string& from, const std::string& to, Cents amount) {
  if (auto fee = run_transfer(txn, from, "fees", 1); !fee) return fee;
  return run_transfer(txn, from, to, amount);
}

Result<Cents> pay(DB& db, const std::string& invoice) {
  return db.call_until_known(transfer("alice", "bob", 25), {.request_id = invoice});
}

/// A member with a port, in which Alice has 100 cents.
struct Bank {
  Bank() { db.call(deposit, "alice", 100).value(); }

  test::TempDir directory;
  DB db =
      DB::open({.data_dir = directory / "data", .listen = "127.0.0.1:0", .bootstrap = true, .command_timeout = 1min},
               standard_commands().add(commands()).add("append", append))
          .value();
};

}  // namespace

TEST_CASE("a snapshot shows the result of cas, and no later command") {
  const test::TempDir directory;
  const Options options{.data_dir = directory / "data", .command_timeout = 1min};
  auto db = flotilla::DB::open(options, flotilla::standard_commands()).value();
  auto future = db.command("cas", {"locks", "printer", "alice"});  // sets the key if it is absent
  const std::string owner = future.get().value();                  // "alice", unless the lock was taken

  const auto snapshot = db.read().value();  // local, and unaffected by later commands
  const std::string_view stored = snapshot.table("locks").get("printer").value();
  CHECK(owner == "alice");
  CHECK(stored == "alice");

  CHECK(db.command("cas", {"locks", "printer", "bob"}).get().value() == "alice");
  CHECK(db.command("cas", {"locks", "printer", "alice", "bob"}).get().value() == "bob");
  CHECK(snapshot.table("locks").get("printer").value() == "alice");
}

TEST_CASE("a snapshot shows the result of a typed future") {
  const test::TempDir directory;
  DB db =
      DB::open({.data_dir = directory / "data", .command_timeout = 1min}, Commands().add(visits).add(greet, run_greet))
          .value();
  REQUIRE(db.migrate());
  auto future = db.command(greet, "bob");
  const long count = future.get().value();
  const auto snapshot = db.read().value();
  const long stored = visits(snapshot).at("bob");  // equal to count
  CHECK(count == 1);
  CHECK(stored == count);
}

TEST_CASE_FIXTURE(Bank, "each form of a call runs its command once") {
  Result<Cents> now = db.call(deposit, "bob", 1);                  // blocks
  FutureOf<Cents> later = db.command(deposit, "bob", 1);           // returns a future
  db.command(deposit("bob", 1), [](Result<Cents>) { /* ... */ });  // runs a callback
  CHECK(now.value() == 1);
  CHECK(later.get());
  CHECK(test::eventually([&] { return db.get(accounts, "bob").value() == 3; }));

  Result<Bytes> text = db.command("append", {"todo", "buy milk"}).get();
  CHECK(text.value() == "buy milk");
}

TEST_CASE_FIXTURE(Bank, "an invoice that is paid twice moves money once") {
  CHECK(pay(db, "invoice 1").value() == 75);
  CHECK(pay(db, "invoice 1").value() == 75);
}

TEST_CASE_FIXTURE(Bank, "each kind of read sees the caller's own command") {
  const ReadTxn local = db.read().value();
  const ReadTxn latest = db.read(Consistency::linearizable).value();
  const ReadTxn no_older = db.read(latest.index()).value();  // the index may come from another member
  for (const ReadTxn* txn : {&local, &latest, &no_older}) CHECK(accounts(*txn).get("alice") == 100);
}

TEST_CASE("a call runs the newest version of its command") {
  Commands commands;
  commands.add(transfer, run_transfer);              // version 1 stays as it is
  commands.add(transfer, 2, run_transfer_with_fee);  // used once every voter has it
  testing::Scratch scratch(commands.add(accounts).add(deposit, run_deposit));
  scratch.call(deposit, "alice", 100).value();
  CHECK(scratch.call(transfer, "alice", "bob", 10).value() == 89);
}

TEST_CASE_FIXTURE(Bank, "a subscription keeps a cache equal to its table") {
  db.command("put", {"users", "alice", "admin"}).get().value();
  std::mutex mutex;
  std::map<Bytes, Bytes> cache;
  const auto update = [&](const News& news) {
    const std::lock_guard lock(mutex);
    if (news.view != nullptr) {  // the first call, and whenever changes were missed
      cache.clear();
      for (auto [key, value] : news.view->table("users").all()) cache.emplace(key, value);
    }
    for (const Event& event : news.events) {
      if (event.operation == Write::Operation::put) cache[Bytes(event.key)] = event.value;
      if (event.operation == Write::Operation::remove) cache.erase(Bytes(event.key));
      if (event.operation == Write::Operation::clear) cache.clear();
    }
  };
  const Subscription subscription = db.subscribe({.table = "users"}, update).value();
  db.command("put", {"users", "bob", "guest"}).get().value();
  db.command("remove", {"users", "alice"}).get().value();
  CHECK(test::eventually([&] {
    const std::lock_guard lock(mutex);
    return cache == decltype(cache){{"bob", "guest"}};
  }));
}

TEST_CASE_FIXTURE(Bank, "a client calls a typed command") {
  const Address address = db.status().listen;
  Client client = Client::open({.addresses = {address}}).value();  // one member is enough
  Result<Cents> left = client.call(transfer, "alice", "bob", 25);
  CHECK(left.value() == 75);
}

TEST_CASE_FIXTURE(Bank, "a member writes a backup") {
  Result<void> saved = db.backup(directory / "orders.backup").get();
  CHECK(saved);
}

TEST_CASE("the options of the guides open a member that waits for the other two") {
  const test::TempDir directory;
  Options options{.data_dir = directory / "data"};
  options.listen = "127.0.0.1:7481";                                         // this member
  options.cluster = {"127.0.0.1:7481", "127.0.0.1:7482", "127.0.0.1:7483"};  // the same on every member

  // The test must neither take these ports nor talk to a cluster that has them.
  options.advertise = std::exchange(options.listen, "127.0.0.1:0");
  options.dial = [](const Address&) -> Result<int> { return fail(Errc::not_found, "nothing listens there"); };
  DB db = DB::open(options, commands()).value();
  CHECK(db.call(deposit("alice", 1), {.timeout = 50ms}).error() == Errc::no_leader);
}
