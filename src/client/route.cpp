#include "client/route.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "flotilla/detail/cause.hpp"

namespace flotilla::client {
namespace {

/// The id of the requests that set up the relay. No call and no hello of the link uses it.
constexpr std::uint64_t relay_id = UINT64_MAX;
/// In milliseconds. After this time, the relaying member gives up, so that the client can try another address.
constexpr std::uint32_t relay_timeout = 3000;

bool is_relay_answer(const net::ReceivedFrame& frame) {
  return frame.type == answer_frame && Decoder(frame.body.view()).u64() == relay_id;
}

}  // namespace

std::shared_ptr<Route> Route::open(StreamMux& mux, Link::Options options, Address through, Link::Events events) {
  std::shared_ptr<Route> route(new Route(options, std::move(through)));
  if (!route->through_.empty()) {
    options.addresses = {route->through_};
    options.only_these = true;
    // These callbacks keep the route alive until close().
    events = {.up =
                  [route, up = events.up] {
                    if (route->on_link_up()) up();
                  },
              .frame =
                  [route, up = events.up, receive = events.frame](net::ReceivedFrame frame) {
                    if (route->is_relaying_) return is_relay_answer(frame) ? void() : receive(std::move(frame));
                    if (route->on_relay_answer(frame)) up();
                  },
              .down =
                  [route, down = events.down](const Error& why) {
                    if (route->on_link_down(why)) down(why);
                  }};
  }
  route->link_ = std::make_shared<Link>(mux, std::move(options), std::move(events));
  return route;
}

/// With a relay, the link knows only the relay's address, so it would never leave a member that knows no leader. The route does that.
void Route::tick(std::chrono::steady_clock::time_point now) {
  link_->tick(now);
  if (!is_relaying_ || !options_.needs_leader || options_.addresses.size() == 1) return;
  if (stays_ || link_->has_leader()) served_at_ = now;
  const auto patience = std::max<std::chrono::milliseconds>(options_.leaderless_max, std::chrono::seconds(1));
  if (now - served_at_.load() > patience) link_->leave(Error(Errc::no_leader, "knows no leader"));
}

void Route::send(Ask ask, const RequestHead& head, std::string_view body) {
  if (reaches_member()) link_->send(ask, head, body);
}

Link::Options Route::known() const {
  Link::Options known = link_->known();
  if (!through_.empty()) known.addresses = options_.addresses;
  return known;
}

void Route::stay(bool stays) {
  stays_ = stays;
  link_->stay(stays);
}

Address Route::address() const {
  if (through_.empty()) return link_->address();
  const std::lock_guard lock(mutex_);
  return options_.addresses[next_];
}

Error Route::reasons() const {
  if (through_.empty()) return link_->reasons();
  std::string text;
  detail::CauseSet causes;
  const std::lock_guard lock(mutex_);
  for (const auto& [address, reason] : reasons_) {
    text += fmt::format("{}{}: {}", text.empty() ? "" : "; ", address, reason.message());
    causes = causes | reason;
  }
  return text.empty() ? link_->reasons()
                      : Error(Errc::no_leader, fmt::format("through {}, {}", through_, text), causes);
}

bool Route::on_link_up() {
  const Address wanted = address();
  served_at_ = std::chrono::steady_clock::now();
  is_relaying_ = wanted == through_;
  if (is_relaying_) return true;
  std::string body;
  Encoder(body).bytes(wanted);
  link_->send(Ask::relay, {.id = relay_id, .timeout = relay_timeout}, body);
  return false;
}

bool Route::on_relay_answer(const net::ReceivedFrame& frame) {
  if (!is_relay_answer(frame)) return false;
  Decoder in(frame.body.view());
  const Result<Bytes> answer = decode_result(in);
  served_at_ = std::chrono::steady_clock::now();
  is_relaying_ = answer.has_value();
  if (answer) return true;
  link_->leave(answer.error());
  return false;
}

bool Route::on_link_down(const Error& why) {
  const std::lock_guard lock(mutex_);
  reasons_.insert_or_assign(options_.addresses[next_], why);
  next_ = (next_ + 1) % options_.addresses.size();
  return is_relaying_.exchange(false);
}

}  // namespace flotilla::client
