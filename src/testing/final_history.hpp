// Checks that the results which callers got belong to the history that the members end up with. If a command behaves differently
// between members, several histories compete. Their digests tell which run of each entry belongs to the one that has won.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/command.hpp"
#include "flotilla/db.hpp"
#include "testing/machine.hpp"

namespace flotilla::testing {

class FinalHistory {
 public:
  /// Returns the same commands, whose runs on this machine are recorded. To be called for each start.
  Commands watch(const Commands& commands, const Machine& machine);
  /// Finds out which digests the machine's runs have led to. To be called after each event, because the next batch replaces them.
  void collect_votes(const Machine& machine);
  /// Returns a completion that also records the result of this call.
  Completion noting_answer(std::string_view command, std::span<const std::string_view> args,
                           std::string_view request_id, Completion done);
  /// Returns `diverged` unless each successful call has a run of its own, with its result, in the history that leads to `last`.
  Result<void> check(const ReadTxn& last);

 private:
  /// A successful call, or a successful run of its command.
  struct Success {
    std::string command;
    std::vector<Bytes> args;
    Bytes result;

    friend auto operator<=>(const Success&, const Success&) = default;
  };
  /// The state after an entry.
  struct State {
    std::uint64_t digest_before = 0;
    std::set<Success> runs;  ///< several if only their results differ
  };
  using Runs = std::map<Index, Success>;

  std::map<const Machine*, Runs> unvoted_;                  ///< the runs of the current event
  std::map<const Machine*, DigestAt> collected_;            ///< the base of the votes that were collected last
  std::map<Index, std::set<Success>> runs_;                 ///< of all members
  std::map<Index, std::map<std::uint64_t, State>> states_;  ///< by entry and digest
  std::map<Success, std::size_t> answers_;                  ///< how many calls have got each
  std::set<std::pair<std::string, Success>> answered_requests_;
};

}  // namespace flotilla::testing
