// Typed topics (flotilla/model/topic.hpp).
#include "flotilla/model/topic.hpp"

#include <utility>

#include <fmt/format.h>

#include "commands/command_label.hpp"
#include "flotilla/detail/declaration.hpp"
#include "state/txn/write_txn_state.hpp"

namespace flotilla {

void detail::add_topic(Commands& commands, std::string_view name, CommandTypes types) {
  const auto refuse = [](const ReadTxn& /*txn*/, const Args& /*args*/) -> Result<Bytes> {
    return fail(Errc::invalid_argument, "a topic cannot be queried");
  };
  commands.add_query(query_of_topic(name), refuse, std::move(types));
}

void detail::send_to_topic(WriteTxn& txn, std::string_view name, std::string_view message) {
  static_cast<void>(txn.caller());  // throws outside of a command
  if (!Declarations::of(*running_command.state->program().commands).queries.contains(query_of_topic(name))) {
    throw model::Rejected::without_data(
        Errc::invalid_argument, fmt::format("the topic {} is not registered: pass it to Commands::add()", name));
  }
  txn.notify(name, message);
}

}  // namespace flotilla
