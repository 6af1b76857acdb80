#include "net/tcp/tcp_connection.hpp"

#include <algorithm>
#include <cerrno>
#include <deque>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <sys/socket.h>

#include "base/not_inherited.hpp"

namespace flotilla::net {
namespace {

constexpr int reads_per_turn = 4;  // of AsioLoop::scratch_bytes each, so that other connections get their turn
/// The first bytes wait for the thread of their service, where no limit counts them. Thousands of connections may wait.
constexpr std::size_t first_read_bytes = 4096;
constexpr std::size_t parts_per_write = 64;
constexpr std::size_t joined_part_bytes_max = 1024;
constexpr std::size_t joined_bytes_max = 64u << 10;
constexpr std::size_t write_bytes_per_turn = 4u << 20;

/// Data that waits to be sent.
class SendQueue {
 public:
  bool empty() const { return pieces_.empty(); }
  std::size_t bytes() const { return bytes_; }
  /// Copies short parts together, because that is cheaper than giving the kernel one more address. So the many small
  /// frames of a turn leave in a few system calls.
  void push(SharedBytes part) {
    bytes_ += part.size();
    if (part.size() > joined_part_bytes_max) {
      pieces_.push_back({std::move(part), {}});
      return;
    }
    if (pieces_.empty() || pieces_.back().joined.empty() || pieces_.back().joined.size() >= joined_bytes_max) {
      if (pieces_.empty()) {  // not copied, because mostly no other part follows
        pieces_.push_back({std::move(part), {}});
        return;
      }
      pieces_.push_back({{}, {}});
    }
    pieces_.back().joined += part.view();
  }
  /// Sends as much as one system call accepts, and removes it from the queue. Returns the result of sendmsg().
  ssize_t write_to(int fd) {
    iovec parts[parts_per_write];
    std::size_t count = 0;
    for (const Piece& piece : pieces_) {
      if (count == parts_per_write) break;
      const std::string_view bytes = piece.view().substr(count == 0 ? front_written_ : 0);
      parts[count].iov_base = const_cast<char*>(bytes.data());
      parts[count].iov_len = bytes.size();
      ++count;
    }
    msghdr message{};
    message.msg_iov = parts;
    message.msg_iovlen = static_cast<decltype(message.msg_iovlen)>(count);  // musl has an int
    // Without MSG_NOSIGNAL, a broken connection would end the host process by a signal.
    const ssize_t written = ::sendmsg(fd, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (written > 0) remove(static_cast<std::size_t>(written));
    return written;
  }
  void append(SendQueue later) {
    std::move(later.pieces_.begin(), later.pieces_.end(), std::back_inserter(pieces_));
    bytes_ += later.bytes_;
  }
  void clear() {
    pieces_.clear();
    bytes_ = 0;
    front_written_ = 0;
  }

 private:
  /// One part, or several short ones copied together.
  struct Piece {
    SharedBytes part;
    std::string joined;
    std::string_view view() const { return joined.empty() ? part.view() : std::string_view(joined); }
  };

  void remove(std::size_t written) {
    bytes_ -= written;
    while (written > 0) {
      const std::size_t left = pieces_.front().view().size() - front_written_;
      if (written < left) {
        front_written_ += written;
        return;
      }
      written -= left;
      front_written_ = 0;
      pieces_.pop_front();
    }
  }

  std::deque<Piece> pieces_;
  std::size_t bytes_ = 0;
  std::size_t front_written_ = 0;  ///< bytes of the first piece that were written already
};

/// What a connection takes along when it moves to another loop.
struct Luggage {
  Descriptor fd;  ///< none if the connection is broken
  NotInherited not_inherited;
  SendQueue unsent;
  std::optional<Error> broken;
};

/// The socket of a TcpConnection. It may outlive the connection, because outstanding operations own it.
class TcpSocket final : public Endpoint, public std::enable_shared_from_this<TcpSocket> {
 public:
  TcpSocket(std::shared_ptr<AsioLoop> loop, Tcp::socket socket, Address remote)
      : loop_(std::move(loop)),
        socket_(std::move(socket)),
        not_inherited_(socket_.native_handle()),
        remote_(std::move(remote)) {
    loop_->add(*this);
  }
  /// Continues a connection of another loop. It can be used at once, but does nothing before its luggage arrives.
  TcpSocket(std::shared_ptr<AsioLoop> loop, Address remote)
      : loop_(std::move(loop)),
        socket_(loop_->io()),
        not_inherited_(-1),
        remote_(std::move(remote)),
        paused_(true),
        travels_(true) {}

  std::shared_ptr<TcpSocket> move_to(std::shared_ptr<AsioLoop> loop) {
    FLOTILLA_ASSERT_ON(*loop_);
    FLOTILLA_ASSERT(paused_ && !finishing_ && !travels_);
    const auto moved = std::make_shared<TcpSocket>(std::move(loop), remote_);
    moved_ = moved;
    loop_->remove(*this);
    dead_ = true;
    handler_ = nullptr;
    ErrorCode ignored;
    if (!broken_) released_ = socket_.release(ignored);  // this ends an outstanding read
    if (!reading_) send_luggage();
    return moved;
  }

