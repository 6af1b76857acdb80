// Host names whose lookup takes long. This program itself answers for names that end in .test.
#include "net/tcp/lookup.hpp"

#include <condition_variable>
#include <mutex>
#include <string_view>

#include <doctest/doctest.h>
#include <netdb.h>

#include "flotilla/stream.hpp"

using namespace flotilla;
using namespace std::chrono_literals;

namespace {

/// The name server of gone.test. It does not answer before the test ends.
struct NameServer {
  std::mutex mutex;
  std::condition_variable changed;
  bool answers = false;
  int count = 0;

  void wait() {
    std::unique_lock lock(mutex);
    ++count;
    changed.wait(lock, [this] { return answers; });
  }
  int asked() {
    const std::lock_guard lock(mutex);
    return count;
  }
  void answer() {
    const std::lock_guard lock(mutex);
    answers = true;
    changed.notify_all();
  }
};
NameServer& name_server() {
  static auto* const server = new NameServer;  // never destroyed, because a detached thread may still use it
  return *server;
}

}  // namespace

extern "C" int __real_getaddrinfo(const char* node, const char* service, const addrinfo* hints, addrinfo** found);
extern "C" int __wrap_getaddrinfo(const char* node, const char* service, const addrinfo* hints, addrinfo** found) {
  const std::string_view name = node == nullptr ? "" : node;
  const bool is_name = (hints->ai_flags & AI_NUMERICHOST) == 0;
  if (is_name && name == "gone.test") {
    name_server().wait();
    return EAI_NONAME;
  }
  return __real_getaddrinfo(is_name && name == "here.test" ? "127.0.0.1" : node, service, hints, found);
}

TEST_SUITE_BEGIN("net.lookup");

TEST_CASE("a name whose lookup hangs occupies one thread, and other names can still be dialled") {
  constexpr Tag tag = 0x80;
  auto mux = StreamMux::open({.listen = "127.0.0.1:0"});
  REQUIRE(mux.has_value());
  REQUIRE(mux->service(tag, [](Stream) {}).has_value());
  for (int i = 0; i < 10; ++i) CHECK(mux->dial("gone.test:1", tag, 20ms).error() == Errc::timeout);
  const auto port = net::parse_address(mux->address()).value().port;
  CHECK(mux->dial(net::format_address("here.test", port), tag, 20s).has_value());
  CHECK(name_server().asked() == 1);
  name_server().answer();
}

TEST_SUITE_END();
