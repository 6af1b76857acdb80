// Addresses of the forms "host:port" and "[IPv6]:port".
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "flotilla/error.hpp"
#include "flotilla/types.hpp"

namespace flotilla::net {

struct HostPort {
  std::string host;  ///< a name, or an address without brackets; empty for all interfaces
  std::uint16_t port = 0;

  friend bool operator==(const HostPort&, const HostPort&) = default;
};

/// invalid_argument means that the port is missing or above 65535, that an IPv6 host has no brackets, or that the host
/// has bytes that are not allowed in host names.
Result<HostPort> parse_address(std::string_view address);
Address format_address(std::string_view host, std::uint16_t port);
/// "unix:PATH" names a Unix socket. For listening only, "fd:NUMBER" names a listening socket that the process has.
inline constexpr std::string_view unix_prefix = "unix:";
inline constexpr std::string_view descriptor_prefix = "fd:";

/// Returns the address without its port. Limits per address count by it.
std::string_view host_of(std::string_view address);
bool is_loopback(std::string_view address);

/// The error for an address that is not a loopback address, of a member without a secret.
Error open_to_strangers(std::string_view address);

}  // namespace flotilla::net
