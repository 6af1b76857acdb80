// Commands that take elements from the first list that has any, and perhaps wait for one.
#include <algorithm>

#include "redis/types/list.hpp"

namespace flotilla::redis {
namespace list_moves {
namespace {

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
}  // namespace list_moves

void add_list_moves(CommandTable& table) {
  using namespace list_moves;
  using enum Command::Kind;
  const auto move_between = [](Call& call) { move(call, end_of(call, 2), end_of(call, 3)); };
  const auto move_over = [](Call& call) { move(call, End::right, End::left); };
  table.add({
      {"lmove", 5, writes, move_between},
      {"rpoplpush", 3, writes, move_over},
      {"lmpop", -4, writes, [](Call& call) { pop_many(call, 0); }},
      {"blmove", 6, blocks, move_between},
      {"brpoplpush", 4, blocks, move_over},
      {"blpop", -3, blocks, [](Call& call) { wait_and_pop(call, End::left); }},
      {"brpop", -3, blocks, [](Call& call) { wait_and_pop(call, End::right); }},
      {"blmpop", -5, blocks, [](Call& call) { pop_many(call, 1); }},
  });
}

}  // namespace flotilla::redis
