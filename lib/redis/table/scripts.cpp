#include "redis/table/scripts.hpp"

#include <string>
#include <utility>
#include <vector>

namespace flotilla::redis {
namespace {

void flush_tables(Call& call, const std::string& command, std::initializer_list<std::string_view> tables) {
  if (call.args.size() > 2 || !call.at(0, "FLUSH"))
    refuse("ERR unknown subcommand or wrong number of arguments for 'flush'. Try " + command + " HELP.");
  if (call.args.size() == 2 && !call.at(1, "SYNC") && !call.at(1, "ASYNC"))
    refuse("ERR " + command + " FLUSH only supports SYNC|ASYNC option");
  for (const std::string_view name : tables) {
    if (WriteTable table = call.txn->table(name); !table.empty()) table.clear();  // a write would create the table
  }
  call.out.status("OK");
}

}  // namespace

void flush_scripts(Call& call) {
  flush_tables(call, "SCRIPT", {scripts_table});
}

void flush_functions(Call& call) {
  flush_tables(call, "FUNCTION", {libraries_table, functions_table});
}

void add_scripts(CommandTable& table) {
  using enum Command::Kind;
  const ScriptFunctions lua = script_functions();
  std::vector<Command> commands = {
      {"eval", -3, writes, Traits("scripting", key::exchanges.counted_at(2)), lua.eval},
      {"evalsha", -3, writes, Traits("scripting", key::exchanges.counted_at(2)), lua.evalsha},
      {"eval_ro", -3, reads, Traits("scripting", key::gets.counted_at(2)), lua.eval_ro},
      {"evalsha_ro", -3, reads, Traits("scripting", key::gets.counted_at(2)), lua.evalsha_ro},
      {.name = "script",
       .arity = -2,
       .kind = writes,
       .run = lua.script,
       .subcommands = {{"debug:3 exists:-3 flush:-2 help:2 kill:2 load:3", Traits("scripting")}}},
      {"fcall", -3, writes, Traits("scripting", key::exchanges.counted_at(2)), lua.fcall},
      {"fcall_ro", -3, reads, Traits("scripting", key::gets.counted_at(2)), lua.fcall_ro},
      {.name = "function",
       .arity = -2,
       .kind = writes,
       .run = lua.function,
       .subcommands = {{"dump:2 help:2 kill:2 list:-2 stats:2", Traits("scripting")},
                       {"delete:3 flush:-2 load:-3 restore:-3", Traits("write scripting")}}},
  };
  for (Command& command : commands) {
    command.entry = scripts_entry;
    table.add(std::move(command));
  }
}

}  // namespace flotilla::redis
