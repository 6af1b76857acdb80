// Completes the journal of this member from those of the others, and serves them in turn.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "flotilla/status.hpp"
#include "member/driver/context.hpp"

namespace flotilla::journal {
struct Coverage;
}
namespace flotilla::services {
class Records;
}

namespace flotilla::member {

/// Works on one gap at a time. Thread: loop. It outlives the tasks of all executors.
class GapFilling {
 public:
  /// `spooled` runs after each fetched volume.
  GapFilling(const Context& context, const raft::Core& core, std::function<void()> spooled)
      : context_(context), core_(core), spooled_(std::move(spooled)) {}

  /// Also a member without a journal answers, so that the others can tell when events are lost.
  void open_service();
  /// Requires: the member has an archive. `is_agreed`: a majority has confirmed its database.
  void tick(const std::vector<Status::Consumer>& consumers, bool is_agreed);
  /// Whether the member may have got the result of a changed replay, and has yet to ask the others about that.
  bool awaits_lineage() const { return was_fenced_ && lineage_rounds_ > 0; }
  void stop() { has_stopped_ = true; }
  void report(Status::Journal& status) const;

 private:
  struct Attempt {
    Index position;
    Index last;
    bool is_wanted = true;  ///< otherwise, it only finds out whether any member has the entries
    bool is_lost = false;   ///< all members that were asked lack them
    std::vector<MemberInfo> unasked = {};
  };
  struct Retry {
    Duration at{};
    Duration pause{};
  };
  Duration now() const { return context_.platform.loop.now(); }
  journal::Journal& own_journal() const { return *context_.data_dir.journal(); }
  std::vector<MemberInfo> others() const;
  void ask_lineage(std::vector<MemberInfo> unasked, bool is_complete);
  void choose(const journal::Coverage& coverage);
  void ask(const Attempt& attempt);
  void store(Attempt attempt, const SharedBytes& file);
  void rest();

  const Context& context_;
  const raft::Core& core_;
  const std::function<void()> spooled_;
  services::Records* service_ = nullptr;
  std::atomic<bool> has_stopped_ = false;
  bool was_fenced_ = false;
  unsigned lineage_rounds_ = 3;  ///< that are left. Members of release 1.1 never answer
  Duration look_at_{};
  std::map<Index, Retry> retries_;                              ///< for the position before each gap
  Status::Journal covered_{.events_after = Index{UINT64_MAX}};  ///< as of the last look
};

}  // namespace flotilla::member
