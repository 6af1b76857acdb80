// Fills the gaps in this member's journal from the journals of the other members, and answers their requests in turn.
//
// Twice per second, it asks the journal for its gaps (journal/finder.hpp), and picks the first one whose retry is due.
// It then asks one member after the other for the volume after the gap's beginning. For example, for the gap (20, 70],
// member B may return (10, 45]. That is spooled, and B is asked for what follows 45. If B lacks it, C is asked, and its
// volume (45, 90] is truncated at 70. The delay between attempts at the same gap grows up to ten minutes.
//
// Before its first scan, a member asks the others for their lineages, to learn of changed replays that it has not seen.
//
// Invariants:
// - Only one scan, attempt or round of lineage requests runs at a time. `next_scan_at_` is Duration::max() meanwhile.
// - An attempt only asks for entries within its gap, and each answer either advances it or rules out a member.
// - Members only hand out confirmed records.
// - An entry is only reported as lost if this member and all others have said that they lack it. Silence does not
//   count.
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

/// Thread: loop. It outlives the tasks of all executors.
class GapFilling {
 public:
  /// `spooled` runs after each fetched volume.
  GapFilling(const Context& context, const raft::Core& core, std::function<void()> spooled)
      : context_(context), core_(core), spooled_(std::move(spooled)) {}

  /// A member without a journal must answer too, so that the others can tell when events are lost.
  void open_service();
  /// `is_agreed` says whether a majority has confirmed the member's database. Requires: the member has an archive.
  void tick(const std::vector<Status::Consumer>& consumers, bool is_agreed);
  /// Whether the member may have received the result of a changed replay in a snapshot, and has yet to learn of that
  /// fork from the others.
  bool awaits_lineage() const { return was_fenced_ && lineage_rounds_ > 0; }
  void stop() { has_stopped_ = true; }
  void report(Status::Journal& status) const;

 private:
  struct Attempt {
    Index position;                        ///< the next request is for the entries after this one
    Index last;                            ///< the end of the gap
    bool is_wanted = true;                 ///< if false, the attempt only finds out whether any member has the entries
    bool is_lost = false;                  ///< all members that were asked lack them
    std::vector<MemberInfo> unasked = {};  ///< the last one is asked next
  };
  struct Retry {
    Duration at{};
    Duration delay{};
  };
  Duration now() const { return context_.platform.loop.now(); }
  journal::Journal& own_journal() const { return *context_.data_dir.journal(); }
  std::vector<MemberInfo> others() const;
  void ask_lineage(std::vector<MemberInfo> unasked, bool is_complete);
  void choose_gap(const journal::Coverage& coverage);
  void ask(const Attempt& attempt);
  void store(Attempt attempt, const SharedBytes& file);
  void schedule_scan();

  const Context& context_;
  const raft::Core& core_;
  const std::function<void()> spooled_;
  services::Records* service_ = nullptr;
  std::atomic<bool> has_stopped_ = false;
  bool was_fenced_ = false;
  /// How many more rounds may ask for lineages. They are limited because a member may never answer.
  unsigned lineage_rounds_ = 3;
  Duration next_scan_at_{};
  std::map<Index, Retry> retries_;                              ///< by the position before each gap
  Status::Journal covered_{.events_after = Index{UINT64_MAX}};  ///< as of the last scan
};

}  // namespace flotilla::member
