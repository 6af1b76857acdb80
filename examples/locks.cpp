// A lock service with leases and fencing tokens, used here to elect the leader among an application's schedulers.
#include <iostream>
#include <thread>

#include <flotilla/flotilla.hpp>
#include <flotilla/model.hpp>

using namespace flotilla;
using namespace std::chrono_literals;

using Token = std::uint64_t;
struct Lock {
  std::string owner;
  Token token = 0;  // increases whenever the lock changes hands
  LogTime expires;
};

constexpr auto locks = model::table<std::string, Lock>("locks");
constexpr auto plans = model::table<std::string, std::string>("plans");

constexpr Command<Lock(std::string, std::string, std::chrono::milliseconds)> acquire{"acquire", "name", "owner",
                                                                                     "lease"};
constexpr Command<bool(std::string, Token)> release{"release"};
constexpr Command<bool(Token, std::string)> publish{"publish"};

/// Takes or renews a lock. Returns its holder, which is another owner if the lock is taken.
Lock run_acquire(WriteTxn& txn, const std::string& name, const std::string& owner, std::chrono::milliseconds lease) {
  Lock lock = locks(txn).get(name).value_or(Lock());
  if (lock.expires <= txn.time()) lock = {owner, lock.token + 1, {}};
  if (lock.owner != owner) return lock;
  lock.expires = txn.time() + lease;
  locks(txn).put(name, lock);
  return lock;
}

bool holds(WriteTxn& txn, const std::string& name, Token token) {
  const auto lock = locks(txn).get(name);
  return lock && lock->token == token && txn.time() < lock->expires;
}

bool run_release(WriteTxn& txn, const std::string& name, Token token) {
  if (!holds(txn, name, token)) return false;
  locks(txn).put(name, {"", token, {}});  // the row stays, so that tokens keep increasing
  return true;
}

/// Only the leader may publish. The check and the write are one transaction, so a deposed leader cannot slip through.
bool run_publish(WriteTxn& txn, Token token, const std::string& plan) {
  if (!holds(txn, "scheduler", token)) return false;
  plans(txn).put("current", plan);
  return true;
}

/// Blocks until `candidate` leads. The leader must call this again before its lease runs out.
Token campaign(DB& db, const std::string& candidate, std::chrono::milliseconds lease) {
  for (;; std::this_thread::sleep_for(20ms)) {
    const Lock lock = db.call(acquire, "scheduler", candidate, lease).value();
    if (lock.owner == candidate) return lock.token;
  }
}

int main() {
  Commands commands;
  commands.add(locks, plans).add(acquire, run_acquire).add(release, run_release).add(publish, run_publish);
  DB db = DB::open({.data_dir = "locks.data"}, commands).value();

  const Token alice = campaign(db, "alice", 1min);
  std::cout << "alice leads with token " << alice << "\n";
  std::cout << "bob finds the lock held by " << db.call(acquire, "scheduler", "bob", 1min).value().owner << "\n";

  campaign(db, "alice", 100ms);  // Alice renews once more, and then stalls
  const Token bob = campaign(db, "bob", 1min);
  std::cout << "bob leads with token " << bob << "\n";

  std::cout << "alice publishes: " << (db.call(publish, alice, "plan A").value() ? "ok" : "fenced off") << "\n";
  std::cout << "bob publishes: " << (db.call(publish, bob, "plan B").value() ? "ok" : "fenced off") << "\n";
  db.call(release, "scheduler", bob).value();
}
