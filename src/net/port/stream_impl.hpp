// One public stream. Under one mutex stands what the caller's thread and the loop share: bytes that arrived ahead of
// their read, the two outstanding operations, and how the stream ended. Only the loop touches the connection, or
// write_at_once() in its place.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "base/log_sink.hpp"
#include "flotilla/stream.hpp"
#include "net/links/census.hpp"
#include "net/port/client_memory.hpp"
#include "net/port/stream_gate.hpp"
#include "net/wire/transport.hpp"

namespace flotilla::detail {

/// Bytes that arrived and are not read yet.
class ReadAhead {
 public:
  explicit ReadAhead(std::string initial) : buffer_(std::move(initial)) {}
  std::size_t size() const { return buffer_.size() - offset_; }
  std::size_t held_bytes() const { return buffer_.capacity(); }
  void append(std::string_view bytes) { buffer_.append(bytes); }
  Bytes take(std::size_t max);
  /// Requires: `bytes` were taken last. The next take() begins with them.
  void put_back(const Bytes& bytes);
  void clear();

 private:
  std::string buffer_;
  std::size_t offset_ = 0;  ///< of buffer_, taken already
};

/// Thread: any, where a function does not say otherwise.
class StreamImpl final : public net::ConnectionHandler, public std::enable_shared_from_this<StreamImpl> {
 public:
  StreamImpl(std::shared_ptr<net::StreamGate> gate, std::shared_ptr<ClientMemory> client_memory,
             std::unique_ptr<net::Connection> connection, std::string initial);

  /// Thread: loop.
  void begin();

  /// Runs a function of the application that serves this stream. If it throws, only this stream is closed.
  template <class F>
  void serve(F&& function) {
    const auto self = shared_from_this();  // the function may drop the stream before it throws
    const auto thrown = net::thrown_by(std::forward<F>(function));
    if (!thrown) return;
    log_line(gate_->log_sink, LogLevel::error, "port: the stream with {} is closed, because its handler threw: {}",
             remote_, *thrown);
    close();
  }

  Result<Bytes> read(std::size_t max, std::chrono::milliseconds deadline);
  Result<Bytes> read_exactly(std::size_t count, std::chrono::milliseconds deadline);
  void async_read(std::size_t max, Stream::ReadDone done);
  /// See ReadAhead::put_back(). Requires: no read is outstanding.
  void put_back(const Bytes& bytes) {
    const std::lock_guard lock(mutex_);
    read_ahead_.put_back(bytes);
  }
  Result<void> write(std::string_view bytes, std::chrono::milliseconds deadline);
  void async_write(Bytes bytes, Stream::WriteDone done);
  /// Writes on the calling thread, if that of the stream sleeps and no write is outstanding. Never waits. Returns how many bytes it
  /// has written, which may be none.
  std::size_t write_at_once(std::string_view bytes);
  void finish_writing();
  void close();
  /// Ends all operations. Nothing is sent or received any more.
  void end();
  /// Drops the connection, so that the other side learns of the end.
  void drop();
  bool has_peer_finished() {
    const std::lock_guard lock(mutex_);
    return end_of_stream_;
  }
  bool is_broken() {
    const std::lock_guard lock(mutex_);
    return ended_badly();
  }
  const Address& remote() const { return remote_; }
  /// Runs `task` on the thread that serves this stream, unless that thread has ended.
  void post(Task task) { gate_->post_or_drop(std::move(task)); }
  std::shared_ptr<net::AsioLoop> loop() const { return gate_->loop(); }
  /// The first call opens the account. The streams of applications have none, so they are never expelled.
  std::shared_ptr<MemoryAccount> account();

  // Thread: loop.
  /// Returns nullptr if the stream was dialled, or is closed.
  net::Counted* accepted() const { return dynamic_cast<net::Counted*>(connection_.get()); }
  void set_stranger(bool stranger);
  void on_expulsion(std::function<void()> handler) { on_expulsion_ = std::move(handler); }
  void on_data(std::string_view bytes) override;
  void on_end() override;
  void on_closed(const Error& error) override;
  void on_drained() override;

 private:
  using Lock = std::unique_lock<std::mutex>;
  struct Read {
    bool outstanding = false;
    Stream::ReadDone done;  ///< nullptr for a blocking one
    std::size_t max = 0;
  };
  struct Write {
    bool outstanding = false;
    bool submitted = false;  ///< it reached the connection
    bool finished = false;   ///< no more may begin
    std::uint64_t completed = 0;
    Stream::WriteDone done;  ///< nullptr for a blocking one
  };

  template <class Value>
  void complete_later(std::function<void(Result<Value>)> done, Result<Value> result) {
    gate_->post_or_run([self = shared_from_this(), done = std::move(done), result = std::move(result)]() mutable {
      self->serve([&] { done(std::move(result)); });
    });
  }

  /// Returns a function that expels the client. Any thread may call it, also after the end of the stream.
  std::function<void()> expulsion();

  // Requires: mutex_ is held.
  bool ended_badly() const { return closed_ || error_.has_value(); }
  bool can_read() const { return read_ahead_.size() > 0 || end_of_stream_ || ended_badly(); }
  Error how_it_ended() const;
  std::optional<Error> begin_read(std::size_t max);
  Result<Bytes> take(std::size_t max);
  void resume();
  std::uint64_t begin_write(Bytes bytes);
  // These unlock it.
  void complete_read(Lock& lock);
  void end_operations(Lock& lock);

  const std::shared_ptr<net::StreamGate> gate_;
  const std::shared_ptr<ClientMemory> client_memory_;
  const Address remote_;
  std::unique_ptr<net::Connection> connection_;  ///< thread: loop
  std::function<void()> on_expulsion_;           ///< thread: loop

  std::mutex mutex_;
  std::condition_variable changed_;
  ReadAhead read_ahead_;
  HeldMemory read_ahead_memory_;
  Read read_;
  Write write_;
  bool paused_ = false;
  bool end_of_stream_ = false;
  bool closed_ = false;
  std::optional<Error> error_;
};

}  // namespace flotilla::detail
