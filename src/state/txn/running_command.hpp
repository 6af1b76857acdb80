// The command that runs on this thread, and errors for what is used after its command or transaction has ended.
#pragma once

#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

#include "flotilla/error.hpp"
#include "flotilla/types.hpp"

namespace flotilla::detail {

class WriteTxnState;

/// A command may keep the tables that its transaction returns, and use them later by mistake. So each table has the
/// number of its command. Numbers are never reused, and a table touches its transaction only while its own command
/// runs.
struct RunningCommand {
  std::uint64_t number = 0;  ///< 0: none runs
  WriteTxnState* state = nullptr;
  std::optional<Error>* misuse = nullptr;  ///< see WriteTxnState::misuse()
};
inline constinit thread_local RunningCommand running_command;

/// The error for a transaction, table or cursor that is used after its end. A running command fails with it, whatever
/// it returns.
inline Error ended(std::string_view what) {
  Error error(Errc::command_failed, std::string(what));
  if (running_command.misuse != nullptr && !*running_command.misuse) *running_command.misuse = error;
  return error;
}
/// Throws that error, for functions that cannot return one.
[[noreturn]] inline void throw_ended(std::string_view what) {
  throw std::logic_error(ended(what).message());
}
/// Throws the error for a transaction that is used in a forked child.
[[noreturn]] inline void throw_forked() {
  throw std::logic_error(
      "a transaction was used in a forked child, where its data may change at any time; read in a thread of the "
      "parent");
}

}  // namespace flotilla::detail

namespace flotilla::state {

/// The command that runs on the apply thread, as other threads see it.
struct RunningCommandName {
  Index index;  ///< of its entry
  std::string name;
  std::uint32_t crc = 0;  ///< of its entry
};

}  // namespace flotilla::state
