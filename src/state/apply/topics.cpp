// Typed topics (flotilla/model/topic.hpp).
#include "flotilla/model/topic.hpp"

#include <utility>

#include <fmt/format.h>

#include "commands/command_label.hpp"
#include "state/txn/write_txn_state.hpp"

namespace flotilla {

void detail::add_topic(Commands& commands, std::string_view name, CommandTypes types) {
  const auto refuse = [](const ReadTxn& /*txn*/, const Args& /*args*/) -> Result<Bytes> {
    return fail(Errc::invalid_argument, "a topic cannot be queried");
  };
  commands.add_query(query_of_topic(name), refuse, std::move(types));
}

void detail::send_to_topic(WriteTxn& txn, std::string_view name, const TypeSignature& signature,
                           std::string_view message) {
  static_cast<void>(txn.caller());  // throws outside of a command
  WriteTxnState& command = *running_command.state;
  const CommandTypes* const registered = command.types_of_topic(name);
  if (registered != nullptr && registered->signature == signature.text) return command.notify(name, message);
  throw model::Rejected::without_data(
      Errc::invalid_argument, registered == nullptr
                                  ? fmt::format("the topic {} is not registered: pass it to Commands::add()", name)
                                  : fmt::format("the topic {} is registered with another type of message", name));
}

}  // namespace flotilla
