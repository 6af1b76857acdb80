#include "net/tcp/lookup.hpp"

#include <cerrno>
#include <chrono>
#include <cstring>
#include <map>
#include <mutex>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include <netdb.h>
#include <sys/un.h>

#include "flotilla/thread.hpp"

namespace flotilla::net {
namespace {

/// Largest number of names that the process looks up at the same time. Their threads only wait.
constexpr std::size_t lookups_max = 64;
constexpr Duration ask_again = std::chrono::milliseconds(20);

struct Lookups {
  struct Waiter {
    std::weak_ptr<AsioLoop> loop;
    LookedUp done;
  };
  std::mutex mutex;
  std::map<Address, std::vector<Waiter>> running;  // guarded by mutex

  void finish(const Address& name, const std::vector<SocketAddress>& found, const std::string& why) {
    std::vector<Waiter> waiters;
    {
      const std::lock_guard lock(mutex);
      waiters = std::move(running.extract(name).mapped());
    }
    for (Waiter& waiter : waiters) {
      const auto loop = waiter.loop.lock();
      if (loop) loop->post([done = std::move(waiter.done), found, why] { done(found, why); });
    }
  }
};

/// The threads share it, because they may outlive the static objects of the process.
const std::shared_ptr<Lookups>& lookups() {
  static const auto& all =
      *new auto(std::make_shared<Lookups>());  // never destroyed, because threads may outlive static objects
  return all;
}

}  // namespace

Result<SocketAddress> unix_address(std::string_view path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.find('\0') != path.npos) return fail(Errc::invalid_argument, "the path of a Unix socket has no zero byte");
  if (path.empty() || path.size() >= sizeof address.sun_path) {
    return fail(Errc::invalid_argument, fmt::format("the path of a Unix socket has 1 to {} bytes, not {}",
                                                    sizeof address.sun_path - 1, path.size()));
  }
  path.copy(address.sun_path, path.size());
  SocketAddress result;
  std::memcpy(&result.storage, &address, sizeof address);
  result.size = sizeof address;
  return result;
}

std::vector<SocketAddress> look_up(const HostPort& wanted, bool numeric, bool passive, std::string& why) {
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = (numeric ? AI_NUMERICHOST : 0) | (passive ? AI_PASSIVE : 0) | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  const std::string port = std::to_string(wanted.port);
  const int error = getaddrinfo(wanted.host.empty() ? nullptr : wanted.host.c_str(), port.c_str(), &hints, &found);
  std::vector<SocketAddress> addresses;
  if (error != 0) {
    why = error == EAI_SYSTEM ? std::generic_category().message(errno) : gai_strerror(error);
    return addresses;
  }
  for (const addrinfo* at = found; at != nullptr; at = at->ai_next) {
    if (at->ai_addrlen > sizeof(sockaddr_storage)) continue;
    SocketAddress& address = addresses.emplace_back();
    std::memcpy(&address.storage, at->ai_addr, at->ai_addrlen);
    address.size = at->ai_addrlen;
  }
  freeaddrinfo(found);
  return addresses;
}

void look_up_later(const std::shared_ptr<AsioLoop>& loop, const HostPort& wanted, LookedUp done) {
  FLOTILLA_ASSERT_ON(*loop);
  const std::shared_ptr<Lookups>& all = lookups();
  const Address name = format_address(wanted.host, wanted.port);
  {
    const std::lock_guard lock(all->mutex);
    if (const auto at = all->running.find(name); at != all->running.end()) {
      at->second.push_back({loop, std::move(done)});
      return;
    }
    if (all->running.size() >= lookups_max) {
      loop->after(ask_again, [weak = std::weak_ptr(loop), wanted, done = std::move(done)] {
        if (const auto again = weak.lock()) look_up_later(again, wanted, done);
      });
      return;
    }
    all->running[name].push_back({loop, std::move(done)});
  }
  try {
    detail::Thread("flotilla-lookup", [all, name, wanted] {
      std::string why;
      const std::vector<SocketAddress> found = look_up(wanted, false, false, why);
      all->finish(name, found, why);
    }).detach();
  } catch (const std::system_error& error) {
    all->finish(name, {}, error.what());
  }
}

}  // namespace flotilla::net
