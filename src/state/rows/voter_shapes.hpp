// Gives a typed command the same result on all members, even if their programs declare different parameters for it.
//
// The shapes that the voters have recorded decide whether a call runs. They are part of the database, so all members
// agree on them at each entry.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "flotilla/command.hpp"
#include "flotilla/options.hpp"
#include "state/rows/sessions.hpp"
#include "state/rows/voter_signatures.hpp"
#include "state/values/applied.hpp"
#include "state/values/entry_rules.hpp"
#include "state/values/payload.hpp"
#include "state/values/programs.hpp"
#include "state/values/shape.hpp"

namespace flotilla::state {

/// Thread: apply.
class VoterShapes {
 public:
  /// `program` must live as long as this.
  VoterShapes(const Commands& program, std::shared_ptr<const ProgramNotes> own, LogSink log_sink)
      : program_(program), own_notes_(std::move(own)), log_sink_(std::move(log_sink)), signatures_(program) {}

  /// Cheap if neither the configuration nor the recorded shapes have changed.
  void update(const Sessions& sessions, const Applied& applied);

  /// Returns the result of a call that must not run: unknown_command if only some voters can decode its arguments, and
  /// the usual invalid_argument if none can. Returns nullopt if running the command gives the right result.
  /// Fails with unknown_command if all voters can decode the arguments, but this program cannot, or would misread them.
  Result<std::optional<Error>> refuse(const CommandPayload& call, unsigned version, Index entry,
                                      const EntryRules& rules) const;
  const Programs& programs() const noexcept { return programs_; }
  const VoterSignatures& signatures() const noexcept { return signatures_; }

 private:
  struct Differing {
    std::optional<Shape> own;  ///< nullopt if the command is not typed here
    std::vector<std::pair<NodeId, Shape>> voters;
  };

  void warn_of_platforms();
  void warn_of_interpreters(const std::vector<const Shapes*>& voters);

  const Commands& program_;
  const std::shared_ptr<const ProgramNotes> own_notes_;
  const LogSink log_sink_;
  VoterSignatures signatures_;
  bool has_warned_ = false;
  std::set<std::string> interpreters_;  ///< of the voters
  Programs programs_;
  std::shared_ptr<const void> nodes_version_;
  Index configuration_index_;
  std::map<std::string, Differing>
      differing_;  ///< by label; empty unless a voter has other parameters than this program
};

}  // namespace flotilla::state
