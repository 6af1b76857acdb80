// Four generations of a program with the tables `items` and `notes`:
//
//   0  has no declarations
//   1  records both tables, and has an index
//   2  adds a layout, a unique and a multi-valued index, and a version of its command that needs the first two
//   3  adds a partial index, and drops the first index and the notes
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "flotilla/command.hpp"
#include "flotilla/status.hpp"
#include "flotilla/typed.hpp"
#include "ledger.hpp"

namespace flotilla::sim {

inline constexpr unsigned last_generation = 3;
/// The first one with version 2 of the command.
inline constexpr unsigned ranked_generation = 2;
/// Takes the id of an edit. Returns whether it has changed something.
inline constexpr Command<bool(std::uint64_t)> edit_command{"edit"};

/// `ledger` must outlive the commands.
Commands program_of(unsigned generation, Ledger& ledger);
bool is_needed_by_version_2(const Status::Step& step);
/// Returns the effect that a result tells; nullopt if it says that the command did not run, or nothing about that.
std::optional<Ledger::Effect> effect_of(const Result<Bytes>& result);

/// Compares the rows, and what the ready indexes find, with the model. Returns the difference, or an empty string.
std::string difference_to(const Contents& model, const ReadTxn& txn, bool may_lack_notes);
/// Returns what the steps of the last generation should have built or dropped, but have not; or an empty string.
std::string left_undone(const ReadTxn& txn);

}  // namespace flotilla::sim
