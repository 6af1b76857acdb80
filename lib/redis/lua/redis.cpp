// The library redis: how a script calls commands.
#include <algorithm>
#include <forward_list>

#include "redis/keyspace/messages.hpp"
#include "redis/lua/library.hpp"
#include "redis/lua/replies.hpp"
#include "redis/lua/script.hpp"
#include "redis/resp/text.hpp"
#include "redis/table/catalogue.hpp"
#include "redis/table/entry.hpp"
#include "redis/table/user.hpp"

namespace flotilla::redis::lua {
namespace {

constexpr std::uint64_t command_steps = 300;
constexpr std::uint64_t word_steps = 40;

/// The arguments of the running function, as the words of a command.
struct GivenWords {
  explicit GivenWords(lua_State* state) {
    if (lua_gettop(state) == 0) refuse("ERR Please specify at least one argument for this redis lib call");
    words.reserve(static_cast<std::size_t>(lua_gettop(state)));
    std::size_t bytes = 0;
    for (int i = 1; i <= lua_gettop(state); ++i) {
      if (lua_isstring(state, i) == 0) refuse("ERR Lua redis lib command arguments must be strings or integers");
      const bool is_number = lua_type(state, i) == LUA_TNUMBER;  // Lua would write only 14 digits
      words.push_back(is_number ? numbers.emplace_front(digits_of(lua_tonumber(state, i), 17)) : text_at(state, i));
      charge(state, word_steps);
      bytes += words.back().size();
    }
    if (bytes > text_bytes_max) exceed_memory();
  }

