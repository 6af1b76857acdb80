// Flotilla with Boost.Asio: a stream that Asio and Beast can use, and calls of the database with any completion token
// (a callback, use_future, use_awaitable). This header needs the same version of Boost that the library was built with.
//
//   #include <iostream>
//   #include <flotilla/asio.hpp>
//   #include <flotilla/standard.hpp>
//
//   namespace asio = boost::asio;
//   options.listen = "127.0.0.1:0";
//   options.bootstrap = true;
//   auto db = flotilla::DB::open(options, flotilla::standard_commands()).value();
//   db.command("put", {"users", "alice", "admin"}).get().value();
//
//   // Answers each line with the value of that key. Everything for one client runs on one thread, so it needs no locks.
//   const auto serve = [](flotilla::DB& db, flotilla::AsioStream client) -> asio::awaitable<void> {
//     for (std::string line;;) {
//       const auto size = co_await asio::async_read_until(client, asio::dynamic_buffer(line), '\n', asio::use_awaitable);
//       const std::string role = db.get("users", line.substr(0, size - 1)).value().value_or("unknown") + "\n";
//       line.erase(0, size);
//       co_await asio::async_write(client, asio::buffer(role), asio::use_awaitable);
//     }
//   };
//   flotilla::StreamMux& port = db.streams();
//   const flotilla::Result<void> ready = port.service(0x80, [&](flotilla::Stream stream) {
//     flotilla::AsioStream client(std::move(stream));
//     const auto thread = client.get_executor();
//     asio::co_spawn(thread, serve(db, std::move(client)), asio::detached);
//   });
//   flotilla::Stream client = port.dial(port.address(), 0x80).value();
//   if (ready && client.write("alice\n")) std::cout << "alice is " << client.read().value();
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <new>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#if defined(__clang__) && !defined(BOOST_ASIO_HAS_CO_AWAIT)  // Boost 1.74 does not know that clang has coroutines
#define BOOST_ASIO_HAS_CO_AWAIT 1
#define BOOST_ASIO_HAS_STD_COROUTINE 1
#endif
#include <boost/asio.hpp>

#include "flotilla/db.hpp"
#include "flotilla/stream.hpp"

namespace boost::beast {
enum class role_type;
}

namespace flotilla {

namespace detail {

/// An executor, and what keeps its context alive.
using HeldExecutor = std::pair<boost::asio::any_io_executor, std::shared_ptr<void>>;

/// The executor of the thread that serves the stream, or Asio's system executor if that thread has ended. The library has
/// this function only for its own version of Boost.
template <int Version>
HeldExecutor executor_of(const Stream& stream);

/// Runs a completion handler on its executor, which keeps running until then. Only the first call has an effect.
template <class Handler, class Executor>
class OnExecutor {
 public:
  OnExecutor(Handler handler, const Executor& otherwise)
      : state_(std::make_shared<State>(std::move(handler), otherwise)) {}

  template <class... Results>
  void operator()(Results... results) const {
    if (state_->called.exchange(true)) return;
    const auto executor = boost::asio::get_associated_executor(state_->handler, state_->otherwise);
    boost::asio::post(executor, [state = state_, ... results = std::move(results)]() mutable {
      Handler handler = std::move(state->handler);
      state.reset();
      std::move(handler)(std::move(results)...);
    });
  }

 private:
  struct State {
    State(Handler&& done, const Executor& other)
        : handler(std::move(done)), otherwise(other), work(boost::asio::get_associated_executor(handler, otherwise)) {}
    Handler handler;
    Executor otherwise;
    boost::asio::executor_work_guard<boost::asio::associated_executor_t<Handler, Executor>> work;
    std::atomic<bool> called = false;
  };
  std::shared_ptr<State> state_;
};

/// Starts an operation that reports one `Value`, which is a Result. In a coroutine, Asio 1.74 ends the process if the
/// start of an operation throws. This function therefore catches std::bad_alloc and reports it as an error.
template <class Value, class Start, class Token>
auto initiate(Start start, Token&& token) {
  return boost::asio::async_initiate<Token, void(Value)>(
      [](auto handler, Start begin) {
        using Handler = decltype(handler);
        const OnExecutor<Handler, boost::asio::system_executor> done(std::move(handler),
                                                                     boost::asio::system_executor());
        try {
          begin(done);
        } catch (const std::bad_alloc&) {
          done(Value(fail(Errc::outcome_unknown, "this process had too little memory while it started the call")));
        }
      },
      token, std::move(start));
}

}  // namespace detail

// --- Streams

/// A Stream with the functions that Asio and Beast expect of one. Move-only. The destructor closes it.
class AsioStream {
 public:
  using executor_type = boost::asio::any_io_executor;
  using ErrorCode = boost::system::error_code;

