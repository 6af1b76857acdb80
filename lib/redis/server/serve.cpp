// Starts the server, and a session for each client.
#include <algorithm>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "flotilla/detail/access.hpp"
#include "flotilla/redis.hpp"
#include "redis/server/session.hpp"

namespace flotilla::redis {
namespace {

/// Fails if a Redis command has the name of one of the application's commands, unless Options::on_hidden accepts that.
/// A client would otherwise run the wrong command without noticing.
Result<void> check_names(const DB& db, const CommandTable& table, const Options& options) {
  const auto is_built_in = [](const Command* command) { return command != nullptr && !command->is_of_application; };
  const auto hidden = [](std::string_view name, std::string_view advice) {
    return fail(
        Errc::invalid_argument,
        fmt::format(
            "a command of Redis would hide the application's command '{}', so the Redis server was not started. {}",
            name, advice));
  };
  for (const auto& [name, command] : table.all()) {
    if (!is_built_in(&command) && find_session_command(name) != nullptr) return hidden(name, "Rename the command");
  }
  for (const CommandInfo& info : db.commands()) {
    if (!is_built_in(table.find(info.name)) && find_session_command(info.name) == nullptr) continue;
    if (!options.on_hidden) return hidden(info.name, "Rename the command, or set redis::Options::on_hidden");
    options.on_hidden(info.name);
  }
  return {};
}

}  // namespace
}  // namespace flotilla::redis

namespace flotilla {

Result<void> redis::serve(DB& db, const Commands& commands, Options options) {
  if (db.status().listen.empty()) {
    return tl::unexpected(Error(Errc::invalid_argument, "the database has no port: set Options::listen"));
  }
  const std::vector<CommandInfo>& all = db.commands();
  if (std::none_of(all.begin(), all.end(), [](const CommandInfo& info) { return info.name == common_entry; })) {
    return tl::unexpected(Error(Errc::invalid_argument,
                                "the database lacks the Redis commands: add redis::data_types().for_database() from "
                                "flotilla/redis.hpp to its Commands, or for_database() of your own redis::Commands"));
  }
  if (auto distinct = check_names(db, *commands.table(), options); !distinct) return distinct;
  if (!options.password.empty()) detail::add_client_credential(db.streams());
  const auto server = std::make_shared<Server>(db.pinned(), commands.table(), std::move(options));
  const auto handler = [server](Stream stream) {
    AsioStream client(std::move(stream));
    const auto thread = client.get_executor();
    const auto session = std::make_shared<Session>(server, std::move(client));
    boost::asio::co_spawn(
        thread, [session] { return session->run(); }, boost::asio::detached);
  };
  // Most clients begin with a RESP array, whose first byte is `*`. The default service gets the others, which are
  // silent at first or send an inline command.
  if (auto lists = db.streams().peeked_service("*", handler, Admit::anyone); !lists) return lists;
  auto served = db.streams().default_service(handler, Admit::anyone);
  if (!served) db.streams().remove_service('*');
  return served;
}

}  // namespace flotilla
