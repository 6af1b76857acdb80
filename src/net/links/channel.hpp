// A connection that exchanges hellos and then frames. Link and LinkServer use it.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "net/links/link.hpp"
#include "net/wire/frame.hpp"
#include "net/wire/hello.hpp"

namespace flotilla::net {

class Channel;

/// Gets the events of a channel. Each of these functions may destroy the channel. Thread: loop.
class ChannelOwner {
 public:
  /// The hello of the other side arrived. The owner calls open() if it had called greet(), and otherwise accept() or
  /// refuse(). Or it destroys the channel.
  virtual void on_hello(Channel& channel, const Hello& hello) = 0;
  virtual void on_frame(Channel& channel, ReceivedFrame frame) = 0;
  /// The last event. The owner must destroy the channel.
  virtual void on_broken(Channel& channel, const Error& error) = 0;
  /// An unfinished frame takes more memory than before.
  virtual void on_unfinished(Channel&) {}

 protected:
  ~ChannelOwner() = default;
};

/// Thread: loop.
class Channel final : public ConnectionHandler {
 public:
  Channel(Loop& loop, ChannelOwner& owner, std::uint64_t id, std::unique_ptr<Connection> connection,
          const FrameLimits& limits);
  ~Channel();
  Channel(const Channel&) = delete;
  Channel& operator=(const Channel&) = delete;

  std::uint64_t id() const { return id_; }
  /// Begins to read. `initial` are the bytes that have already arrived. May call the owner.
  void start(std::string_view initial);
  /// Sends `hello`, and then the frames that the owner has sent since on_hello() began.
  void accept(const Hello& hello);
  /// For the dialling side: sends the tag and its hello. Frames may follow after on_hello().
  void greet(Tag tag, const Hello& hello);
  void open();
  /// Sends the reason, and gives the other side time to read it. Ignores everything that still arrives. on_broken()
  /// follows.
  void refuse(const Error& error);
  /// Returns false if a limit is reached. Then the frame was certainly not sent.
  bool send(Frame frame);
  std::size_t unsent_bytes() const { return connection_->unsent_bytes(); }
  /// Memory of an unfinished frame.
  std::size_t unfinished_bytes() const { return frames_.held_bytes(); }
  bool is_reading(std::uint8_t type) const { return frames_.is_reading(type); }
  Duration last_received() const { return last_received_; }

 private:
  void on_data(std::string_view bytes) override;
  void on_end() override;
  void on_closed(const Error& error) override;
  void on_deadline();
  void read_hello(std::string_view& bytes);
  void read_frames(std::string_view bytes);
  void arm(Duration delay);

  enum class State : std::uint8_t { greeting, answering, open, refusing };

  Loop& loop_;
  ChannelOwner& owner_;
  const std::uint64_t id_;
  const std::unique_ptr<Connection> connection_;
  const FrameLimits limits_;
  HelloReader hello_;
  FrameReader frames_;
  State state_ = State::greeting;
  std::vector<SharedBytes> held_;  // frames that the owner sent before accept()
  std::size_t held_bytes_ = 0;
  Loop::TimerId timer_ = 0;
  Duration last_received_{};
  // Expires with the channel. The owner may destroy the channel inside an event, so functions check it after each
  // event.
  const std::shared_ptr<const bool> alive_ = std::make_shared<const bool>(true);
};

}  // namespace flotilla::net