  /// Completion handlers without an executor run on the thread that serves the stream. That thread ends with the mux or
  /// the DB. Handlers that are still waiting there, for example for a timer, are then destroyed. Later operations of
  /// this object fail, and complete on Asio's system executor. Timers and other objects that use get_executor() must not
  /// outlive the mux or the DB.
  explicit AsioStream(Stream stream) : stream_(std::move(stream)) {}
  /// Completion handlers without an executor run on this one.
  AsioStream(Stream stream, executor_type executor) : stream_(std::move(stream)), executor_(std::move(executor)) {}

  executor_type get_executor() const noexcept { return hold_executor().first; }
  Stream& stream() noexcept { return stream_; }

  template <class Buffers, class Token>
  auto async_read_some(const Buffers& buffers, Token&& token) {
    return boost::asio::async_initiate<Token, void(ErrorCode, std::size_t)>(
        [this](auto handler, const Buffers& to) {
          using Handler = decltype(handler);
          const detail::HeldExecutor held = hold_executor();
          const detail::OnExecutor<Handler, executor_type> done(std::move(handler), held.first);
          const std::size_t most = boost::asio::buffer_size(to);
          if (most == 0) return done(ErrorCode(), std::size_t{0});
          stream_.async_read(most, [done, to](const Result<Bytes>& bytes) {
            if (!bytes) return done(code_of(bytes.error()), std::size_t{0});
            if (bytes->empty()) return done(ErrorCode(boost::asio::error::eof), std::size_t{0});
            done(ErrorCode(), boost::asio::buffer_copy(to, boost::asio::buffer(*bytes)));
          });
        },
        token, buffers);
  }

  template <class Buffers, class Token>
  auto async_write_some(const Buffers& buffers, Token&& token) {
    return boost::asio::async_initiate<Token, void(ErrorCode, std::size_t)>(
        [this](auto handler, const Buffers& from) {
          using Handler = decltype(handler);
          const detail::HeldExecutor held = hold_executor();
          const detail::OnExecutor<Handler, executor_type> done(std::move(handler), held.first);
          constexpr std::size_t once_max = 256u << 10;  // so that a slow reader keeps only this much in memory
          Bytes bytes;
          try {
            bytes.reserve(std::min(boost::asio::buffer_size(from), once_max));
          } catch (const std::bad_alloc&) {  // see detail::initiate()
            return done(ErrorCode(boost::asio::error::no_memory), std::size_t{0});
          }
          for (auto at = boost::asio::buffer_sequence_begin(from); at != boost::asio::buffer_sequence_end(from); ++at) {
            const boost::asio::const_buffer part = *at;
            bytes.append(static_cast<const char*>(part.data()), std::min(part.size(), once_max - bytes.size()));
          }
          const std::size_t size = bytes.size();
          stream_.async_write(std::move(bytes), [done, size](const Result<void>& written) {
            written ? done(ErrorCode(), size) : done(code_of(written.error()), std::size_t{0});
          });
        },
        token, buffers);
  }

  void close() { stream_.close(); }

  // Beast calls these when a WebSocket ends.
  friend void beast_close_socket(AsioStream& stream) { stream.close(); }
  friend void teardown(boost::beast::role_type, AsioStream& stream, ErrorCode& error) {
    stream.stream_.finish_writing();
    error = {};
  }
  template <class Handler>
  friend void async_teardown(boost::beast::role_type, AsioStream& stream, Handler&& handler) {
    stream.stream_.finish_writing();
    const detail::HeldExecutor held = stream.hold_executor();
    detail::OnExecutor<std::decay_t<Handler>, executor_type>(std::forward<Handler>(handler), held.first)(ErrorCode());
  }

