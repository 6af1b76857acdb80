#include "services/service.hpp"

#include <algorithm>

namespace flotilla::services {

void Services::set_local(const net::Hello& local) {
  for (const Open& open : open_) open.service->set_local(local);
}

void Services::close() {
  for (const Open& open : open_) {
    if (open.clear_handle) open.clear_handle();
  }
  while (!open_.empty()) open_.pop_back();
}

std::unique_ptr<net::Link> dial(const Context& context, Tag tag, const Address& address, NodeId expected,
                                net::Link::Events events) {
  net::Link::Options options{.tag = tag,
                             .address = address,
                             .local = context.local,
                             .expected = expected,
                             .limits = context.limits,
                             .seed = (context.seed ^ expected.value) + tag,
                             .log_sink = context.log_sink};
  options.dial_timeout = std::max(options.dial_timeout, context.limits.unacknowledged_max);
  return std::make_unique<net::Link>(context.loop, context.transport, std::move(options), std::move(events));
}

net::LinkServer::Options server_options(const Context& context, Tag tag) {
  return {.tag = tag, .local = context.local, .limits = context.limits, .log_sink = context.log_sink};
}

}  // namespace flotilla::services
