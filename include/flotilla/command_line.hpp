// Builds the program `flotilla` with your own commands. docs/cli.md lists its subcommands.
//
//   int main(int argc, char** argv) { return flotilla::run_command_line(argc, argv, my_commands()); }
//
// The installed program has only the built-in commands, so it can neither serve nor replay yours. To serve HTTP routes of your own
// as well, use the overload in routes.hpp.
#pragma once

#include <concepts>
#include <functional>
#include <memory>
#include <type_traits>
#include <utility>

#include "flotilla/command.hpp"

namespace flotilla {

class DB;

namespace detail {

/// Returns what must be kept until the database has closed.
using StartServices = std::function<Result<std::shared_ptr<void>>(DB&)>;

template <class Start>
StartServices services_of(Start& start) {
  return [&start](DB& db) -> Result<std::shared_ptr<void>> {
    auto started = start(db);
    if (!started) return fail(started.error());
    if constexpr (std::is_void_v<typename decltype(started)::value_type>) {
      return nullptr;
    } else {
      return std::make_shared<decltype(started)>(std::move(started));
    }
  };
}

int run_with_services(int argc, char** argv, const Commands& commands, const StartServices& start);

}  // namespace detail

/// Runs the subcommand that the arguments name. `argc` and `argv` are those of main(). Returns the exit status.
int run_command_line(int argc, char** argv, const Commands& commands);

/// Does the same, and `serve` also hosts your own services. Once the member is ready, it calls `start(db)` on the main thread.
/// Connections that no service claims wait until that has returned.
///
/// `start` returns a Result<void>, or a Result of any object that the services need. That object is destroyed after DB::close(),
/// and before the DB. An error or an exception closes the member, and the exit status is 1.
template <std::invocable<DB&> Start>
int run_command_line(int argc, char** argv, const Commands& commands, Start start) {
  return detail::run_with_services(argc, argv, commands, detail::services_of(start));
}

}  // namespace flotilla
