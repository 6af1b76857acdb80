// A job queue. A job is leased to one worker at a time, and returns to the queue if the lease expires.
#include <iostream>
#include <thread>

#include <flotilla/flotilla.hpp>
#include <flotilla/typed.hpp>

using namespace flotilla;
using namespace std::chrono_literals;

using JobId = std::uint64_t;
struct Job {
  JobId id = 0;
  int attempt = 0;  // tells the current lease from earlier ones
  std::string task;
};
struct Lease {
  Job job;
  Bytes timer;
};

constexpr TableOf<JobId, Job> ready{"ready"};
constexpr TableOf<JobId, Lease> leased{"leased"};

constexpr Command<JobId(std::string)> submit{"submit"};
constexpr Command<std::optional<Job>(std::chrono::milliseconds)> claim{"claim"};
constexpr Command<bool(JobId, int)> finish{"finish"};
constexpr Command<void(JobId)> expire{"expire"};

JobId run_submit(WriteTxn& txn, const std::string& task) {
  const JobId id = txn.index().value;  // unique and increasing
  ready(txn).put(id, {id, 0, task});
  return id;
}

std::optional<Job> run_claim(WriteTxn& txn, std::chrono::milliseconds duration) {
  const auto oldest = ready(txn).first();
  if (!oldest) return std::nullopt;
  Job job = oldest->second;
  ++job.attempt;
  ready(txn).remove(job.id);
  const Bytes timer = txn.schedule_after(duration, expire(job.id));
  leased(txn).put(job.id, {job, timer});
  return job;
}

/// Returns false if the worker no longer holds the lease.
bool run_finish(WriteTxn& txn, JobId id, int attempt) {
  const std::optional<Lease> lease = leased(txn).get(id);
  if (!lease || lease->job.attempt != attempt) return false;
  txn.cancel(lease->timer);
  return leased(txn).remove(id);
}

void run_expire(WriteTxn& txn, JobId id) {
  ready(txn).put(id, leased(txn).get(id).value().job);  // the lease exists, because `finish` cancels the timer
  leased(txn).remove(id);
}

int main() {
  Commands commands;
  commands.add(submit, run_submit);
  // These only move or remove jobs. They must run even if the database is full, or the queue could never drain.
  commands.add_removing(claim, run_claim).add_removing(finish, run_finish).add_removing(expire, run_expire);
  DB db = DB::open({.data_dir = "jobs.data"}, commands).value();
  const JobId id = db.call(submit, "resize cat.png").value();

  // A worker names its claim. If the reply is lost, it asks again and gets the same lease.
  const CallOptions named{.request_id = "alice's claim " + std::to_string(id)};
  const Job first = db.call(claim(100ms), named).value().value();
  std::cout << "alice claims \"" << first.task << "\", attempt " << first.attempt << "\n";
  std::cout << "alice asks again: attempt " << db.call(claim(100ms), named).value().value().attempt << "\n";

  // Alice stalls, so her lease expires and Bob gets the job.
  std::optional<Job> second;
  while (!(second = db.call(claim, 1min).value())) std::this_thread::sleep_for(20ms);
  std::cout << "bob claims \"" << second->task << "\", attempt " << second->attempt << "\n";

  const auto report = [&](const Job& job) { return db.call(finish, job.id, job.attempt).value() ? "ok" : "too late"; };
  std::cout << "alice finishes: " << report(first) << "\n";
  std::cout << "bob finishes: " << report(*second) << "\n";
}
