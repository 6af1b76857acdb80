#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/executor.hpp"
#include "flotilla/status.hpp"
#include "services/snapshots.hpp"
#include "state/checkpoints/directory.hpp"
#include "state/copies/snapshot.hpp"
#include "state/store.hpp"

namespace flotilla::services {

/// Sends snapshots. Followers that need one at the same time share one copy. Thread: loop.
class SnapshotSender final : public Service {
 public:
  struct Options {
    std::uint64_t reserve_bytes = 0;  ///< disk space that must stay free
  };
  struct Events {
    /// `receiver` has the complete snapshot, verified and durable.
    std::function<void(NodeId receiver, const raft::SnapshotMeta&)> sent;
    std::function<void(NodeId receiver)> failed;
    /// The database of this member is damaged, so no receiver accepts a copy of it.
    std::function<void(const Error&)> damaged = [](const Error&) {};
  };
  /// `worker` runs the slow work: making the copy and reading it.
  SnapshotSender(const Context& context, Executor& worker, state::Store& store, const state::Directory& directory,
                 Options options, Events events);
  ~SnapshotSender() override;

  void set_local(const net::Hello& local) override {
    FLOTILLA_ASSERT_ON(loop_);
    context_.local = local;
  }
  /// Starts a transfer to `receiver`, in place of one in progress. After failures, it waits before it connects. `term`
  /// is the term of this leader. The copy, which may be one that was made earlier, includes the entry `at_least`.
  void send(const MemberInfo& receiver, Term term, Index at_least);
  /// What the consensus core knows about a receiver.
  struct Receiver {
    bool needs_snapshot = false;
    bool lags = false;  ///< needs entries that are in the log only because of the transfer
    Index matched;
  };
  /// Starts transfers that are due, and ends those that are no longer needed or make no progress. A transfer lasts
  /// until its receiver no longer lags, so that the log still has the entries after the snapshot. `receiver_of` returns
  /// nullopt for an id that this leader does not replicate to.
  void tick(const std::function<std::optional<Receiver>(NodeId)>& receiver_of);
  /// The first entry that must stay in the log for the receivers; nullopt if there are none. For a new transfer it is
  /// the last entry of the snapshot, because replication continues from there and needs its term.
  std::optional<Index> first_needed() const;
  /// Aborts all transfers, for example because the log that is kept for them has become too large. Later ones get
  /// another copy.
  void end_all(const std::string& why);
  /// Gives up a copy of at most this size if a receiver has refused it, so that it no longer keeps the log from being trimmed.
  void drop_refused_copy(std::uint64_t bytes_max);
  /// See MemberProgress::snapshot_failure.
  std::string last_failure(NodeId receiver) const;
  /// Adds the transfers that are in progress.
  void report(std::vector<SnapshotTransfer>& transfers) const;
  /// Whether a transfer to this member is in progress.
  bool sends_to(NodeId receiver) const;
  bool idle() const {
    FLOTILLA_ASSERT_ON(loop_);
    return transfers_.empty();
  }

 private:
  struct Transfer;
  using Copy = std::shared_ptr<const state::SnapshotCopy>;

  void connect(const std::shared_ptr<Transfer>& transfer);
  void connected(const std::shared_ptr<Transfer>& transfer);
  bool is_needlessly_large(const state::SnapshotCopy& copy, NodeId receiver) const;
  void copy_for(const Transfer& transfer);
  void make_copy();
  void copied(Result<Copy> copy);
  void verify(Copy copy);
  void discard(const Copy& copy, const std::string& why);
  bool is_newest_used() const;
  void begin(Transfer& transfer);
  bool is_news(NodeId receiver) const;
  void receive(const std::shared_ptr<Transfer>& transfer, const net::ReceivedFrame& frame);
  void pump(const std::shared_ptr<Transfer>& transfer);
  void send_chunk(Transfer& transfer, std::uint64_t offset, Result<std::string> bytes);
  void end(NodeId receiver, const std::string& why, bool was_refused = false);
  void let_go(std::shared_ptr<Transfer> transfer);
  void keep(Copy copy);

  Context context_;
  Loop& loop_;
  Executor& worker_;
  state::Store& store_;
  const state::Directory& directory_;
  const Options options_;
  Events events_;
  std::map<NodeId, std::shared_ptr<Transfer>> transfers_;
  Copy newest_;  ///< kept for a minute, because the next receiver may be able to use it
  std::weak_ptr<const state::SnapshotCopy> verified_;
  Duration newest_used_at_{};
  struct Failures {
    unsigned count = 0;  ///< in a row
    std::string last;
    bool was_refused = false;  ///< the receiver itself has ended the last attempt
  };
  std::map<NodeId, Failures> failures_;
  std::uint64_t copies_ = 0;
  bool copying_ = false;
  bool outdated_ = false;  ///< no transfer may use the copy that is being made
  const std::shared_ptr<const bool> alive_ = std::make_shared<const bool>(true);
};

}  // namespace flotilla::services
