// The services of a member get arbitrary frames from another member, in virtual time: as requests, and as answers to
// what the member has asked. The first byte of the input selects the service, and its frames follow: type, length of two
// bytes, and body.
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/codec.hpp"
#include "fuzz/seeds.hpp"
#include "net/support.hpp"
#include "services/change.hpp"
#include "services/consensus.hpp"
#include "services/forwarding.hpp"
#include "services/joining.hpp"
#include "services/presence.hpp"
#include "services/raft_message.hpp"
#include "services/snapshot_receiver.hpp"
#include "services/snapshot_sender.hpp"
#include "services/support.hpp"
#include "state/values/payload.hpp"

using namespace flotilla;
using namespace flotilla::services;
using namespace flotilla::test;
using namespace std::chrono_literals;

namespace {

void check(bool holds) {
  if (!holds) std::abort();
}

const std::filesystem::path scratch = "/dev/shm/flotilla-fuzz-" + std::to_string(::getpid());
const net::Hello member{.cluster_id = {1, 2}, .node_id = NodeId{1}, .incarnation = 1, .address = "member:1"};
const net::Hello stranger{
    .cluster_id = {1, 2}, .node_id = NodeId{2}, .incarnation = 3, .address = "stranger:1", .session = 9};

/// Frames that stand for the correct snapshot: its begin, and its next chunk.
constexpr std::uint8_t honest_begin = 0x81;
constexpr std::uint8_t honest_chunk = 0x82;

struct Disk {
  Disk() {
    std::filesystem::remove_all(scratch);
    std::filesystem::create_directories(scratch);
    std::atexit([] { std::filesystem::remove_all(scratch); });
    directory.emplace(state::Directory::create(scratch, false).value());
    store = state::Store::open({.directory = directory->path(), .map_size = 16u << 20, .sync = false, .log_sink = {}},
                               Commands())
                .value();
    raft::Configuration configuration;
    configuration.members = {{member.node_id, member.address, true}};
    const raft::Entry first{.term = Term{1},
                            .index = Index{1},
                            .type = raft::EntryType::configuration,
                            .time = 5,
                            .payload = SharedBytes(raft::encode(configuration))};
    check(store->apply({&first, 1}).has_value());
    copy.emplace(store->disk().copy(scratch / "copy").value());
  }
  std::optional<state::Directory> directory;
  std::unique_ptr<state::Store> store;
  std::optional<state::SnapshotCopy> copy;
};

Disk& disk() {
  static Disk one;
  return one;
}

class World {
 public:
  explicit World(Decoder& in) : in_(in) {
    check(mux_.listen(member.address) && strangers_mux_.listen(stranger.address));
    context_.log_sink = [](LogLevel, std::string_view) {};
  }

  /// Opens a service, and lets the other member send it all frames.
  template <class S, class... Arguments>
  void request(Tag tag, Arguments&&... arguments) {
    S service(context_, std::forward<Arguments>(arguments)...);
    Context context = context_of(stranger_, strangers_mux_, stranger);
    context.log_sink = context_.log_sink;
    std::unique_ptr<net::Link> link;
    const auto send = [&](const net::Hello&) {
      while (auto frame = next()) link->send(std::move(*frame));
    };
    link = dial(context, tag, member.address, member.node_id,
                {.up = send, .frame = [](const net::ReceivedFrame&) {}, .down = [](const Error&) {}});
    scheduler_.run_for(300ms);
    link.reset();
    scheduler_.run_for(10ms);
  }

  /// Lets the other member send a frame for each frame that it gets, and one at the beginning.
  template <class Ask>
  void answer(Tag tag, Ask&& ask) {
    std::unique_ptr<net::LinkServer> server;
    const auto send = [&](net::LinkServer::ConnectionId to) {
      if (auto frame = next()) server->send(to, std::move(*frame));
    };
    server = std::make_unique<net::LinkServer>(
        stranger_.loop, strangers_mux_,
        net::LinkServer::Options{.tag = tag, .local = stranger, .admit_unknown_cluster = true},
        net::LinkServer::Events{.up = [&](auto from, const net::Hello&) -> Result<void> {
                                  send(from);
                                  return {};
                                },
                                .frame = [&](auto from, const net::ReceivedFrame&) { send(from); },
                                .down = [](auto, const Error&) {}});
    const auto asking = ask(context_);
    scheduler_.run_until([&] { return in_.remaining() == 0; }, 3s);
    scheduler_.run_for(10ms);
  }

  SnapshotReceiver::Callbacks receiver_callbacks() {
    return {.term = [] { return Term{2}; }, .may_be_leader = [](NodeId) { return true; }};
  }
  Executor& bulk() { return bulk_; }

