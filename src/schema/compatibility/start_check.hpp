// Checks a program against all rows before it uses them: its pending layouts and keys must lose nothing, and its
// indexes and rules must give the stored results. From then on its own writes keep that so, and a build needs this
// proof only once on each member.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "flotilla/txn.hpp"
#include "schema/compatibility/pass_progress.hpp"
#include "state/values/logged_findings.hpp"

namespace flotilla::state {

/// What is known about the programs that have written the data.
struct Provenance {
  bool is_same_build = false;  ///< this build has verified the data before, and no other has written it since
  /// Some program has used the data without verifying it, so a difference need not be the fault of this one.
  bool is_inherited = false;
  bool is_deployed = false;  ///< a member has already run a program with these tables
  /// The layouts that members found to lose data at their last start. Commands may have overwritten those rows since.
  TableParts were_losing = {};
};

/// What check_program() has found, but that does not prevent a start.
struct Tolerated {
  TableParts unmaintained;            ///< dropped indexes whose stored keys the program cannot compute
  TableParts losing;                  ///< see ProgramNotes
  std::vector<std::string> warnings;  ///< mostly about other indexes and rules, which are in doubt from now on
  bool has_inherited = false;         ///< some would have prevented the start, but for Provenance::is_inherited
};

struct CheckSettings {
  bool accepts_changes;  ///< see Options::accept_changed_schema
  const LogSink& log;
  PassProgress& progress;
};

/// Returns how many rows check_program() reads for a new build.
std::uint64_t rows_to_check(const ReadTxn& txn, const detail::Declarations& program);
/// Errors: version_unsupported; damaged, if that is why something differs; shutting_down, if it was cancelled.
[[nodiscard]] Result<Tolerated> check_program(const ReadTxn& txn, const detail::Declarations& program,
                                              const Provenance& provenance, const CheckSettings& settings);

}  // namespace flotilla::state
