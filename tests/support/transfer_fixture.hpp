// Senders and receivers of snapshots on a simulated network.
#pragma once

#include <doctest/doctest.h>

#include <fstream>
#include <map>
#include <optional>

#include "base/codec.hpp"
#include "net/support.hpp"
#include "services/snapshot_receiver.hpp"
#include "services/snapshot_sender.hpp"
#include "services/support.hpp"
#include "support/store_fixture.hpp"

namespace transfer_test {

using namespace flotilla;
using namespace flotilla::services;
using namespace flotilla::test;
using namespace std::chrono_literals;

inline const ClusterId cluster{1, 2};

inline net::Hello hello_of(std::uint64_t node, const Address& address) {
  return {.cluster_id = cluster, .node_id = NodeId{node}, .incarnation = 1, .address = address};
}

struct World {
  testing::SimScheduler scheduler{7};
  testing::SimNetwork network{scheduler};
};

/// A data directory with a database. write() applies entries, the first of which is a configuration.
struct Place {
  TempDir dir;
  state::Directory directory = state::Directory::create(dir.path(), false).value();
  std::unique_ptr<state::Store> store = open_store(directory.path());

  void write(std::uint64_t count, std::size_t bytes = 0) {
    for (std::uint64_t i = 0; i < count; ++i) {
      const Index index = store->applied_index().next();
      raft::Entry entry{.term = Term{2}, .index = index, .type = raft::EntryType::noop};
      if (index == Index{1}) {
        raft::Configuration configuration;
        configuration.members.push_back({NodeId{1}, "sender:1", true});
        entry.type = raft::EntryType::configuration;
        entry.payload = SharedBytes(raft::encode(configuration));
      } else if (bytes > 0) {
        const std::string key = std::to_string(index.value);
        const std::string value(bytes, 'x');
        const std::string_view args[] = {key, value};
        entry.type = raft::EntryType::command;
        entry.payload = state::encode_command({}, 0, "put", args);
      }
      REQUIRE(store->apply({&entry, 1}));
    }
  }
};

struct Sender {
  Host host;
  net::Mux mux;
  testing::SimLoop bulk;
  Place place;
  std::map<NodeId, std::vector<raft::SnapshotMeta>> sent;
  std::map<NodeId, int> failed;
  bool is_damaged = false;
  std::optional<SnapshotSender> sender;

  explicit Sender(World& world, const std::string& name = "sender", std::uint64_t id = 1)
      : host(world.network, world.scheduler, name), mux(host.loop, host.transport, {}), bulk(world.scheduler) {
    sender.emplace(
        context_of(host, mux, hello_of(id, name + ":1")), bulk, *place.store, place.directory,
        SnapshotSender::Options{},
        SnapshotSender::Events{
            .sent = [this](NodeId receiver, const raft::SnapshotMeta& meta) { sent[receiver].push_back(meta); },
            .failed = [this](NodeId receiver) { ++failed[receiver]; },
            .damaged = [this](const Error&) { is_damaged = true; }});
  }
};

struct Receiver {
  Host host;
  testing::SimLoop bulk;
  net::Mux mux;
  Place place;
  Term term{2};
  NodeId leader;  ///< 0 if any member may be the leader
  std::optional<SnapshotReceiver> receiver;

  bool holds_files() const { return std::filesystem::exists(place.directory.incoming()); }

  explicit Receiver(World& world, const std::string& name = "receiver", std::uint64_t bytes_max = 1u << 30)
      : host(world.network, world.scheduler, name), bulk(world.scheduler), mux(host.loop, host.transport, {}) {
    REQUIRE(mux.listen(name + ":1"));
    receiver.emplace(
        context_of(host, mux, hello_of(9, name + ":1")), bulk, place.directory,
        SnapshotReceiver::Options{.bytes_max = bytes_max, .sync = false},
        SnapshotReceiver::Callbacks{.term = [this] { return term; },
                                    .may_be_leader = [this](NodeId id) { return !leader || id == leader; }});
  }
};

using Known = SnapshotSender::Receiver;
inline std::optional<Known> waiting(NodeId) {
  return Known{.needs_snapshot = true};
}
inline std::optional<Known> content(NodeId) {
  return Known{};
}

inline const MemberInfo receiver_member{NodeId{9}, "receiver:1", true};

/// A connection to the receiver over which a test sends single frames.
struct RawSender {
  std::optional<net::Link> link;
  bool up = false;
  int downs = 0;
  std::vector<std::string> answers;

  RawSender(World& world, Host& host, std::uint64_t id) {
    net::Link::Options options{.tag = services::snapshots_tag,
                               .address = "receiver:1",
                               .local = hello_of(id, "raw:1"),
                               .expected = NodeId{9},
                               .log_sink = [](LogLevel, std::string_view) {}};
    link.emplace(
        host.loop, host.transport, std::move(options),
        net::Link::Events{.up = [this](const net::Hello&) { up = true; },
                          .frame = [this](net::ReceivedFrame frame) { answers.emplace_back(frame.body.view()); },
                          .down = [this](const Error&) { ++downs; }});
    REQUIRE(world.scheduler.run_until([&] { return up; }, 10s));
  }
  void begin(std::uint64_t term, std::uint64_t index, std::uint64_t bytes) {
    std::string body;
    Encoder(body).u64(term).u64(index).u64(2).u64(bytes).u64(0).u64(0);
    REQUIRE(link->send(frame_of(1, body)));
  }
  void chunk(std::uint64_t offset, std::size_t bytes) {
    std::string body;
    Encoder(body).u64(offset).raw(std::string(bytes, 'x'));
    REQUIRE(link->send(frame_of(2, body)));
  }
  int state() const { return answers.empty() ? -1 : answers.back().at(0); }
};

}  // namespace transfer_test
