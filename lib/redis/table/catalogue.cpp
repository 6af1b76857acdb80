#include "redis/table/catalogue.hpp"

#include <algorithm>
#include <unordered_map>

#include "redis/resp/text.hpp"

namespace flotilla::redis {
namespace catalogue_lines {
namespace {

// What commands do with a key.
constexpr std::string_view looks = "RO";
constexpr std::string_view gets = "RO access";
constexpr std::string_view inserts = "RW insert";
constexpr std::string_view updates = "RW update";
constexpr std::string_view deletes = "RW delete";
constexpr std::string_view takes = "RW access delete";
constexpr std::string_view exchanges = "RW access update";
constexpr std::string_view creates = "OW insert";
constexpr std::string_view replaces = "OW update";

constexpr KeyRule counted(std::string_view flags, int position) {
  return {.flags = flags, .first = position, .kind = KeyRule::counted};
}
constexpr KeyRule stored(int options) {
  return {.flags = replaces, .first = options, .kind = KeyRule::stored};
}
constexpr KeyRule of_streams{.flags = gets, .kind = KeyRule::streams};

/// Commands that have the same categories and keys. A subcommand has its arity after a colon, and belongs to the
/// command before the bar. A command that is not "fast" is also in the category "slow".
struct Line {
  std::string_view names;
  std::string_view categories;
  KeyRule one = {};
  KeyRule other = {};
};

constexpr Line lines[] = {
    {"get", "read string fast", {gets}},
    {"strlen", "read string fast", {looks}},
    {"getrange substr", "read string", {gets}},
    {"mget", "read string fast", {gets, 1, -1}},
    {"lcs", "read string", {gets, 1, 2}},
    {"set setex psetex", "write string", {replaces}},
    {"setnx", "write string fast", {creates}},
    {"mset", "write string", {replaces, 1, -1, 2}},
    {"msetnx", "write string", {creates, 1, -1, 2}},
    {"getset getex incr decr incrby decrby incrbyfloat", "write string fast", {exchanges}},
    {"getdel", "write string fast", {takes}},
    {"append", "write string fast", {inserts}},
    {"setrange", "write string", {updates}},

    {"getbit bitfield_ro", "read bitmap fast", {gets}},
    {"bitcount bitpos", "read bitmap", {gets}},
    {"setbit bitfield", "write bitmap", {exchanges}},
    {"bitop", "write bitmap", {replaces, 2}, {gets, 3, -1}},
    {"pfadd", "write hyperloglog fast", {inserts}},
    {"pfcount", "read hyperloglog", {gets, 1, -1}},
    {"pfmerge", "write hyperloglog", {"RW access insert"}, {gets, 2, -1}},

    {"del", "keyspace write", {"RM delete", 1, -1}},
    {"unlink", "keyspace write fast", {"RM delete", 1, -1}},
    {"exists touch", "keyspace read fast", {looks, 1, -1}},
    {"type", "keyspace read fast", {looks}},
    {"ttl pttl expiretime pexpiretime", "keyspace read fast", {gets}},
    {"expire pexpire expireat pexpireat persist", "keyspace write fast", {updates}},
    {"rename", "keyspace write", {takes}, {replaces, 2}},
    {"renamenx", "keyspace write fast", {takes}, {creates, 2}},
    {"copy", "keyspace write", {gets}, {replaces, 2}},
    {"move", "keyspace write fast", {exchanges}},
    {"dump", "keyspace read", {gets}},
    {"restore", "keyspace write dangerous", {replaces}},
    {"scan randomkey", "keyspace read"},
    {"keys", "keyspace read dangerous"},
    {"dbsize", "keyspace read fast"},
    {"flushdb flushall migrate", "keyspace write dangerous"},
    {"swapdb", "keyspace write fast dangerous"},
    {"object| encoding:3 freq:3 idletime:3 refcount:3", "keyspace read", {looks, 2}},
    {"object| help:2", "keyspace"},
    {"memory| usage:-3", "read", {looks, 2}},
    {"sort", "write set sortedset list dangerous", {gets}, stored(2)},
    {"sort_ro", "read set sortedset list dangerous", {gets}},

    {"hget hmget", "read hash fast", {gets}},
    {"hlen hexists hstrlen", "read hash fast", {looks}},
    {"hgetall hkeys hvals hrandfield hscan", "read hash", {gets}},
    {"hset hmset", "write hash fast", {updates}},
    {"hsetnx", "write hash fast", {inserts}},
    {"hdel", "write hash fast", {deletes}},
    {"hincrby hincrbyfloat", "write hash fast", {exchanges}},

    {"llen", "read list fast", {looks}},
    {"lindex lrange lpos", "read list", {gets}},
    {"lpush rpush lpushx rpushx", "write list fast", {inserts}},
    {"lpop rpop", "write list fast", {takes}},
    {"linsert", "write list", {inserts}},
    {"lset", "write list", {updates}},
    {"ltrim lrem", "write list", {deletes}},
    {"lmove rpoplpush", "write list", {takes}, {inserts, 2}},
    {"lmpop", "write list", counted(takes, 1)},
    {"blmove brpoplpush", "write list blocking", {takes}, {inserts, 2}},
    {"blpop brpop", "write list blocking", {takes, 1, -2}},
    {"blmpop", "write list blocking", counted(takes, 2)},

    {"scard sismember", "read set fast", {looks}},
    {"smismember", "read set fast", {gets}},
    {"smembers srandmember sscan", "read set", {gets}},
    {"sinter sunion sdiff", "read set", {gets, 1, -1}},
    {"sintercard", "read set", counted(gets, 1)},
    {"sadd", "write set fast", {inserts}},
    {"srem", "write set fast", {deletes}},
    {"spop", "write set fast", {takes}},
    {"smove", "write set fast", {takes}, {inserts, 2}},
    {"sinterstore sunionstore sdiffstore", "write set", {replaces}, {gets, 2, -1}},

    {"zcard", "read sortedset fast", {looks}},
    {"zscore zmscore zrank zrevrank zcount zlexcount", "read sortedset fast", {gets}},
    {"zrange zrevrange zrangebyscore zrevrangebyscore zrangebylex zrevrangebylex", "read sortedset", {gets}},
    {"zrandmember zscan", "read sortedset", {gets}},
    {"zunion zinter zdiff zintercard", "read sortedset", counted(gets, 1)},
    {"zadd", "write sortedset fast", {updates}},
    {"zincrby", "write sortedset fast", {exchanges}},
    {"zrem", "write sortedset fast", {deletes}},
    {"zpopmin zpopmax", "write sortedset fast", {takes}},
    {"zremrangebyrank zremrangebyscore zremrangebylex", "write sortedset", {deletes}},
    {"zrangestore", "write sortedset", {replaces}, {gets, 2}},
    {"zunionstore zinterstore zdiffstore", "write sortedset", {replaces}, counted(gets, 2)},
    {"zmpop", "write sortedset", counted(takes, 1)},
    {"bzpopmin bzpopmax", "write sortedset fast blocking", {takes, 1, -2}},
    {"bzmpop", "write sortedset blocking", counted(takes, 2)},

    {"geodist geohash geopos geosearch georadius_ro georadiusbymember_ro", "read geo", {gets}},
    {"geoadd", "write geo", {updates}},
    {"georadius", "write geo", {gets}, stored(6)},
    {"georadiusbymember", "write geo", {gets}, stored(5)},
    {"geosearchstore", "write geo", {replaces}, {gets, 2}},

    {"xlen", "read stream fast", {looks}},
    {"xrange xrevrange xpending", "read stream", {gets}},
    {"xread", "read stream blocking", of_streams},
    {"xreadgroup", "write stream blocking", of_streams},
    {"xadd xack xclaim xsetid", "write stream fast", {updates}},
    {"xdel xautoclaim", "write stream fast", {deletes}},
    {"xtrim", "write stream", {deletes}},
    {"xinfo| consumers:4 groups:3 stream:-3", "read stream", {gets, 2}},
    {"xgroup| create:-5 createconsumer:5", "write stream", {inserts, 2}},
    {"xgroup| setid:-5", "write stream", {updates, 2}},
    {"xgroup| destroy:4 delconsumer:5", "write stream", {deletes, 2}},
    {"xgroup| help:2 xinfo| help:2", "stream"},

    {"eval evalsha fcall", "scripting", counted(exchanges, 2)},
    {"eval_ro evalsha_ro fcall_ro", "scripting", counted(gets, 2)},
    {"script| debug:3 exists:-3 flush:-2 help:2 kill:2 load:3", "scripting"},
    {"function| dump:2 help:2 kill:2 list:-2 stats:2", "scripting"},
    {"function| delete:3 flush:-2 load:-3 restore:-3", "write scripting"},

    {"multi discard unwatch", "fast transaction"},
    {"watch", "fast transaction", {looks, 1, -1}},
    {"exec", "transaction"},
    {"publish spublish", "pubsub fast"},
    {"subscribe psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe", "pubsub"},
    {"pubsub| channels:-2 numpat:2 numsub:-2 shardchannels:-2 shardnumsub:-2", "pubsub"},

    {"auth echo hello ping quit reset select", "fast connection"},
    {"wait command", "connection"},
    {"command| count:2 docs:-2 getkeys:-3 getkeysandflags:-3 help:2 info:-2 list:-2", "connection"},
    {"client| caching:3 getname:2 getredir:2 help:2 id:2 info:2 reply:3 setname:3", "connection"},
    {"client| setinfo:4 tracking:-3 trackinginfo:2", "connection"},
    {"client| kill:-3 list:-2 no-evict:3 pause:-3 unblock:-3 unpause:2", "admin dangerous connection"},
    {"time", "fast"},
    {"info", "dangerous"},
    {"role lastsave", "admin fast dangerous"},
    {"save bgsave bgrewriteaof monitor shutdown debug module replicaof slaveof sync psync", "admin dangerous"},
    {"sentinel raftaddpeer raftremovepeer raftpeers raftleader raftstate raftstats raftsnapshot", "admin dangerous"},
    {"config| get:-3 resetstat:2 rewrite:2 set:-4 slowlog| get:-2 len:2 reset:2", "admin dangerous"},
    {"latency| doctor:2 graph:3 histogram:-2 history:3 latest:2 reset:-2", "admin dangerous"},
    {"acl| deluser:-3 dryrun:-4 getuser:3 list:2 load:2 log:-2 save:2 setuser:-3 users:2", "admin dangerous"},
    {"acl| cat:-2 genpass:-2 help:2 whoami:2", ""},
    {"cluster| help:2 config| help:2 latency| help:2 memory| help:2 pubsub| help:2 slowlog| help:2", ""},
};

void add(std::map<std::string, Description, std::less<>>& all, const Line& line) {
  Description one{.categories = split(line.categories)};
  if (!one.is_in("fast")) one.categories.emplace_back("slow");
  for (const KeyRule& rule : {line.one, line.other}) {
    if (!rule.flags.empty()) one.keys.push_back(rule);
  }
  std::string parent;
  for (const std::string_view word : split(line.names)) {
    if (word.ends_with('|')) {
      parent = word;
      const std::string name(word.substr(0, word.size() - 1));
      all.emplace(name, Description{.name = name, .categories = {"slow"}});
      continue;
    }
    const std::size_t colon = word.find(':');
    one.name = parent + std::string(word.substr(0, colon));
    if (!parent.empty()) one.arity = static_cast<int>(integer_of(word.substr(colon + 1)).value());
    all.emplace(one.name, one);
  }
}

/// How many words follow an option of SORT, GEORADIUS or XREAD. They must not be taken for options themselves.
std::int64_t values_of(std::string_view option) {
  if (is(option, "LIMIT") || is(option, "GROUP")) return 2;
  for (const std::string_view word : {"BY", "GET", "COUNT", "BLOCK", "STORE", "STOREDIST"}) {
    if (is(option, word)) return 1;
  }
  return 0;
}

/// Returns the positions of the first and the last key. If there is no key, the first is after the last.
std::pair<std::int64_t, std::int64_t> places_of(const KeyRule& rule, std::span<const std::string_view> words) {
  const std::int64_t size = std::ssize(words);
  std::pair<std::int64_t, std::int64_t> found{1, 0};
  if (rule.first >= size) return found;
  if (rule.kind == KeyRule::range) return {rule.first, rule.last < 0 ? size + rule.last : rule.last};
  if (rule.kind == KeyRule::counted) {
    const std::int64_t count = integer_of(words[rule.first]).value_or(0);
    if (count > 0 && count < size - rule.first) found = {rule.first + 1, rule.first + count};
    return found;
  }
  for (std::int64_t i = rule.first; i < size; i += 1 + values_of(words[i])) {
    if (rule.kind == KeyRule::streams && is(words[i], "STREAMS")) return {i + 1, i + (size - i - 1) / 2};
    if (rule.kind == KeyRule::stored && (is(words[i], "STORE") || is(words[i], "STOREDIST"))) found = {i + 1, i + 1};
  }
  return found;
}

/// The options of two commands decide what they do with their key.
std::string_view flags_of(const Description& command, const KeyRule& rule, std::span<const std::string_view> words) {
  const auto has = [words](std::size_t first, std::string_view option) {
    return first < words.size() && std::any_of(words.begin() + first, words.end(),
                                               [option](std::string_view word) { return is(word, option); });
  };
  if (command.name == "set" && has(3, "GET")) return exchanges;
  if (command.name == "bitfield" && !has(2, "SET") && !has(2, "INCRBY")) return gets;
  return rule.flags;
}

}  // namespace
}  // namespace catalogue_lines

bool Description::is_in(std::string_view category) const {
  return std::find(categories.begin(), categories.end(), category) != categories.end();
}

const std::map<std::string, Description, std::less<>>& catalogue() {
  // Never destroyed, because a DB may still check rights while the process exits.
  static const auto& all = *new auto([] {
    std::map<std::string, Description, std::less<>> made;
    for (const auto& line : catalogue_lines::lines) catalogue_lines::add(made, line);
    return made;
  }());
  return all;
}

const Description* describe(std::span<const std::string_view> words) {
  // Never destroyed, because a DB may still check rights while the process exits.
  static const auto& all = *new auto([] {
    std::unordered_map<std::string_view, const Description*> made;
    for (const auto& [name, one] : catalogue()) made.emplace(name, &one);
    return made;
  }());
  const auto command = words.empty() ? all.end() : all.find(lower(words[0]));
  if (command == all.end() || command->second->arity != 0) return nullptr;
  if (words.size() == 1 || !command->second->keys.empty()) return command->second;
  const auto subcommand = all.find(command->second->name + '|' + lower(words[1].substr(0, 32)));
  return (subcommand == all.end() ? command : subcommand)->second;
}

std::vector<KeyUse> keys_of(std::span<const std::string_view> words) {
  std::vector<KeyUse> keys;
  const Description* const command = describe(words);
  if (command == nullptr) return keys;
  for (const KeyRule& rule : command->keys) {
    const auto [first, last] = catalogue_lines::places_of(rule, words);
    const std::string_view flags = catalogue_lines::flags_of(*command, rule, words);
    for (std::int64_t i = first; i <= last && i < std::ssize(words); i += rule.step) {
      keys.push_back({static_cast<std::size_t>(i), flags});
    }
  }
  return keys;
}

}  // namespace flotilla::redis