 private:
  detail::HeldExecutor hold_executor() const {
    return executor_ ? detail::HeldExecutor{executor_, nullptr} : detail::executor_of<BOOST_ASIO_VERSION>(stream_);
  }
  static ErrorCode code_of(const Error& error) {
    if (error == Errc::closed) return boost::asio::error::operation_aborted;
    if (error == Errc::overloaded || error == Errc::invalid_argument) return boost::asio::error::already_started;
    return boost::asio::error::connection_reset;
  }

  Stream stream_;
  executor_type executor_;  ///< empty unless the application has passed one
};

// --- The database
//
// A completion handler runs on its own executor. The io_context of that executor must outlive the DB, because
// DB::close() completes all pending operations. Declare the io_context first. Without an executor, a handler runs on
// Asio's system executor, possibly even after the DB is destroyed.
//
// The threads of db.streams() end at the right time. If you use those of a StreamMux of your own, call DB::close() first,
// then close the mux, and destroy the DB last.

/// A call of a command: Call("put", "users", name, "admin").
struct Call {
  template <class... Args>
  explicit Call(std::string_view command, const Args&... arguments) : name(command), args{std::string(arguments)...} {}

  std::string name;
  std::vector<std::string> args;
  CallOptions options;
};

/// Calls a command, and completes with its Result<Bytes>: see DB::command().
template <class Token>
auto async_command(DB& db, Call call, Token&& token) {
  return detail::initiate<Result<Bytes>>(
      [&db, call = std::move(call)](auto done) {
        const std::vector<std::string_view> args(call.args.begin(), call.args.end());
        db.command(
            call.name, std::span(args), [done](Result<Bytes> result) { done(std::move(result)); }, call.options);
      },
      std::forward<Token>(token));
}

/// Calls a typed command (typed.hpp), and completes with its Result: `async_command(db, place_order(order), token)`.
/// `db` is a DB or a Client.
template <class Database, class R, class Token>
auto async_command(TypedCalls<Database>& db, CallOf<R> call, Token&& token, CallOptions options = CallOptions()) {
  return detail::initiate<Result<R>>([&db, call = std::move(call), options = std::move(options)](
                                         auto done) { db.command(call, std::move(done), options); },
                                     std::forward<Token>(token));
}

/// Implements DB::async_call().
template <class R, class... P>
struct detail::AsyncCall<R(P...)> {
  template <class Database, class Token>
  static auto start(Database& db, const Command<R(P...)>& command, const Passed<P>&... args, Token&& token) {
    return async_command(db, command(args...), std::forward<Token>(token));
  }
};

/// Implements DB::async_call_until_known() and DB::async_call_waiting(). `begin` takes a Completion.
template <class R>
struct detail::AsyncResult<CallOf<R>> {
  template <class Begin, class Token>
  static auto start(Begin begin, Token&& token) {
    return initiate<Result<R>>(
        [begin = std::move(begin)](auto done) {
          begin([done](const Result<Bytes>& result) { done(CallOf<R>::result(result)); });
        },
        std::forward<Token>(token));
  }
};

/// Implements DB::async_query().
template <class R>
struct detail::AsyncQuery<model::QueryCall<R>> {
  template <class Database, class Token>
  static auto start(TypedCalls<Database>& db, model::QueryCall<R> call, Token&& token,
                    const model::QueryOptions& options) {
    return initiate<Result<R>>(
        [&db, call = std::move(call), options](auto done) { db.query(call, std::move(done), options); },
        std::forward<Token>(token));
  }
};

/// Waits until local reads see everything that was committed before, and completes with a Result<Index>: see
/// DB::barrier().
template <class Token>
auto async_barrier(DB& db, Token&& token, CallOptions options = CallOptions()) {
  return detail::initiate<Result<Index>>(
      [&db, options](auto done) { db.barrier([done](Result<Index> result) { done(std::move(result)); }, options); },
      std::forward<Token>(token));
}

/// One change, with its own copies of the strings. See Event.
struct Change {
  Index index;
  LogTime time;
  Write::Operation operation = Write::Operation::put;
  std::string table;
  std::string key;
  std::string value;
};

/// What AsioSubscription reports. It has either a view or changes. See News.
struct Changes {
  FeedPosition position;
  std::optional<ReadTxn> view;
  std::vector<Change> changes;
};

/// Follows the database in a coroutine, or with any other completion token:
///
///   AsioSubscription users(db, what);
///   while (Result<Changes> next = co_await users.async_next(asio::use_awaitable)) ...
///
/// It must not outlive the DB.
class AsioSubscription {
 public:
  AsioSubscription(DB& db, Subscribe what) : db_(db), what_(std::move(what)) {}
  AsioSubscription(const AsioSubscription&) = delete;
  AsioSubscription& operator=(const AsioSubscription&) = delete;
  /// Ends a wait as close() does.
  ~AsioSubscription() { close(); }

