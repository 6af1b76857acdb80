// SET, GET, and commands that set or get several strings.
#include <optional>
#include <string>

#include <fmt/format.h>

#include "redis/resp/text.hpp"
#include "redis/table/call.hpp"
#include "redis/types/expiry.hpp"

namespace flotilla::redis {

std::int64_t expiry_of(const Call& call, std::size_t position, bool seconds, bool from_now, std::string_view command) {
  const std::int64_t value = call.integer(position);
  const std::int64_t factor = seconds ? 1000 : 1;
  const std::int64_t begin = from_now ? call.space.now() : 0;
  constexpr std::int64_t most = std::numeric_limits<std::int64_t>::max();
  if (value <= 0 || value > most / factor || value * factor > most - begin)
    refuse(fmt::format("ERR invalid expire time in '{}' command", command));
  return value * factor + begin;
}

std::optional<std::int64_t> expiry_option(const Call& call, std::size_t position, std::string_view command) {
  const bool from_now = call.at(position, "EX") || call.at(position, "PX");
  const bool seconds = call.at(position, "EX") || call.at(position, "EXAT");
  if (!from_now && !seconds && !call.at(position, "PXAT")) return std::nullopt;
  if (position + 1 >= call.args.size()) refuse(syntax_error);
  return expiry_of(call, position + 1, seconds, from_now, command);
}

namespace strings {
namespace {

void write_string(Call& call, const std::optional<Row>& row) {
  row ? call.out.bulk(row->payload) : call.out.null();
}

void get(Call& call) {
  write_string(call, call.find(call.key(), Type::string));
}

void set(Call& call) {
  std::optional<std::int64_t> expires;
  bool keeps_time = false;
  bool only_new = false;
  bool only_old = false;
  bool returns_old = false;
  for (std::size_t i = 2; i < call.args.size(); ++i) {
    if (call.at(i, "NX") && !only_old) {
      only_new = true;
    } else if (call.at(i, "XX") && !only_new) {
      only_old = true;
    } else if (call.at(i, "GET")) {
      returns_old = true;
    } else if (call.at(i, "KEEPTTL") && !expires) {
      keeps_time = true;
    } else if (const auto time = keeps_time || expires ? std::nullopt : expiry_option(call, i, "set")) {
      expires = time;
      ++i;
    } else {
      refuse(syntax_error);
    }
  }
  const bool needs_old = returns_old || only_new || only_old || keeps_time;
  const auto row = returns_old ? call.find(call.key(), Type::string)
                   : needs_old ? call.space.find(call.key())
                               : std::nullopt;
  const bool sets = row ? !only_new : !only_old;
  if (returns_old) {
    write_string(call, row);
  } else if (sets) {
    call.out.status("OK");
  } else {
    call.out.null();
  }
  if (!sets) return;
  call.put_string(call.key(), call.args[1], keeps_time && row ? row->expires : expires.value_or(0), "set");
  if (expires) call.space.notify(Events::generic, "expire", call.key());
}

void set_new(Call& call) {
  const bool sets = !call.space.find(call.key());
  if (sets) call.put_string(call.key(), call.args[1], 0, "set");
  call.out.integer(sets ? 1 : 0);
}

void set_for(Call& call, bool seconds, std::string_view command) {
  const std::int64_t expires = expiry_of(call, 1, seconds, true, command);
  call.put_string(call.key(), call.args[2], expires, "set");
  call.space.notify(Events::generic, "expire", call.key());
  call.out.status("OK");
}

void get_and_set(Call& call) {
  write_string(call, call.find(call.key(), Type::string));
  call.put_string(call.key(), call.args[1], 0, "set");
}

void get_and_remove(Call& call) {
  const auto row = call.find(call.key(), Type::string);
  write_string(call, row);
  if (row) call.space.remove(call.key(), "del");
}

void get_and_expire(Call& call) {
  std::optional<std::int64_t> expires;
  if (call.args.size() > 1) {
    const bool persists = call.at(1, "PERSIST");
    expires = persists ? 0 : expiry_option(call, 1, "getex");
    if (!expires || call.args.size() != (persists ? 2 : 3)) refuse(syntax_error);
  }
  const auto row = call.find(call.key(), Type::string);
  write_string(call, row);
  if (!row || !expires || (*expires == 0 && row->expires == 0)) return;
  if (*expires != 0 && *expires <= call.space.now()) {
    call.space.remove(call.key(), "del");
  } else {
    call.space.set_expiry(call.key(), *row, *expires, *expires == 0 ? "persist" : "expire");
  }
}

void get_many(Call& call) {
  call.out.array(call.args.size());
  for (const std::string_view key : call.args) {
    const auto row = call.space.find(key);
    row && row->type == Type::string ? call.out.bulk(row->payload) : call.out.null();
  }
}

void set_many(Call& call, bool only_new) {
  if (call.args.size() % 2 != 0) {
    refuse(fmt::format("ERR wrong number of arguments for '{}' command", only_new ? "msetnx" : "mset"));
  }
  for (std::size_t i = 0; only_new && i < call.args.size(); i += 2) {
    if (call.space.find(call.args[i])) return call.out.integer(0);
  }
  for (std::size_t i = 0; i < call.args.size(); i += 2) {
    call.put_string(call.args[i], call.args[i + 1], 0, "set");
  }
  only_new ? call.out.integer(1) : call.out.status("OK");
}

}  // namespace
}  // namespace strings

void add_strings(CommandTable& table) {
  using namespace strings;
  using enum Command::Kind;
  table.add({
      {"get", 2, peeks, Traits("read string fast", key::gets), get},
      {"set", -3, writes, Traits("write string", key::replaces), set},
      {"setnx", 3, writes, Traits("write string fast", key::creates), set_new},
      {"setex", 4, writes, Traits("write string", key::replaces), [](Call& call) { set_for(call, true, "setex"); }},
      {"psetex", 4, writes, Traits("write string", key::replaces), [](Call& call) { set_for(call, false, "psetex"); }},
      {"getset", 3, writes, Traits("write string fast", key::exchanges), get_and_set},
      {"getdel", 2, writes, Traits("write string fast", key::takes), get_and_remove, Command::only_removes},
      {"getex", -2, writes, Traits("write string fast", key::exchanges), get_and_expire},
      {"mget", -2, reads, Traits("read string fast", key::gets.between(1, -1)), get_many},
      {"mset", -3, writes, Traits("write string", key::replaces.between(1, -1, 2)),
       [](Call& call) { set_many(call, false); }},
      {"msetnx", -3, writes, Traits("write string", key::creates.between(1, -1, 2)),
       [](Call& call) { set_many(call, true); }},
  });
}

}  // namespace flotilla::redis
