#include "services/echo.hpp"

#include <string>
#include <utility>

namespace flotilla::services {

namespace {

constexpr std::uint8_t echo_frame = 7;
constexpr std::size_t echo_bytes = 9216;  ///< fills even a jumbo frame
/// One miss is not enough, because the whole network may have failed. Each later miss follows a new handshake, which
/// shows that small packets get through.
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
  const auto up = [this](const net::Hello&) { ask(); };
  const auto answered = [this](const net::ReceivedFrame&) {
    awaits_answer_ = false;
    has_passed_ = true;
    misses_ = 0;
  };
  link_ = dial(context_, administration_tag, member_.address, member_.id,
               {.up = up, .frame = answered, .down = [this](const Error&) {
                  // A connection that fails at once says nothing about the size of packets.
                  if (awaits_answer_ && 2 * ticks_ >= options_.timeout_ticks) ++misses_;
                  awaits_answer_ = false;
                }});
}

void Echo::ask() {
  ticks_ = 0;
  awaits_answer_ = link_->send(net::to_frame(echo_frame, std::string(echo_bytes, '\0')));
}

void Echo::missed() {
  ++misses_;
  awaits_answer_ = false;
  connect();
}

void Echo::tick() {
  FLOTILLA_ASSERT_ON(context_.loop);
  ++ticks_;
  if (awaits_answer_ && ticks_ >= options_.timeout_ticks) return missed();
  if (!awaits_answer_ && ticks_ >= options_.interval_ticks && link_->up()) ask();
}

bool Echo::drops_large_packets() const {
  return misses_ >= misses_min;
}

}  // namespace flotilla::services
