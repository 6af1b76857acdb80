// What a leader must do because the members' programs differ from each other, or from the stored schema.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "flotilla/error.hpp"
#include "state/store.hpp"
#include "state/values/programs.hpp"

namespace flotilla::member {

/// Thread: loop.
class ProgramRollout {
 public:
  ProgramRollout() = default;
  /// `learners` are listed by their sessions. `is_complete`: no member is missing.
  ProgramRollout(const std::vector<const state::Shapes*>& voters,
                 const std::map<std::uint64_t, const state::Shapes*>& learners, bool is_complete);

  /// Whether all members, including learners, are known to run release 1.2 or a later one.
  bool are_all_newer() const { return are_all_newer_; }
  /// Returns unknown_command if the voters and the caller would not all read the arguments of this call in the same way.
  std::optional<Error> refuse(std::string_view command, std::string_view payload) const;
  /// Whether the rules of state::as_strict() can matter for this call. Other calls stay as they are, because a member of release
  /// 1.1 needs a copy of the database to get past a strict one.
  bool wants_strict(std::string_view command, std::string_view payload, const state::Store& store) const;
  /// The indexes that a voter cannot maintain.
  const state::TableParts& unmaintained() const { return unmaintained_; }

 private:
  state::Programs voters_;
  std::map<std::uint64_t, state::Programs> with_learner_;
  state::TableParts unmaintained_;
  bool are_all_newer_ = false;
};

}  // namespace flotilla::member
