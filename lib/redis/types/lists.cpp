#include <algorithm>
#include <string>

#include <fmt/format.h>

#include "redis/types/list.hpp"

namespace flotilla::redis {

std::uint64_t List::begin() const {
  if (empty()) {
    begin_ = std::uint64_t{1} << 63;
  } else if (!begin_) {
    const auto first = elements_.first();
    if (!first.valid()) throw_malformed();
    begin_ = unsortable(first.name());
  }
  return *begin_;
}

std::string_view List::at(std::uint64_t position) const {
  const auto value = elements_.get(sortable(position));
  if (!value) throw_malformed();
  return *value;
}

void List::push(End end, std::string_view value) {
  const std::uint64_t first = begin();
  elements_.put(sortable(end == End::left ? first - 1 : first + size()), value);
  if (end == End::left) begin_ = first - 1;
}

std::string_view List::pop(End end) {
  const std::uint64_t position = end == End::left ? begin() : begin() + size() - 1;
  const std::string_view value = at(position);
  elements_.remove(sortable(position));
  if (end == End::left) begin_ = position + 1;
  return value;
}

void List::shift(std::uint64_t from, std::uint64_t count, bool up) {
  for (std::uint64_t i = 0; i < count; ++i) {
    const std::uint64_t position = up ? from + count - 1 - i : from + i;
    const std::string value(at(position));
    elements_.put(sortable(up ? position + 1 : position - 1), value);
  }
}

void List::insert(std::uint64_t index, std::string_view value) {
  const std::uint64_t first = begin();
  const std::uint64_t after = size() - index;
  if (after <= index) {
    shift(first + index, after, true);
    elements_.put(sortable(first + index), value);
  } else {
    shift(first, index, false);
    elements_.put(sortable(first + index - 1), value);
    begin_ = first - 1;
  }
}

void List::remove(const std::vector<std::uint64_t>& indexes) {
  if (indexes.empty()) return;
  const std::uint64_t first = begin();
  const std::uint64_t count = size();
  if (indexes.size() == 1 && indexes[0] < count / 2) {
    shift(first, indexes[0], true);
    elements_.remove(sortable(first));
    begin_ = first + 1;
    return;
  }
  auto next = indexes.begin();
  std::uint64_t to = first + indexes[0];
  for (std::uint64_t i = indexes[0]; i < count; ++i) {
    if (next != indexes.end() && *next == i) {
      ++next;
      continue;
    }
    const std::string value(at(first + i));
    elements_.put(sortable(to++), value);
  }
  for (; to < first + count; ++to) elements_.remove(sortable(to));
}

namespace lists {
namespace {

void push(Call& call, End end, bool only_old) {
  if (only_old && !call.find(call.key(), Type::list)) return call.out.integer(0);
  List list(call, call.key());
  for (std::size_t i = 1; i < call.args.size(); ++i) list.push(end, call.args[i]);
  list.save(push_event(end));
  call.out.integer(static_cast<std::int64_t>(list.size()));
}

void pop(Call& call, End end) {
  if (call.args.size() > 2) {
    refuse(fmt::format("ERR wrong number of arguments for '{}' command", end == End::left ? "lpop" : "rpop"));
  }
  const bool many = call.args.size() == 2;
  constexpr std::string_view wrong = "ERR value is out of range, must be positive";
  const std::int64_t count = many ? call.integer(1, wrong) : 1;
  if (count < 0) refuse(wrong);
  List list(call, call.key());
  if (list.empty()) return many ? call.out.null_array() : call.out.null();
  const std::uint64_t taken = std::min(list.size(), static_cast<std::uint64_t>(count));
  if (many) call.out.array(taken);
  for (std::uint64_t i = 0; i < taken; ++i) call.out.bulk(list.pop(end));
  list.save(pop_event(end));
}

/// The position that an index stands for, which may count from the end. nullopt: there is none.
std::optional<std::uint64_t> place(const List& list, std::int64_t index) {
  const auto size = static_cast<std::int64_t>(list.size());
  if (index < 0) index += size;
  return index >= 0 && index < size ? std::optional(static_cast<std::uint64_t>(index)) : std::nullopt;
}

void get(Call& call) {
  const List list(call, call.key());
  const auto index = place(list, call.integer(1));
  index ? call.out.bulk(list[*index]) : call.out.null();
}

void set(Call& call) {
  List list(call, call.key());
  if (list.empty()) refuse("ERR no such key");
  const auto index = place(list, call.integer(1));
  if (!index) refuse("ERR index out of range");
  list.set(*index, call.args[2]);
  list.save("lset");
  call.out.status("OK");
}

void range(Call& call) {
  const std::int64_t first = call.integer(1);
  const std::int64_t last = call.integer(2);
  const List list(call, call.key());
  const auto [begin, count] = slice(first, last, list.size());
  call.out.array(count);
  if (count == 0) return;
  auto at = list.walk(begin);
  for (std::uint64_t i = 0; i < count; ++i, at.next()) call.out.bulk(at.value());
}

void trim(Call& call) {
  const std::int64_t first = call.integer(1);
  const std::int64_t last = call.integer(2);
  List list(call, call.key());
  const auto [begin, count] = slice(first, last, list.size());
  if (!list.empty()) call.space.notify(Events::list, "ltrim", call.key());
  if (count == 0) {
    call.space.remove(call.key(), "del");
  } else {
    const std::uint64_t after = list.size() - begin - count;
    for (std::uint64_t i = 0; i < begin; ++i) list.pop(End::left);
    for (std::uint64_t i = 0; i < after; ++i) list.pop(End::right);
    list.save(no_event);
  }
  call.out.status("OK");
}

void remove(Call& call) {
  const std::int64_t count = call.integer(1);
  List list(call, call.key());
  std::vector<std::uint64_t> found;
  const std::uint64_t size = list.size();
  const std::uint64_t wanted = count == 0  ? size
                               : count < 0 ? std::uint64_t{0} - static_cast<std::uint64_t>(count)
                                           : static_cast<std::uint64_t>(count);
  if (size > 0) {
    auto at = list.walk(count < 0 ? size - 1 : 0);
    for (std::uint64_t i = 0; i < size && found.size() < wanted; ++i) {
      if (at.value() == call.args[2]) found.push_back(count < 0 ? size - 1 - i : i);
      count < 0 ? at.previous() : at.next();
    }
  }
  if (count < 0) std::reverse(found.begin(), found.end());
  list.remove(found);
  list.save("lrem");
  call.out.integer(static_cast<std::int64_t>(found.size()));
}

void insert(Call& call) {
  const bool after = call.at(1, "AFTER");
  if (!after && !call.at(1, "BEFORE")) refuse(syntax_error);
  List list(call, call.key());
  if (list.empty()) return call.out.integer(0);
  std::uint64_t index = 0;
  for (auto at = list.walk(0); index < list.size() && at.value() != call.args[2]; at.next()) ++index;
  if (index == list.size()) return call.out.integer(-1);
  list.insert(index + (after ? 1 : 0), call.args[3]);
  list.save("linsert");
  call.out.integer(static_cast<std::int64_t>(list.size()));
}

void find_positions(Call& call) {
  std::int64_t rank = 1;
  std::optional<std::int64_t> count;
  std::int64_t compared_max = 0;
  for (std::size_t i = 2; i < call.args.size(); i += 2) {
    if (i + 1 == call.args.size()) refuse(syntax_error);
    if (call.at(i, "RANK")) {
      rank = call.integer(i + 1);
      if (rank == std::numeric_limits<std::int64_t>::min()) refuse("ERR value is out of range");
      if (rank == 0) {
        refuse(
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to "
            "start from the end of the list");
      }
    } else if (call.at(i, "COUNT")) {
      count = call.integer(i + 1, "ERR COUNT can't be negative");
      if (*count < 0) refuse("ERR COUNT can't be negative");
    } else if (call.at(i, "MAXLEN")) {
      compared_max = call.integer(i + 1, "ERR MAXLEN can't be negative");
      if (compared_max < 0) refuse("ERR MAXLEN can't be negative");
    } else {
      refuse(syntax_error);
    }
  }
  const List list(call, call.key());
  const std::uint64_t size = list.size();
  const bool backward = rank < 0;
  std::int64_t skipped = (backward ? -rank : rank) - 1;
  const std::uint64_t compared = compared_max == 0 ? size : std::min(size, static_cast<std::uint64_t>(compared_max));
  const std::size_t wanted = !count ? 1 : *count == 0 ? size : static_cast<std::size_t>(*count);
  std::vector<std::uint64_t> found;
  if (size > 0) {
    auto at = list.walk(backward ? size - 1 : 0);
    for (std::uint64_t i = 0; i < compared && found.size() < wanted; ++i) {
      if (at.value() == call.args[1] && skipped-- <= 0) found.push_back(backward ? size - 1 - i : i);
      backward ? at.previous() : at.next();
    }
  }
  if (count) call.out.array(found.size());
  for (const std::uint64_t index : found) call.out.integer(static_cast<std::int64_t>(index));
  if (!count && found.empty()) call.out.null();
}

End end_of(const Call& call, std::size_t position) {
  if (call.at(position, "LEFT")) return End::left;
  if (!call.at(position, "RIGHT")) refuse(syntax_error);
  return End::right;
}

void move(Call& call, End from_end, End to_end) {
  List from(call, call.key());
  if (from.empty()) return call.out.null();
  call.find(call.args[1], Type::list);
  const std::string_view value = from.pop(from_end);
  if (call.args[1] == call.key()) {
    from.push(to_end, value);
    call.space.notify(Events::list, push_event(to_end), call.key());
  } else {
    List to(call, call.args[1]);
    to.push(to_end, value);
    to.save(push_event(to_end));
  }
  from.save(pop_event(from_end));
  call.out.bulk(value);
}

void wait_and_pop(Call& call, End end) {
  for (std::size_t i = 0; i + 1 < call.args.size(); ++i) {
    List list(call, call.args[i]);
    if (list.empty()) continue;
    call.out.array(2);
    call.out.bulk(call.args[i]);
    call.out.bulk(list.pop(end));
    return list.save(pop_event(end));
  }
  call.out.null_array();
}

/// `numkeys key... LEFT|RIGHT [COUNT n]` from `position` on.
void pop_many(Call& call, std::size_t position) {
  const auto [keys, after] = counted_keys(call, position);
  if (after >= call.args.size()) refuse(syntax_error);
  const End end = end_of(call, after);
  const std::uint64_t count = count_option(call, after + 1);
  for (std::size_t i = position + 1; i <= position + keys; ++i) {
    List list(call, call.args[i]);
    if (list.empty()) continue;
    const std::uint64_t taken = std::min(count, list.size());
    call.out.array(2);
    call.out.bulk(call.args[i]);
    call.out.array(taken);
    for (std::uint64_t n = 0; n < taken; ++n) call.out.bulk(list.pop(end));
    return list.save(pop_event(end));
  }
  call.out.null_array();
}

}  // namespace
}  // namespace lists

void add_lists(CommandTable& table) {
  using namespace lists;
  using enum Command::Kind;
  const auto move_between = [](Call& call) { move(call, end_of(call, 2), end_of(call, 3)); };
  const auto move_over = [](Call& call) { move(call, End::right, End::left); };
  table.add({
      {"lpush", -3, writes, Traits("write list fast", key::inserts), [](Call& call) { push(call, End::left, false); }},
      {"rpush", -3, writes, Traits("write list fast", key::inserts), [](Call& call) { push(call, End::right, false); }},
      {"lpushx", -3, writes, Traits("write list fast", key::inserts), [](Call& call) { push(call, End::left, true); }},
      {"rpushx", -3, writes, Traits("write list fast", key::inserts), [](Call& call) { push(call, End::right, true); }},
      {"lpop", -2, writes, Traits("write list fast", key::takes), [](Call& call) { pop(call, End::left); },
       Command::only_removes},
      {"rpop", -2, writes, Traits("write list fast", key::takes), [](Call& call) { pop(call, End::right); },
       Command::only_removes},
      {"llen", 2, peeks, Traits("read list fast", key::looks),
       [](Call& call) { call.out.integer(static_cast<std::int64_t>(List(call, call.key()).size())); }},
      {"lindex", 3, reads, Traits("read list", key::gets), get},
      {"lset", 4, writes, Traits("write list", key::updates), set},
      {"lrange", 4, reads, Traits("read list", key::gets), range},
      {"ltrim", 4, writes, Traits("write list", key::deletes), trim, Command::only_removes},
      {"lrem", 4, writes, Traits("write list", key::deletes), remove, Command::only_removes},
      {"linsert", 5, writes, Traits("write list", key::inserts), insert},
      {"lpos", -3, reads, Traits("read list", key::gets), find_positions},
      {"lmove", 5, writes, Traits("write list", key::takes, key::inserts.at(2)), move_between},
      {"rpoplpush", 3, writes, Traits("write list", key::takes, key::inserts.at(2)), move_over},
      {"lmpop", -4, writes, Traits("write list", key::takes.counted_at(1)), [](Call& call) { pop_many(call, 0); },
       Command::only_removes},
      {"blmove", 6, blocks, Traits("write list blocking", key::takes, key::inserts.at(2)), move_between},
      {"brpoplpush", 4, blocks, Traits("write list blocking", key::takes, key::inserts.at(2)), move_over},
      {"blpop", -3, blocks, Traits("write list blocking", key::takes.between(1, -2)),
       [](Call& call) { wait_and_pop(call, End::left); }, Command::only_removes},
      {"brpop", -3, blocks, Traits("write list blocking", key::takes.between(1, -2)),
       [](Call& call) { wait_and_pop(call, End::right); }, Command::only_removes},
      {"blmpop", -5, blocks, Traits("write list blocking", key::takes.counted_at(2)),
       [](Call& call) { pop_many(call, 1); }, Command::only_removes},
  });
}

}  // namespace flotilla::redis
