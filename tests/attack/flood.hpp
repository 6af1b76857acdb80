// Hostile connections to the ports of some members: as many as the members allow, opened again as soon as a member has
// closed them.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <list>
#include <string>
#include <vector>

#include "base/random.hpp"
#include "flotilla/types.hpp"
#include "net/wire/hello.hpp"

namespace attack {

using Clock = std::chrono::steady_clock;

/// What one connection sends.
struct Script {
  std::string bytes;
  std::string then;  ///< repeated after `bytes` until the member closes the connection
  std::size_t step_bytes = 64u << 10;
  std::chrono::milliseconds step{0};  ///< between two steps
  bool reads = true;
};

struct Attack {
  std::string name;
  std::function<Script(flotilla::Random&)> script;
};

/// Use it in one thread.
class Flood {
 public:
  struct Options {
    std::vector<flotilla::Address> targets;  ///< on loopback
    unsigned addresses = 1;                  ///< from which the connections come
    unsigned connections_max = 0;            ///< for each target
    unsigned connections_per_second = 0;     ///< new ones, in total
  };
  struct Result {
    unsigned opened = 0;
    unsigned admitted = 0;                ///< a member answered with its own hello
    std::chrono::milliseconds oldest{0};  ///< how long a member has left a connection open at most
  };

  Flood(Options options, std::vector<Attack> attacks) : options_(std::move(options)), attacks_(std::move(attacks)) {}
  ~Flood();
  Flood(const Flood&) = delete;
  Flood& operator=(const Flood&) = delete;

  /// Attacks until `end`, and then closes all connections.
  Result run(Clock::time_point end);

 private:
  struct Connection {
    int fd = -1;
    std::size_t target = 0;
    Script script;
    std::size_t sent = 0;
    Clock::time_point opened;
    Clock::time_point due;
    flotilla::net::HelloReader hello;
    bool answered = false;
  };

  void open(Clock::time_point now);
  void send(Connection& connection, Clock::time_point now);
  bool receive(Connection& connection);
  void close(Connection& connection, Clock::time_point now);

  const Options options_;
  const std::vector<Attack> attacks_;
  flotilla::Random random_{1};
  std::list<Connection> connections_;
  std::vector<unsigned> open_ = std::vector<unsigned>(options_.targets.size());
  Result result_;
};

}  // namespace attack
