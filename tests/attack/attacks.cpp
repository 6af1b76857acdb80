#include "attacks.hpp"

#include <utility>

#include "base/codec.hpp"
#include "net/wire/frame.hpp"
#include "raft/message.hpp"
#include "services/administration.hpp"
#include "services/change.hpp"
#include "services/consensus.hpp"
#include "services/forwarding.hpp"
#include "services/presence.hpp"
#include "services/raft_message.hpp"
#include "services/snapshots.hpp"
#include "state/values/payload.hpp"

namespace attack {

using namespace flotilla;
using namespace std::chrono_literals;

namespace {

constexpr std::string_view tls_begin("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", 11);  ///< of a real first message

std::string noise(Random& random, std::size_t count) {
  std::string bytes;
  while (bytes.size() < count) bytes += static_cast<char>(random.next());
  return bytes;
}

std::string wire(net::Frame frame) {
  std::string bytes;
  for (const SharedBytes& part : net::to_wire(std::move(frame))) bytes += part.view();
  return bytes;
}

std::string link(Tag tag, const net::Hello& hello) {
  return std::string(1, static_cast<char>(tag)) + net::encode_hello(hello);
}

/// A hello that every member accepts on its administration service, if the cluster has no secret.
net::Hello newcomer(Random& random) {
  return {.node_id = NodeId{random.next()}, .incarnation = 1, .address = "127.0.0.1:9", .session = random.next()};
}

template <class Write>
std::string fields(Write&& write) {
  std::string body;
  write(Encoder(body));
  return body;
}

}  // namespace

std::vector<Attack> blind_attacks(const std::vector<std::string>& recorded) {
  const std::string question = wire({.type = services::ask_frame, .parts = {}});
  std::string questions;
  for (int count = 0; count < 100; ++count) questions += question;
  const std::string half = wire(net::to_frame(services::change_frame, std::string(60'000, 'x'))).substr(0, 40'000);
  return {
      {"silence", [](Random&) { return Script{}; }},
      {"a byte now and then",
       [](Random& random) {
         const std::string hello = link(services::administration_tag, newcomer(random));
         return Script{.bytes = random.one_in(2) ? hello : std::string(tls_begin) + noise(random, 500),
                       .step_bytes = 1,
                       .step = 300ms};
       }},
      {"garbage",
       [](Random& random) {
         const std::string begin =
             random.one_in(2) ? std::string(tls_begin) : std::string(1, static_cast<char>(random.below(128)));
         return Script{.bytes = begin + noise(random, random.below(3000))};
       }},
      {"unfinished frames",
       [half](Random& random) { return Script{.bytes = link(services::administration_tag, newcomer(random)) + half}; }},
      {"questions",
       [questions](Random& random) {
         return Script{.bytes = link(services::administration_tag, newcomer(random)), .then = questions, .step = 50ms};
       }},
      {"questions, no reading",
       [questions](Random& random) {
         return Script{.bytes = link(services::administration_tag, newcomer(random)),
                       .then = questions,
                       .step = 50ms,
                       .reads = false};
       }},
      {"replays", [recorded](Random& random) { return Script{.bytes = recorded[random.below(recorded.size())]}; }},
  };
}

std::vector<Attack> forgeries(ClusterId cluster, const std::vector<NodeId>& members) {
  constexpr Term term{1'000'000};
  const auto a_member = [members](Random& random) { return members[random.below(members.size())]; };
  const auto as_member = [=](Random& random) {
    return net::Hello{.cluster_id = cluster,
                      .node_id = a_member(random),
                      .incarnation = 1000,
                      .address = "127.0.0.1:9",
                      .session = random.next()};
  };
  return {
      {"forged heartbeats and votes",
       [=](Random& random) {
         const net::Hello hello = as_member(random);
         std::string bytes = link(services::consensus_tag, hello);
         for (const NodeId to : members) {
           bytes += wire(services::encode({hello.node_id, to, term, raft::Heartbeat{Index{1}, 1}}));
           bytes +=
               wire(services::encode({hello.node_id, to, term, raft::VoteRequest{false, true, Index{1u << 30}, term}}));
         }
         return Script{.bytes = std::move(bytes)};
       }},
      {"forged joins and removals",
       [=](Random& random) {
         net::Hello hello = newcomer(random);
         hello.cluster_id = cluster;
         const std::string join = fields([&](auto out) { out.u64(hello.node_id.value).u8(1).bytes(hello.address); });
         return Script{.bytes = link(services::administration_tag, hello) + wire(net::to_frame(1, join)) +
                                wire(services::change_to_frame(1, services::Change::remove(a_member(random))))};
       }},
      {"forged sessions",
       [=](Random& random) {
         const net::Hello hello = as_member(random);
         const std::string session = state::encode_session({hello.node_id, hello.incarnation, hello.session, {}});
         const std::string calls = fields([&](auto out) {
           out.u32(1).u64(1).u64(1).u8(static_cast<std::uint8_t>(raft::EntryType::session)).u32(10'000).bytes(session);
         });
         return Script{.bytes = link(services::forwarding_tag, hello) + wire(net::to_frame(1, calls))};
       }},
      {"forged snapshots",
       [=](Random& random) {
         const std::string begin =
             fields([](auto out) { out.u64(term.value).u64(1u << 30).u64(1).u64(4096).u64(1).u64(1); });
         const std::string chunk = fields([&](auto out) { out.u64(0).raw(noise(random, 4096)); });
         return Script{.bytes = link(services::snapshots_tag, as_member(random)) +
                                wire(net::to_frame(services::snapshot_begin_frame, begin)) +
                                wire(net::to_frame(services::snapshot_chunk_frame, chunk))};
       }},
  };
}

}  // namespace attack
