// An etcd cluster whose members reach each other through delayed connections on loopback.
#pragma once

#include <spawn.h>
#include <sys/wait.h>

#include <chrono>
#include <csignal>
#include <cstdint>
#include <filesystem>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http.hpp>

#include "delay_line.hpp"

namespace flotilla::bench {

class FarEtcd {
 public:
  FarEtcd(const std::filesystem::path& directory, int voters, std::chrono::nanoseconds round_trip) {
    std::vector<std::uint16_t> peers;
    std::vector<std::uint16_t> clients;
    std::vector<std::string> relays;
    std::vector<std::string> cluster;
    for (int i = 0; i < voters; ++i) {
      peers.push_back(listening().local_endpoint().port());
      clients.push_back(listening().local_endpoint().port());
      relays.push_back(url(relay_to(peers.back(), round_trip)));
      cluster.push_back(fmt::format("{}={}", i, relays.back()));
    }
    for (std::size_t i = 0; i < peers.size(); ++i) {
      start({"etcd", "--name", std::to_string(i), "--data-dir", directory / fmt::format("etcd{}", i), "--logger", "zap",
             "--log-outputs", "/dev/null", "--listen-client-urls", url(clients[i]), "--advertise-client-urls",
             url(clients[i]), "--listen-peer-urls", url(peers[i]), "--initial-advertise-peer-urls", relays[i],
             "--initial-cluster", fmt::format("{}", fmt::join(cluster, ","))});
    }
    for (std::size_t attempt = 0; !leads(clients[attempt % clients.size()]); ++attempt) {
      if (attempt == 300) throw std::runtime_error("etcd has found no leader");
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
  }

  /// Writes 100 bytes on the leader.
  void put() { post("/v3/kv/put", fmt::format(R"({{"key": "a2V5", "value": "{}dg=="}})", std::string(132, 'd'))); }

 private:
  using Tcp = boost::asio::ip::tcp;
  struct Processes {
    Processes() = default;
    Processes(const Processes&) = delete;
    Processes& operator=(const Processes&) = delete;
    ~Processes() {
      for (const pid_t id : ids) {
        ::kill(id, SIGKILL);
        ::waitpid(id, nullptr, 0);
      }
    }
    std::vector<pid_t> ids;
  };

  static std::string url(std::uint16_t port) { return fmt::format("http://127.0.0.1:{}", port); }
  static Tcp::endpoint at(std::uint16_t port) { return {boost::asio::ip::address_v4::loopback(), port}; }
  Tcp::acceptor listening() { return {context_, at(0)}; }

  /// Returns the port of a relay, which lasts as long as the process.
  std::uint16_t relay_to(std::uint16_t port, std::chrono::nanoseconds round_trip) {
    Tcp::acceptor acceptor = listening();
    const std::uint16_t own = acceptor.local_endpoint().port();
    std::thread([listener = acceptor.release(), port, round_trip] {
      for (int near = 0; (near = ::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC)) >= 0;) {
        const int on = 1;
        ::setsockopt(near, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
        if (!connect_far(near, port, round_trip)) ::close(near);
      }
    }).detach();
    return own;
  }
  void start(std::vector<std::string> words) {
    std::vector<char*> pointers;
    pointers.reserve(words.size() + 1);
    for (std::string& word : words) pointers.push_back(word.data());
    pointers.push_back(nullptr);
    pid_t id = 0;
    if (::posix_spawnp(&id, pointers[0], nullptr, nullptr, pointers.data(), environ) != 0)
      throw std::runtime_error("cannot start etcd");
    processes_.ids.push_back(id);
  }
  /// Stays connected to this member.
  bool leads(std::uint16_t port) {
    boost::system::error_code refused;
    leader_ = Tcp::socket(context_);
    if (leader_.connect(at(port), refused)) return false;
    leader_.set_option(Tcp::no_delay(true));
    const std::string status = post("/v3/maintenance/status", "{}");
    const auto field = [&status](const std::string& name) {
      const std::size_t begin = status.find('"' + name + "\":\"");
      if (begin == std::string::npos) return std::string();
      const std::string rest = status.substr(begin + name.size() + 4);
      return rest.substr(0, rest.find('"'));
    };
    return field("leader") == field("member_id");
  }
  std::string post(const char* path, const std::string& body) {
    namespace http = boost::beast::http;
    http::request<http::string_body> request(http::verb::post, path, 11, body);
    request.set(http::field::host, "127.0.0.1");
    request.prepare_payload();
    http::write(leader_, request);
    boost::beast::flat_buffer buffer;
    http::response<http::string_body> response;
    http::read(leader_, buffer, response);
    if (response.result() != http::status::ok) throw std::runtime_error("etcd has answered " + response.body());
    return response.body();
  }

  Processes processes_;
  boost::asio::io_context context_;
  Tcp::socket leader_{context_};
};

}  // namespace flotilla::bench
