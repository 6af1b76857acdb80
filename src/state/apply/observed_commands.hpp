// Tells what each run of a command did. For tests and for explanations of the log.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/command.hpp"
#include "flotilla/error.hpp"
#include "flotilla/txn.hpp"
#include "flotilla/types.hpp"
#include "flotilla/write.hpp"

namespace flotilla::state {

/// One run of a command, which may run again for the same entry.
struct CommandRun {
  Index index;  ///< of its entry
  Term term;
  std::uint64_t digest_before = 0;  ///< a run that is dropped may have seen other data than the one that counts
  LogTime time;
  std::string_view command;  ///< "transfer", or "transfer@2" for version 2 of a command
  const Args& args;
  Result<Bytes> result;  ///< what the command returned; command_failed if it threw
  bool threw = false;
  std::vector<Write> writes;   ///< in order, also if they are undone because the command failed
  Bytes timer_arguments = {};  ///< their hashes, because `writes` lacks them
};

/// Returns commands that do the same and then pass each run to `ran`, on the thread of the command.
Commands observed(const Commands& commands, const std::function<void(CommandRun)>& ran);
/// Returns the same commands, but each with the function that `wrap` makes from its label and its own function.
Commands wrapped(const Commands& commands, const std::function<CommandFn(const std::string&, const CommandFn&)>& wrap);

}  // namespace flotilla::state
