// The functions of flotilla/detail/access.hpp.
#include "flotilla/detail/access.hpp"
#include "net/port/stream_impl.hpp"
#include "net/port/stream_mux.hpp"

namespace flotilla::detail {
namespace {

constexpr std::string_view not_accepted = "the connection is closed";

}  // namespace

void add_client_credential(StreamMux& port) {
  if (port.impl() != nullptr) port.impl()->access_rule().add_client_credential();
}

std::string_view refuse_anonymous(const Stream& stream, bool is_forwarded) {
  const net::Counted* const connection = stream.impl()->accepted();
  if (connection == nullptr) return not_accepted;
  net::Peer peer = connection->peer();
  if (is_forwarded) peer.is_owner = peer.has_secret = false;
  return connection->access_rule().refuse_anonymous(peer);
}

std::string_view refuse_credential(const Stream& stream) {
  const net::Counted* const connection = stream.impl()->accepted();
  return connection == nullptr ? not_accepted : connection->access_rule().refuse_credential(connection->peer());
}

}  // namespace flotilla::detail
