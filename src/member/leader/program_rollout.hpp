// Decides how a leader treats a call during a rolling upgrade, while the members' programs differ from each other.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "flotilla/error.hpp"
#include "state/values/programs.hpp"

namespace flotilla::member {

/// Thread: loop.
class ProgramRollout {
 public:
  ProgramRollout() = default;
  /// The keys of `learners` are their sessions.
  ProgramRollout(const std::vector<const state::Shapes*>& voters,
                 const std::map<std::uint64_t, const state::Shapes*>& learners);

  /// Returns unknown_command if the voters and the caller would not all read the arguments of this call in the same
  /// way.
  std::optional<Error> refuse(std::string_view command, std::string_view payload) const;
  /// Whether the voters' parameters of this command differ only by added fields.
  bool converts(std::string_view command) const {
    const auto* const dispute = voters_.dispute(command);
    return dispute != nullptr && dispute->converts;
  }
  /// The indexes that a voter cannot maintain.
  const state::TableParts& unmaintained() const { return unmaintained_; }

 private:
  state::Programs voters_;
  /// For the session of each learner whose program differs from all voters': the programs of the voters and that
  /// learner.
  std::map<std::uint64_t, state::Programs> with_learner_;
  state::TableParts unmaintained_;
};

}  // namespace flotilla::member