 private:
  std::optional<net::Frame> next() {
    const std::uint8_t type = in_.u8();
    const std::string_view body = in_.raw(std::min<std::size_t>(in_.u16(), in_.remaining()));
    if (!in_.ok()) return std::nullopt;
    const state::SnapshotCopy& copy = *disk().copy;
    std::string honest;
    if (type == honest_begin) {
      Encoder(honest).u64(3).u64(1).u64(1).u64(copy.bytes()).u64(copy.hash().high).u64(copy.hash().low);
      return net::to_frame(snapshot_begin_frame, std::move(honest));
    }
    if (type == honest_chunk) {
      Encoder(honest).u64(offset_).raw(copy.read(offset_, 16u << 10).value());
      offset_ += 16u << 10;
      return net::to_frame(snapshot_chunk_frame, std::move(honest));
    }
    return frame_of(type, std::string(body));
  }

  Decoder& in_;
  std::uint64_t offset_ = 0;
  testing::SimScheduler scheduler_;
  testing::SimNetwork network_{scheduler_};
  Host member_{network_, scheduler_, "member"};
  Host stranger_{network_, scheduler_, "stranger"};
  testing::SimLoop bulk_{scheduler_};
  net::Mux mux_{member_.loop, member_.transport, {}};
  net::Mux strangers_mux_{stranger_.loop, stranger_.transport, {}};
  Context context_ = context_of(member_, mux_, member);
};

std::vector<Request> requests() {
  return {join_request([](const MemberInfo& joining, const net::Hello& from) -> JoinAnswer {
            check(joining.id == from.node_id && !joining.address.empty());
            return {std::nullopt, member.cluster_id, {}};
          }),
          change_request([](const Change& change) -> ChangeAnswer {
            check(decode_change(encode(change)) == change);
            return {ChangeAnswer::Verdict::done, {}, Error(Errc::overloaded)};
          }),
          presence_request([](const net::Hello&) { return Presence{.id = member.node_id}; })};
}

std::vector<Refusal> take(const std::vector<ForwardedCall>& calls) {
  std::vector<Refusal> refusals;
  for (const ForwardedCall& call : calls) {
    if (call.type == raft::EntryType::session) {
      check(state::decode_session(call.payload.view()).value().node_id == stranger.node_id);
    } else {
      check(call.type == raft::EntryType::command);
    }
    if (call.sequence % 2 == 1) refusals.push_back({call.sequence, call.attempt, Errc::not_leader, "no"});
  }
  return refusals;
}

Consensus::Events consensus_events() {
  return {
      .message =
          [](const raft::Message& message) { check(message.from == stranger.node_id && message.to == member.node_id); },
      .clock = [](NodeId, std::uint64_t) {},
      .copy_wanted = [](NodeId, Index) {},
      .shortage = [](NodeId, std::optional<Errc>) {},
      .fenced = [](NodeId, bool) {},
      .unreachable = [](NodeId, bool) {},
      .refuse = [](const net::Hello&) { return std::nullopt; },
      .rolled_back = [](const Error&) {}};
}

void read_presence(std::string_view body) {
  const auto presence = decode_presence(NodeId{1}, body);
  if (!presence) return;
  check(presence_to_frame(*presence).parts.front().view() == body);
}

void run(std::uint8_t what, Decoder& in) {
  if (what == 0) return read_presence(in.rest());
  if (what == 1) {
    static_cast<void>(decode_change_answer({change_answer_frame, SharedBytes(std::string(in.rest()))}));
    return;
  }
  World world(in);
  const Forwarding::Events forwarding{
      .calls = take, .refused = [](const std::vector<Refusal>&) {}, .link = [](bool) {}};
  switch (what) {
    case 2:
      return world.request<Consensus>(consensus_tag, Consensus::Options{.wall_clock = [] { return 1u; }},
                                      consensus_events());
    case 3: return world.request<Forwarding>(forwarding_tag, forwarding);
    case 4: return world.request<Administration>(administration_tag, requests());
    case 5:
      return world.request<SnapshotReceiver>(snapshots_tag, world.bulk(), *disk().directory,
                                             SnapshotReceiver::Options{.bytes_max = 1u << 20, .sync = false},
                                             world.receiver_callbacks());
    case 6:
      return world.answer(administration_tag, [](const Context& context) {
        return std::make_unique<Joiner>(context, Joiner::Options{.addresses = {stranger.address}},
                                        Joiner::Events{.admitted = [](const ClusterId&) {},
                                                       .refused = [](const std::string&) {},
                                                       .removed = [](const Error&) {}});
      });
    case 7:
      return world.answer(administration_tag, [](const Context& context) {
        return std::make_unique<RollCall>(context, std::vector{stranger.address}, [](const RollCall::Answers&) {});
      });
    case 8:
      return world.answer(forwarding_tag, [&](const Context& context) {
        auto service = std::make_unique<Forwarding>(context, forwarding);
        const MemberInfo leader{stranger.node_id, stranger.address, true};
        service->set_leader(&leader);
        return service;
      });
    default:
      return world.answer(snapshots_tag, [&](const Context& context) {
        auto sender = std::make_unique<SnapshotSender>(
            context, world.bulk(), *disk().store, *disk().directory, SnapshotSender::Options{},
            SnapshotSender::Events{.sent = [](NodeId, const raft::SnapshotMeta&) {}, .failed = [](NodeId) {}});
        sender->send({stranger.node_id, stranger.address, false}, Term{1}, Index{1});
        return sender;
      });
  }
}

/// A seed with these frames.
std::string seed(char what, const std::vector<net::Frame>& frames) {
  std::string input(1, what);
  for (const net::Frame& frame : frames) {
    std::string body;
    for (const SharedBytes& part : frame.parts) body += part.view();
    Encoder(input).u8(frame.type).u16(static_cast<std::uint16_t>(body.size())).raw(body);
  }
  return input;
}

std::vector<std::string> seeds() {
  const auto fields = [](auto write) {
    std::string body;
    write(Encoder(body));
    return body;
  };
  const Presence presence{
      .id = NodeId{2}, .cluster_id = {1, 2}, .holds_entries = true, .leader = "a:1", .cluster = {"a:1"}};
  const std::string session =
      state::encode_session({stranger.node_id, stranger.incarnation, stranger.session, {"put"}});
  const std::string calls = fields([&](auto out) {
    out.u32(2).u64(1).u64(1).u8(static_cast<std::uint8_t>(raft::EntryType::session)).u32(1000).bytes(session);
    out.u64(2).u64(1).u8(static_cast<std::uint8_t>(raft::EntryType::command)).u32(1000).bytes("put");
  });
  const std::string join = fields([](auto out) { out.u64(2).u8(0).bytes("stranger:1"); });
  const std::string admitted = fields([](auto out) { out.u32(0).u64(1).u64(2).bytes("a:1").bytes(""); });
  const std::string refusals = fields([](auto out) { out.u32(1).u64(1).u64(1).u32(3).bytes("no"); });
  const auto answer = [&](std::uint8_t state, std::uint64_t written) {
    return net::to_frame(snapshot_answer_frame, fields([&](auto out) { out.u8(state).u64(written).bytes(""); }));
  };
  const std::string of_presence(presence_to_frame(presence).parts.front().view());
  const std::string of_change(
      change_answer_to_frame(1, {ChangeAnswer::Verdict::later, {}, Error(Errc::overloaded)}).parts.front().view());
  const std::uint64_t bytes = disk().copy->bytes();
  std::vector<net::Frame> snapshot{net::to_frame(honest_begin, {})};
  for (std::uint64_t at = 0; at < bytes; at += 16u << 10) snapshot.push_back(net::to_frame(honest_chunk, {}));
  const raft::Message vote{stranger.node_id, member.node_id, Term{2},
                           raft::VoteRequest{false, false, Index{1}, Term{1}}};
  const raft::Message beat{stranger.node_id, member.node_id, Term{2}, raft::Heartbeat{Index{1}, 0}};
  const std::string number = fields([](auto out) { out.u64(7); });
  return {
      '\0' + of_presence,
      '\1' + of_change,
      seed(2, {services::encode(vote), services::encode(beat), net::to_frame(64, number),
               net::to_frame(65, number + number), net::to_frame(66, number)}),
      seed(3, {net::to_frame(1, calls)}),
      seed(4, {net::to_frame(1, join), change_to_frame(1, Change::remove(NodeId{1})), net::to_frame(ask_frame, {})}),
      seed(5, snapshot),
      seed(6, {net::to_frame(2, admitted)}),
      seed(7, {presence_to_frame(presence)}),
      seed(8, {net::to_frame(2, refusals)}),
      seed(9, {answer(0, 0), answer(0, bytes), answer(1, bytes)})};
}

}  // namespace

extern "C" int LLVMFuzzerInitialize(int* count, char*** words) {
  return write_seeds(*count, *words, seeds());
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  Decoder in(std::string_view(reinterpret_cast<const char*>(data), size));
  run(in.u8() % 10, in);
  return 0;
}
