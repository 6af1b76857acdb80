// A member with the Redis server, and a client with a real socket.
#pragma once

#include <arpa/inet.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <chrono>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include <doctest/doctest.h>

#include "flotilla/redis.hpp"
#include "flotilla/standard.hpp"
#include "flotilla/typed.hpp"
#include "support/temp_dir.hpp"

namespace flotilla::test {

/// Ends a wait that would never end. It says nothing about speed, so it suffices for the longest script under emulation.
inline constexpr std::chrono::seconds redis_patience{120};

class RedisClient {
 public:
  explicit RedisClient(const Address& address) : descriptor_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(static_cast<std::uint16_t>(std::stoi(address.substr(address.rfind(':') + 1))));
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    REQUIRE(::connect(descriptor_, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0);
    const timeval limit{.tv_sec = redis_patience.count(), .tv_usec = 0};
    ::setsockopt(descriptor_, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
  }
  RedisClient(RedisClient&& other) noexcept
      : descriptor_(std::exchange(other.descriptor_, -1)), in_(std::move(other.in_)) {}
  RedisClient& operator=(RedisClient&&) = delete;
  ~RedisClient() {
    if (descriptor_ >= 0) ::close(descriptor_);
  }

  static std::string encode(std::initializer_list<std::string_view> words) {
    std::string text = "*" + std::to_string(words.size()) + "\r\n";
    for (const std::string_view word : words)
      text.append("$" + std::to_string(word.size()) + "\r\n").append(word).append("\r\n");
    return text;
  }
  void send(std::string_view bytes) {
    while (!bytes.empty()) {
      const ssize_t sent = ::send(descriptor_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent <= 0) return;  // the server has closed the connection, and its last words can be read
      bytes.remove_prefix(static_cast<std::size_t>(sent));
    }
  }
  /// Sends nothing more, but still reads.
  void finish() { ::shutdown(descriptor_, SHUT_WR); }
  /// The next reply, readable: a list as "[a b]", nothing as "nil", an error with its '-'.
  std::string read() {
    const std::string line = read_line();
    if (line.empty()) return "closed";
    const std::string text = line.substr(1);
    const auto list = [this](long size) {
      std::string all = "[";
      for (long i = 0; i < size; ++i) all += (i > 0 ? " " : "") + read();
      return all + "]";
    };
    switch (line[0]) {
      case '$': return text == "-1" ? "nil" : read_bytes(std::stoul(text));
      case '*':
      case '>':
      case '~': return text == "-1" ? "nil" : list(std::stol(text));
      case '%': return "%" + list(2 * std::stol(text));
      case '_': return "null";
      case '-': return line;
      default: return text;
    }
  }
  std::string ask(std::initializer_list<std::string_view> words) {
    send(encode(words));
    return read();
  }

 private:
  bool receive() {
    char part[65536];
    const ssize_t got = ::recv(descriptor_, part, sizeof part, 0);
    if (got > 0) in_.append(part, static_cast<std::size_t>(got));
    return got > 0;
  }
  std::string read_line() {
    std::size_t end = 0;
    while ((end = in_.find("\r\n")) == std::string::npos) {
      if (!receive()) return {};
    }
    std::string line = in_.substr(0, end);
    in_.erase(0, end + 2);
    return line;
  }
  std::string read_bytes(std::size_t size) {
    while (in_.size() < size + 2 && receive()) {
    }
    std::string bytes = in_.substr(0, size);
    in_.erase(0, size + 2);
    return bytes;
  }

  int descriptor_;
  std::string in_;
};

inline redis::Commands redis_test_commands() {
  redis::Commands commands = redis::data_types();
  commands.write("visit", 1, [](WriteTxn& txn, const Args& args) {
    WriteTable visits = txn.table("visits");
    const long count = std::stol(std::string(visits.get(args[0]).value_or("0"))) + 1;
    if (args[0] == "nobody") throw std::length_error("nobody visits");
    visits.put(args[0], std::to_string(count));
    return redis::Reply::integer(count);
  });
  commands.write("remind", 1, [](WriteTxn& txn, const Args& args) {
    txn.schedule(txn.time(), "visit", {args[0]});
    return redis::Reply::status("OK");
  });
  commands.write("damage", 2, [](WriteTxn& txn, const Args& args) {
    txn.table("redis:k0").put(args[0], args[1]);
    return redis::Reply::status("OK");
  });
  commands.write("NewId", 0,
                 [](WriteTxn& txn, const Args&) { return redis::Reply::status(std::to_string(txn.index().value)); });
  commands.read("quote", 1, [](const redis::View&, const Args& args) {
    if (args[0] == "throw") throw 1;
    return redis::Reply::status(args[0]);
  });
  commands.read("number", 1, [](const redis::View&, const Args& args) {
    return redis::Reply::integer(std::stol(std::string(args[0])));
  });
  commands.read("visits", 1, [](const redis::View& view, const Args& args) {
    const auto count = view.table("visits").get(args[0]);
    return count ? redis::Reply::bytes(*count) : redis::Reply::nothing();
  });
  return commands;
}

/// False in a build without Lua.
inline bool has_scripts() {
  return redis::data_types().for_database().find("redis_scripts") != nullptr;
}

struct OrderedItem {
  std::string item;
  int count = 0;
};

class RedisServer {
 public:
  explicit RedisServer(redis::Options redis = redis::Options(), std::size_t map_size = 512u << 20)
      : map_size_(map_size), db_(open()) {
    REQUIRE(redis::serve(db_, redis_test_commands(), std::move(redis)).has_value());
    REQUIRE(db_.barrier().get().has_value());  // now there is a leader
  }
  DB& db() { return db_; }
  RedisClient client() const { return RedisClient(db_.status().listen); }
  /// Closes the member and opens it again.
  void restart() {
    REQUIRE(db_.close());
    db_ = open();
    REQUIRE(redis::serve(db_, redis_test_commands()).has_value());
    REQUIRE(db_.barrier().get().has_value());
  }
  static flotilla::Options options_in(const TempDir& directory) {
    flotilla::Options options;
    options.data_dir = directory / "data";
    options.map_size = 512u << 20;
    options.listen = "127.0.0.1:0";
    options.connections_per_address_max = 4096;
    options.bootstrap = true;
    options.command_timeout = redis_patience;
    options.log_sink = [](LogLevel, std::string_view) {};
    return options;
  }

 private:
  DB open() const {
    flotilla::Commands commands = redis_test_commands().for_database();
    commands.add(standard_commands());
    commands.add(flotilla::Command<std::pair<std::string, int>(std::string, int)>{"both"},
                 [](WriteTxn&, const std::string& text, int number) { return std::pair(text, number + 1); });
    commands.add(flotilla::Command<int(OrderedItem)>{"order_item"},
                 [](WriteTxn&, const OrderedItem& one) { return one.count; });
    flotilla::Options options = options_in(directory_);
    options.map_size = map_size_;
    return DB::open(options, commands).value();
  }

  const std::size_t map_size_;
  TempDir directory_;
  DB db_;
};

}  // namespace flotilla::test
