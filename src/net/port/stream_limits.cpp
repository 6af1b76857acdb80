#include "flotilla/detail/stream_limits.hpp"

#include <utility>

#include "net/port/client_memory.hpp"
#include "net/port/stream_impl.hpp"
#include "net/port/stream_mux.hpp"

namespace flotilla::detail {

HeldMemory::HeldMemory(const Stream& stream) : account_(stream.impl()->account()) {}

bool HeldMemory::is_expelled() const {
  return account_ && account_->is_expelled();
}

void HeldMemory::change(std::size_t bytes) {
  const std::size_t before = std::exchange(bytes_, bytes);
  bytes > before ? account_->add(bytes - before) : account_->remove(before - bytes);
}

std::size_t client_memory_limit(const StreamMux& port) {
  return port.impl() != nullptr ? port.impl()->client_memory().bytes_max.load() : 0;
}

void limit_client_memory(StreamMux& port, std::size_t bytes_max) {
  if (port.impl() != nullptr) port.impl()->client_memory().bytes_max = bytes_max;
}

void set_stranger(const Stream& stream, bool stranger) {
  stream.impl()->set_stranger(stranger);
}

PeerState state_of_peer(const Stream& stream) {
  if (stream.impl()->is_broken()) return PeerState::gone;
  return stream.impl()->has_peer_finished() ? PeerState::silent : PeerState::present;
}

bool holds_early_connections(const StreamMux& port) {
  return port.impl() != nullptr && port.impl()->holds_early_connections();
}

void mark_http_service(StreamMux& port, Tag first_byte) {
  if (port.impl() != nullptr) port.impl()->mark_http_service(first_byte);
}

bool pass_to_default_service(StreamMux& port, Stream& stream, std::string_view consumed) {
  const net::Counted* const connection = stream.valid() ? stream.impl()->accepted() : nullptr;
  if (port.impl() == nullptr || connection == nullptr) return false;
  const auto handler = port.impl()->default_handler(connection->peer());
  if (!handler) return false;
  stream.impl()->set_stranger(false);
  stream.impl()->put_back(Bytes(consumed));
  stream.impl()->serve([&] { StreamHandler{*handler}(std::move(stream)); });
  return true;
}

void on_expulsion(const Stream& stream, std::function<void()> handler) {
  stream.impl()->on_expulsion(std::move(handler));
}

}  // namespace flotilla::detail
