// Finds commands that do not do the same each time that they run for a log entry.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "flotilla/command.hpp"
#include "flotilla/error.hpp"
#include "flotilla/types.hpp"
#include "flotilla/write.hpp"
#include "state/apply/observed_commands.hpp"

namespace flotilla::testing {

class Referee {
 public:
  /// Returns the same commands, whose runs are compared from now on. `runner` names the database in messages, as in
  /// "member 1".
  Commands watch(const Commands& commands, const std::string& runner);
  bool ran(Index index) const { return first_runs_.contains(index); }
  /// What the first run for this entry changed. Requires: there was one.
  const std::vector<Write>& writes(Index index) const { return first_runs_.at(index).begin()->second.writes; }
  /// The first difference between two runs, as a `diverged` error.
  const std::optional<Error>& difference() const { return difference_; }

 private:
  struct Run {
    std::string runner;
    std::string command;
    Result<Bytes> result;
    bool threw = false;
    std::vector<Write> writes;
    Bytes timer_arguments;
  };
  static std::string describe(const Run& first, const Run& later);
  void compare(Run run, const state::CommandRun& where);

  /// By the term and the digest before, because members also run entries that they later drop.
  std::map<Index, std::map<std::pair<Term, std::uint64_t>, Run>> first_runs_;
  std::optional<Error> difference_;
};

}  // namespace flotilla::testing