  /// Waits for the next changes, and completes with a Result<Changes>. The first result is a view, unless `what.from`
  /// says where to continue. Later results miss no changes. Requires: no other wait is in progress.
  template <class Token>
  auto async_next(Token&& token) {
    return detail::initiate<Result<Changes>>(
        [this](auto done) {
          auto wait = std::make_shared<Wait<decltype(done)>>(*this, std::move(done));
          const std::lock_guard lock(mutex_);
          if (closed_) return;  // the end of `wait` reports this
          what_.from = *position_;
          auto begun = db_.subscribe(what_, [wait](const News& news) { wait->tell(news); });
          if (!begun) return wait->end(tl::unexpected(begun.error()));
          subscription_ = std::move(*begun);
        },
        std::forward<Token>(token));
  }

  /// Ends a wait, which completes with Errc::closed, and refuses later ones. DB::close() also does this. Thread: any.
  void close() {
    const std::lock_guard lock(mutex_);
    closed_ = true;
    subscription_ = Subscription();
  }

 private:
  /// Where the next wait continues. A wait shares it, because it may end on another thread while this object is destroyed.
  using Position = std::shared_ptr<std::optional<FeedPosition>>;

  /// Reports the first News. If the subscription ends before any arrives, the destructor reports Errc::closed.
  template <class Done>
  class Wait {
   public:
    Wait(AsioSubscription& of, Done done) : db_(of.db_), position_(of.position_), done_(std::move(done)) {}
    Wait(const Wait&) = delete;
    Wait& operator=(const Wait&) = delete;
    ~Wait() { end(tl::unexpected(Error(Errc::closed, "the subscription or the database was closed"))); }

    void end(Result<Changes> result) {
      if (std::exchange(ended_, true)) return;
      if (result) *position_ = result->position;
      done_(std::move(result));
    }
    void tell(const News& news) {
      if (!ended_) end(take(db_, news));
    }

   private:
    DB& db_;
    const Position position_;
    const Done done_;
    bool ended_ = false;
  };

  static Result<Changes> take(DB& db, const News& news) {
    Changes next{news.position, {}, {}};
    if (news.view != nullptr) {  // it ends with this call, so the caller gets a newer one
      ReadResult read = db.read();
      if (!read) return tl::unexpected(read.error());
      next.view = std::move(*read);
      next.position = {news.position.cluster_id, next.view->index(), next.view->digest()};
    }
    for (const Event& event : news.events) {
      next.changes.push_back({event.index, event.time, event.operation, std::string(event.table),
                              std::string(event.key), std::string(event.value)});
    }
    return next;
  }

  DB& db_;
  Subscribe what_;
  const Position position_ = std::make_shared<std::optional<FeedPosition>>(what_.from);
  std::mutex mutex_;
  // Guarded by mutex_:
  Subscription subscription_;  ///< of the newest wait
  bool closed_ = false;
};

}  // namespace flotilla
