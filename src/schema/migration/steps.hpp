// The commands that begin and continue migration steps (FORMAT.md#steps). migration_batch.hpp explains what a step
// does.
//
// A caller sends only the name of a step. Its member adds the declarations with complete_step_call(), and the entry
// does the first batch. Each batch then starts a timer for the next one. If a step is begun a second time, it gets a
// new chain of timers, and the timer of the old chain does nothing. So each step has exactly one chain that does work.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "engine/lmdb/catalog.hpp"
#include "flotilla/db.hpp"
#include "flotilla/detail/declaration.hpp"
#include "flotilla/error.hpp"
#include "flotilla/status.hpp"
#include "state/values/logged_findings.hpp"

namespace flotilla::state {

/// What a caller sends to begin a step, or to give a running one another rate. It needs no declarations.
struct StepCall {
  std::string_view command;
  std::vector<std::string> args;
};
StepCall step_call(const Status::Step& step, model::Pace pace);
/// Tells a step from all others, whatever its state.
using StepName = std::tuple<Status::Step::Kind, std::string, std::string>;
inline StepName name_of(const Status::Step& step) {
  return {step.kind, step.table, step.name};
}
/// The result of such a call if it has begun nothing, because its table has another step.
inline constexpr std::string_view table_is_busy = "busy";
/// Returns the call that a leader appends to take an index out of use.
StepCall retire_call(std::string_view table, std::string_view index);
/// Returns the call with which a member logs what it has found.
StepCall findings_call(const LoggedFindings& found);

/// Returns the call that goes into the log for the arguments of a StepCall. It has everything that the step stores,
/// because a program that replays the entry may have other names for its fields. Errors: invalid_argument, unknown_command, command_failed.
Result<StepCall> complete_step_call(const Commands& commands, const Catalog& catalog,
                                    std::span<const std::string_view> args);

/// If these arguments of an entry begin a step, returns the fingerprint of the program that has made them.
std::optional<std::string_view> program_of_step(std::span<const std::string_view> args);

/// Describes an entry that begins or continues a step, or retires an index. Returns nullopt for any other entry.
std::optional<std::string> step_entry_text(std::string_view command, std::span<const std::string_view> args);

}  // namespace flotilla::state
