#include "client/frame_stream.hpp"

#include <utility>

#include "base/codec.hpp"
#include "base/crc32c.hpp"

namespace flotilla::client {
namespace {

constexpr std::size_t read_bytes = 64u << 10;
/// The calling thread may be the one that applies commands, so it must not copy much.
constexpr std::size_t lone_bytes_max = 16u << 10;

void append_frame(std::string& to, std::uint8_t type, std::string_view head, std::string_view payload) {
  const char type_byte = static_cast<char>(type);
  const std::uint32_t crc = crc32c(payload, crc32c(head, crc32c(std::string_view(&type_byte, 1))));
  Encoder(to).u32(static_cast<std::uint32_t>(head.size() + payload.size())).u32(crc).u8(type).raw(head).raw(payload);
}

}  // namespace

std::shared_ptr<FrameStream> FrameStream::start(Stream stream, std::size_t frame_bytes_max, Events events, Side side) {
  const std::shared_ptr<FrameStream> frames(
      new FrameStream(std::move(stream), frame_bytes_max, std::move(events), side));
  if (side == Side::member) {  // a stream that is held may have no read or write that would fail
    detail::on_expulsion(frames->stream_, [weak = std::weak_ptr(frames)] {
      if (const auto self = weak.lock()) self->end(Error(Errc::overloaded, "the clients hold too much memory"));
    });
  }
  frames->read();
  return frames;
}

void FrameStream::send(std::uint8_t type, std::string_view head, std::string_view payload, Traffic traffic) {
  if (!open_) return;  // end() may not have closed the stream yet
  Bytes bytes;
  {
    const std::lock_guard lock(mutex_);
    append_frame(unsent_, type, head, payload);
    if (traffic == Traffic::lone && writing_ == 0 && unsent_.size() <= lone_bytes_max && is_open())
      unsent_.erase(0, stream_.impl()->write_at_once(unsent_));
    if (unsent_.empty()) return;
    unsent_memory_.set(unsent_.size() + writing_);
    if (unsent_memory_.is_expelled()) return std::string().swap(unsent_);
    if (writing_ > 0) return;  // written() sends it, together with all that follows until then
    bytes = std::exchange(unsent_, {});
    writing_ = bytes.size();
  }
  write(std::move(bytes));
}

void FrameStream::write(Bytes bytes) {
  stream_.async_write(std::move(bytes), [self = shared_from_this()](const Result<void>& done) { self->written(done); });
}

void FrameStream::written(const Result<void>& done) {
  if (!done) return end(done.error());
  Bytes bytes;
  {
    const std::lock_guard lock(mutex_);
    bytes = std::exchange(unsent_, {});
    writing_ = bytes.size();
    unsent_memory_.set(writing_);
  }
  if (!bytes.empty()) return write(std::move(bytes));
  if (!ended_) events_.drained();
}

std::size_t FrameStream::unsent_bytes() const {
  const std::lock_guard lock(mutex_);
  return unsent_.size() + writing_;
}

void FrameStream::hold() {
  const std::lock_guard lock(mutex_);
  held_ = true;
}

void FrameStream::release() {
  {
    const std::lock_guard lock(mutex_);
    held_ = false;
  }
  post([self = shared_from_this()] { self->take(); });
}

void FrameStream::read() {
  {
    const std::lock_guard lock(mutex_);
    if (held_ || std::exchange(reading_, true)) return;
  }
  stream_.async_read(read_bytes, [self = shared_from_this()](const Result<Bytes>& bytes) { self->received(bytes); });
}

void FrameStream::received(const Result<Bytes>& bytes) {
  if (!bytes) return end(bytes.error());
  if (bytes->empty()) return end(Error(Errc::closed, "the other side has closed the connection"));
  heard_ = std::chrono::steady_clock::now();
  std::string_view rest = *bytes;
  // A port that refuses this connection says so before any frame.
  if (!std::exchange(begun_, true) && rest.starts_with("FLTL")) {
    if (refusal_.feed(rest) == net::HelloReader::State::refusal) return end(refusal_.error());
  }
  waiting_ = rest;
  {
    const std::lock_guard lock(mutex_);
    reading_ = false;
  }
  take();
}

/// Passes on the frames that have arrived, and then reads on. Stops when the stream is held.
void FrameStream::take() {
  if (ended_) return;
  try {
    std::string_view rest = waiting_;
    while (!ended_ && !is_held()) {
      auto frame = reader_.next(rest);
      if (!frame) break;
      events_.frame(std::move(*frame));
    }
    waiting_.erase(0, waiting_.size() - rest.size());
    reader_memory_.set(reader_.held_bytes());
  } catch (...) {
    end(Error(Errc::overloaded, "a request could not be handled"));
    throw;
  }
  if (reader_.broken()) return end(*reader_.broken());
  if (!ended_ && waiting_.empty()) read();
}

void FrameStream::end(const Error& error) {
  if (std::exchange(ended_, true)) return;
  open_ = false;
  stream_.close();
  const Events events = std::exchange(events_, {});  // they may own this object
  events.closed(error);
}

}  // namespace flotilla::client
