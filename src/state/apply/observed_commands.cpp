#include "state/apply/observed_commands.hpp"

#include <exception>
#include <utility>

#include "base/assert.hpp"
#include "commands/command_label.hpp"
#include "flotilla/detail/declaration.hpp"
#include "state/txn/running_command.hpp"
#include "state/txn/write_txn_state.hpp"
#include "state/values/event_list.hpp"

namespace flotilla::state {
namespace {

Result<Bytes> run(std::string_view label, const CommandFn& command, const std::function<void(CommandRun)>& ran,
                  WriteTxn& txn, const Args& args) {
  detail::WriteTxnState* const state = detail::running_command.state;
  FLOTILLA_ASSERT(state != nullptr);
  CommandRun seen{.index = txn.index(),
                  .term = state->term(),
                  .digest_before = state->digest_before(),
                  .time = txn.time(),
                  .command = label,
                  .args = args,
                  .result = Bytes(),
                  .writes = {}};
  EventList own;
  EventList* const before = state->recorder();
  EventList& events = before == nullptr ? own : *before;
  const std::size_t first = events.size();
  state->record_to(&events);
  std::exception_ptr thrown;
  try {
    seen.result = command(txn, args);
  } catch (const StopMember&) {  // this run does not count
    state->record_to(before);
    throw;
  } catch (const std::exception& exception) {
    thrown = std::current_exception();
    seen.result = fail(Errc::command_failed, exception.what());
  } catch (...) {
    thrown = std::current_exception();
    seen.result = fail(Errc::command_failed, "something that is not a std::exception");
  }
  if (const auto& misuse = state->misuse()) seen.result = fail(*misuse);  // whatever the command returned
  state->record_to(before);
  for (std::size_t i = first; i < events.size(); ++i) {
    Event event = events.span()[i];
    if (event.operation == Write::Operation::schedule) seen.timer_arguments += std::exchange(event.value, {});
    seen.writes.push_back({event.operation, std::string(event.table), Bytes(event.key), Bytes(event.value)});
  }
  seen.threw = thrown != nullptr;
  Result<Bytes> result = seen.result;
  // Members whose programs have different fields in the result must still agree on the others.
  const auto [name, version] = parse_label(label);
  const CommandFn* const registered = state->program().commands->find(name, version);
  if (auto common = result && registered != nullptr ? state->program().signatures->common_result(*registered, *result)
                                                    : std::nullopt)
    seen.result = std::move(*common);
  if (!state->fault()) ran(std::move(seen));  // after a local fault, this run does not count
  if (thrown) std::rethrow_exception(thrown);
  return result;
}

}  // namespace

Commands wrapped(const Commands& commands, const std::function<CommandFn(const std::string&, const CommandFn&)>& wrap) {
  Commands result;
  detail::Declarations::to_change(result) = detail::Declarations::of(commands);
  for (const auto& [name, versions] : commands.all()) {
    for (const auto& [number, version] : versions) {
      result.insert(name, number, {wrap(command_label(name, number), version.run), version.removes, version.types});
    }
  }
  detail::Declarations::to_change(result).table_commands = detail::Declarations::of(commands).table_commands;
  return result;
}

Commands observed(const Commands& commands, const std::function<void(CommandRun)>& ran) {
  return wrapped(commands, [&ran](const std::string& label, const CommandFn& command) -> CommandFn {
    return [label, command, ran](WriteTxn& txn, const Args& args) { return run(label, command, ran, txn, args); };
  });
}

}  // namespace flotilla::state