  void start(ConnectionHandler& handler) {
    FLOTILLA_ASSERT_ON(*loop_);
    handler_ = &handler;
    pump_later();
  }
  void pause() {
    FLOTILLA_ASSERT_ON(*loop_);
    paused_ = true;
  }
  void resume() {
    FLOTILLA_ASSERT_ON(*loop_);
    if (!std::exchange(paused_, false)) return;
    pump_later();
  }
  void send(std::vector<SharedBytes> parts) {
    FLOTILLA_ASSERT_ON(*loop_);
    if (dead_ || broken_ || finishing_) return;
    for (SharedBytes& part : parts) {
      if (!part.empty()) unsent_.push(std::move(part));
    }
    flush_later();
  }
  std::size_t send_at_once(std::string_view bytes) {
    if (dead_ || broken_ || finishing_ || travels_ || !unsent_.empty()) return 0;
    const ssize_t written = ::send(socket_.native_handle(), bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    return written < 0 ? 0 : static_cast<std::size_t>(written);  // after an error, flush() fails too, and reports it
  }
  void finish() {
    FLOTILLA_ASSERT_ON(*loop_);
    if (dead_ || broken_ || finishing_) return;
    finishing_ = true;
    flush_later();
  }
  std::size_t unsent_bytes() const {
    FLOTILLA_ASSERT_ON(*loop_);
    return unsent_.bytes();
  }
  const Address& remote() const { return remote_; }
  void give_up_after(Duration unacknowledged) {
    FLOTILLA_ASSERT_ON(*loop_);
    set_give_up_after(socket_.native_handle(), unacknowledged);
  }

  void drop() {
    if (dead_) return;
    if (!travels_) loop_->remove(*this);
    shut();
  }

  void shut() override {
    // Sends what this turn has queued, for example the reason for a refusal, as far as the socket accepts it.
    if (!dead_ && !broken_ && !writing_ && !travels_ && !unsent_.empty())
      static_cast<void>(unsent_.write_to(socket_.native_handle()));
    dead_ = true;
    handler_ = nullptr;
    close();
  }

  void flush() override {
    flush_scheduled_ = false;
    if (dead_ || broken_ || writing_ || travels_) return;
    std::size_t budget = write_bytes_per_turn;
    while (!unsent_.empty()) {
      if (budget == 0) return flush_later();
      const ssize_t written = unsent_.write_to(socket_.native_handle());
      if (written < 0) {
        if (errno == EINTR) continue;
        if (errno == EAGAIN || errno == EWOULDBLOCK) return wait_writable();
        return fail(socket_error("writing", errno));
      }
      budget -= std::min(budget, static_cast<std::size_t>(written));
    }
    if (finishing_ && !std::exchange(finished_, true)) ::shutdown(socket_.native_handle(), SHUT_WR);
    if (std::exchange(told_drained_, true) || handler_ == nullptr) return;
    handler_->on_drained();
  }

 private:
  /// The last operation here has ended.
  void send_luggage() {
    const auto moved = std::exchange(moved_, nullptr);
    Luggage luggage{Descriptor(released_), std::move(not_inherited_), std::move(unsent_), std::move(broken_)};
    moved->loop_->post([moved, luggage = std::move(luggage)]() mutable { moved->arrive(std::move(luggage)); });
  }

  void arrive(Luggage luggage) {
    travels_ = false;
    if (dead_) return;
    loop_->add(*this);
    broken_ = std::move(luggage.broken);
    luggage.unsent.append(std::move(unsent_));
    unsent_ = std::move(luggage.unsent);
    if (!broken_) {
      ErrorCode error;
      socket_.assign(Tcp::v4(), luggage.fd.get(), error);  // the protocol would only matter for a new socket
      if (error) return fail(socket_error("moving a connection", error.value()));
      luggage.fd.release();
      not_inherited_ = std::move(luggage.not_inherited);
      socket_.native_non_blocking(true, error);
      flush_later();
    }
    pump_later();
  }

  void close() {
    ErrorCode ignored;
    not_inherited_.end();
    socket_.close(ignored);
    unsent_.clear();
  }

  void pump_later() {
    if (dead_ || std::exchange(pump_scheduled_, true)) return;
    loop_->post([self = shared_from_this()] {
      self->pump_scheduled_ = false;
      self->pump();
    });
  }

  void flush_later() {
    told_drained_ = told_drained_ && unsent_.empty();
    if (std::exchange(flush_scheduled_, true)) return;
    loop_->flush_later(shared_from_this());
  }

  void pump() {
    if (handler_ == nullptr || travels_) return;
    if (broken_) return tell_broken();
    if (paused_) return;
    if (ended_) return tell_end();
    read_later();
  }

  bool wants_data() const { return handler_ != nullptr && !paused_; }

  void read_later() {
    if (!std::exchange(read_scheduled_, true)) loop_->listen_later(shared_from_this());
  }

  /// Waits without a buffer, because most connections are idle, and there may be many.
  void listen_on() override {
    read_scheduled_ = false;
    if (reading_ || !wants_data() || ended_ || broken_) return;
    reading_ = true;
    socket_.async_wait(Tcp::socket::wait_read, loop_->handler([self = shared_from_this()](const ErrorCode& error) {
      self->on_readable(error);
    }));
  }

  void on_readable(const ErrorCode& error) {
    reading_ = false;
    if (moved_) return send_luggage();
    if (dead_ || broken_) return;
    if (error) return fail(socket_error("reading", error.value()));
    read();
    if (wants_data()) read_later();
  }

  void read() {
    for (int round = 0; round < reads_per_turn && wants_data(); ++round) {
      const std::size_t wanted = has_read_ ? AsioLoop::scratch_bytes : first_read_bytes;
      const ssize_t count = ::recv(socket_.native_handle(), loop_->scratch(), wanted, MSG_DONTWAIT);
      if (count > 0) {
        has_read_ = true;
        handler_->on_data(std::string_view(loop_->scratch(), static_cast<std::size_t>(count)));
        // A read that did not fill the buffer has emptied the socket.
        if (static_cast<std::size_t>(count) < wanted) return;
        continue;
      }
      if (count == 0) {
        ended_ = true;
        return tell_end();
      }
      if (errno == EINTR) continue;
      if (errno != EAGAIN && errno != EWOULDBLOCK) fail(socket_error("reading", errno));
      return;
    }
  }

  void tell_end() {
    if (!std::exchange(told_end_, true)) handler_->on_end();
  }

  void fail(Error error) {
    if (broken_) return;
    broken_.emplace(std::move(error));
    close();
    if (handler_ != nullptr) tell_broken();
  }

  void tell_broken() {
    ConnectionHandler* const handler = std::exchange(handler_, nullptr);  // this is the last event
    handler->on_closed(*broken_);
  }

  void wait_writable() {
    writing_ = true;
    socket_.async_wait(Tcp::socket::wait_write, loop_->handler([self = shared_from_this()](const ErrorCode& error) {
      self->writing_ = false;
      if (self->dead_ || self->broken_) return;
      if (error) return self->fail(socket_error("writing", error.value()));
      self->flush_later();
    }));
  }

  const std::shared_ptr<AsioLoop> loop_;
  Tcp::socket socket_;
  NotInherited not_inherited_;
  const Address remote_;
  ConnectionHandler* handler_ = nullptr;

  // There are many flags, because reading, writing and closing go on independently of each other, and the operating
  // system may still have an operation of each.

  bool paused_ = false;
  bool has_read_ = false;
  bool reading_ = false;
  bool ended_ = false;
  bool told_end_ = false;
  bool pump_scheduled_ = false;
  bool read_scheduled_ = false;

  SendQueue unsent_;
  bool flush_scheduled_ = false;
  bool told_drained_ = true;
  bool writing_ = false;  // the operating system's buffer is full
  bool finishing_ = false;
  bool finished_ = false;

  std::shared_ptr<TcpSocket> moved_;  // continues this connection, and waits for its luggage
  int released_ = -1;
  bool travels_ = false;  // the luggage has not arrived

  bool dead_ = false;            // the owner dropped it, it has moved, or the loop has ended
  std::optional<Error> broken_;  // why the connection broke
};

class TcpConnection final : public Connection {
 public:
  TcpConnection(std::shared_ptr<TcpSocket> socket, Peer peer) : socket_(std::move(socket)), peer_(peer) {}
  ~TcpConnection() override { socket_->drop(); }

