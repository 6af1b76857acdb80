#include "services/echo.hpp"

#include <string>
#include <utility>

#include "services/presence.hpp"

namespace flotilla::services {

namespace {

constexpr std::uint8_t echo_frame = 7;
constexpr std::uint16_t echo_since = 8;   ///< the protocol version
constexpr std::size_t echo_bytes = 9216;  ///< fills even a jumbo frame
/// The first miss may be a network that has failed altogether. The others follow a hello that has passed.
constexpr unsigned misses_min = 3;

}  // namespace

Request echo_request() {
  return {echo_frame, [](const net::Hello& from, std::string_view body) {
            return from.cluster_id ? std::optional(net::to_frame(echo_frame, std::string(body))) : std::nullopt;
          }};
}

Echo::Echo(Context context, MemberInfo member, Options options)
    : context_(std::move(context)), member_(std::move(member)), options_(options) {
  connect();
}

void Echo::connect() {
  const auto up = [this](const net::Hello& hello) {
    knows_echo_ = hello.version >= echo_since;
    ask();
  };
  const auto answered = [this](const net::ReceivedFrame&) {
    waits_ = false;
    has_passed_ = true;
    misses_ = 0;
  };
  link_ = dial(context_, administration_tag, member_.address, member_.id,
               {.up = up, .frame = answered, .down = [this](const Error&) {
                  // A connection that fails at once says nothing about the size of packets.
                  if (waits_ && 2 * ticks_ >= options_.patience_ticks) ++misses_;
                  waits_ = false;
                }});
}

/// An older member ignores the body of a request for its presence. That tests one direction.
void Echo::ask() {
  ticks_ = 0;
  waits_ = link_->send(net::to_frame(knows_echo_ ? echo_frame : ask_frame, std::string(echo_bytes, '\0')));
}

void Echo::missed() {
  ++misses_;
  waits_ = false;
  connect();
}

void Echo::tick() {
  FLOTILLA_ASSERT_ON(context_.loop);
  ++ticks_;
  if (waits_ && ticks_ >= options_.patience_ticks) return missed();
  if (!waits_ && ticks_ >= options_.interval_ticks && link_->up()) ask();
}

bool Echo::drops_large_packets() const {
  return misses_ >= misses_min;
}

}  // namespace flotilla::services
