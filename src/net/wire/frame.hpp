// Frames, in which all messages between members travel. PROTOCOL.md#frame
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "flotilla/error.hpp"

namespace flotilla::net {

inline constexpr std::size_t frame_header_bytes = 4 + 4 + 1;

/// A frame to send. The body has several parts, so that payloads need not be copied.
struct Frame {
  std::uint8_t type = 0;
  std::vector<SharedBytes> parts;
};

/// A received frame. The body is a slice of the receive buffer.
struct ReceivedFrame {
  std::uint8_t type = 0;
  SharedBytes body;
};

/// Makes a frame whose body is `head` followed by `payload`. Copies neither.
Frame to_frame(std::uint8_t type, std::string head, std::string payload = {});

/// Size of the frame on the wire.
std::size_t frame_bytes(const Frame& frame);
/// Returns the bytes to send: the header, and then the parts without a copy. Requires: the body is below 4 GiB.
std::vector<SharedBytes> to_wire(Frame frame);

/// Cuts a byte stream into frames. Each body has a buffer of its own, so a long-lived slice keeps only its own frame in
/// memory. The buffer grows with the bytes that arrive, so a header that announces a long body costs no memory.
class FrameReader {
 public:
  explicit FrameReader(std::size_t frame_bytes_max) : frame_bytes_max_(frame_bytes_max) {}

  /// Returns the next complete frame, and removes its bytes from the front of `bytes`. Returns nullopt if all bytes
  /// were taken, or if the stream is broken().
  std::optional<ReceivedFrame> next(std::string_view& bytes);
  /// Set after a frame that is too long, has a wrong checksum, or finds no memory. The rest of the stream cannot be read.
  const std::optional<Error>& broken() const noexcept { return broken_; }
  /// Whether a frame of this type is unfinished.
  bool is_reading(std::uint8_t type) const noexcept {
    return header_size_ == frame_header_bytes && static_cast<std::uint8_t>(header_[8]) == type;
  }
  /// Memory of the unfinished frame.
  std::size_t held_bytes() const noexcept { return body_capacity_; }

 private:
  bool take_header(std::string_view& bytes);
  bool take_body(std::string_view& bytes);
  bool reserve(std::size_t wanted);

  const std::size_t frame_bytes_max_;
  std::optional<Error> broken_;
  char header_[frame_header_bytes] = {};
  std::size_t header_size_ = 0;
  std::size_t length_ = 0;  // of the body; known once the header is complete
  std::shared_ptr<char[]> body_;
  std::size_t body_size_ = 0;
  std::size_t body_capacity_ = 0;
};

}  // namespace flotilla::net
