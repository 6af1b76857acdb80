// Collections that are large, or many.
#include <string>
#include <string_view>

#include "redis/redis_server.hpp"

namespace {

std::string result_of_script(std::string_view script) {
  flotilla::test::RedisServer server;
  return server.client().ask({"EVAL", script, "0"});
}

}  // namespace

TEST_CASE("SRANDMEMBER is fair after SPOP has taken most of a large set") {
  if (!flotilla::test::has_scripts()) return;
  // With ten draws for each member, a fair choice gives one of them fifty less than once in 10^15 runs.
  CHECK(std::stoi(result_of_script(R"(
    for i = 1, 10000 do redis.call('sadd', 's', i) end
    for i = 1, 89 do redis.call('spop', 's', 100) end
    local hits, most = {}, 0
    for _, member in ipairs(redis.call('srandmember', 's', -11000)) do
      hits[member] = (hits[member] or 0) + 1
      most = math.max(most, hits[member])
    end
    return most)")) < 50);
}

TEST_CASE("a union of many small sets stays within the limit of reads") {
  if (!flotilla::test::has_scripts()) return;
  CHECK(result_of_script(R"(
    local keys = {}
    for i = 1, 4000 do
      keys[i] = 's' .. i
      redis.call('sadd', keys[i], i, -i, 0)
    end
    return redis.call('sunionstore', 'all', unpack(keys)))") == "8001");
}

TEST_CASE("intersections and excluded scores do not read a whole sorted set") {
  if (!flotilla::test::has_scripts()) return;
  CHECK(result_of_script(R"(
    for i = 1, 4000 do redis.call('zadd', 'z', 0, i) end
    redis.call('sadd', 'one', 7)
    local found = 0
    for i = 1, 2500 do
      found = found + redis.call('zintercard', 2, 'z', 'one') + redis.call('zcount', 'z', '(0', '+inf')
      found = found + #redis.call('zrevrangebyscore', 'z', '(0', '-inf')
    end
    return found)") == "2500");
}

TEST_CASE("EXPIRETIME does not overflow") {
  flotilla::test::RedisServer server;
  auto client = server.client();
  CHECK(client.ask({"SET", "k", "v", "PXAT", "9223372036854775807"}) == "OK");
  CHECK(client.ask({"EXPIRETIME", "k"}) == "9223372036854776");
}
