#include "net/links/loopback_watch.hpp"

#include <algorithm>
#include <array>
#include <set>

#include <arpa/inet.h>
#include <fmt/format.h>
#include <ifaddrs.h>
#include <netdb.h>

#include "base/log_sink.hpp"
#include "net/links/link.hpp"
#include "net/wire/address.hpp"
#include "net/wire/known_hosts.hpp"

namespace flotilla::net {
namespace {

bool has_numeric_host(const Address& address) {
  const auto parts = parse_address(address);
  in_addr ignored{};
  return parts && (address.starts_with('[') || ::inet_pton(AF_INET, parts->host.c_str(), &ignored) == 1);
}

std::set<std::string> hosts_of_this_machine() {
  std::set<std::string> hosts;
  ifaddrs* all = nullptr;
  if (::getifaddrs(&all) != 0) return hosts;
  for (const ifaddrs* one = all; one != nullptr; one = one->ifa_next) {
    if (one->ifa_addr == nullptr) continue;
    const socklen_t size = one->ifa_addr->sa_family == AF_INET6 ? sizeof(sockaddr_in6) : sizeof(sockaddr_in);
    std::array<char, NI_MAXHOST> host{};
    if (::getnameinfo(one->ifa_addr, size, host.data(), host.size(), nullptr, 0, NI_NUMERICHOST) != 0) continue;
    hosts.emplace(host_of(format_address(host.data(), 0)));
  }
  ::freeifaddrs(all);
  return hosts;
}

/// The member dials all addresses that it asks about, so their names have been looked up.
bool is_elsewhere(const Address& address, const std::set<std::string>& near) {
  const auto is_near = [&](const Address& one) { return is_loopback(one) || near.contains(std::string(host_of(one))); };
  if (has_numeric_host(address)) return !is_near(address);
  const std::vector<HostAddress> known = known_addresses(address);
  return !known.empty() && std::ranges::none_of(known, is_near, &HostAddress::numeric);
}

}  // namespace

LoopbackWatch::LoopbackWatch(const Options& options, Loop& loop, const Mux& mux)
    : options_(options),
      loop_(loop),
      mux_(mux),
      is_suspect_(!options.dial && (options.advertise.empty() || options.advertise == options.listen) &&
                  is_loopback(mux.address())),
      // Members that can reach this one have called by then.
      next_look_(loop.now() + redial_pause_max({}) + options.election_timeout) {}

void LoopbackWatch::tick(const std::vector<MemberInfo>& members) {
  if (!is_suspect_) return;
  if (mux_.stats().members > 0) {
    is_suspect_ = false;
    return warning_.clear();
  }
  if (loop_.now() < next_look_) return;
  next_look_ = loop_.now() + options_.election_timeout;
  std::vector<Address> others = options_.cluster;
  others.insert(others.end(), options_.join.begin(), options_.join.end());
  for (const MemberInfo& member : members) others.push_back(member.address);
  if (std::ranges::none_of(others, [](const Address& one) { return is_elsewhere(one, {}); })) return warning_.clear();
  // Every process of this machine reaches "127.0.0.1". But a name may stand for something else in each container.
  const auto near = is_loopback(options_.listen) ? hosts_of_this_machine() : std::set<std::string>();
  const auto far = std::ranges::find_if(others, [&](const Address& one) { return is_elsewhere(one, near); });
  if (far == others.end()) return warning_.clear();
  if (!warning_.empty()) return;
  const std::string cause =
      is_loopback(options_.listen)
          ? "Set Options::listen (--listen) to an address that the others can reach"
          : fmt::format(
                "On this machine, {} stands for a loopback address, probably in /etc/hosts. Correct that, or listen "
                "on all interfaces (--listen 0.0.0.0{}) and set Options::advertise (--advertise) to the name",
                host_of(options_.listen), mux_.address().substr(host_of(mux_.address()).size()));
  warning_ = fmt::format(
      "this member listens only on loopback, at {}, and no other member has connected. {} seems to be on another "
      "machine, and cannot reach it there. {}",
      mux_.address(), *far, cause);
  log_line(options_.log_sink, LogLevel::warning, "{}", warning_);
}

}  // namespace flotilla::net