  std::forward_list<std::string> numbers;
  Words words;
};

std::optional<std::string> objection(const Run& run, const Words& words) {
  const User* const user = run.call->context->user;
  if (user == nullptr) return std::nullopt;
  redis::Matcher matcher;
  std::optional<std::string> why = user->objection(words, run.call->context->table, matcher);
  Machine::of_this_thread().charge(matcher.steps());
  return why;
}

/// The lines stay in memory until the log entry has ended. So a long script shows only its first commands.
void show_to_monitors(const Run& run, const Words& words) {
  constexpr std::uint64_t shown_steps_max = 4'000'000;
  const Call& call = *run.call;
  if (!call.context->monitored || run.steps > shown_steps_max) return;
  publish(*call.txn, "", monitor_line(call.txn->time(), call.space.selected(), "lua", words), Channel::monitor);
}

const Command& allowed_command(const Run& run, const Words& words) {
  constexpr std::string_view not_allowed = "ERR This Redis command is not allowed from script";
  const Command* const command = run.call->context->table.find(words[0]);
  if (command == nullptr || command->entry != common_entry)
    refuse(describe(words) != nullptr ? not_allowed : "ERR Unknown Redis command called from script");
  if (!command->accepts(words.size())) refuse("ERR Wrong number of args calling Redis command from script");
  if (command->kind == Command::blocks) refuse(not_allowed);
  if (waits(*command, words)) refuse("ERR " + command->name + " command is not allowed with BLOCK option from scripts");
  if (run.read_only && command->kind == Command::writes)
    refuse("ERR Write commands are not allowed from read-only scripts.");
  if (const auto why = objection(run, words)) refuse("ERR ACL failure in script: " + *why);
  return *command;
}

/// Pushes the reply, and returns whether the command succeeded.
bool run_command(lua_State* state) {
  const Run& run = Machine::of(state).run();
  charge(state, command_steps);
  const std::uint64_t spent = run.call->space.spent();
  Writer out(text_bytes_max);
  try {
    const GivenWords given(state);
    const Args args(std::span(given.words).subspan(1));
    Call call{.space = run.call->space,
              .args = args,
              .out = out,
              .txn = run.call->txn,
              .read = run.call->read,
              .context = run.call->context,
              .in_script = true};
    const Command& command = allowed_command(run, given.words);
    show_to_monitors(run, given.words);
    redis::run(command, call);
  } catch (const Refusal& refusal) {
    out.error(refusal.text);
  }
  charge(state, (run.call->space.spent() - spent) / 8);
  std::string reply;
  convert(out.take(), run.protocol, reply);
  lua_settop(state, 0);
  push_reply(state, reply);
  if (reply[0] == '-') charge(state, 1000);  // an exception was thrown
  return reply[0] != '-';
}

int call_or_raise(lua_State* state) {
  return run_command(state) ? 1 : lua_error(state);
}

int call_or_return(lua_State* state) {
  run_command(state);
  return 1;
}

int check_rights(lua_State* state) {
  charge(state, command_steps);
  try {
    const GivenWords given(state);
    if (describe(given.words) == nullptr) throw Mistake{"Invalid command passed to redis.acl_check_cmd()"};
    lua_pushboolean(state, objection(Machine::of(state).run(), given.words) ? 0 : 1);
  } catch (const Refusal& refusal) {
    throw Mistake{refusal.text};
  }
  return 1;
}

template <bool failed>
int make_reply(lua_State* state) {
  if (lua_gettop(state) != 1 || lua_type(state, 1) != LUA_TSTRING) {
    push_error(state, "ERR wrong number or type of arguments");
  } else {
    failed ? push_error(state, text_at(state, 1)) : wrap_in_table(state, "ok");
  }
  return 1;
}

int hash_text(lua_State* state) {
  if (lua_gettop(state) != 1) throw Mistake{"wrong number of arguments"};
  charge(state, 100);
  push(state, sha1_of(text_at(state, 1)));
  return 1;
}

int set_protocol(lua_State* state) {
  const lua_Integer version = luaL_checkinteger(state, 1);
  if (version != 2 && version != 3) throw Mistake{"RESP version must be 2 or 3."};
  Machine::of(state).run().protocol = static_cast<int>(version);
  return 0;
}

/// Every write is replicated, whichever flags a script sets.
int check_replication(lua_State* state) {
  if ((luaL_checkinteger(state, 1) & ~3) != 0)
    throw Mistake{"Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE."};
  return 0;
}

int return_true(lua_State* state) {
  lua_pushboolean(state, 1);
  return 1;
}

/// The line is dropped, because every member would write it, and again after each restart.
int check_log_line(lua_State* state) {
  if (lua_gettop(state) < 2) throw Mistake{"redis.log() requires two arguments or more."};
  if ((luaL_checkinteger(state, 1) & ~3) != 0) throw Mistake{"Invalid debug level."};
  return 0;
}

void add_numbers(lua_State* state, std::initializer_list<std::pair<const char*, int>> numbers) {
  for (const auto& [name, number] : numbers) {
    lua_pushinteger(state, number);
    lua_setfield(state, -2, name);
  }
}

}  // namespace

void open_redis_basics(lua_State* state) {
  static_assert(redis_version == "7.0.15");
  add_functions(state, {{"log", check_log_line}});
  add_numbers(
      state,
      {{"LOG_DEBUG", 0}, {"LOG_VERBOSE", 1}, {"LOG_NOTICE", 2}, {"LOG_WARNING", 3}, {"REDIS_VERSION_NUM", 0x07000f}});
  push(state, redis_version);
  lua_setfield(state, -2, "REDIS_VERSION");
}

void open_redis(lua_State* state) {
  open_redis_basics(state);
  add_functions(state, {{"call", call_or_raise},
                        {"pcall", call_or_return},
                        {"error_reply", make_reply<true>},
                        {"status_reply", make_reply<false>},
                        {"acl_check_cmd", check_rights},
                        {"sha1hex", hash_text},
                        {"setresp", set_protocol},
                        {"set_repl", check_replication},
                        {"replicate_commands", return_true}});
  add_numbers(state, {{"REPL_NONE", 0}, {"REPL_AOF", 1}, {"REPL_SLAVE", 2}, {"REPL_REPLICA", 2}, {"REPL_ALL", 3}});
}

}  // namespace flotilla::redis::lua
