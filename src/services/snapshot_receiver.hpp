#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/executor.hpp"
#include "base/rare_line.hpp"
#include "flotilla/status.hpp"
#include "services/snapshots.hpp"
#include "state/checkpoints/directory.hpp"
#include "state/copies/snapshot.hpp"
#include "state/store.hpp"

namespace flotilla::services {

/// Receives one snapshot at a time. A later sender replaces it, unless its term is older. Thread: loop.
class SnapshotReceiver final : public Service {
 public:
  struct Options {
    std::uint64_t bytes_max = 0;
    std::uint64_t reserve_bytes = 0;  ///< disk space that must stay free
    bool sync = true;
  };
  struct Callbacks {
    std::function<Term()> term;                 ///< the current term of this member
    std::function<bool(NodeId)> may_be_leader;  ///< as far as this member knows
  };
  SnapshotReceiver(const Context& context, Executor& worker, const state::Directory& directory, Options options,
                   Callbacks callbacks);
  ~SnapshotReceiver() override;

  void set_local(const net::Hello& local) override { server_.set_local(local); }
  /// Takes the received snapshot if it is complete and includes `index`. New ones are refused until release().
  std::optional<state::Applied> take(Index index);
  /// The last entry of a complete snapshot that was not taken yet.
  std::optional<Index> complete() const { return complete_ ? std::optional(complete_->applied.index) : std::nullopt; }
  /// Adds the snapshot that is arriving, if any.
  void report(std::vector<SnapshotTransfer>& transfers) const;
  /// Returns an error while the leader offers a snapshot that ends after `applied`, and the disk has no room for it.
  std::optional<Error> no_room(Index applied) const {
    return no_room_ && applied < no_room_->index ? std::optional(no_room_->why) : std::nullopt;
  }
  /// Whether a snapshot is arriving or being installed.
  bool busy() const { return receives() || taken_; }
  /// Whether nothing has come for a while. The sender may have given up, and the end of its connection may never arrive.
  bool has_stalled() const;
  bool is_taken() const { return taken_; }
  void release() {
    FLOTILLA_ASSERT_ON(loop_);
    taken_ = false;
  }
  /// Tells the sender that this member's disk is still at work, and removes a complete snapshot that was not taken
  /// within a minute.
  void tick();

 private:
  using ConnectionId = net::LinkServer::ConnectionId;
  struct Arriving;
  struct Complete {
    state::Applied applied;
    Duration at{};
  };
  struct NoRoom {
    Error why;
    Index index;
    Duration at{};
  };
  enum class State : std::uint8_t { going_on, complete, refused };

  void receive(ConnectionId connection, net::ReceivedFrame frame);
  void begin(ConnectionId connection, std::string_view body);
  bool receives() const;
  void lose();
  void go_on(ConnectionId connection, Term term);
  void take_chunk(ConnectionId connection, const net::ReceivedFrame& frame);
  void written(const std::shared_ptr<Arriving>& arriving, Result<std::uint64_t> written);
  void finish(const std::shared_ptr<Arriving>& arriving);
  void finished(const std::shared_ptr<Arriving>& arriving, Result<state::Applied> applied);
  void report_progress();
  void answer(ConnectionId connection, State state, std::uint64_t written, std::string_view message);
  void refuse(ConnectionId connection, std::string_view message);
  void abandon();
  void remove_files();

  const Context context_;
  Loop& loop_;
  Executor& worker_;
  const state::Directory& directory_;
  const Options options_;
  const Callbacks callbacks_;
  std::map<ConnectionId, NodeId> senders_;
  std::shared_ptr<Arriving> arriving_;
  std::optional<Complete> complete_;
  bool taken_ = false;
  std::optional<NoRoom> no_room_;
  RareLine arrivals_;
  RareLine resumptions_;
  RareLine failures_;
  net::LinkServer server_;
  const std::shared_ptr<const bool> alive_ = std::make_shared<const bool>(true);
};

}  // namespace flotilla::services
