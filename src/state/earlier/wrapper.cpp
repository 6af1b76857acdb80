// What commands outside of src need for the rules of 0.1.0.
#include <stdexcept>
#include <utility>

#include "commands/declarations.hpp"
#include "flotilla/detail/entry_rules.hpp"
#include "flotilla/rules_of_0_1.hpp"
#include "state/earlier/rules.hpp"
#include "state/txn/running_command.hpp"
#include "state/txn/write_txn_state.hpp"

namespace flotilla {

Commands with_rules_of_0_1(const Commands& commands) {
  const auto& standard = detail::Declarations::of(commands).table_commands;
  Commands result;
  detail::Declarations::to_change(result) = detail::Declarations::of(commands);
  for (const auto& [name, versions] : commands.all()) {
    const bool is_later = is_hidden(commands, name) || (standard.contains(name) && name.ends_with("batch"));
    for (auto [number, version] : versions) {
      if (number == 1 && !is_later && version.run) {
        version.run = [run = std::move(version.run)](WriteTxn& txn, const Args& args) {
          if (detail::WriteTxnState* const command = detail::running_command.state)
            command->follow(state::earlier::as_in_0_1(command->rules()));
          return run(txn, args);
        };
      }
      result.insert(name, number, std::move(version));
    }
  }
  for (const auto& [name, hint] : commands.hints()) result.prefetch(name, hint);
  return result;
}

bool detail::guards_redis_tables() {
  return rules_in_force().guards_redis_tables;
}

Result<bool> detail::insert_or_fail(WriteTable& table, std::string_view key, std::string_view value) {
  try {
    return table.insert(key, value);
  } catch (const std::runtime_error&) {
    const WriteTxnState& command = *running_command.state;
    const std::optional<Error>& why = command.fault() ? command.fault() : command.misuse();
    if (!why) throw;
    return fail(*why);
  }
}

}  // namespace flotilla
