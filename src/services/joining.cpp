#include "services/joining.hpp"

#include <algorithm>
#include <utility>

#include "base/codec.hpp"

namespace flotilla::services {
namespace {

constexpr std::uint8_t join_frame = 1;
constexpr std::uint8_t answer_frame = 2;
constexpr std::uint8_t stays_learner = 1;  ///< a flag of the join request
constexpr unsigned redirects_max = 4;      ///< consecutive ones, before the next configured address is tried
constexpr Duration ask_again = std::chrono::milliseconds(500);
constexpr std::size_t address_bytes_max = 300;

Duration answer_time(const Context& context) {
  return std::max<Duration>(std::chrono::seconds(2), context.limits.unacknowledged_max);
}

/// Returns nullopt if `body` is malformed.
std::optional<MemberInfo> decode_join(std::string_view body) {
  Decoder in(body);
  MemberInfo member;
  member.id = NodeId{in.u64()};
  const std::uint8_t flags = in.u8();
  member.address = Address(in.bytes());
  member.joining = flags != stays_learner;
  if (!in.done() || flags > stays_learner || !member.id || member.address.empty()) return std::nullopt;
  if (member.address.size() > address_bytes_max) return std::nullopt;
  return member;
}

net::Frame answer_to_frame(const JoinAnswer& answer) {
  std::string body;
  Encoder(body)
      .u32(answer.refused ? static_cast<std::uint32_t>(answer.refused->code().value()) : 0)
      .u64(answer.cluster_id.high)
      .u64(answer.cluster_id.low)
      .bytes(answer.leader)
      .bytes(answer.refused ? answer.refused->message() : std::string());
  return net::to_frame(answer_frame, std::move(body));
}

}  // namespace

Joiner::Joiner(const Context& context, Options options, Events events)
    : context_(context), options_(std::move(options)), events_(std::move(events)) {
  ask_next(Duration(0));
}

Joiner::~Joiner() {
  if (timer_ != 0) context_.loop.cancel(timer_);
}

void Joiner::ask_next(Duration delay) {
  if (timer_ != 0) context_.loop.cancel(timer_);
  timer_ = context_.loop.after(delay, [this] {
    timer_ = 0;
    if (!redirect_.empty() && redirects_ < redirects_max) {
      ++redirects_;
      ask(std::exchange(redirect_, {}));
      return;
    }
    redirects_ = 0;
    redirect_.clear();
    if (options_.addresses.empty()) return;
    ask(options_.addresses[next_++ % options_.addresses.size()]);
  });
}

void Joiner::ask(const Address& address) {
  FLOTILLA_ASSERT_ON(context_.loop);
  net::Link::Events events{.up =
                               [this](const net::Hello&) {
                                 std::string body;
                                 Encoder(body)
                                     .u64(context_.local.node_id.value)
                                     .u8(options_.as_learner ? stays_learner : 0)
                                     .bytes(context_.local.address);
                                 link_->send(net::to_frame(join_frame, std::move(body)));
                                 ask_next(answer_time(context_));  // unless an answer comes first
                               },
                           .frame = [this, address](net::ReceivedFrame frame) { receive(address, frame); },
                           .down =
                               [this, address](const Error& error) {
                                 link_.reset();  // each of its own attempts would postpone the next address
                                 refused(address, error.message());
                                 ask_next(ask_again);
                               }};
  link_ = dial(context_, administration_tag, address, {}, std::move(events));
}

/// Reports the answers of all addresses, because a single one may be misleading.
void Joiner::refused(const Address& by, std::string why) {
  FLOTILLA_ASSERT_ON(context_.loop);
  refusals_[by] = std::move(why);
  std::string all;
  for (const auto& [address, reason] : refusals_) all += (all.empty() ? "" : "; ") + address + ": " + reason;
  if (events_.refused) events_.refused(std::move(all));
}

void Joiner::receive(const Address& from, const net::ReceivedFrame& frame) {
  FLOTILLA_ASSERT_ON(context_.loop);
  Decoder in(frame.body.view());
  const auto code = static_cast<Errc>(in.u32());
  const ClusterId cluster_id{in.u64(), in.u64()};
  const Address leader(in.bytes());
  const std::string_view message = in.bytes();
  if (frame.type != answer_frame || !in.done()) return;
  if (code == Errc::removed) return events_.removed(Error(Errc::removed, std::string(message)));
  if (code == Errc{}) {
    events_.admitted(cluster_id);
    ask_next(answer_time(context_));  // if the leader fails now, the admission may be lost
    return;
  }
  refused(from, std::string(message));
  redirect_ = leader;
  ask_next(leader.empty() ? ask_again : Duration(0));
}

Request join_request(std::function<JoinAnswer(const MemberInfo&, const net::Hello& from)> join) {
  return {join_frame, [join = std::move(join)](const net::Hello& from, std::string_view body) {
            const auto member = decode_join(body);
            // A member can only ask for itself.
            const bool allowed = member && member->id == from.node_id;
            return allowed ? std::optional(answer_to_frame(join(*member, from))) : std::nullopt;
          }};
}

}  // namespace flotilla::services
