// Reacts to a lack of space. Writes that wait are tried again, and a leader that must refuse commands transfers its
// leadership to a member that may have more space. A leader also refuses commands while followers with full disks keep
// it from committing.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "base/executor.hpp"
#include "flotilla/options.hpp"
#include "member/apply/applier.hpp"
#include "member/driver/driver.hpp"
#include "member/leader/leadership.hpp"
#include "member/report/announcer.hpp"
#include "member/storage/checkpoints.hpp"
#include "member/storage/space.hpp"

namespace flotilla::member {

/// Thread: loop.
class SpaceWatch {
 public:
  struct Parts {
    const Loop& loop;
    Driver& driver;
    Applier& applier;
    Checkpoints& checkpoints;
    Leadership& leadership;
    Space& space;
    Announcer& announcer;
  };
  SpaceWatch(Parts parts, const Options& options) : parts_(parts), options_(options) {}

  /// The log or the database waits for space because of `why`, or, with nullopt, can be written again.
  void full(Space::Writer writer, const std::optional<Error>& why);
  void tick();
  bool is_disk_full() const { return reported_ == Errc::disk_full; }

 private:
  const Parts parts_;
  const Options& options_;
  void report_refusal(Duration now);
  std::optional<Error> blocked_by_others(Duration now);
  void refuses(const Error& why, std::string text);
  void tell(MemberEvent event, bool logs);
  std::optional<Errc> reported_;     ///< the refusal that the application knows
  bool reported_as_leader_ = false;  ///< whether commands were refused then
  RareLine lines_;                   ///< a disk that is just about full may cause refusals forever
  bool is_logged_ = false;           ///< whether the log has a line about the present refusal
  Duration refused_at_{};            ///< when a refusal was last in force
  Duration transferred_at_{};        ///< when this member last tried a transfer or had no reason for one
  Duration transfer_pause_{};
  std::pair<Index, Duration> progress_;  ///< the commit index, and when it last rose or had nothing to wait for
};

}  // namespace flotilla::member
