// The rules by which one log entry is applied.
#pragma once

#include <cstdint>
#include <optional>

namespace flotilla::state {

/// An entry must have the same effects whenever it runs, so it keeps the rules of the release that logged it. All of these hold
/// for new entries. state/earlier/rules.hpp says which ones an older entry lacks.
struct EntryRules {
  bool seeds_random_with_time = true;
  bool limits_writes = true;        ///< see command_write_bytes_max
  bool limits_kept_results = true;  ///< a session does not keep a large result
  bool classifies_errors = true;  ///< a command cannot return every code, and a write that was not allowed has priority
  bool guards_redis_tables = true;  ///< from the standard commands

  bool has_step_details = true;        ///< an entry that begins a step has StepDetails
  bool records_consumer_start = true;  ///< see creation_index_of()
  bool has_token_secrets = true;       ///< a token can expire, rotate and issue sign-ins
  bool evicts_first_to_expire = true;  ///< otherwise, a user with too many sign-ins loses the oldest
  bool is_strict = true;               ///< FORMAT.md#strict-calls

  bool retries_not_ready = true;  ///< a request id is not used up by model::NotReady
  bool keeps_failed_timers = true;
  bool refuses_crashing_inputs = true;
  bool refuses_lost_values = true;  ///< a write fails if the stored layout cannot hold its row
  bool awaits_retyping = true;      ///< an empty table cannot be used until it has its new types
  bool has_findings = true;         ///< FORMAT.md#findings
  bool has_opaque_cursors = true;   ///< otherwise, the cursor of a page is its next key
  bool limits_cascades = true;
  bool counts_removed_rows = true;  ///< in the result of a correction, which may be a dry run
  bool stages_imports = true;
  bool remembers_moves = true;      ///< a table that has moved keeps its new name, and refuses writes
  bool keeps_failed_rules = true;   ///< a rule that old rows break counts them, and judges new rows
  bool replaces_references = true;  ///< a move to other keys may have StepDetails::successors

  bool holds_unenforced_writes = true;  ///< otherwise, only if all voters have asked for that
  bool refuses_all_lost_values = true;  ///< also those of a layout with functions
  bool lists_offenders =
      true;  ///< a unique index keeps its duplicates, an adoption counts its misfits, and failures stay
  bool needs_registered_sequences = true;
  bool checks_selections = true;  ///< a bound or a cursor must belong to its selection
  bool refuses_narrowed_numbers = true;
  bool refuses_unordered_elements = true;  ///< of a Redis sorted set
  bool needs_name_edits = true;            ///< otherwise, a new name in an old position is a rename
  bool judges_final_state = true;     ///< otherwise, a commit cascades and checks unique keys after each of its writes
  bool passes_failed_commits = true;  ///< a rerun of a transaction goes on where an earlier one has failed
  bool limits_reads = true;           ///< see ReadBudget
  bool suspends_commands = true;
  bool pads_timers = true;      ///< the arguments of a timer get the defaults of fields that were appended since
  bool awaits_widening = true;  ///< no row is stored while only some voters have a wider number in it
  bool follows_load = true;     ///< a step without a fixed rate has a Pacer
  bool checks_topics = true;    ///< a typed topic takes no bytes

  /// A number of rows per second that stands for an adaptive pace. New entries have StepDetails::is_adaptive instead.
  std::optional<std::uint32_t> adaptive_number = {};
};

}  // namespace flotilla::state
