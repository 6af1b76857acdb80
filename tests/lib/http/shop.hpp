// A program with queries and named tokens, and a client whose connection stays open.
#pragma once

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <future>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/detail/host.hpp"
#include "flotilla/model.hpp"
#include "lib/http_server.hpp"

namespace flotilla::test::shop {

struct Place {
  std::string table;
  std::string key;
};
struct Found {
  std::string value;
  std::string caller;
};

inline constexpr model::Query<Found(Place)> find{"find"};
inline constexpr model::Query<std::string(std::int64_t)> letters{"letters"};
inline constexpr Command<std::string()> whoami{"whoami"};

inline Commands commands() {
  Commands all = standard_commands();
  all.add(model::tokens);
  all.add(whoami, [](WriteTxn& txn) { return std::string(txn.caller()); });
  all.add(letters, [](const ReadTxn&, std::int64_t count) { return std::string(count, 'x'); });
  return all.add(find, [](const ReadTxn& txn, const Place& place) -> Result<Found> {
    const auto value = txn.table(place.table).get(place.key);
    if (!value) return fail(Errc::not_found, "nothing is there");
    return Found{std::string(*value), std::string(txn.caller())};
  });
}

inline std::string bearer(const std::string& token) {
  return "Authorization: Bearer " + token + "\r\n";
}

class Server : public HttpServer {
 public:
  explicit Server(HttpOptions http = HttpOptions(), Commands all = commands(), const Address& join = {})
      : HttpServer(std::move(http), 64U << 20, std::move(all), join) {}

  /// Returns the header with a new token.
  std::string token(std::string_view name, const model::Rights& rights) {
    return bearer(model::create_token(db(), name, rights).value());
  }
  void revoke(std::string_view name) { REQUIRE(model::revoke_token(db(), name)); }
  void put(std::string_view table, std::string_view key, std::string_view value) {
    REQUIRE(db().command("put", {table, key, value}).get());
  }
};

class Connection {
 public:
  explicit Connection(HttpServer& server) : descriptor_(server.connect()) {}
  Connection(HttpServer& server, const std::string& method, const std::string& target, const std::string& headers = {},
             const std::string& body = {})
      : Connection(server) {
    ask(method, target, headers, body);
  }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  ~Connection() { ::close(descriptor_); }

  bool try_send(std::string_view bytes) const {
    return ::send(descriptor_, bytes.data(), bytes.size(), MSG_NOSIGNAL) == static_cast<ssize_t>(bytes.size());
  }
  void send(std::string_view bytes) const { REQUIRE(try_send(bytes)); }
  void ask(const std::string& method, const std::string& target, const std::string& headers = {},
           const std::string& body = {}) const {
    send(method + " " + target + " HTTP/1.1\r\nHost: localhost\r\n" + headers +
         "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body);
  }
  void finish_sending() const { ::shutdown(descriptor_, SHUT_WR); }
  /// Returns what arrives next, up to the end of `text`.
  std::string until(std::string_view text) {
    for (std::size_t searched = 0; unread_.find(text, searched) == std::string::npos;) {
      searched = unread_.size() - std::min(unread_.size(), text.size());
      REQUIRE_MESSAGE(receive(), "expected ", std::string(text), " after ", unread_.substr(0, 500));
    }
    std::string read = unread_.substr(0, unread_.find(text) + text.size());
    unread_.erase(0, read.size());
    return read;
  }
  /// Returns fewer bytes only if the connection has ended.
  std::string read(std::size_t count) {
    while (unread_.size() < count && receive()) {
    }
    std::string bytes = unread_.substr(0, count);
    unread_.erase(0, count);
    return bytes;
  }
  std::string head() { return until("\r\n\r\n"); }
  /// Returns the next server-sent event that has a name.
  std::string event() {
    until("event: ");
    return until("\n\n");
  }
  /// Returns all that arrives until the member closes the connection.
  std::string rest() {
    while (receive()) {
    }
    return std::move(unread_);
  }

 private:
  bool receive() {
    std::string part(64U << 10, '\0');
    const ssize_t got = ::recv(descriptor_, part.data(), part.size(), 0);
    const bool is_silent = got < 0 && errno == EAGAIN;
    REQUIRE_MESSAGE((!is_silent && std::chrono::steady_clock::now() < end_), "the answer does not go on or end");
    if (got > 0) unread_.append(part, 0, got);
    return got > 0;
  }

  const int descriptor_;
  const std::chrono::steady_clock::time_point end_ = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  std::string unread_;
};

inline constexpr std::string_view last_chunk = "\r\n0\r\n\r\n";

/// Holds up threads of the member until it is destroyed or opened.
class Gate {
 public:
  /// The function waits for the gate.
  auto waiter() const {
    return [opened = opened_, arrived = arrived_] {
      ++*arrived;
      opened.wait();
    };
  }
  bool holds(unsigned threads) const {
    return eventually([&] { return *arrived_ >= threads; });
  }
  void open() { open_.set_value(); }

 private:
  std::promise<void> open_;
  std::shared_future<void> opened_ = open_.get_future().share();
  std::shared_ptr<std::atomic<unsigned>> arrived_ = std::make_shared<std::atomic<unsigned>>(0);
};

}  // namespace flotilla::test::shop
