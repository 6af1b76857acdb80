// Members also run entries that never count. This holds back what a command reports to a checker until its run is confirmed.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "flotilla/types.hpp"

namespace flotilla::sim {

class FinalRuns {
 public:
  struct Run {
    Index index;
    Term term;
    std::uint64_t digest_before = 0;

    friend bool operator==(const Run&, const Run&) = default;
  };

  /// Set while a command runs ahead. Any other run is final.
  std::optional<Run> ahead;
  /// Each member has one. It calls confirm() for what that member knows after confirmed().
  std::map<const void*, std::function<void()>> sources;

  /// A command calls this. `report` runs if that run of it turns out to count.
  void when_final(std::function<void()> report) {
    if (!ahead) return report();
    if (ahead->index > confirmed_) {
      waiting_.emplace(ahead->index, std::pair(*ahead, std::move(report)));
    } else if (const auto at = final_.find(ahead->index); at != final_.end() && at->second == *ahead) {
      report();
    }
  }
  /// Asks the members what is confirmed. To be called before a checker judges an answer.
  void catch_up() const {
    for (const auto& [member, source] : sources) source();
  }
  Index confirmed() const { return confirmed_; }
  /// `counts` is false if a decision has failed the entry.
  void confirm(const Run& run, bool counts) {
    confirmed_ = std::max(confirmed_, run.index);
    if (counts) final_.emplace(run.index, run);
    while (!waiting_.empty() && waiting_.begin()->first <= run.index) {
      const auto [ran, report] = std::move(waiting_.extract(waiting_.begin()).mapped());
      if (counts && ran == run) report();
    }
  }

 private:
  Index confirmed_;
  std::map<Index, Run> final_;
  std::multimap<Index, std::pair<Run, std::function<void()>>> waiting_;
};

}  // namespace flotilla::sim
