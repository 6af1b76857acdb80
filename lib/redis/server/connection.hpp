// The socket of one client, with what has arrived and what is to be sent.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "redis/resp/parser.hpp"
#include "redis/server/calls.hpp"

namespace flotilla::redis {

/// Thread: the one that serves the stream.
class Connection {
 public:
  /// See CLIENT REPLY.
  enum class Replies : std::uint8_t { on, off, skip_next, skip };

  /// `take_mail` pushes the messages that wait for the client. It is called while the client rests.
  /// `idle_max` is the setting `timeout`. The mailbox must ring when it changes.
  Connection(AsioStream client, CommandCounts& counts, const std::atomic<std::chrono::seconds>& idle_max,
             std::function<void()> take_mail);
  /// Makes the mailbox. `owner` contains this object and the other parts of the client.
  void start(std::weak_ptr<void> owner);
  /// Returns a completion that does nothing once the owner is gone.
  template <class Function>
  auto guarded(Function function) const {
    return [owner = owner_, function](const auto&... arguments) {
      if (const auto kept = owner.lock()) function(arguments...);
    };
  }
  Stream& stream() { return client_.stream(); }
  asio::any_io_executor executor() const { return client_.get_executor(); }
  const std::shared_ptr<Mailbox>& mailbox() const { return mailbox_; }

  /// Whether further commands are answered.
  bool is_open() const { return open_; }
  /// Whether the client sends nothing more. It may still read replies.
  bool has_ended() const { return ended_; }
  /// Whether the client gets nothing more.
  bool is_broken() const { return broken_; }
  /// Whether the connection has failed or was ended here. Only listen() and send() notice a failure.
  bool is_lost() const { return broken_ || unreadable_ || mailbox_->is_expelled(); }
  /// The client still gets the replies so far.
  void close() { open_ = false; }
  void close_if_ended() { open_ = open_ && !ended_; }
  void disconnect();

  // Input.
  /// Sends the replies, and rests until more has arrived. A client that awaits messages is never idle.
  asio::awaitable<void> receive(bool awaits_messages);
  /// Reads in the background, to notice that the client leaves, and so that it can finish what it sends.
  void listen();
  /// Returns false if no further command is complete. Throws a Refusal. The words are valid until forget_commands().
  bool read_command(const ParserLimits& limits, Words& words) { return parser_.read(in_, parsed_, limits, words); }
  void count_input() { mailbox_->hold(Held::input, in_.capacity() + arrived_.capacity() + parser_.held_bytes()); }
  /// Counts the memory of the command that was read last.
  void count_command(const Words& words);
  /// `words`: what read_command() has filled.
  void forget_commands(const Words& words);
  std::size_t input_bytes() const { return in_.size(); }

  // Output.
  /// Every reply passes here. `form`: see convert().
  void append(char form, std::string_view reply);
  void append(std::string_view reply) { append(reply.at(0), reply.substr(1)); }
  void append(Writer& written) { append(written.take()); }
  void status(std::string_view text);
  void refuse(std::string_view text);
  void push(std::string_view reply);
  /// Whether the newest reply is an error.
  bool has_failed() const { return failed_; }
  void forget_failure() { failed_ = false; }
  /// Whether finish_sending() should come before further replies.
  bool is_full() const { return out_.size() > out_bytes_max; }
  void send();
  asio::awaitable<void> finish_sending();
  int protocol() const { return protocol_; }
  void set_protocol(int version) { protocol_ = version; }
  Replies replies() const { return replies_; }
  void set_replies(Replies replies) { replies_ = replies; }
  /// To be called after a command, because CLIENT REPLY SKIP applies to the next one.
  void advance_skip();

  // Waiting.
  /// Ends early if something arrives, if the mailbox rings, and after wake().
  asio::awaitable<void> sleep_until(Clock::time_point time);
  void wake() { wake_.cancel(); }
  /// Returns a function that calls wake(). Any thread may call it.
  Waiters::Wake alarm();
  /// While the client rests, no reply is being made, so messages can be sent.
  void set_resting(bool resting) { resting_ = resting; }
  /// While a command is held back, listen() keeps reading.
  void set_held_back(bool held_back) { held_back_ = held_back; }

 private:
  /// Larger replies are sent before more are read.
  static constexpr std::size_t out_bytes_max = 1 << 20;

  void hear_bell();
  void watch_idleness();

  AsioStream client_;
  CommandCounts& counts_;
  const std::function<void()> take_mail_;
  std::weak_ptr<void> owner_;
  std::shared_ptr<Mailbox> mailbox_;
  asio::steady_timer wake_;
  bool open_ = true;
  bool ended_ = false;
  bool broken_ = false;
  bool unreadable_ = false;
  bool resting_ = false;
  bool held_back_ = false;

  const std::atomic<std::chrono::seconds>& idle_max_;
  std::optional<Clock::time_point> idle_since_;  ///< set while it is the client's turn to send something
  asio::steady_timer idle_check_;

  Parser parser_;
  std::string in_;          ///< what has arrived and is not answered yet
  std::size_t parsed_ = 0;  ///< of `in_`
  std::string arrived_;     ///< what has arrived while a command was waiting
  bool listening_ = false;  ///< a read is in progress while something else is being done

  std::string out_;
  std::size_t sending_bytes_ = 0;  ///< of the write in progress
  bool sending_ = false;           ///< a write is in progress
  bool finishing_ = false;         ///< something waits for its end
  bool failed_ = false;
  int protocol_ = 2;
  Replies replies_ = Replies::on;
};

}  // namespace flotilla::redis
