// Backups and comparisons wait for each other in a member's queue of long jobs.
#include <atomic>
#include <chrono>
#include <future>
#include <optional>
#include <stdexcept>
#include <vector>

#include "client/protocol.hpp"
#include "client/record.hpp"
#include "db/threads/job_queue.hpp"
#include "flotilla/client.hpp"
#include "flotilla/detail/host.hpp"
#include "net/links/mux.hpp"
#include "net/wire/frame.hpp"
#include "support/db_fixture.hpp"

namespace jobs_test {

using namespace flotilla;
using namespace std::chrono_literals;
using db::Job;
using test::Cluster;
using test::eventually;

/// A job that runs until it is released, or its terms are over.
struct Held {
  Job job(Job::Kind kind, db::JobLimits terms = {}) {
    const auto run = [this](const db::JobLimits& given, const Job::CopyPermit&) {
      runs = true;
      while (!released && !given.stop_reason()) std::this_thread::sleep_for(1ms);
      ended = true;
    };
    const auto fail = [this](const Error& why) { error = static_cast<Errc>(why.code().value()); };
    return {.kind = kind, .limits = std::move(terms), .run = run, .fail = fail};
  }
  std::atomic<bool> runs = false;
  std::atomic<bool> released = false;
  std::atomic<bool> ended = false;
  std::atomic<Errc> error = Errc{};
};

TEST_SUITE_BEGIN("client.jobs");

TEST_CASE("scans run one at a time, and reads run beside them") {
  Held first;
  Held second;
  Held read;
  db::JobQueue queue({.reads_max = 1});
  queue.submit(first.job(Job::Kind::scan));
  queue.submit(second.job(Job::Kind::copy));
  queue.submit(read.job(Job::Kind::read));
  eventually([&] { return first.runs && read.runs; });
  CHECK_FALSE(second.runs);
  first.released = read.released = second.released = true;
  eventually([&] { return second.ended.load(); });
}

TEST_CASE("a waiting job ends with its deadline or its caller, even if all threads are busy") {
  Held scan;
  Held read;
  Held late;
  Held left;
  std::atomic<bool> has_gone = false;
  db::JobQueue queue({.reads_max = 1});
  queue.submit(scan.job(Job::Kind::scan));
  queue.submit(read.job(Job::Kind::read));
  queue.submit(late.job(Job::Kind::scan, {.deadline = std::chrono::steady_clock::now() + 50ms}));
  queue.submit(left.job(Job::Kind::read, {.abandoned = [&] { return has_gone.load(); }}));
  const std::shared_ptr<void> release(nullptr, [&](void*) { scan.released = read.released = true; });
  eventually([&] { return late.error == Errc::timeout; });
  has_gone = true;
  eventually([&] { return left.error == Errc::closed; });
  CHECK_FALSE(late.runs);
  CHECK_FALSE(left.runs);
}

TEST_CASE("the queue is bounded, survives a job that throws, and ends all jobs when it stops") {
  Held running;
  Held waiting;
  Held refused;
  db::JobQueue queue({.reads_max = 1});
  Job throwing = refused.job(Job::Kind::scan);
  throwing.run = [](const db::JobLimits&, const Job::CopyPermit&) { throw std::runtime_error("on purpose"); };
  queue.submit(throwing);
  eventually([&] { return refused.error.exchange(Errc{}) == Errc::overloaded; });
  queue.submit(running.job(Job::Kind::scan, {.abandoned = [&] { return waiting.error != Errc{}; }}));
  eventually([&] { return running.runs.load(); });
  for (std::size_t i = 0; i < db::JobQueue::waiting_scans_max; ++i) queue.submit(waiting.job(Job::Kind::scan));
  CHECK(waiting.error == Errc{});
  queue.submit(refused.job(Job::Kind::scan));
  CHECK(refused.error == Errc::overloaded);
  queue.stop();
  CHECK(running.ended);
  CHECK(waiting.error == Errc::shutting_down);
}

TEST_CASE("a client's backup waits until the previous one is gone, and a comparison does not") {
  Cluster cluster(1);
  REQUIRE(cluster[0].command("put", {"a", "b"}).get());
  std::promise<Result<Backup>> made;
  detail::Host(cluster[0]).make_backup_to_send([&](Result<Backup> backup) { made.set_value(std::move(backup)); }, {});
  std::optional<Backup> previous = made.get_future().get().value();
  Client client = Client::open(cluster[0].client_options()).value();
  auto second = std::async(std::launch::async, [&] { return client.backup(cluster.path() / "second"); });
  CHECK(client.content().has_value());
  CHECK(second.wait_for(300ms) == std::future_status::timeout);
  previous.reset();
  CHECK(second.get().has_value());
}

TEST_CASE("a backup from a member that has frozen fails after the client's timeout") {
  StreamMux frozen = StreamMux::open({.listen = "127.0.0.1:0"}).value();
  StreamListener listener = frozen.listen(net::clients_tag).value();
  const test::TempDir directory;
  Client client = Client::open({.addresses = {frozen.address()}, .timeout = 5s}).value();
  auto backup = std::async(std::launch::async, [&] { return client.backup(directory / "backup"); });
  // It greets the connection for calls and that for the backup, and then says nothing more.
  std::string greeting;
  Encoder(greeting).u64(0).u32(0).raw(client::encode_record(client::Greeting{.has_leader = true}));
  std::vector<Stream> streams;
  while (backup.wait_for(0s) != std::future_status::ready) {
    auto stream = listener.accept(50ms);
    if (!stream || !stream->read(1, 60s)) continue;
    for (const SharedBytes& part : net::to_wire(net::to_frame(client::answer_frame, greeting)))
      static_cast<void>(stream->write(part.view()));
    streams.push_back(std::move(*stream));
  }
  const Error error = backup.get().error();
  CAPTURE(error.message());
  CHECK(error.message().find("the member was lost") != std::string::npos);
  CHECK(error.message().find("30000 ms") == std::string::npos);  // the limit for a member that is only busy
}

TEST_CASE("a caller may hold one backup while it asks for more") {
  Cluster cluster(1);
  REQUIRE(cluster[0].command("put", {"a", "b"}).get());
  const Backup first = cluster[0].backup().get().value();
  auto second = cluster[0].backup();
  auto third = cluster[0].backup();
  CHECK(second.get().has_value());
  CHECK(third.get().has_value());
  CHECK(Client::open(cluster[0].client_options()).value().backup(cluster.path() / "fourth").has_value());
  std::vector<std::future<Result<Backup>>> late(8);
  for (auto& one : late) one = cluster[0].backup();
  cluster.stop(0);
  for (auto& one : late) CHECK(one.wait_for(0s) == std::future_status::ready);
}

TEST_SUITE_END();

}  // namespace jobs_test
