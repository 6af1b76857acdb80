// A lock service with leases and fencing numbers, used here to elect the leader among an application's schedulers.
#include <iostream>

#include <flotilla/flotilla.hpp>
#include <flotilla/model.hpp>

using namespace flotilla;
using namespace std::chrono_literals;

struct Lock {
  std::string owner;
  model::LeaseId lease = 0;  // increases whenever the lock changes hands
};
struct Taken {
  std::string owner;
  static constexpr std::string_view error_name = "taken";
};

constexpr auto locks = model::table<std::string, Lock>("locks");
constexpr auto plans = model::table<std::string, std::string>("plans");

constexpr Command<model::LeaseId(std::string, std::string, std::chrono::milliseconds)> acquire{"acquire", "name",
                                                                                               "owner", "lifetime"};
constexpr Command<void(std::string)> unlock{"unlock"};
constexpr Command<bool(model::LeaseId, std::string)> publish{"publish"};

Result<model::LeaseId> run_acquire(WriteTxn& txn, const std::string& name, const std::string& owner,
                                   std::chrono::milliseconds lifetime) {
  // A waiting call tries again when the row changes.
  if (const auto lock = locks(txn).get(name)) return model::reject(Taken{lock->owner});
  const model::LeaseId lease = model::grant_lease(txn, lifetime, unlock(name));
  locks(txn).put(name, {owner, lease});
  return lease;
}

/// Only the leader may publish. The check and the write are one transaction, so a deposed leader cannot slip through.
bool run_publish(WriteTxn& txn, model::LeaseId lease, const std::string& plan) {
  const auto lock = locks(txn).get("scheduler");
  if (!lock || lock->lease != lease) return false;
  plans(txn).put("current", plan);
  return true;
}

/// Blocks until `candidate` leads. It does so as long as the result lives.
model::KeptLease campaign(DB& db, const std::string& candidate, std::chrono::milliseconds lifetime) {
  const model::LeaseId lease = db.call_waiting(acquire("scheduler", candidate, lifetime), {.timeout = 1min}).value();
  return db.keep_alive(lease).value();
}

int main() {
  Commands commands;
  commands.add(locks, plans, model::leases).add(acquire, run_acquire).add(publish, run_publish);
  commands.add_removing(unlock, [](WriteTxn& txn, const std::string& name) { locks(txn).remove(name); });
  DB db = DB::open({.data_dir = "locks.data"}, commands).value();

  model::KeptLease alice = campaign(db, "alice", 3s);
  const model::LeaseId alices_lease = alice.id();
  std::cout << "alice leads\n";
  const Result<model::LeaseId> refused = db.call(acquire, "scheduler", "bob", 1min);
  if (const auto taken = refused ? std::nullopt : model::error_as<Taken>(refused.error()))
    std::cout << "bob is refused: " << taken->owner << " has the lock\n";

  alice = {};  // Alice stalls, and renews her lease no more
  model::KeptLease bob = campaign(db, "bob", 1min);
  std::cout << "bob leads with a " << (bob.id() > alices_lease ? "higher" : "lower") << " number\n";

  std::cout << "alice publishes: " << (db.call(publish, alices_lease, "plan A").value() ? "ok" : "fenced off") << "\n";
  std::cout << "bob publishes: " << (db.call(publish, bob.id(), "plan B").value() ? "ok" : "fenced off") << "\n";
  return bob.release() ? 0 : 1;
}
