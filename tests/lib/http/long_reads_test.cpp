// The HTTP and Redis servers leave long work to the member's queue, and do short work themselves.
#include <atomic>
#include <chrono>
#include <future>
#include <string>
#include <vector>

#include "db/threads/job_queue.hpp"
#include "flotilla/detail/host.hpp"
#include "lib/http_server.hpp"
#include "redis/keyspace/space.hpp"
#include "redis/redis_server.hpp"
#include "redis/resp/limit.hpp"

namespace long_reads_test {

using namespace flotilla;
using namespace flotilla::test;
using namespace std::chrono_literals;

/// Occupies all threads for long reads until it is destroyed.
class Occupation {
 public:
  explicit Occupation(DB& db) {
    const auto wait = [end = end_.get_future().share()] { end.wait(); };
    for (unsigned i = 0; i < Options().service_threads; ++i)
      detail::Host(db).run_long_read(wait, [](const Result<void>&) {});
  }

 private:
  std::promise<void> end_;
};

Result<Backup> backup_to_send(DB& db) {
  std::promise<Result<Backup>> made;
  detail::Host(db).make_backup_to_send([&](Result<Backup> backup) { made.set_value(std::move(backup)); }, {});
  return made.get_future().get();
}

TEST_SUITE_BEGIN("lib.long_reads");

TEST_CASE("a long listing is a job, and holds up no other request") {
  HttpServer server;
  for (int i = 10; i < 40; ++i) REQUIRE(server.db().command("put", {"t", std::to_string(i), Bytes(50'000, 'v')}).get());
  std::optional<Occupation> occupation(server.db());
  auto listing = std::async(std::launch::async, [&] { return server.ask("GET", "/tables/t"); });
  for (int i = 0; i < 4; ++i) CHECK(status_of(server.ask("GET", "/healthz")) == 200);
  CHECK(has(server.ask("GET", "/tables/t?limit=1"), R"("more":true)"));
  CHECK(listing.wait_for(300ms) == std::future_status::timeout);
  occupation.reset();
  std::string rows;
  for (int i = 10; i < 40; ++i)
    rows += R"(,{"key":")" + std::to_string(i) + R"(","value":")" + Bytes(50'000, 'v') + "\"}";
  CHECK(joined_body_of(listing.get()).ends_with("[" + rows.substr(1) + "],\"more\":false}\n"));
}

TEST_CASE("a download of a backup waits for the previous one, also if its client has finished sending") {
  HttpServer server;
  std::optional<Backup> previous = backup_to_send(server.db()).value();
  auto download = std::async(std::launch::async, [&] { return server.ask("GET", "/backup"); });
  CHECK(download.wait_for(500ms) == std::future_status::timeout);
  const std::uint64_t size = previous->size();
  previous.reset();
  const std::string answer = download.get();
  CHECK(answer.starts_with("HTTP/1.1 200 OK\r\n"));
  CHECK(joined_body_of(answer).size() == size);
}

TEST_CASE("an interrupted download of a backup ends its job") {
  HttpServer server;
  const Backup previous = backup_to_send(server.db()).value();
  std::vector<int> clients(2 * db::JobQueue::waiting_scans_max);
  const auto is_full = [&] {
    const auto backup = server.db().backup().get();
    return !backup && backup.error() == Errc::overloaded;
  };
  for (int& client : clients) {
    client = server.connect();
    const std::string_view request = "GET /backup HTTP/1.1\r\nHost: localhost\r\n\r\n";
    REQUIRE(::send(client, request.data(), request.size(), MSG_NOSIGNAL) > 0);
  }
  REQUIRE(eventually(is_full));
  for (const int client : clients) ::close(client);
  CHECK(eventually([&] { return !is_full(); }));
}

TEST_CASE("long reads of Redis are jobs, and short reads of the same data are not") {
  const redis::Commands commands = redis::data_types();
  Commands all = standard_commands();
  all.add(commands.for_database());
  HttpServer server({}, 64 << 20, all);
  REQUIRE(redis::serve(server.db(), commands, {}));
  RedisClient client(server.address());
  constexpr int count = 40'000;
  std::string list;
  std::string pairs;
  for (int i = 0; i < count; ++i) {
    const std::string word = "$" + std::to_string(std::to_string(i).size()) + "\r\n" + std::to_string(i) + "\r\n";
    list += word;
    if (i < count * 3 / 4) pairs += word + word;
  }
  const std::string head = "*" + std::to_string(count + 2) + "\r\n";
  client.send(head + "$5\r\nRPUSH\r\n$1\r\nl\r\n" + list + head + "$4\r\nSADD\r\n$1\r\ns\r\n" + list);
  client.send("*" + std::to_string(count * 3 / 2 + 1) + "\r\n$4\r\nMSET\r\n" + pairs);
  REQUIRE(client.read() == "40000");
  REQUIRE(client.read() == "40000");
  REQUIRE(client.read() == "OK");
  std::string request;
  std::string ending;
  SUBCASE("KEYS") {
    request = RedisClient::encode({"KEYS", "*29999"}), ending = "[29999]";
  }
  SUBCASE("LRANGE") {
    request = RedisClient::encode({"LRANGE", "l", "0", "-1"}), ending = " 39998 39999]";
  }
  SUBCASE("SUNION") {
    request = RedisClient::encode({"SUNION", "s", "s"}), ending = "]";
  }
  if (!client.ask({"EVAL_RO", "return 1", "0"}).starts_with('-')) {
    SUBCASE("a script") {
      request = RedisClient::encode({"EVAL_RO", "local n = 0 for i = 1, 1000000 do n = n + 1 end return n", "0"});
      ending = "1000000";
    }
  }
  std::optional<Occupation> occupation(server.db());
  RedisClient slow(server.address());
  slow.send(RedisClient::encode({"GET", "1"}) + request + RedisClient::encode({"GET", "2"}));
  slow.finish();
  auto reply = std::async(std::launch::async, [&] { return slow.read() == "1" ? slow.read() : ""; });
  CHECK(client.ask({"LRANGE", "l", "0", "1"}) == "[0 1]");
  CHECK(client.ask({"KEYS", "29999*"}) == "[29999]");
  CHECK(reply.wait_for(300ms) == std::future_status::timeout);
  occupation.reset();
  CHECK(reply.get().ends_with(ending));
  CHECK(slow.read() == "2");
}

TEST_CASE("a long read of Redis asks after each ration whether its client is still there") {
  HttpServer server;
  const ReadTxn txn = server.db().read().value();
  redis::Space space(txn, 0);
  int asked = 0;
  space.ration([&] { return ++asked < 3; });
  space.spend(redis::Space::ration_bytes);
  space.spend(1);
  space.spend(redis::Space::ration_bytes);
  CHECK(asked == 2);
  CHECK_THROWS_AS(space.spend(redis::Space::ration_bytes), redis::LimitReached);
}

TEST_SUITE_END();

}  // namespace long_reads_test
