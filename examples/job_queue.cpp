// A job queue with a line protocol. A job is leased to one worker at a time, and returns to the queue if the lease expires.
#include <sstream>

#include <flotilla/asio.hpp>
#include <flotilla/command_line.hpp>
#include <flotilla/flotilla.hpp>
#include <flotilla/model.hpp>

using namespace flotilla;
using namespace std::chrono_literals;
namespace asio = boost::asio;
using asio::use_awaitable;

using JobId = std::uint64_t;
struct Job {
  JobId id = 0;
  int attempt = 0;  // tells the current lease from earlier ones
  std::string task;
};
struct Claim {
  Job job;
  model::LeaseId lease = 0;
};
struct NoJob {
  static constexpr std::string_view error_name = "no_job";
};

constexpr auto ready = model::table<JobId, Job>("ready");
constexpr auto leased = model::table<JobId, Claim>("leased");

constexpr Command<JobId(std::string)> submit{"submit"};
constexpr Command<Job(std::chrono::milliseconds)> claim{"claim"};
constexpr Command<bool(JobId, int)> finish{"finish"};
constexpr Command<void(JobId)> expire{"expire"};

JobId run_submit(WriteTxn& txn, const std::string& task) {
  const JobId id = txn.index().value;  // unique and increasing
  ready(txn).put(id, {id, 0, task});
  return id;
}

Result<Job> run_claim(WriteTxn& txn, std::chrono::milliseconds duration) {
  const auto oldest = ready(txn).first();
  if (!oldest) return model::reject(NoJob());  // a waiting call tries again when `ready` changes
  Job job = oldest->second;
  ++job.attempt;
  ready(txn).remove(job.id);
  leased(txn).put(job.id, {job, model::grant_lease(txn, duration, expire(job.id))});
  return job;
}

/// Returns false if the worker no longer holds the lease.
bool run_finish(WriteTxn& txn, JobId id, int attempt) {
  const auto claimed = leased(txn).get(id);
  if (!claimed || claimed->job.attempt != attempt) return false;
  model::cancel_lease(txn, claimed->lease);
  return leased(txn).remove(id);
}

void run_expire(WriteTxn& txn, JobId id) {
  ready(txn).put(id, leased(txn).get(id).value().job);  // the row exists, because `finish` cancels the lease
  leased(txn).remove(id);
}

/// Answers "put TASK", "claim SECONDS" or "finish ID ATTEMPT". A claim waits up to 30 s for a job.
asio::awaitable<std::string> reply_to(DB& db, std::istringstream line) {
  std::string verb, task;
  line >> verb >> std::ws;
  if (verb == "put" && std::getline(line, task)) {
    const CallOf<JobId> call = submit(task);
    const Result<JobId> id = co_await db.async_call_until_known(call, use_awaitable);
    co_return id ? "queued" : id.error().message();
  }
  if (int seconds = 0; verb == "claim" && line >> seconds) {
    const CallOf<Job> call = claim(std::chrono::seconds(seconds));
    const DB::WaitOptions options{.timeout = 30s};
    const Result<Job> job = co_await db.async_call_waiting(call, use_awaitable, options);
    if (!job) co_return job.error().message();
    co_return std::to_string(job->id) + " " + std::to_string(job->attempt) + " " + job->task;
  }
  if (Job job; verb == "finish" && line >> job.id >> job.attempt) {
    const CallOf<bool> call = finish(job.id, job.attempt);
    const Result<bool> held = co_await db.async_call_until_known(call, use_awaitable);
    co_return !held ? held.error().message() : *held ? "ok" : "too late";
  }
  co_return "unknown request";
}

asio::awaitable<void> serve(DB& db, AsioStream client) {
  for (std::string input;;) {
    const auto size = co_await asio::async_read_until(client, asio::dynamic_buffer(input, 1000), '\n', use_awaitable);
    const std::string reply = co_await reply_to(db, std::istringstream(input.substr(0, size))) + "\n";
    input.erase(0, size);
    co_await asio::async_write(client, asio::buffer(reply), use_awaitable);
  }
}

int main(int argc, char** argv) {
  Commands commands;
  commands.add(ready, leased, model::leases).add(submit, run_submit);
  // These only move or remove jobs. They must run even if the database is full, or the queue could never drain.
  commands.add_removing(claim, run_claim).add_removing(finish, run_finish).add_removing(expire, run_expire);
  return run_command_line(argc, argv, commands, [](DB& db) {
    return db.streams().default_service([&db](Stream stream) {
      AsioStream client(std::move(stream));
      const auto executor = client.get_executor();
      asio::co_spawn(executor, serve(db, std::move(client)), asio::detached);
    });
  });
}
