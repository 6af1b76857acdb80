// Counts the calls for which this member has differed from the others. The mistake stays in the program, so the counts last
// until a voter runs a new build, also across restarts. state/FORMAT.md#differences
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "flotilla/status.hpp"
#include "member/driver/context.hpp"
#include "raft/core.hpp"

namespace flotilla::member {

/// Thread: loop.
class Differences {
 public:
  Differences(const Context& context, const raft::Core& core);

  /// Each returns false, and counts nothing, if this entry or this decision has been counted before.
  bool outvoted(Index entry, std::string_view command);
  bool failed(Index decision, std::string_view command, std::uint64_t calls);
  /// How many of those have returned true since the start.
  std::uint64_t news() const { return news_; }
  /// The command of the last one.
  const std::string& newest() const { return newest_; }
  /// Forgets the counts if the voters run other builds, and stores them if they have changed.
  void tick();
  void report(Status& status) const;

 private:
  Status::DifferingCommand& counts_of(std::string_view command);
  void follow_builds();

  const Context& context_;
  const raft::Core& core_;
  std::map<std::string, Status::DifferingCommand, std::less<>> commands_;
  std::uint64_t builds_ = 0;  ///< a hash of those that the voters ran
  Index last_outvoted_;
  Index last_decision_;
  std::shared_ptr<const state::Nodes> nodes_;  ///< as of the last tick
  std::uint64_t news_ = 0;
  std::string newest_;
  bool is_stored_ = true;
};

}  // namespace flotilla::member
