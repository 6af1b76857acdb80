// A connection in memory, through which a fuzz target decides what arrives, and random numbers that are always the same.
#pragma once

#include <cstddef>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include <openssl/rand.h>

#include "base/random.hpp"
#include "net/wire/transport.hpp"

namespace flotilla::test {

inline void check(bool holds) {
  if (!holds) std::abort();
}

/// Every run of an input must be the same, so OpenSSL gets its random numbers from here.
inline Random random_numbers(1);
inline int fill(unsigned char* to, int count) {
  for (int at = 0; at < count; ++at) to[at] = static_cast<unsigned char>(random_numbers.next());
  return 1;
}
inline void use_fixed_numbers() {
  static const RAND_METHOD method{nullptr, fill, nullptr, nullptr, fill, [] { return 1; }};
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
  check(RAND_set_rand_method(&method) == 1);
#pragma GCC diagnostic pop
}

/// What one side has sent, and the events of the other side.
struct Wire {
  std::string sent;
  std::size_t delivered = 0;
  net::ConnectionHandler* handler = nullptr;
  bool paused = false;
  bool closed = false;
};

/// One end of the connection. The target moves the bytes.
class End final : public net::Connection {
 public:
  End(Wire& out, Wire& in) : out_(out), in_(in) {}
  ~End() override { in_.handler = nullptr; }
  void start(net::ConnectionHandler& handler) override { in_.handler = &handler; }
  void pause() override { in_.paused = true; }
  void resume() override { in_.paused = false; }
  void send(std::vector<SharedBytes> parts) override {
    for (const SharedBytes& part : parts) out_.sent += part.view();
  }
  std::size_t unsent_bytes() const override { return 0; }
  void finish() override {}
  Address remote() const override { return "somewhere:1"; }

 private:
  Wire& out_;
  Wire& in_;
};

}  // namespace flotilla::test
