// EVAL, EVALSHA and SCRIPT.
#include "redis/lua/library.hpp"
#include "redis/lua/script.hpp"
#include "redis/resp/text.hpp"
#include "redis/table/catalogue.hpp"
#include "redis/table/scripts.hpp"

namespace flotilla::redis {
namespace lua {
namespace {

/// Checks the first line of a script, and returns whether it has the flag no-writes.
bool declares_no_writes(const Source& source) {
  if (source.header.empty()) return false;
  if (source.header[0] != "lua") refuse("ERR Unexpected engine in script shebang: #!" + std::string(source.header[0]));
  bool found = false;
  for (std::string_view option : std::span(source.header).subspan(1)) {
    if (!option.starts_with("flags=")) refuse("ERR Unknown lua shebang option: " + std::string(option));
    for (option.remove_prefix(6); !option.empty();) {
      const std::string_view flag = option.substr(0, option.find(','));
      if (!is_script_flag(flag)) refuse("ERR Unexpected flag in script shebang: " + std::string(flag));
      found = found || flag == "no-writes";
      option.remove_prefix(std::min(flag.size() + 1, option.size()));
    }
  }
  return found;
}

/// Its preparation leaves the compiled script on the stack.
Program script_program(std::string_view sha1, std::string_view code) {
  return {sha1, code, [code](lua_State* state) {
            if (!compile(state, code, "@user_script"))
              refuse("ERR Error compiling script (new function): " + std::string(text_at(state, -1)));
          }};
}

template <bool by_sha1, bool read_only>
void evaluate(Call& call) {
  const std::size_t keys = key_count(call, not_an_integer);
  const std::string sha1 = by_sha1 ? lower(call.args[0]) : sha1_of(call.args[0]);
  const auto text = by_sha1 ? table_of(call, scripts_table).get(sha1) : call.args[0];
  if (!text) refuse("NOSCRIPT No matching script. Please use EVAL.");
  call.space.spend(text->size());
  const Source source(*text);
  const bool no_writes = declares_no_writes(source);
  if (read_only && !source.header.empty() && !no_writes) refuse_writing_script();
  execute(call, script_program(sha1, source.code), read_only || no_writes, [&](lua_State* state) {
    if (!by_sha1 && !read_only) static_cast<void>(call.txn->table(scripts_table).insert(sha1, *text));
    push_arguments(state, call, keys);
    set_global(state, "ARGV");
    set_global(state, "KEYS");
    call_and_reply(state, 0, sha1, call.out);
  });
}

void load_script(Call& call) {
  const std::string sha1 = sha1_of(call.args[1]);
  const Source source(call.args[1]);
  execute(call, script_program(sha1, source.code), declares_no_writes(source), [](lua_State*) {});
  static_cast<void>(call.txn->table(scripts_table).insert(sha1, call.args[1]));
  call.out.bulk(sha1);
}

void find_scripts(Call& call) {
  const Table scripts = table_of(call, scripts_table);
  call.out.array(call.args.size() - 1);
  for (std::size_t i = 1; i < call.args.size(); ++i) call.out.integer(scripts.contains(lower(call.args[i])) ? 1 : 0);
}

void script_command(Call& call) {
  const std::string what = subcommand_of("script", call.args);
  if (what == "load") return load_script(call);
  if (what == "exists") return find_scripts(call);
  if (what == "flush") return flush_scripts(call);
  if (what == "help") return write_help(call.out, "script");
  refuse(what == "kill" ? not_busy
                        : "ERR this server has no debugger, because a script that waits would stop all members");
}

}  // namespace
}  // namespace lua

ScriptFunctions script_functions() {
  return {.eval = lua::evaluate<false, false>,
          .evalsha = lua::evaluate<true, false>,
          .eval_ro = lua::evaluate<false, true>,
          .evalsha_ro = lua::evaluate<true, true>,
          .script = lua::script_command,
          .fcall = lua::call_function,
          .fcall_ro = lua::call_reading_function,
          .function = lua::manage_functions};
}

bool script_may_write(const ReadTxn& txn, std::span<const std::string_view> words) {
  if (is(words[0], "FCALL")) return lua::function_may_write(txn, words[1]);
  if (!is(words[0], "EVAL") && !is(words[0], "EVALSHA")) return describe(words)->is_in("write");
  try {
    const auto text = is(words[0], "EVAL") ? words[1] : txn.table(scripts_table).get(lower(words[1]));
    return !text || !lua::declares_no_writes(lua::Source(*text));
  } catch (const Refusal&) {
    return false;
  }
}

}  // namespace flotilla::redis
