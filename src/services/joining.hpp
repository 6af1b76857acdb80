// A new member joins a cluster by asking any of its members. The leader adds it as a learner. A member of the cluster
// that knows no leader asks in the same way. It then learns whether it was removed, and the leader learns its new
// address. net/PROTOCOL.md#joining
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "flotilla/status.hpp"
#include "services/administration.hpp"

namespace flotilla::services {

struct JoinAnswer {
  std::optional<Error> refused;  ///< nullopt: admitted
  ClusterId cluster_id;
  Address leader;  ///< where to ask instead, if this member refused because it does not lead
};

/// Answers members that ask to join. If the hello `from` names no cluster, the sender may claim the id of another
/// member.
Request join_request(std::function<JoinAnswer(const MemberInfo&, const net::Hello& from)> join);

/// Asks the members at the given addresses, and the leaders that they name, one after the other until it is destroyed.
/// Thread: loop.
class Joiner {
 public:
  struct Options {
    bool as_learner = false;
    std::vector<Address> addresses;
  };
  struct Events {
    std::function<void(const ClusterId&)> admitted;
    std::function<void(std::string)> refused;   ///< the newest answer of each address
    std::function<void(const Error&)> removed;  ///< the cluster has removed this member
  };
  Joiner(const Context& context, Options options, Events events);
  ~Joiner();
  Joiner(const Joiner&) = delete;
  Joiner& operator=(const Joiner&) = delete;

  /// Whether the text for Events::refused has an answer from this address.
  bool was_refused_by(const Address& address) const { return refusals_.contains(address); }

 private:
  void ask(const Address& address);
  void ask_next(Duration delay);
  void receive(const Address& from, const net::ReceivedFrame& frame);
  void refused(const Address& by, std::string why);

  const Context context_;
  const Options options_;
  const Events events_;
  std::map<Address, std::string> refusals_;
  std::size_t next_ = 0;
  unsigned redirects_ = 0;
  Address redirect_;
  std::unique_ptr<net::Link> link_;
  Loop::TimerId timer_ = 0;
};

}  // namespace flotilla::services
