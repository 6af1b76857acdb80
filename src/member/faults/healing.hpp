// Takes this member out of service while its database is damaged or wrong. Replaces the database with a copy from the leader
// then, and also if the records that it needs are gone (docs/design.md, "Agreement"). The log and the core go on.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/executor.hpp"
#include "flotilla/options.hpp"
#include "member/apply/applier.hpp"
#include "member/apply/confirming.hpp"
#include "member/apply/fenced_members.hpp"
#include "member/driver/driver.hpp"
#include "member/leader/leadership.hpp"
#include "member/storage/compaction.hpp"
#include "member/storage/snapshots.hpp"
#include "state/store.hpp"

namespace flotilla::member {

/// Thread: loop.
class Healing {
 public:
  struct Parts {
    Loop& loop;
    Executor& bulk;
    Driver& driver;
    FencedMembers& fenced;
    Confirming& confirming;
    Applier& applier;
    Compaction& compaction;
    Leadership& leadership;
    Snapshots& snapshots;
    state::Store& store;
    Peers& peers;
  };
  Healing(Parts parts, const Options& options) : parts_(parts), options_(options) {}

  /// Fences this member because of `why`: diverged or unknown_command. The copy has to include `at_least`.
  /// If a majority has `outvoted` its data, a restart does not end the fence.
  void begin(const Error& why, Index at_least, bool outvoted = false);
  /// Begins healing because the database is damaged, if there is another voter. If all voters are damaged, none serves
  /// any more, because a later repair could undo the commands that it has acknowledged.
  void replace_damaged(const Error& damage);
  /// Fences this member if it is damaged or differs from a majority. While it is fenced, asks for a copy and installs it.
  void tick();
  /// A snapshot that ends at this entry was installed. If this member was fenced, it serves again.
  void end(const DigestAt& copy);
  /// Why this member is fenced; nullopt if it is not.
  const std::optional<Error>& reason() const { return reason_; }
  /// Like reason(), but also returns the damage of an only voter, which is not fenced. Damage has the code `damaged`.
  std::optional<Error> trouble() const;
  /// Whether the log must not be trimmed. If no voter can repair this member, its log is what rebuilds the data.
  bool needs_log() const;
  /// Cancels the work on the bulk executor.
  void stop() { verification_.reset(); }

 private:
  /// Verifies the checksums after this member has differed from others, because a damaged value may be the cause.
  void verify_after_difference();
  void replace_database();
  void transfer_leadership();

  const Parts parts_;
  const Options& options_;
  std::optional<Error> reason_;
  Index at_least_;
  Duration ask_at_{};
  std::optional<Duration> asked_at_;
  Index confirmed_;          ///< as of the last tick
  Duration confirmed_at_{};  ///< when the cluster last waited for no vote
  Duration transferred_at_{};
  std::optional<Duration> healed_at_;
  Duration pause_{};  ///< before the first request of this healing
  std::optional<Error> damage_;
  std::shared_ptr<const bool> verification_;  ///< releasing it cancels the verification
  std::uint64_t verified_differences_ = 0;
  Duration verify_at_{};
};

}  // namespace flotilla::member
