// Encodes Raft messages as frames. net/PROTOCOL.md#consensus
#pragma once

#include <cstdint>
#include <optional>

#include "net/links/link.hpp"
#include "raft/message.hpp"

namespace flotilla::services {

inline constexpr std::uint8_t append_frame = 3;
static_assert(std::is_same_v<std::variant_alternative_t<append_frame - 1, raft::Body>, raft::AppendRequest>);

/// The type of the frame is the position of the body in raft::Body, plus 1. Payloads of 4 KiB and more are not copied.
net::Frame encode(const raft::Message& message);

/// Returns nullopt for a malformed message, a wrong checksum of an entry, or entries with gaps. Payloads are slices of
/// the frame. The caller must compare `from` and `to` with the hellos of the connection.
std::optional<raft::Message> decode(const net::ReceivedFrame& frame);

}  // namespace flotilla::services
