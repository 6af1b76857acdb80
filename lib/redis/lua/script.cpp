#include "redis/lua/script.hpp"

#include <atomic>

#include "flotilla/detail/hex.hpp"
#include "flotilla/detail/sha.hpp"
#include "redis/lua/library.hpp"
#include "redis/lua/replies.hpp"
#include "redis/resp/text.hpp"
#include "redis/table/scripts.hpp"

namespace flotilla::redis {
namespace lua {
namespace {

std::atomic<std::size_t> newest_heap_bytes = 0;

/// Turns an error into the text of its reply, while the stack still shows where it was raised.
int describe_error(lua_State* state) {
  if (!lua_istable(state, 1) || push_field(state, 1, "err") != LUA_TSTRING) {
    lua_pushfstring(state, "ERR %s", lua_isstring(state, 1) != 0 ? lua_tostring(state, 1) : "unknown error");
  }
  lua_Debug place;
  for (int level = 1; level <= 2 && lua_getstack(state, level, &place) != 0; ++level) {
    lua_getinfo(state, "Sl", &place);
    if (place.currentline < 0) continue;
    lua_pushfstring(state, " script: %s, on %s:%d.", lua_tostring(state, lua_upvalueindex(1)), place.source,
                    place.currentline);
    lua_concat(state, 2);
    break;
  }
  return 1;
}

void push_strings(lua_State* state, const Args& args, std::size_t first, std::size_t end) {
  lua_createtable(state, static_cast<int>(end - first), 0);
  for (std::size_t i = first; i < end; ++i) {
    push(state, args[i]);
    lua_rawseti(state, -2, static_cast<int>(i - first + 1));
  }
}

}  // namespace

std::string sha1_of(std::string_view bytes) {
  return detail::hex_of(detail::sha1(bytes));
}

Source::Source(std::string_view text) : code(text) {
  if (!text.starts_with("#!")) return;
  const std::size_t end = text.find('\n');
  if (end > 4096) refuse("ERR Invalid script shebang");
  for (std::size_t at = 2; at <= end;) {
    const std::size_t space = text.find_first_of(" \t\r\n", at);
    if (space > at || header.empty()) header.push_back(text.substr(at, space - at));
    at = space + 1;
  }
  code.remove_prefix(end);
}

bool is_script_flag(std::string_view word) {
  return word == "no-writes" || word == "allow-oom" || word == "allow-stale" || word == "no-cluster" ||
         word == "allow-cross-slot-keys";
}

void refuse_writing_script() {
  refuse("ERR Can not execute a script with write flag using *_ro command.");
}

void execute(Call& call, const Program& program, bool read_only, const Machine::Work& work) {
  const unsigned database = call.space.selected();
  Run run{.call = &call, .read_only = read_only, .steps = call.context->steps};
  if (call.space.is_rationed()) run.steps_allowed = ration_steps;
  Machine& machine = Machine::of_this_thread();
  run.pays_preparation = !call.context->scripts.contains(program.name);
  if (run.pays_preparation) call.context->scripts.emplace(program.name);
  try {
    machine.execute(program.name, program.source, program.prepare, run, work);
  } catch (const Refusal&) {
    call.context->steps = run.steps;
    throw;
  }
  newest_heap_bytes.store(machine.heap_bytes(), std::memory_order_relaxed);
  call.context->steps = run.steps;
  if (call.space.selected() != database) call.space.select(database);
}

std::size_t key_count(const Call& call, std::string_view otherwise) {
  const std::int64_t count = call.integer(1, otherwise);
  if (count < 0) refuse("ERR Number of keys can't be negative");
  if (static_cast<std::size_t>(count) > call.args.size() - 2)
    refuse("ERR Number of keys can't be greater than number of args");
  return static_cast<std::size_t>(count);
}

void push_arguments(lua_State* state, const Call& call, std::size_t keys) {
  push_strings(state, call.args, 2, 2 + keys);
  push_strings(state, call.args, 2 + keys, call.args.size());
}

void call_and_reply(lua_State* state, int arguments, std::string_view name, Writer& out) {
  push(state, name);
  lua_pushcclosure(state, describe_error, 1);
  lua_insert(state, 1);
  const int outcome = lua_pcall(state, arguments, 1, 1);
  if (outcome == 0) return write_reply(state, out);
  out.error(outcome == LUA_ERRRUN ? text_at(state, -1) : "ERR error in error handling");
}

}  // namespace lua

std::size_t script_memory_bytes() {
  return lua::newest_heap_bytes.load(std::memory_order_relaxed);
}

}  // namespace flotilla::redis
