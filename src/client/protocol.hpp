// What clients and members say to each other. net/PROTOCOL.md#clients
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/codec.hpp"
#include "base/error_codec.hpp"
#include "client/fields.hpp"
#include "flotilla/client.hpp"
#include "flotilla/model/functions.hpp"

namespace flotilla::client {

/// A client states its version in place of the timeout of each hello, and a member in its Greeting.
inline constexpr std::uint32_t protocol_version = 2;

/// The types of frames.
enum class Ask : std::uint8_t {
  hello = 1,
  command = 2,
  get = 3,
  read = 4,
  tables = 5,
  status = 6,
  metrics = 7,
  change = 8,
  compact = 9,
  checkpoint = 10,
  subscribe = 11,
  backup = 12,
  content = 13,
  relay = 14,
  schema = 15,
  query = 16,
  live_query = 17,
  functions = 18,
  duplicates = 19,
  events = 20,
  query_in_parts = 21,
  announce_stop = 22,
  with_signature = 23,
  arguments = 24,
};
/// The field of Ask::announce_stop.
enum class StopIntent : std::uint8_t {
  none,
  waits,  ///< the member is to stop as soon as the cluster can do without it
  stops,  ///< it is about to stop, so no other member may count on it
};
inline constexpr std::uint8_t answer_frame = 64;
inline constexpr std::uint8_t news_frame = 65;
inline constexpr std::uint8_t data_frame = 66;

/// The answer to a hello. Clients repeat it to learn whether the member still answers.
struct Greeting {
  std::uint32_t version = protocol_version;
  ClusterId cluster_id;
  NodeId node_id;
  bool has_leader = false;
  bool is_formed = false;                        ///< the cluster has committed its first entry, so its id is final
  std::uint64_t request_bytes_max = UINT64_MAX;  ///< without the head
  std::vector<std::string> addresses;            ///< of all members
  std::uint64_t time = 0;                        ///< an estimate of the log time that an entry would get now
  std::string obstacle = {};  ///< why the member cannot use the leader that it knows; `has_leader` is then false
};

template <Is<Greeting> T, class Visit>
void visit_fields(T& greeting, Visit&& visit) {
  visit("version", greeting.version);
  visit("cluster_id", greeting.cluster_id);
  visit("node_id", greeting.node_id);
  visit("has_leader", greeting.has_leader);
  visit("is_formed", greeting.is_formed);
  visit("request_bytes_max", greeting.request_bytes_max);
  visit("addresses", greeting.addresses);
  visit("time", greeting.time);
  visit("obstacle", greeting.obstacle);
}

/// All requests begin with this.
struct RequestHead {
  static constexpr std::uint32_t no_timeout = UINT32_MAX;
  std::uint64_t id = 0;
  std::uint32_t timeout = no_timeout;  ///< in milliseconds
};
inline std::string encode(const RequestHead& head) {
  std::string bytes;
  Encoder(bytes).u64(head.id).u32(head.timeout);
  return bytes;
}
inline RequestHead decode_head(Decoder& in) {
  return {.id = in.u64(), .timeout = in.u32()};
}

class FrameStream;
void send_answer(FrameStream& frames, std::uint64_t id, const Result<std::string>& result, bool is_lone = false);
/// Whether this hello is that of a client before version 2. Those have sent one of the two highest timeouts.
inline bool lacks_version(const RequestHead& hello) {
  return hello.timeout >= RequestHead::no_timeout - 1;
}
/// Answers a request of such a client, in a form that all of them can read.
void refuse_earlier_client(FrameStream& frames, std::uint64_t id);
/// Reads the body of an answer frame, and ignores its id.
inline Result<Bytes> decode_result(Decoder& in) {
  in.u64();
  const ErrorHead head = decode_error_head(in);
  return head.code == Errc{} ? Result<Bytes>(Bytes(in.rest())) : fail(head.with(in.rest()));
}

/// Wraps a request that has a signature. A member needs the text only once on each connection.
struct SignatureHead {
  std::uint64_t hash = 0;
  std::string_view text = {};
  Ask ask = Ask::hello;
};
/// The fields of the wrapped request follow.
inline void encode(const SignatureHead& head, std::string& to) {
  Encoder(to).u64(head.hash).bytes(head.text).u8(static_cast<std::uint8_t>(head.ask));
}
inline SignatureHead decode_signature_head(Decoder& in) {
  return {.hash = in.u64(), .text = in.bytes(), .ask = static_cast<Ask>(in.u8())};
}
/// For a request that has a connection of its own. Returns its type and its fields.
inline std::pair<Ask, std::string> with_signature(const SharedSignature& signature, Ask ask, std::string body) {
  if (!signature) return {ask, std::move(body)};
  std::string head;
  encode(SignatureHead{signature->hash, signature->text, ask}, head);
  return {Ask::with_signature, head + body};
}

/// The field of Ask::arguments: a call as it was typed on a command line.
struct Words {
  bool is_query = false;
  std::string name = {};
  std::vector<std::string> words = {};
};
template <Is<Words> T, class Visit>
void visit_fields(T& call, Visit&& visit) {
  visit("is_query", call.is_query);
  visit("name", call.name);
  visit("words", call.words);
}
/// The answer. The signature is empty if the arguments have the member's own types.
struct EncodedWords {
  std::vector<Bytes> args = {};
  std::string signature = {};

  SharedSignature shared_signature() const {
    return signature.empty() ? nullptr : std::make_shared<const TypeSignature>(signature);
  }
};
template <Is<EncodedWords> T, class Visit>
void visit_fields(T& call, Visit&& visit) {
  visit("args", call.args);
  visit("signature", call.signature);
}

/// A request for pairs of a table, and the answer.
struct WantedRows {
  std::string table;
  Rows rows;
};
std::string encode(std::string_view table, const Rows& rows);
WantedRows decode_rows(Decoder& in);
std::string encode(const Page& page);
Page decode_page(Decoder& in);

/// A request for a query or a live one, and its answer. The timeout is in the head.
struct WantedQuery {
  std::string name;
  std::vector<Bytes> args;
  model::QueryOptions options;
};
std::string encode(std::string_view name, const std::vector<Bytes>& args, const model::QueryOptions& options);
WantedQuery decode_query(Decoder& in);
std::string encode(const model::Answer<Bytes>& answer);
Result<model::Answer<Bytes>> decode_answer(const Result<Bytes>& bytes);

/// `must_continue`: the member is to refuse with the cause missed_changes instead of sending a reset.
std::string encode(const Subscribe& wanted, bool must_continue = false);
Subscribe decode_subscribe(Decoder& in, bool& must_continue);
/// Error: invalid_argument, if no member would accept it.
Result<void> check(const Subscribe& wanted);
/// Whether a reset has the contents of the tables.
inline bool wants_contents(const Subscribe& wanted) {
  return !wanted.from_now && !wanted.after;
}

/// The news of a subscription, as one frame.
struct NewsFrame {
  FeedPosition position;
  bool reset = false;
  bool only_advances = false;  ///< nothing that the client wants has changed up to the position
  std::vector<Event> events;   ///< their views point into the decoded bytes
};
std::string encode_events_head(const FeedPosition& position, bool reset, std::size_t count);
std::string encode_advance(const FeedPosition& position);
void encode(const Event& event, std::string& to);
NewsFrame decode_news(Decoder& in);

}  // namespace flotilla::client
