// Changes the stored schema for a migration step that begins. What it stores depends only on the log entry and on the
// data.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "flotilla/txn.hpp"
#include "schema/compatibility/retyping.hpp"
#include "schema/migration/rule_steps.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

// The fields of the next two structures are in the log, in this order.

struct StepRequest {
  StepKind kind = StepKind::record;
  std::string table;
  std::string name;  ///< of the index, the layout or the rule; in a move, of the new table
  std::uint32_t rows_per_second = 0;
  std::string key_type = {};  ///< of the table, or of the index
  StoredFormat format = {};
  std::string previous_layout = {};
  bool is_unique = false;
  bool has_one_per_row = false;
  bool only_continues = false;  ///< the caller's program does not declare the step, so it may only resume it
};

/// The rest of what a step stores.
struct StepDetails {
  std::string key_meaning;
  std::string row_meaning;
  std::map<std::string, std::string> index_types;
  std::string moves_to;
  std::set<std::string> sequences;
  bool is_log_structured = false;
  std::optional<StoredRule> rule = {};
  std::optional<Retyping> retyping = {};
  /// Of the references to a table that moves to other keys.
  std::optional<Successors> successors = {};
  std::optional<bool> is_adaptive = {};  ///< true, or missing; see model::Pace
};

/// Puts the step into `table`, which the caller then stores. Returns false if the step is not needed, or not yet
/// possible. If the same step already runs, it returns true and changes nothing. A step without work leaves
/// `table.step` empty. `details` is nullptr without EntryRules::has_step_details. Runs in a command.
[[nodiscard]] Result<bool> set_up_step(WriteTxn& txn, const StepRequest& request, const StepDetails* details,
                                       StoredTable& table);

}  // namespace flotilla::state
