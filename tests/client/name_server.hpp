// Replaces getaddrinfo() and connect(), so that no lookup and no packet leaves this machine. Only one source of a program may
// include it.
#pragma once

#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <cstring>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

namespace flotilla::test {

struct NameRecord {
  std::vector<std::string> hosts = {};
  int error = 0;
  std::chrono::milliseconds delay{0};
  bool hangs = false;  ///< until the record is replaced
};

class NameServer {
 public:
  void set(const std::string& name, NameRecord record) {
    const std::lock_guard lock(mutex_);
    records_[name] = std::move(record);
    changed_.notify_all();
  }
  NameRecord ask(const std::string& name) {
    std::unique_lock lock(mutex_);
    if (!records_.contains(name)) return {.error = EAI_NONAME};
    changed_.wait(lock, [&] { return !records_.at(name).hangs; });
    return records_.at(name);
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<std::string, NameRecord> records_;
};

inline NameServer& names() {
  static auto* const server = new NameServer;  // never destroyed, because a detached thread may still use it
  return *server;
}

/// The lists of the C library cannot be joined, so this owns a copy.
struct NameAnswer {
  addrinfo info;
  sockaddr_storage address;
};

}  // namespace flotilla::test

// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming): the linker needs these names
extern "C" {
int __real_getaddrinfo(const char* node, const char* service, const addrinfo* hints, addrinfo** found);
void __real_freeaddrinfo(addrinfo* found);
int __real_connect(int fd, const sockaddr* to, socklen_t size);

int __wrap_getaddrinfo(const char* node, const char* service, const addrinfo* hints, addrinfo** found) {
  using namespace flotilla::test;
  addrinfo numeric = *hints;
  numeric.ai_flags |= AI_NUMERICHOST;
  const std::string name = node == nullptr ? "0.0.0.0" : node;
  const bool is_name = name.ends_with(".test") && (hints->ai_flags & AI_NUMERICHOST) == 0;
  const NameRecord record = is_name ? names().ask(name) : NameRecord{.hosts = {name}};
  std::this_thread::sleep_for(record.delay);
  for (const std::string& host : record.hosts) {
    addrinfo* one = nullptr;
    if (const int error = __real_getaddrinfo(host.c_str(), service, &numeric, &one); error != 0) return error;
    auto* const answer = new NameAnswer{*one, {}};
    std::memcpy(&answer->address, one->ai_addr, one->ai_addrlen);
    __real_freeaddrinfo(one);
    answer->info.ai_addr = reinterpret_cast<sockaddr*>(&answer->address);
    answer->info.ai_next = nullptr;
    *found = &answer->info;
    found = &answer->info.ai_next;
  }
  return record.error;
}

void __wrap_freeaddrinfo(addrinfo* found) {
  while (found != nullptr) delete reinterpret_cast<flotilla::test::NameAnswer*>(std::exchange(found, found->ai_next));
}

int __wrap_connect(int fd, const sockaddr* to, socklen_t size) {
  const bool is_near =
      to->sa_family == AF_UNIX ||
      (to->sa_family == AF_INET && ntohl(reinterpret_cast<const sockaddr_in*>(to)->sin_addr.s_addr) >> 24 == 127);
  if (is_near) return __real_connect(fd, to, size);
  errno = ENETUNREACH;
  return -1;
}
}
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)
