// The two ends of a link on a simulated network. Both record their events.
#pragma once

#include <doctest/doctest.h>

#include "net/links/link.hpp"
#include "net/support.hpp"
#include "net/wire/hello.hpp"

namespace link_test {

using namespace flotilla;
using namespace flotilla::net;
using namespace flotilla::test;
using namespace std::chrono_literals;

inline const ClusterId our_cluster{1, 2};
inline const ClusterId other_cluster{3, 4};

inline Hello hello_of(std::uint64_t node, std::uint64_t incarnation = 1, ClusterId cluster = our_cluster) {
  return {.cluster_id = cluster, .node_id = NodeId{node}, .incarnation = incarnation, .address = "a:1"};
}

/// A member that listens, and the events of its server.
struct Listening {
  Listening(testing::SimNetwork& network, testing::SimScheduler& scheduler, const std::string& name,
            LinkServer::Options options)
      : host(network, scheduler, name), mux(host.loop, host.transport, {}) {
    REQUIRE(mux.listen(name + ":1").has_value());
    LinkServer::Events events{
        .up =
            [this](LinkServer::ConnectionId id, const Hello& remote) {
              ups.emplace_back(id, remote);
              return on_up ? on_up(id, remote) : Result<void>();
            },
        .frame =
            [this](LinkServer::ConnectionId id, ReceivedFrame frame) {
              frames.emplace_back(id, std::string(frame.body.view()));
              if (on_frame) on_frame(id, std::move(frame));
            },
        .down = [this](LinkServer::ConnectionId id, const Error& error) { downs.emplace_back(id, error); },
        .has_data = [this] { return has_data; }};
    server.emplace(host.loop, mux, std::move(options), std::move(events));
  }
  Host host;
  Mux mux;
  std::optional<LinkServer> server;
  bool has_data = true;
  std::function<Result<void>(LinkServer::ConnectionId, const Hello&)> on_up;
  std::function<void(LinkServer::ConnectionId, ReceivedFrame)> on_frame;
  std::vector<std::pair<LinkServer::ConnectionId, Hello>> ups;
  std::vector<std::pair<LinkServer::ConnectionId, std::string>> frames;
  std::vector<std::pair<LinkServer::ConnectionId, Error>> downs;
};

/// A member that dials, and the events of its link.
struct Dialling {
  Dialling(Host& host, Link::Options options) {
    Link::Events events{.up = [this](const Hello& remote) { ups.push_back(remote); },
                        .frame = [this](ReceivedFrame frame) { frames.emplace_back(frame.body.view()); },
                        .down =
                            [this, &host](const Error& error) {
                              downs.push_back(error);
                              down_at.push_back(host.loop.now());
                            }};
    link.emplace(host.loop, host.transport, std::move(options), std::move(events));
  }
  std::optional<Link> link;
  std::vector<Hello> ups;
  std::vector<std::string> frames;
  std::vector<Error> downs;
  std::vector<Duration> down_at;
};

struct World {
  testing::SimScheduler scheduler{7};
  testing::SimNetwork network{scheduler};
  Host near{network, scheduler, "near"};
};

}  // namespace link_test