  void start(ConnectionHandler& handler) override { socket_->start(handler); }
  void pause() override { socket_->pause(); }
  void resume() override { socket_->resume(); }
  void send(std::vector<SharedBytes> parts) override { socket_->send(std::move(parts)); }
  std::size_t send_at_once(std::string_view bytes) override { return socket_->send_at_once(bytes); }
  std::size_t unsent_bytes() const override { return socket_->unsent_bytes(); }
  void finish() override { socket_->finish(); }
  Address remote() const override { return socket_->remote(); }
  Peer peer() const override { return peer_; }
  void give_up_after(Duration unacknowledged) override { socket_->give_up_after(unacknowledged); }
  void move_to(Loop& loop) override { socket_ = socket_->move_to(static_cast<AsioLoop&>(loop).shared_from_this()); }

 private:
  std::shared_ptr<TcpSocket> socket_;
  const Peer peer_;
};

}  // namespace

Result<std::unique_ptr<Connection>> make_connection(const std::shared_ptr<AsioLoop>& loop, Tcp::socket socket,
                                                    Address remote, Peer peer) {
  FLOTILLA_ASSERT_ON(*loop);
  ErrorCode error;
  socket.native_non_blocking(true, error);  // it already is; this spares Asio a system call for each read
  if (error) return fail(socket_error("preparing a socket", error.value()));
  return std::make_unique<TcpConnection>(std::make_shared<TcpSocket>(loop, std::move(socket), std::move(remote)), peer);
}

}  // namespace flotilla::net
