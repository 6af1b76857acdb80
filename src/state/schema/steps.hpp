// The commands that begin and continue the steps of the stored schema (FORMAT.md#steps).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/error.hpp"
#include "flotilla/model/declaration.hpp"
#include "flotilla/status.hpp"
#include "state/lmdb/catalog.hpp"

namespace flotilla::state {

/// What a caller sends to begin a step, or to give a running one another pace. It needs no declarations.
struct StepCall {
  std::string_view command;
  std::vector<std::string> args;
};
StepCall step_call(const Status::Step& step, std::uint32_t rows_per_second);

/// Returns the arguments that go into the log for those of a StepCall. They have all that the step stores, because a program
/// that replays the entry may have other names for its fields. Error: invalid_argument.
Result<std::vector<std::string>> complete_step_call(const detail::Declarations& program, const Catalog& catalog,
                                                    std::span<const std::string_view> args);

/// If these arguments of an entry begin a step, returns the fingerprint of the program that has made them.
std::optional<std::string_view> program_of_step(std::span<const std::string_view> args);

/// Says in words what an entry does that begins or continues a step; nullopt for any other entry.
std::optional<std::string> step_entry_text(std::string_view command, std::span<const std::string_view> args);

}  // namespace flotilla::state
