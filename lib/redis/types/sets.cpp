// Sets: the elements are named after their members, and have no values.
#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "redis/resp/text.hpp"
#include "redis/table/call.hpp"

namespace flotilla::redis {
namespace sets {
namespace {

std::string_view member_at(const Elements::Walk& at) {
  return text_of_hashed(at.name(), at.value());
}

bool contains(const Elements& set, std::string_view member) {
  return set.get(hashed_name(member)).has_value();
}

void add(Call& call) {
  Elements set = call.open(call.key(), Type::set);
  std::int64_t added = 0;
  for (std::size_t i = 1; i < call.args.size(); ++i) {
    const std::string name = hashed_name(call.args[i]);
    if (set.get(name)) continue;
    set.put(name, with_text(call.args[i], {}));
    ++added;
  }
  set.save("sadd");
  call.out.integer(added);
}

void remove(Call& call) {
  remove_elements(call, Type::set, "srem");
}

void move(Call& call) {
  const std::string_view member = call.args[2];
  if (!call.space.find(call.key())) return call.out.integer(0);
  Elements from = call.open(call.key(), Type::set);
  const auto target = call.find(call.args[1], Type::set);
  const bool moves = contains(from, member);
  if (moves && call.args[1] != call.key()) {
    from.remove(hashed_name(member));
    from.save("srem");
    Elements to(call.space, call.args[1], Type::set, target);
    if (!contains(to, member)) to.put(hashed_name(member), with_text(member, {}));
    to.save("sadd");
  }
  call.out.integer(moves ? 1 : 0);
}

void are_members(Call& call, bool many) {
  const Elements set = call.open(call.key(), Type::set);
  if (many) call.out.array(call.args.size() - 1);
  for (std::size_t i = 1; i < call.args.size(); ++i) call.out.integer(contains(set, call.args[i]) ? 1 : 0);
}

void members(Call& call) {
  const Elements set = call.open(call.key(), Type::set);
  call.out.set(set.size());
  auto at = set.first();
  for (std::uint64_t left = set.size(); left > 0; --left, at.next()) call.out.bulk(member_at(at));
}

void pop(Call& call) {
  if (call.args.size() > 2) refuse(syntax_error);
  const bool many = call.args.size() == 2;
  const std::int64_t count = many ? call.integer(1, "ERR value is out of range, must be positive") : 1;
  if (count < 0) refuse("ERR value is out of range, must be positive");
  Elements set = call.open(call.key(), Type::set);
  if (!many && set.empty()) return call.out.null();
  const std::uint64_t taken = std::min(set.size(), static_cast<std::uint64_t>(count));
  if (many) call.out.set(taken);
  std::vector<std::string> names;
  if (taken > 2 && taken * 3 > set.size()) {  // one walk costs less than so many searches
    std::uint64_t rest = set.size();
    for (auto at = set.first(); names.size() < taken; at.next()) {
      if (call.space.random() % rest-- >= taken - names.size()) continue;
      call.out.bulk(member_at(at));
      names.emplace_back(at.name());
    }
  }
  for (const std::string& name : names) set.remove(name);
  for (std::uint64_t i = names.size(); i < taken; ++i) {
    std::string name;
    {
      const auto at = random_element(call.space, set, {}, set.size());
      call.out.bulk(member_at(at));
      name = at.name();
    }
    set.remove(name);
  }
  set.save("spop");
}

void random_members(Call& call) {
  if (call.args.size() > 2) refuse(syntax_error);
  const std::int64_t count = call.args.size() == 2 ? random_count(call, 1, false) : 1;
  const Elements set = call.open(call.key(), Type::set);
  if (call.args.size() == 2) {
    return random_elements(call, set, {}, set.size(), count, false,
                           [&](const Elements::Walk& at) { call.out.bulk(member_at(at)); });
  }
  set.empty() ? call.out.null() : call.out.bulk(member_at(random_element(call.space, set, {}, set.size())));
}

// --- Several sets

enum class Operation { all, any, difference };  // SINTER, SUNION, SDIFF

std::vector<Elements> open_all(Call& call, std::size_t first, std::size_t count) {
  std::vector<Elements> sets;
  sets.reserve(count);
  for (std::size_t i = first; i < first + count; ++i) sets.push_back(call.open(call.args[i], Type::set));
  return sets;
}

/// Calls `take` for each member of the result, until it returns false.
template <class Take>
void combine(std::vector<Elements>& sets, Operation operation, Take take) {
  if (operation == Operation::all) {  // the smallest set decides how much there is to do
    std::stable_sort(sets.begin(), sets.end(),
                     [](const Elements& a, const Elements& b) { return a.size() < b.size(); });
  }
  std::set<std::string_view> seen;
  for (std::size_t i = 0; i < (operation == Operation::any ? sets.size() : 1); ++i) {
    for (auto at = sets[i].first(); at.valid(); at.next()) {
      const auto has = [&](const Elements& other) { return other.get(at.name()).has_value(); };
      const bool wanted = operation == Operation::all          ? std::all_of(sets.begin() + 1, sets.end(), has)
                          : operation == Operation::difference ? std::none_of(sets.begin() + 1, sets.end(), has)
                                                               : seen.insert(at.name()).second;
      if (wanted && !take(at)) return;
    }
  }
}

void combined(Call& call, Operation operation) {
  std::vector<Elements> sets = open_all(call, 0, call.args.size());
  const std::size_t begin = call.out.size();
  std::size_t size = 0;
  combine(sets, operation, [&](const Elements::Walk& at) {
    call.out.bulk(member_at(at));
    return ++size > 0;
  });
  call.out.insert_set(begin, size);
}

void store_combined(Call& call, Operation operation, std::string_view event) {
  std::vector<Elements> sets = open_all(call, 1, call.args.size() - 1);
  std::vector<std::pair<std::string, std::string>> result;
  combine(sets, operation, [&](const Elements::Walk& at) {
    result.emplace_back(at.name(), at.value());
    return true;
  });
  Elements target = Elements::replace(call.space, call.key(), Type::set);
  for (const auto& [name, value] : result) target.put(name, value);
  target.save(event);
  call.out.integer(static_cast<std::int64_t>(result.size()));
}

void count_common(Call& call) {
  const auto [keys, end] = counted_keys(call, 0, "ERR Number of keys can't be greater than number of args");
  const std::int64_t limit = limit_option(call, end);
  std::vector<Elements> sets = open_all(call, 1, keys);
  std::int64_t size = 0;
  combine(sets, Operation::all, [&](const Elements::Walk&) { return ++size != limit; });
  call.out.integer(size);
}

}  // namespace
}  // namespace sets

void add_sets(CommandTable& table) {
  using namespace sets;
  using enum Command::Kind;
  using enum Operation;
  table.add({
      {"sadd", -3, writes, Traits("write set fast", key::inserts), add},
      {"srem", -3, writes, Traits("write set fast", key::deletes), remove, Command::only_removes},
      {"smove", 4, writes, Traits("write set fast", key::takes, key::inserts.at(2)), move},
      {"scard", 2, peeks, Traits("read set fast", key::looks),
       [](Call& call) { call.out.integer(static_cast<std::int64_t>(call.open(call.key(), Type::set).size())); }},
      {"sismember", 3, peeks, Traits("read set fast", key::looks), [](Call& call) { are_members(call, false); }},
      {"smismember", -3, peeks, Traits("read set fast", key::gets), [](Call& call) { are_members(call, true); }},
      {"smembers", 2, reads, Traits("read set", key::gets), members},
      {"spop", -2, writes, Traits("write set fast", key::takes), pop, Command::only_removes},
      {"srandmember", -2, reads, Traits("read set", key::gets), random_members},
      {"sinter", -2, reads, Traits("read set", key::gets.between(1, -1)), [](Call& call) { combined(call, all); }},
      {"sunion", -2, reads, Traits("read set", key::gets.between(1, -1)), [](Call& call) { combined(call, any); }},
      {"sdiff", -2, reads, Traits("read set", key::gets.between(1, -1)),
       [](Call& call) { combined(call, difference); }},
      {"sinterstore", -3, writes, Traits("write set", key::replaces, key::gets.between(2, -1)),
       [](Call& call) { store_combined(call, all, "sinterstore"); }},
      {"sunionstore", -3, writes, Traits("write set", key::replaces, key::gets.between(2, -1)),
       [](Call& call) { store_combined(call, any, "sunionstore"); }},
      {"sdiffstore", -3, writes, Traits("write set", key::replaces, key::gets.between(2, -1)),
       [](Call& call) { store_combined(call, difference, "sdiffstore"); }},
      {"sintercard", -3, reads, Traits("read set", key::gets.counted_at(1)), count_common},
      {"sscan", -3, reads, Traits("read set", key::gets),
       [](Call& call) { scan_elements(call, call.open(call.key(), Type::set), {}, false); }},
  });
}

}  // namespace flotilla::redis
