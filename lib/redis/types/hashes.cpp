// Hashes: the elements are named after their fields.
#include <string>

#include <fmt/format.h>

#include "redis/resp/text.hpp"
#include "redis/table/call.hpp"

namespace flotilla::redis {
namespace hashes {
namespace {

std::optional<std::string_view> get(const Elements& hash, std::string_view field) {
  const std::string name = hashed_name(field);
  const auto stored = hash.get(name);
  return stored ? std::optional(value_of_hashed(name, *stored)) : std::nullopt;
}

bool put(Elements& hash, std::string_view field, std::string_view value) {
  return hash.put(hashed_name(field), with_text(field, value));
}

void set(Call& call, std::string_view command) {
  if (call.args.size() % 2 == 0) refuse(fmt::format("ERR wrong number of arguments for '{}' command", command));
  Elements hash = call.open(call.key(), Type::hash);
  std::int64_t added = 0;
  for (std::size_t i = 1; i < call.args.size(); i += 2) added += put(hash, call.args[i], call.args[i + 1]) ? 1 : 0;
  hash.save("hset");
  command == "hset" ? call.out.integer(added) : call.out.status("OK");
}

void set_new(Call& call) {
  Elements hash = call.open(call.key(), Type::hash);
  const bool sets = !get(hash, call.args[1]);
  if (sets) put(hash, call.args[1], call.args[2]);
  hash.save("hset");
  call.out.integer(sets ? 1 : 0);
}

void write(Call& call, const std::optional<std::string_view>& value) {
  value ? call.out.bulk(*value) : call.out.null();
}

void get_many(Call& call) {
  const Elements hash = call.open(call.key(), Type::hash);
  call.out.array(call.args.size() - 1);
  for (std::size_t i = 1; i < call.args.size(); ++i) write(call, get(hash, call.args[i]));
}

void get_all(Call& call, bool fields, bool values) {
  const Elements hash = call.open(call.key(), Type::hash);
  fields&& values ? call.out.map(hash.size()) : call.out.array(hash.size());
  auto at = hash.first();
  for (std::uint64_t fields_left = hash.size(); fields_left > 0; --fields_left, at.next()) {
    if (fields) call.out.bulk(text_of_hashed(at.name(), at.value()));
    if (values) call.out.bulk(value_of_hashed(at.name(), at.value()));
  }
}

void remove(Call& call) {
  remove_elements(call, Type::hash, "hdel");
}

void add_integer(Call& call) {
  const std::int64_t change = call.integer(2);
  Elements hash = call.open(call.key(), Type::hash);
  const auto before = integer_of(get(hash, call.args[1]).value_or("0"));
  if (!before) refuse("ERR hash value is not an integer");
  std::int64_t after = 0;
  if (__builtin_add_overflow(*before, change, &after)) refuse("ERR increment or decrement would overflow");
  put(hash, call.args[1], std::to_string(after));
  hash.save("hincrby");
  call.out.integer(after);
}

void add_number(Call& call) {
  const Term change = term_of(call.args[2], call.context->precision);
  if (change == Term::no_number) refuse(not_a_number);
  if (change == Term::infinite) refuse("ERR value is NaN or Infinity");
  Elements hash = call.open(call.key(), Type::hash);
  const Sum sum = sum_of(get(hash, call.args[1]).value_or("0"), call.args[2], call.context->precision);
  if (sum.first == Term::no_number) refuse("ERR hash value is not a float");
  const std::string text = call.format(sum);
  put(hash, call.args[1], text);
  hash.save("hincrbyfloat");
  call.out.bulk(text);
}

void random_fields(Call& call) {
  if (call.args.size() > 3 || (call.args.size() == 3 && !call.at(2, "WITHVALUES"))) refuse(syntax_error);
  const bool values = call.args.size() == 3;
  const std::int64_t count = call.args.size() > 1 ? random_count(call, 1, values) : 1;
  const Elements hash = call.open(call.key(), Type::hash);
  if (call.args.size() == 1) {
    if (hash.empty()) return call.out.null();
    const auto at = random_element(call.space, hash, {}, hash.size());
    return call.out.bulk(text_of_hashed(at.name(), at.value()));
  }
  random_elements(call, hash, {}, hash.size(), count, values, [&](const Elements::Walk& at) {
    if (values) call.out.pair();
    call.out.bulk(text_of_hashed(at.name(), at.value()));
    if (values) call.out.bulk(value_of_hashed(at.name(), at.value()));
  });
}

}  // namespace
}  // namespace hashes

void add_hashes(CommandTable& table) {
  using namespace hashes;
  using enum Command::Kind;
  table.add({
      {"hset", -4, writes, Traits("write hash fast", key::updates), [](Call& call) { set(call, "hset"); }},
      {"hmset", -4, writes, Traits("write hash fast", key::updates), [](Call& call) { set(call, "hmset"); }},
      {"hsetnx", 4, writes, Traits("write hash fast", key::inserts), set_new},
      {"hget", 3, peeks, Traits("read hash fast", key::gets),
       [](Call& call) { write(call, get(call.open(call.key(), Type::hash), call.args[1])); }},
      {"hmget", -3, peeks, Traits("read hash fast", key::gets), get_many},
      {"hgetall", 2, reads, Traits("read hash", key::gets), [](Call& call) { get_all(call, true, true); }},
      {"hkeys", 2, reads, Traits("read hash", key::gets), [](Call& call) { get_all(call, true, false); }},
      {"hvals", 2, reads, Traits("read hash", key::gets), [](Call& call) { get_all(call, false, true); }},
      {"hdel", -3, writes, Traits("write hash fast", key::deletes), remove, Command::only_removes},
      {"hlen", 2, peeks, Traits("read hash fast", key::looks),
       [](Call& call) { call.out.integer(static_cast<std::int64_t>(call.open(call.key(), Type::hash).size())); }},
      {"hexists", 3, peeks, Traits("read hash fast", key::looks),
       [](Call& call) { call.out.integer(get(call.open(call.key(), Type::hash), call.args[1]) ? 1 : 0); }},
      {"hstrlen", 3, peeks, Traits("read hash fast", key::looks),
       [](Call& call) {
         const Elements hash = call.open(call.key(), Type::hash);
         call.out.integer(static_cast<std::int64_t>(get(hash, call.args[1]).value_or("").size()));
       }},
      {"hincrby", 4, writes, Traits("write hash fast", key::exchanges), add_integer},
      {"hincrbyfloat", 4, writes, Traits("write hash fast", key::exchanges), add_number},
      {"hrandfield", -2, reads, Traits("read hash", key::gets), random_fields},
      {"hscan", -3, reads, Traits("read hash", key::gets),
       [](Call& call) { scan_elements(call, call.open(call.key(), Type::hash), {}, true); }},
  });
}

}  // namespace flotilla::redis
