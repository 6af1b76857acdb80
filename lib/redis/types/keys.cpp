// Commands for keys of any type.
#include <string>

#include <fmt/format.h>

#include "redis/resp/text.hpp"
#include "redis/table/call.hpp"

namespace flotilla::redis {
namespace keys {
namespace {

void remove(Call& call) {
  std::int64_t removed = 0;
  for (const std::string_view key : call.args) removed += call.space.remove(key, "del") ? 1 : 0;
  call.out.integer(removed);
}

void exists(Call& call) {
  std::int64_t found = 0;
  for (const std::string_view key : call.args) found += call.space.find(key) ? 1 : 0;
  call.out.integer(found);
}

void type(Call& call) {
  const auto row = call.space.find(call.key());
  call.out.status(row ? name_of(row->type) : "none");
}

// --- Times

void expire(Call& call, bool seconds, bool from_now, std::string_view command) {
  bool if_none = false;
  bool if_any = false;
  bool if_later = false;
  bool if_earlier = false;
  for (std::size_t i = 2; i < call.args.size(); ++i) {
    if (call.at(i, "NX")) {
      if_none = true;
    } else if (call.at(i, "XX")) {
      if_any = true;
    } else if (call.at(i, "GT")) {
      if_later = true;
    } else if (call.at(i, "LT")) {
      if_earlier = true;
    } else {
      refuse(fmt::format("ERR Unsupported option {}", call.args[i]));
    }
  }
  if (if_none && (if_any || if_later || if_earlier))
    refuse("ERR NX and XX, GT or LT options at the same time are not compatible");
  if (if_later && if_earlier) refuse("ERR GT and LT options at the same time are not compatible");
  const std::int64_t value = call.integer(1);
  const std::int64_t begin = from_now ? call.space.now() : 0;
  std::int64_t expires = 0;
  if (__builtin_mul_overflow(value, seconds ? 1000 : 1, &expires) || __builtin_add_overflow(expires, begin, &expires))
    refuse(fmt::format("ERR invalid expire time in '{}' command", command));
  const auto row = call.space.find(call.key());
  if (!row) return call.out.integer(0);
  const std::int64_t before = row->expires;
  const bool refused = (if_none && before != 0) || (if_any && before == 0) ||
                       (if_later && (before == 0 || expires <= before)) ||
                       (if_earlier && before != 0 && expires >= before);
  if (refused) return call.out.integer(0);
  if (expires <= call.space.now()) {
    call.space.remove(call.key(), "del");
  } else {
    call.space.set_expiry(call.key(), *row, expires, "expire");
  }
  call.out.integer(1);
}

void time_left(Call& call, bool seconds, bool from_now) {
  const auto row = call.space.find(call.key());
  if (!row) return call.out.integer(-2);
  if (row->expires == 0) return call.out.integer(-1);
  const std::int64_t left = row->expires - (from_now ? call.space.now() : 0);
  call.out.integer(seconds ? left / 1000 + (left % 1000) / 500 : left);
}

void persist(Call& call) {
  const auto row = call.space.find(call.key());
  const bool changes = row && row->expires != 0;
  if (changes) call.space.set_expiry(call.key(), *row, 0, "persist");
  call.out.integer(changes ? 1 : 0);
}

// --- Names and databases

void rename(Call& call, bool only_new) {
  const std::string_view to = call.args[1];
  if (!call.space.find(call.key())) refuse("ERR no such key");
  const bool renames = !only_new || !call.space.find(to);
  if (renames && to != call.key()) call.space.rename(call.key(), to);
  only_new ? call.out.integer(renames ? 1 : 0) : call.out.status("OK");
}

unsigned database_of(const Call& call, std::size_t position, std::string_view otherwise = not_an_integer) {
  const std::int64_t database = call.integer(position, otherwise);
  if (database < 0 || database >= databases_max) refuse("ERR DB index is out of range");
  return static_cast<unsigned>(database);
}

/// Copies the key to another place unless it is taken. Returns whether it did.
bool copy_to(Call& call, std::string_view to, unsigned database, bool replaces) {
  if (!call.space.find(call.key())) return false;
  const unsigned here = call.space.selected();
  call.space.select(database);
  const bool free = replaces || !call.space.find(to);
  call.space.select(here);
  if (free) call.space.copy(call.key(), to, database);
  return free;
}

void notify_in(Call& call, unsigned database, std::string_view event, std::string_view key) {
  const unsigned here = call.space.selected();
  call.space.select(database);
  call.space.notify(Events::generic, event, key);
  call.space.select(here);
}

void copy(Call& call) {
  unsigned database = call.space.selected();
  bool replaces = false;
  for (std::size_t i = 2; i < call.args.size(); ++i) {
    if (call.at(i, "REPLACE")) {
      replaces = true;
    } else if (call.at(i, "DB") && i + 1 < call.args.size()) {
      database = database_of(call, ++i);
    } else {
      refuse(syntax_error);
    }
  }
  if (database == call.space.selected() && call.key() == call.args[1])
    refuse("ERR source and destination objects are the same");
  if (!copy_to(call, call.args[1], database, replaces)) return call.out.integer(0);
  notify_in(call, database, "copy_to", call.args[1]);
  call.out.integer(1);
}

void move(Call& call) {
  const unsigned database = database_of(call, 1);
  if (database == call.space.selected()) refuse("ERR source and destination objects are the same");
  if (!copy_to(call, call.key(), database, false)) return call.out.integer(0);
  call.space.remove(call.key(), "move_from");
  notify_in(call, database, "move_to", call.key());
  call.out.integer(1);
}

void swap(Call& call) {
  const unsigned one = database_of(call, 0, "ERR invalid first DB index");
  call.space.swap(one, database_of(call, 1, "ERR invalid second DB index"));
  call.out.status("OK");
}

void clear(Call& call, bool all) {
  if (call.args.size() > 1 || (call.args.size() == 1 && !call.at(0, "ASYNC") && !call.at(0, "SYNC")))
    refuse(syntax_error);
  const unsigned here = call.space.selected();
  for (unsigned database = 0; database < databases_max; ++database) {
    if (!all && database != here) continue;
    call.space.select(database);
    call.space.clear();
  }
  call.space.select(here);
  call.out.status("OK");
}

// --- OBJECT

std::string_view encoding_of(const Row& row) {
  switch (row.type) {
    case Type::string:
      if (row.payload.size() <= 20 && integer_of(row.payload)) return "int";
      return row.payload.size() <= 44 ? "embstr" : "raw";
    case Type::list: return "quicklist";
    case Type::stream: return "stream";
    case Type::sorted_set: return row.large ? "skiplist" : "listpack";
    default: return row.large ? "hashtable" : "listpack";
  }
}

void object(Call& call) {
  if (subcommand_of("object", call.args) == "help") return write_help(call.out, "object");
  const auto row = call.space.find(call.args[1]);
  if (!row) return call.out.null();
  if (call.at(0, "ENCODING")) return call.out.bulk(encoding_of(*row));
  if (call.at(0, "FREQ")) {
    refuse(
        "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching "
        "between policies at runtime LRU and LFU data will take some time to adjust.");
  }
  call.out.integer(call.at(0, "REFCOUNT") ? 1 : 0);
}

/// What LMDB and the row's own head add to its name and its payload, roughly.
constexpr std::uint64_t row_overhead_bytes = 20;

/// Estimates the bytes of all elements from the first `samples`. 0 stands for all.
std::uint64_t bytes_of(const Elements& elements, std::uint64_t samples) {
  std::uint64_t bytes = 0, seen = 0;
  for (auto at = elements.first(); at.valid() && (samples == 0 || seen < samples); at.next(), ++seen) {
    bytes += row_overhead_bytes + at.name().size() + at.value().size();
  }
  return seen == 0 ? 0 : bytes + bytes / seen * (elements.size() - seen);
}

/// MEMORY USAGE returns the bytes in the database, whether they are in memory or not.
void memory(Call& call) {
  if (subcommand_of("memory", call.args) == "help") return write_help(call.out, "memory");
  std::int64_t samples = 5;
  for (std::size_t i = 2; i < call.args.size(); i += 2) {
    samples = call.option(i, "SAMPLES") ? call.integer(i + 1) : -1;
    if (samples < 0) refuse(syntax_error);
  }
  const std::string_view key = call.args[1];
  const auto row = call.space.find(key);
  if (!row) return call.out.null();
  const std::uint64_t elements = row->large ? bytes_of(call.open(key, row->type), samples) : 0;
  call.out.integer(static_cast<std::int64_t>(row_overhead_bytes + key.size() + row->payload.size() + elements));
}

}  // namespace
}  // namespace keys

void add_keys(CommandTable& table) {
  using namespace keys;
  using enum Command::Kind;
  table.add({
      {"del", -2, writes, Traits("keyspace write", key::removes.between(1, -1)), remove, Command::only_removes},
      {"unlink", -2, writes, Traits("keyspace write fast", key::removes.between(1, -1)), remove, Command::only_removes},
      {"exists", -2, peeks, Traits("keyspace read fast", key::looks.between(1, -1)), exists},
      {"touch", -2, peeks, Traits("keyspace read fast", key::looks.between(1, -1)), exists},
      {"type", 2, peeks, Traits("keyspace read fast", key::looks), type},
      {"expire", -3, writes, Traits("keyspace write fast", key::updates),
       [](Call& call) { expire(call, true, true, "expire"); }},
      {"pexpire", -3, writes, Traits("keyspace write fast", key::updates),
       [](Call& call) { expire(call, false, true, "pexpire"); }},
      {"expireat", -3, writes, Traits("keyspace write fast", key::updates),
       [](Call& call) { expire(call, true, false, "expireat"); }},
      {"pexpireat", -3, writes, Traits("keyspace write fast", key::updates),
       [](Call& call) { expire(call, false, false, "pexpireat"); }},
      {"ttl", 2, peeks, Traits("keyspace read fast", key::gets), [](Call& call) { time_left(call, true, true); }},
      {"pttl", 2, peeks, Traits("keyspace read fast", key::gets), [](Call& call) { time_left(call, false, true); }},
      {"expiretime", 2, peeks, Traits("keyspace read fast", key::gets),
       [](Call& call) { time_left(call, true, false); }},
      {"pexpiretime", 2, peeks, Traits("keyspace read fast", key::gets),
       [](Call& call) { time_left(call, false, false); }},
      {"persist", 2, writes, Traits("keyspace write fast", key::updates), persist},
      {"rename", 3, writes, Traits("keyspace write", key::takes, key::replaces.at(2)),
       [](Call& call) { rename(call, false); }},
      {"renamenx", 3, writes, Traits("keyspace write fast", key::takes, key::creates.at(2)),
       [](Call& call) { rename(call, true); }},
      {"copy", -3, writes, Traits("keyspace write", key::gets, key::replaces.at(2)), copy},
      {"move", 3, writes, Traits("keyspace write fast", key::exchanges), move},
      {"swapdb", 3, writes, Traits("keyspace write fast dangerous"), swap},
      {"flushdb", -1, writes, Traits("keyspace write dangerous"), [](Call& call) { clear(call, false); },
       Command::only_removes},
      {"flushall", -1, writes, Traits("keyspace write dangerous"), [](Call& call) { clear(call, true); },
       Command::only_removes},
      {.name = "object",
       .arity = -2,
       .kind = reads,
       .run = object,
       .subcommands = {{"encoding:3 freq:3 idletime:3 refcount:3", Traits("keyspace read", key::looks.at(2))},
                       {"help:2", Traits("keyspace")}}},
      {.name = "memory",
       .arity = -2,
       .kind = reads,
       .run = memory,
       .subcommands = {{"usage:-3", Traits("read", key::looks.at(2))}, {"help:2", Traits()}}},
      {"dbsize", 1, peeks, Traits("keyspace read fast"),
       [](Call& call) { call.out.integer(static_cast<std::int64_t>(call.space.size())); }},
  });
}

}  // namespace flotilla::redis
