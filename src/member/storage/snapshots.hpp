// Sends and installs snapshots when the consensus core requests it. A member that needs entries which the log no longer
// has gets a snapshot. A member that has received one replaces its database with it.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "member/apply/applying.hpp"
#include "member/driver/context.hpp"
#include "member/driver/driver.hpp"
#include "member/report/announcer.hpp"
#include "member/storage/compaction.hpp"
#include "services/service.hpp"
#include "services/snapshot_receiver.hpp"
#include "services/snapshot_sender.hpp"
#include "state/checkpoints/directory.hpp"
#include "state/store.hpp"

namespace flotilla::member {

/// Thread: loop.
class Snapshots {
 public:
  struct Parts {
    Driver& driver;
    Applying& applying;
    Compaction& compaction;
    state::Store& store;
    state::Directory& directory;
    Announcer& announcer;
  };
  using Installed = std::function<void(const Applier::Report&)>;
  /// A member without a port neither sends nor receives snapshots.
  Snapshots(const Context& context, Parts parts, Installed installed);

  void send(NodeId receiver);
  void install(const raft::SnapshotOffer& offer);
  /// Sends a snapshot to a member whose database is wrong, although its log is complete. To be called again as long as
  /// the member asks for it. Does nothing if this database does not include `at_least` yet.
  void heal(NodeId receiver, Index at_least);
  /// Sends no snapshots until this member has installed one, because its own database is wrong.
  void fence();
  /// Replaces the wrong database of this member with a received snapshot, as soon as one is complete. If the log has the
  /// last entry of the snapshot, this waits until that entry is committed and durable. Returns false if this member still
  /// has to ask for a snapshot.
  bool heal_this();
  bool is_installing() const { return receiver_ && receiver_->is_taken(); }
  void tick();
  /// The first entry that the log must keep for members that are receiving a snapshot.
  std::optional<Index> first_needed() const;
  /// Aborts all transfers, so that the log need not be kept for them.
  void stop_sending(const std::string& why);
  /// See SnapshotSender.
  void drop_refused_copy(std::uint64_t bytes_max);
  /// Returns how many snapshots were installed since the start. Thread: any.
  std::uint64_t installed() const { return installed_.load(std::memory_order_relaxed); }
  void report(Status& status) const;

 private:
  std::optional<MemberInfo> find(NodeId receiver) const;
  void sent(NodeId receiver, const raft::SnapshotMeta& meta);
  bool take_and_install();
  void installed(const state::Applied& received, Result<Applier::Report> progress);
  std::optional<services::SnapshotSender::Receiver> receiver_of(NodeId id) const;

  const Context& context_;
  const Parts parts_;
  const Installed on_installed_;
  // Both are nullptr without a port, and once this member has stopped.
  services::SnapshotSender* sender_ = nullptr;
  services::SnapshotReceiver* receiver_ = nullptr;
  std::atomic<std::uint64_t> installed_ = 0;
  std::map<NodeId, Duration> healing_;  ///< when these members last asked to be healed
  std::uint64_t sent_ = 0;
  RareLine failures_;
  bool fenced_ = false;
};

}  // namespace flotilla::member
