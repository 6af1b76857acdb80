// A member with the HTTP server, and requests through a real socket.
#pragma once

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include <arpa/inet.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <doctest/doctest.h>

#include "flotilla/http.hpp"
#include "flotilla/standard.hpp"
#include "flotilla/typed.hpp"
#include "support/eventually.hpp"
#include "support/temp_dir.hpp"

namespace flotilla::test {

struct Order {
  std::string item;
  std::uint16_t count = 0;
  std::optional<double> price;
  static constexpr std::array field_names{"item", "count", "price"};
};
inline constexpr Command<std::int64_t(std::int64_t, std::int64_t)> add{"add", "left", "right"};
inline constexpr Command<std::tuple<Order, std::map<std::string, bool>>(Order, std::vector<std::string>)> order{
    "order"};
inline constexpr Command<void()> nothing{"nothing"};

struct HttpSetup {
  std::function<void(Options&)> change = [](Options&) {};
  std::function<Result<void>(DB&, HttpOptions)> serve = [](DB& db, HttpOptions http) {
    return serve_http(db, std::move(http));
  };
};

class HttpServer {
 public:
  explicit HttpServer(HttpOptions http = HttpOptions(), std::size_t feed_bytes_max = 64u << 20,
                      Commands commands = standard_commands(), const Address& join = {}, const HttpSetup& setup = {})
      : db_(open(feed_bytes_max, std::move(commands), join, setup)), address_(db_.status().listen) {
    REQUIRE(setup.serve(db_, std::move(http)).has_value());
    // The leader records its address with a log entry. That entry must not come between those of a test.
    const auto is_this = [&](const MemberInfo& member) { return member.voter && member.address == address_; };
    REQUIRE(eventually([&] { return std::ranges::any_of(db_.status().members, is_this); }));
    REQUIRE(db_.barrier().get().has_value());
  }
  DB& db() { return db_; }
  std::string path(const std::string& name) const { return directory_ / name; }
  Address address() const { return address_; }
  int connect() {
    const Address address = this->address();
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(static_cast<std::uint16_t>(std::stoi(address.substr(address.rfind(':') + 1))));
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    const int descriptor = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    REQUIRE(::connect(descriptor, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0);
    const timeval limit{.tv_sec = 20, .tv_usec = 0};
    ::setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    return descriptor;
  }
  /// Sends these bytes and returns everything that comes back until the connection ends.
  std::string raw(std::string_view bytes) {
    const int descriptor = connect();
    REQUIRE(::send(descriptor, bytes.data(), bytes.size(), MSG_NOSIGNAL) > 0);
    ::shutdown(descriptor, SHUT_WR);
    std::string answer;
    char part[4096];
    for (ssize_t got = 0; (got = ::recv(descriptor, part, sizeof part, 0)) > 0;) answer.append(part, got);
    ::close(descriptor);
    return answer;
  }
  /// Sends a GET request for something that does not end, and returns what has come when `done` says that it is enough.
  std::string listen(const std::string& target, const std::string& headers,
                     const std::function<bool(const std::string&)>& done) {
    const int descriptor = connect();
    const std::string request = "GET " + target + " HTTP/1.1\r\nHost: localhost\r\n" + headers + "\r\n";
    REQUIRE(::send(descriptor, request.data(), request.size(), MSG_NOSIGNAL) > 0);
    std::string heard;
    char part[4096];
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(20);  // heartbeats never end
    while (!done(heard) && std::chrono::steady_clock::now() < end) {
      const ssize_t got = ::recv(descriptor, part, sizeof part, 0);
      if (got <= 0) break;
      heard.append(part, got);
    }
    ::close(descriptor);
    return heard;
  }
  std::string ask(std::string_view method, std::string_view target, std::string_view body = {},
                  std::string_view headers = {}) {
    std::string text(method);
    text.append(" ").append(target).append(" HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n").append(headers);
    text.append("Content-Length: ").append(std::to_string(body.size())).append("\r\n\r\n").append(body);
    return raw(text);
  }

 private:
  DB open(std::size_t feed_bytes_max, Commands commands, const Address& join, const HttpSetup& setup) {
    Options options;
    options.feed_bytes_max = feed_bytes_max;
    options.data_dir = directory_ / "data";
    options.map_size = 64u << 20;
    options.listen = "127.0.0.1:0";
    options.bootstrap = join.empty();
    if (!join.empty()) options.join = {join};
    options.log_sink = [](LogLevel, std::string_view) {};
    setup.change(options);
    commands.add(add, [](WriteTxn&, std::int64_t left, std::int64_t right) { return left + right; });
    commands.add(order, [](WriteTxn&, const Order& what, const std::vector<std::string>& notes) {
      std::map<std::string, bool> known;
      for (const std::string& note : notes) known[note] = note == "urgent";
      return std::tuple(what, known);
    });
    commands.add(nothing, [](WriteTxn&) -> Result<void> { return {}; });
    commands.add("tag", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
      txn.duplicates_table("tags").put(args[0], args[1]);
      return Bytes();
    });
    commands.add("two", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
      txn.table("pairs").put("a", "1");
      txn.table("pairs").put("b", "2");
      return Bytes();
    });
    return DB::open(options, commands).value();
  }
  test::TempDir directory_;
  DB db_;
  Address address_;
};

inline int status_of(const std::string& answer) {
  return answer.size() > 12 ? std::stoi(answer.substr(9, 3)) : 0;
}
inline std::string body_of(const std::string& answer) {
  const std::size_t begin = answer.find("\r\n\r\n");
  return begin == std::string::npos ? std::string() : answer.substr(begin + 4);
}
inline std::string header_of(const std::string& answer, const std::string& name) {
  const std::size_t begin = answer.find("\r\n" + name + ": ");
  if (begin == std::string::npos) return {};
  const std::size_t value = begin + name.size() + 4;
  return answer.substr(value, answer.find("\r\n", value) - value);
}
inline bool has(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}
/// The body of an answer whose parts have their sizes before them.
inline std::string joined_body_of(const std::string& answer) {
  const std::string body = body_of(answer);
  if (!has(answer.substr(0, answer.find("\r\n\r\n")), "chunked")) return body;
  std::string joined;
  for (std::size_t at = 0;;) {
    const std::size_t size = std::stoul(body.substr(at, 16), nullptr, 16);
    at = body.find("\r\n", at) + 2;
    if (size == 0) return joined;
    joined += body.substr(at, size);
    at += size + 2;
  }
}

}  // namespace flotilla::test
