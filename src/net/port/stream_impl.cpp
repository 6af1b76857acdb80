#include "net/port/stream_impl.hpp"

#include <new>
#include <utility>

#include <fmt/format.h>

#include "flotilla/detail/cause.hpp"
#include "net/links/census.hpp"

namespace flotilla::detail {
namespace {

// Above this size the connection is paused, and TCP makes the sender wait.
constexpr std::size_t read_ahead_bytes = 256u << 10;

Error lack_of_memory() {
  return Error(Errc::io_error, "this process has too little memory for the data of the stream",
               detail::Cause::low_memory);
}

}  // namespace

Bytes ReadAhead::take(std::size_t max) {
  Bytes bytes;
  if (offset_ == 0 && buffer_.size() <= max) {
    bytes.swap(buffer_);
    return bytes;
  }
  bytes = buffer_.substr(offset_, max);
  offset_ += bytes.size();
  if (offset_ == buffer_.size() || offset_ >= read_ahead_bytes / 2) {
    buffer_.erase(0, offset_);
    offset_ = 0;
    if (buffer_.empty()) buffer_.shrink_to_fit();
  }
  return bytes;
}

void ReadAhead::clear() {
  Bytes().swap(buffer_);
  offset_ = 0;
}

void ReadAhead::put_back(const Bytes& bytes) {
  buffer_.replace(0, offset_, bytes);
  offset_ = 0;
}

StreamImpl::StreamImpl(std::shared_ptr<net::StreamGate> gate, std::shared_ptr<ClientMemory> client_memory,
                       std::unique_ptr<net::Connection> connection, std::string initial)
    : gate_(std::move(gate)),
      client_memory_(std::move(client_memory)),
      remote_(connection->remote()),
      connection_(std::move(connection)),
      read_ahead_(std::move(initial)) {}

void StreamImpl::begin() {
  connection_->start(*this);
  connection_->resume();
}

Result<Bytes> StreamImpl::read(std::size_t max, std::chrono::milliseconds deadline) {
  if (auto blocking = gate_->threads.refuse_blocking()) return fail(std::move(*blocking));
  Lock lock(mutex_);
  if (auto wrong = begin_read(max)) return fail(*wrong);
  const bool ready = changed_.wait_until(lock, net::until(deadline), [this] { return can_read(); });
  read_.outstanding = false;
  if (!ready) return fail(Errc::timeout, "no data arrived in time");
  return take(max);
}

Result<Bytes> StreamImpl::read_exactly(std::size_t count, std::chrono::milliseconds deadline) {
  if (auto blocking = gate_->threads.refuse_blocking()) return fail(std::move(*blocking));
  const auto end = net::until(deadline);
  Lock lock(mutex_);
  if (count == 0) return Bytes();
  if (auto wrong = begin_read(count)) return fail(*wrong);
  Bytes bytes;
  std::optional<Error> short_of;
  while (bytes.size() < count && !short_of) {
    if (!changed_.wait_until(lock, end, [this] { return can_read(); })) {
      short_of.emplace(Errc::timeout, fmt::format("{} of {} bytes arrived in time", bytes.size(), count));
      break;
    }
    Result<Bytes> more = take(count - bytes.size());
    if (!more) {
      short_of = more.error();
    } else if (more->empty()) {
      short_of.emplace(Errc::closed, fmt::format("the stream ended after {} of {} bytes", bytes.size(), count));
    } else {
      bytes += *more;
    }
  }
  read_.outstanding = false;
  if (!short_of) return bytes;
  read_ahead_.put_back(bytes);  // nothing is lost, because the next read begins with them
  return fail(*short_of);
}

void StreamImpl::async_read(std::size_t max, Stream::ReadDone done) {
  Lock lock(mutex_);
  std::optional<Result<Bytes>> result;
  if (auto wrong = begin_read(max)) {
    result = tl::unexpected(*wrong);
  } else if (can_read()) {
    read_.outstanding = false;
    result = take(max);
  } else {
    read_.done = std::move(done);
    read_.max = max;
    return;
  }
  lock.unlock();
  complete_later(std::move(done), std::move(*result));
}

Result<void> StreamImpl::write(std::string_view bytes, std::chrono::milliseconds deadline) {
  if (auto blocking = gate_->threads.refuse_blocking()) return fail(std::move(*blocking));
  const auto end = net::until(deadline);
  Lock lock(mutex_);
  if (!changed_.wait_until(lock, end, [this] { return !write_.outstanding || ended_badly(); })) {
    return fail(Errc::timeout, "an earlier write has not ended; nothing of this one was sent");
  }
  if (ended_badly() || write_.finished) return fail(how_it_ended());
  if (bytes.empty()) return {};
  const std::uint64_t ticket = begin_write(Bytes(bytes));
  if (!changed_.wait_until(lock, end, [&] { return write_.completed >= ticket || ended_badly(); })) {
    return fail(Errc::timeout, "the other side does not read; the rest is sent when it does");
  }
  if (write_.completed >= ticket) return {};
  return fail(how_it_ended());
}

void StreamImpl::async_write(Bytes bytes, Stream::WriteDone done) {
  Lock lock(mutex_);
  Result<void> result;
  if (ended_badly() || write_.finished) {
    result = fail(how_it_ended());
  } else if (write_.outstanding) {
    result = fail(Errc::overloaded, "an earlier write has not ended; nothing of this one was sent");
  } else if (!bytes.empty()) {
    write_.done = std::move(done);
    begin_write(std::move(bytes));
    return;
  }
  lock.unlock();
  complete_later(std::move(done), std::move(result));
}

std::size_t StreamImpl::write_at_once(std::string_view bytes) {
  const std::shared_ptr<net::AsioLoop> own = loop();
  if (!own) return 0;
  std::size_t written = 0;
  own->run_if_asleep([&] {
    const Lock lock(mutex_);
    if (connection_ && !ended_badly() && !write_.outstanding && !write_.finished)
      written = connection_->send_at_once(bytes);
  });
  return written;
}

void StreamImpl::finish_writing() {
  {
    const Lock lock(mutex_);
    write_.finished = true;
  }
  gate_->post_or_drop([self = shared_from_this()] {
    if (self->connection_) self->connection_->finish();
  });
}

void StreamImpl::close() {
  end();
  drop();
}

void StreamImpl::end() {
  Lock lock(mutex_);
  if (std::exchange(closed_, true)) return;
  read_ahead_.clear();  // now, because the owner of the stream may keep it for some more turns
  read_ahead_memory_.set(0);
  end_operations(lock);
}

void StreamImpl::drop() {
  gate_->post_or_drop([self = shared_from_this()] { self->connection_.reset(); });
}

std::shared_ptr<MemoryAccount> StreamImpl::account() {
  const Lock lock(mutex_);
  std::shared_ptr<MemoryAccount>& account = read_ahead_memory_.account_;
  if (account) return account;
  account = std::make_shared<MemoryAccount>(client_memory_, [expel = expulsion(), gate = gate_, all = client_memory_] {
    expel();
    gate->post_or_drop([gate, all] { all->warn(gate->log_sink); });
  });
  return account;
}

void StreamImpl::set_stranger(bool stranger) {
  account()->set_stranger(stranger);
  if (net::Counted* const counted = accepted()) counted->set_stranger(stranger ? expulsion() : nullptr);
}

std::function<void()> StreamImpl::expulsion() {
  return [gate = gate_, weak = weak_from_this()] {
    gate->post_or_drop([weak] {
      const auto self = weak.lock();
      if (!self) return;
      self->end();
      self->connection_.reset();
      if (self->on_expulsion_) self->on_expulsion_();
    });
  };
}

void StreamImpl::on_data(std::string_view bytes) {
  Lock lock(mutex_);
  if (ended_badly()) return;
  if (read_ahead_memory_.is_expelled()) return connection_->pause();  // the expulsion closes it soon
  try {
    read_ahead_.append(bytes);
  } catch (const std::bad_alloc&) {  // these bytes are lost, so the reader must not get later ones
    error_ = lack_of_memory();
    drop();
    return end_operations(lock);
  }
  if (read_.done) return complete_read(lock);
  read_ahead_memory_.set(read_ahead_.held_bytes());
  if (read_ahead_.size() >= read_ahead_bytes) {
    paused_ = true;
    connection_->pause();
  }
  changed_.notify_all();
}

void StreamImpl::on_end() {
  Lock lock(mutex_);
  end_of_stream_ = !error_;
  if (read_.done) return complete_read(lock);
  changed_.notify_all();
}

void StreamImpl::on_closed(const Error& error) {
  Lock lock(mutex_);
  if (closed_) return;
  error_ = error;
  end_operations(lock);
}

void StreamImpl::on_drained() {
  Lock lock(mutex_);
  if (!write_.submitted) return;  // the tag was sent; the bytes of the write have not reached the loop yet
  write_.submitted = false;
  write_.outstanding = false;
  ++write_.completed;
  const Stream::WriteDone done = std::exchange(write_.done, nullptr);
  changed_.notify_all();
  lock.unlock();
  if (done) serve([&] { done({}); });
}

Error StreamImpl::how_it_ended() const {
  if (closed_) return Error(Errc::closed, "the stream is closed");
  return error_.value_or(Error(Errc::closed, "nothing can be written after finish_writing()"));
}

std::optional<Error> StreamImpl::begin_read(std::size_t max) {
  if (closed_) return how_it_ended();
  if (max == 0) return Error(Errc::invalid_argument, "a read must ask for at least 1 byte");
  if (std::exchange(read_.outstanding, true))
    return Error(Errc::invalid_argument, "another read has not ended; a stream has one reader at a time");
  return std::nullopt;
}

/// Requires: can_read(). Returns all data that arrived before a failure, and only then the failure.
Result<Bytes> StreamImpl::take(std::size_t max) {
  if (closed_) return fail(how_it_ended());
  if (read_ahead_.size() == 0) {
    if (!end_of_stream_ && error_) return fail(*error_);
    return Bytes();
  }
  Bytes bytes;
  try {
    bytes = read_ahead_.take(max);
  } catch (const std::bad_alloc&) {
    return fail(lack_of_memory());
  }
  read_ahead_memory_.set(read_ahead_.held_bytes());
  if (paused_ && read_ahead_.size() < read_ahead_bytes / 2) resume();
  return bytes;
}

void StreamImpl::resume() {
  paused_ = false;
  gate_->post_or_drop([self = shared_from_this()] {
    if (self->connection_) self->connection_->resume();
  });
}

std::uint64_t StreamImpl::begin_write(Bytes bytes) {
  write_.outstanding = true;
  gate_->post_or_drop([self = shared_from_this(), part = SharedBytes(std::move(bytes))] {
    if (!self->connection_) return;
    {
      const Lock lock(self->mutex_);
      self->write_.submitted = true;
    }
    self->connection_->send(part);
  });
  return write_.completed + 1;
}

void StreamImpl::complete_read(Lock& lock) {
  const Stream::ReadDone done = std::exchange(read_.done, nullptr);
  read_.outstanding = false;
  Result<Bytes> result = take(read_.max);
  lock.unlock();
  serve([&] { done(std::move(result)); });
}

/// The stream is closed or broken, so every outstanding operation ends.
void StreamImpl::end_operations(Lock& lock) {
  Stream::ReadDone read_done = std::exchange(read_.done, nullptr);
  Stream::WriteDone write_done = std::exchange(write_.done, nullptr);
  if (read_done) read_.outstanding = false;
  const Error error = how_it_ended();
  changed_.notify_all();
  lock.unlock();
  if (read_done) complete_later(std::move(read_done), Result<Bytes>(fail(error)));
  if (write_done) complete_later(std::move(write_done), Result<void>(fail(error)));
}

}  // namespace flotilla::detail
