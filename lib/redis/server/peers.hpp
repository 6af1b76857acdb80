// The Redis servers of the other members: whether they answer, and who listens there. FORMAT.md has the questions.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/client.hpp"
#include "redis/shared/channels.hpp"

namespace flotilla::redis {

/// What the clients of some members listen to, as a number for each name.
using Tally = std::map<std::string, std::uint64_t, std::less<>>;

/// The answers to one question, while they arrive. Thread: any.
struct Poll {
  std::atomic<std::size_t> awaited = 0;
  std::mutex mutex;
  // Guarded by the mutex, as long as answers are awaited:
  Tally sum;
  std::string failure;  ///< why a member that works has not been counted
};

/// Thread: any.
class Peers {
 public:
  /// A member that takes longer to answer counts as down, until it answers again.
  static constexpr std::chrono::seconds patience{1};

  Peers(DB& db, Channels& channels);

  /// This member's own answer. Throws a Refusal.
  Tally answer(const Args& question);
  /// Asks all others that are not down, and rings the mailbox when they have answered.
  std::shared_ptr<Poll> ask(const std::vector<Bytes>& question, const std::shared_ptr<Mailbox>& mailbox);
  /// Follows changes of the members, and asks each whether it works. To be called several times a second.
  void look();
  /// Whether each has answered or missed a first question.
  bool knows_all() const;
  bool is_down(const Address& address) const;

  /// The names under which clients have asked any member for the master.
  std::set<std::string> master_names() const;
  void add_master_name(std::string_view name);

 private:
  struct Health {
    std::atomic<bool> is_known = false;
    std::atomic<bool> is_down = false;
    std::atomic<bool> is_asked = false;
  };
  struct Peer {
    Client client;
    std::shared_ptr<Health> health = std::make_shared<Health>();
  };
  static void send(Peer& peer, const std::vector<Bytes>& question,
                   const std::function<void(const Result<Tally>&)>& done);

  DB& db_;
  Channels& channels_;
  mutable std::mutex names_mutex_;
  std::set<std::string> master_names_{"mymaster"};
  mutable std::mutex mutex_;  // completions do not take it
  std::map<Address, Peer> peers_;
  std::shared_ptr<void> offer_;  // last: it ends before the rest is destroyed
};

}  // namespace flotilla::redis
